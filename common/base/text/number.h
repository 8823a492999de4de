/* Parses numbers with units as a configuration writes them, and prints numbers. */
#ifndef MTPS_BASE_TEXT_NUMBER_H
#define MTPS_BASE_TEXT_NUMBER_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* An interval between repeated actions, in steps, epochs or seconds. Any of the three may be set; 0 means unset. */
struct every_cfg {
    uint64_t steps;
    double epochs;
    double seconds;
};

/* Parses a truth value. Each parser here returns false unless the whole text is a value of its kind. */
bool number_bool(const char *text, bool *out);
/* Parses a count such as 1024, 64k, 200M or 2G. The units are powers of 1000. */
bool number_count(const char *text, uint64_t *out);
/* Parses a finite decimal number. */
bool number_real(const char *text, double *out);
/* Parses a fraction, as 0.2 or 20%; *percent says which form it was. */
bool number_share(const char *text, double *out, bool *percent);
/* Parses a duration such as 90, 90 s, 1.5 min, 2 h, 1 d or 500 ms. */
bool number_seconds(const char *text, double *out);
/* Parses a size such as 4096, 512 MiB or 1G. The units are powers of 1024. */
bool number_bytes(const char *text, uint64_t *out);
/* Parses a period such as 2000 steps, 1 epoch or 10 min. Sets one field of *out and leaves the others. */
bool number_period(const char *text, struct every_cfg *out);

/* The shortest text that reads back as the same number. */
const char *number_print_real(double x, char *out, size_t size);

#endif
