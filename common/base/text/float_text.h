/* A float as decimal text that reads back as the same float. */
#ifndef MTPS_BASE_TEXT_FLOAT_TEXT_H
#define MTPS_BASE_TEXT_FLOAT_TEXT_H

#include <stddef.h>

enum { FLOAT_TEXT_BYTES = 24 };

/* Writes what printf's "%.9g" writes in the C locale, with a final 0, and returns the
 * length. It may overwrite all of `out`. It is much faster than printf below 1e9. */
size_t float_text(float value, char out[FLOAT_TEXT_BYTES]);

#endif
