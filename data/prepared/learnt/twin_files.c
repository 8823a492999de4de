#include "data/prepared/learnt/twin_files.h"

#include <stdio.h>
#include <string.h>

#include "common/base/containers/sets.h"
#include "common/base/hash.h"
#include "common/base/log.h"
#include "data/prepared/dataset_impl.h"
#include "data/prepared/learnt/record.h"

#define WHAT "the comparison of the training files"

struct search {
    const struct input_file *inputs;
    const struct learnt_file *files;
    struct key_set keys;
    size_t *first; /* for each key, the first file that has it */
};

static enum status find_first(struct search *s, uint64_t key, size_t file, size_t *out, struct error *err)
{
    const size_t n = s->keys.n;
    const uint32_t i = key_set_add(&s->keys, key);
    if (i == SET_NONE) return mem_error(err, WHAT, n * sizeof key);
    if (i == n) s->first[i] = file;
    *out = s->first[i];
    return ST_OK;
}

static const char *extension_of(const char *path)
{
    const char *dot = strrchr(path, '.');
    return dot && !strchr(dot, '/') ? dot : "";
}

/* Whether the file `packed` seems to be a compressed copy of the file `other`. The caller has found that both begin
 * with the same text, and have as many rows. If `packed` is small, its unpacked text is compared by hash or length.
 * Unpacking a large file would delay all ranks, so it is then enough that `packed` is smaller than `other`, and has
 * a different extension. */
static bool seems_to_unpack_to(const struct search *s, size_t packed, size_t other)
{
    const struct learnt_file *a = &s->files[packed], *b = &s->files[other];
    if (a->text_bytes) return b->text_bytes ? a->text_hash == b->text_hash : a->text_bytes == b->bytes;
    return a->bytes > LEARNT_HEAD_BYTES && a->bytes < b->bytes &&
           strcmp(extension_of(s->inputs[packed].path), extension_of(s->inputs[other].path)) != 0;
}

/* Finds the earlier file that a file repeats, or else gives the file itself. */
static enum status find_original(struct search *s, size_t file, size_t *out, struct error *err)
{
    const struct learnt_file *f = &s->files[file];
    const uint64_t of_text = hash_pair(f->head, f->end_row);
    size_t alike = file;
    TRY(find_first(s, hash_pair(of_text, hash_pair(f->bytes, f->hash)), file, out, err));
    TRY(find_first(s, of_text, file, &alike, err));
    if (*out == file && (seems_to_unpack_to(s, file, alike) || seems_to_unpack_to(s, alike, file))) *out = alike;
    return ST_OK;
}

enum status twin_files_find(const struct input_file *inputs, const struct learnt_file *files, size_t n,
                            struct twin_files *out, struct error *err)
{
    struct search s = {inputs, files, .first = mem_array(2 * n + 1, sizeof *s.first)};
    if (!s.first) return mem_error(err, WHAT, 2 * n * sizeof *s.first);
    enum status st = ST_OK;
    *out = (struct twin_files){0};
    for (size_t i = 0; st == ST_OK && i < n; i++) {
        /* Files without rows are not compared, since they would all look like copies. With data.one_pass the rows
         * are not counted, so any small file might be empty, and is skipped. */
        const bool has_rows = files[i].end_row == LEARNT_UNCOUNTED ? files[i].bytes > LEARNT_HEAD_BYTES
                                                                   : files[i].bytes && files[i].end_row;
        size_t original = i;
        if (has_rows) st = find_original(&s, i, &original, err);
        if (original != i && !out->n++) *out = (struct twin_files){1, inputs[i].path, inputs[original].path};
    }
    key_set_close(&s.keys);
    mem_free(s.first);
    return st;
}

void twin_files_warn(struct twin_files twins)
{
    char count[64] = "";
    if (!twins.n) return;
    if (twins.n > 1) snprintf(count, sizeof count, " (the first of %zu such pairs)", twins.n);
    log_line(LOG_WARN, "data",
             "data.train: %s and %s seem to be copies of each other%s; "
             "their rows count twice, which may overfit, so remove one unless that is intended",
             twins.original, twins.copy, count);
}
