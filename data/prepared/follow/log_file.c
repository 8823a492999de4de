/* Fingerprints of files, and their entries in the journal. */
#include "data/prepared/follow/log_file.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "common/base/hash.h"
#include "common/base/os/input.h"
#include "common/store/journal.h"

enum { N_SAMPLES = 16, SAMPLE_BYTES = 16 << 10 };

enum status log_file_hash(const char *path, uint64_t bytes, uint64_t *out,
                          struct error *err)
{
    char sample[SAMPLE_BYTES];
    const char *why = NULL;
    int fd = input_open(path, &why);
    bool whole = bytes <= (uint64_t)N_SAMPLES * SAMPLE_BYTES;
    if (fd >= 0) why = NULL;
    *out = bytes;
    for (uint64_t i = 0; !why && i < N_SAMPLES && i * SAMPLE_BYTES < bytes; i++) {
        uint64_t at =
            whole ? i * SAMPLE_BYTES : (bytes - SAMPLE_BYTES) * i / (N_SAMPLES - 1);
        size_t n = bytes - at < SAMPLE_BYTES ? bytes - at : SAMPLE_BYTES;
        ssize_t got = pread(fd, sample, n, (off_t)at);
        if (got == (ssize_t)n)
            *out = hash_bytes(sample, n, *out);
        else
            why = got < 0 ? strerror(errno) : "it has become shorter";
    }
    if (fd >= 0) close(fd);
    return why ? error_set(err, ST_NOINPUT, "%s: cannot be read: %s", path, why) : ST_OK;
}

enum status log_file_check(const struct log_file *f, struct error *err)
{
    uint64_t hash;
    TRY(log_file_hash(f->path, f->bytes, &hash, err));
    if (hash == f->hash) return ST_OK;
    return error_set(err, ST_NOINPUT, "%s: the file has changed since it was read",
                     f->path);
}

json_t *log_file_json(const struct log_file *f, uint64_t first_row)
{
    char hash[17];
    snprintf(hash, sizeof hash, "%016" PRIx64, f->hash);
    json_t *entry =
        json_pack("{s:s, s:I, s:I, s:s, s:I, s:I, s:b}", "path", f->path, "bytes",
                  (json_int_t)f->bytes, "modified_ns", (json_int_t)f->modified_ns, "hash",
                  hash, "first_row", (json_int_t)first_row, "rows",
                  (json_int_t)(f->next.row - first_row), "complete", f->complete);
    if (!f->next.range_begin) return entry;
    if (!json_object_set_new(entry, "range",
                             json_pack("{s:I, s:I}", "begin",
                                       (json_int_t)f->next.range_begin, "first_row",
                                       (json_int_t)f->next.range_first_row)))
        return entry;
    json_decref(entry);
    return NULL;
}

struct log_file log_file_of_json(const json_t *entry, uint64_t *first_row)
{
    const json_t *range = json_object_get(entry, "range");
    uint64_t first = journal_number(entry, "first_row");
    if (first_row) *first_row = first;
    return (struct log_file){
        .path = journal_text(entry, "path"),
        .bytes = journal_number(entry, "bytes"),
        .modified_ns = json_integer_value(json_object_get(entry, "modified_ns")),
        .hash = strtoull(journal_text(entry, "hash"), NULL, 16),
        .next = {first + journal_number(entry, "rows"), journal_number(range, "begin"),
                 journal_number(range, "first_row")},
        .complete = json_is_true(json_object_get(entry, "complete"))};
}
