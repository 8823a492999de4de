/* Formats seconds for people: "45 s", "12 min", "3.2 h". */
#ifndef MTPS_BASE_TEXT_DURATION_H
#define MTPS_BASE_TEXT_DURATION_H

enum { DURATION_SIZE = 32 };

/* Formats a duration into `out`, and returns out. A negative duration or NaN becomes "0 s". */
const char *duration_text(double seconds, char out[DURATION_SIZE]);
/* Like duration_text(), but in days from two days on: "7.5 d". */
const char *duration_text_long(double seconds, char out[DURATION_SIZE]);

#endif
