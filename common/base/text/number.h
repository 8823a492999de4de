/* Parses numbers with units as a configuration writes them, and prints numbers. */
#ifndef MTPS_BASE_TEXT_NUMBER_H
#define MTPS_BASE_TEXT_NUMBER_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* A period: any of the three may be set (0 = not). */
struct every_cfg {
    uint64_t steps;
    double epochs;
    double seconds;
};

/* Each function returns false unless the whole text is such a value. */
bool number_bool(const char *text, bool *out);
/* 1024, 64k, 200M, 2G: the units are powers of 1000. */
bool number_count(const char *text, uint64_t *out);
/* A finite decimal number. */
bool number_real(const char *text, double *out);
/* 0.2 or 20%; *percent says which form it was. */
bool number_share(const char *text, double *out, bool *percent);
/* 90, 90 s, 1.5 min, 2 h, 1 d, 500 ms */
bool number_seconds(const char *text, double *out);
/* 4096, 512 MiB, 1G: the units are powers of 1024. */
bool number_bytes(const char *text, uint64_t *out);
/* 2000 steps, 1 epoch, 10 min. Sets one field of *out and leaves the others. */
bool number_period(const char *text, struct every_cfg *out);

/* The shortest text that reads back as the same number. */
const char *number_print_real(double x, char *out, size_t size);

#endif
