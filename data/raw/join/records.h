/* A list of fixed-size records in bounded memory; the excess spills to a temporary
 * file. Add all records, call records_finish(), then read. With a comparison function
 * the list is sorted in runs, which are merged during reading. */
#ifndef MTPS_DATA_RAW_JOIN_RECORDS_H
#define MTPS_DATA_RAW_JOIN_RECORDS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/base/status.h"

struct records_spec {
    size_t size;
    int (*compare)(const void *, const void *); /* NULL: unsorted */
    uint64_t memory; /* bytes; qsort() may take as many again */
    const char *dir; /* for the temporary file; borrowed */
};

struct records;
enum status records_create(const struct records_spec *spec, struct records **out,
                           struct error *err) MUST_USE;
void records_destroy(struct records *r);

enum status records_add(struct records *r, const void *record,
                        struct error *err) MUST_USE;
enum status records_finish(struct records *r, struct error *err) MUST_USE;
size_t records_count(const struct records *r);

/* For a sorted list: gives the next record. Call it at most records_count() times. */
enum status records_next(struct records *r, void *out, struct error *err) MUST_USE;

/* For an unsorted list: gives records [first, first + n). Thread-safe. */
enum status records_read(const struct records *r, size_t first, size_t n, void *out,
                         struct error *err) MUST_USE;
/* Overwrites a part of one record; `at` is a byte offset in the whole list. This is
 * fast if the offsets increase or the list is in memory. records_finish() must follow. */
enum status records_change(struct records *r, uint64_t at, const void *bytes, size_t n,
                           struct error *err) MUST_USE;
bool records_in_memory(const struct records *r);

#endif
