/* A list of records of one size in bounded memory: what does not fit goes to a temporary file.
 * Add all, finish, then read. A list with an order is sorted in runs, which reading merges. */
#ifndef MTPS_DATA_RAW_JOIN_RECORDS_H
#define MTPS_DATA_RAW_JOIN_RECORDS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/base/status.h"

struct records_spec {
    size_t size;
    int (*compare)(const void *, const void *); /* NULL: they stay as they were added */
    uint64_t memory; /* bytes; qsort() may take as many again */
    const char *dir; /* of the file; borrowed */
};

struct records;
enum status records_create(const struct records_spec *spec, struct records **out,
                           struct error *err) MUST_USE;
void records_destroy(struct records *r);

enum status records_add(struct records *r, const void *record,
                        struct error *err) MUST_USE;
enum status records_finish(struct records *r, struct error *err) MUST_USE;
size_t records_count(const struct records *r);

/* With an order: the next one, records_count() times. */
enum status records_next(struct records *r, void *out, struct error *err) MUST_USE;

/* Without: any of them, from any thread. */
enum status records_read(const struct records *r, size_t first, size_t n, void *out,
                         struct error *err) MUST_USE;
/* Replaces a part of a record. Fast when `at`, in bytes from the first record, rises
 * from call to call, or when all are in memory. records_finish() must follow. */
enum status records_change(struct records *r, uint64_t at, const void *bytes, size_t n,
                           struct error *err) MUST_USE;
bool records_in_memory(const struct records *r);

#endif
