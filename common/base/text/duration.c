#include "common/base/text/duration.h"

#include <stdio.h>

const char *duration_text(double seconds, char out[DURATION_SIZE])
{
    double s = seconds > 0 ? seconds : 0;
    if (s < 99.5)
        snprintf(out, DURATION_SIZE, "%.0f s", s);
    else if (s < 5970)
        snprintf(out, DURATION_SIZE, "%.0f min", s / 60);
    else
        snprintf(out, DURATION_SIZE, "%.1f h", s / 3600);
    return out;
}

const char *duration_text_long(double seconds, char out[DURATION_SIZE])
{
    if (!(seconds >= 2 * 86400)) return duration_text(seconds, out);
    snprintf(out, DURATION_SIZE, "%.1f d", seconds / 86400);
    return out;
}
