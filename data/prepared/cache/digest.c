/* Computes the digests of data sets. Checkpoints hold them, so the functions must keep their results. */
#include "data/prepared/cache/digest.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "common/base/partition.h"
#include "data/prepared/dataset_impl.h"
#include "data/raw/listing/left_out.h"

enum { SAMPLED_FILES = 64 };

static void add_segments(const struct dataset *d, const struct former_paths *former, struct source_hash *h)
{
    const struct inputs *in = &d->inputs;
    for (size_t i = 0; i < in->n_ranges; i++) {
        const char *path = in->files[in->ranges[i].file].path;
        if (left_out_has(d->spec.source, path)) continue;
        source_hash_text(h, former_path(former, d->spec.source, path));
        source_hash_add(h, &d->segments[i].contents, sizeof d->segments[i].contents);
    }
}

/* Hashes the names and sizes of all files, and some bytes of evenly spaced ones. This is for data.one_pass, where
 * hashing all contents would take as long as the pass. */
static enum status add_samples(const struct inputs *in, const struct former_paths *former, struct source_hash *h,
                               struct error *err)
{
    const struct source_cfg *source = in->spec->source;
    for (const struct input_file *f = in->files; f < in->files + in->n_files; f++) {
        source_hash_text(h, former_path(former, source, f->path));
        source_hash_add(h, &f->guard.bytes, sizeof f->guard.bytes);
    }
    for (size_t i = 0; i < SAMPLED_FILES; i++) {
        struct range files = partition_part(in->n_files, i, SAMPLED_FILES);
        if (files.first == files.end) continue;
        const struct input_file *f = &in->files[files.end - 1];
        const struct raw_range whole = {.file = files.end - 1, .end = UINT64_MAX};
        struct source_hash contents = {0};
        /* A file that was converted from another format uses the full hash, which the conversion has already
         * computed. For other files that are not empty, only samples of the bytes are hashed. */
        if (!f->guard.bytes || raw_range_is_converted(source))
            TRY(raw_range_hash(source, f->path, &whole, &contents, err));
        else if (!source_sample(f->path, &contents.a))
            return source_guard_error(f->path, err);
        source_hash_add(h, &contents, sizeof contents);
    }
    return ST_OK;
}

static enum status make(const struct dataset *d, const struct inputs *listed, const struct former_paths *former,
                        char out[DATASET_DIGEST], struct error *err)
{
    struct source_hash h = listed->meaning;
    if (former) TRY(digest_meaning(listed->spec, former, &h, err));
    if (d->spec.one_pass)
        TRY(add_samples(listed, former, &h, err));
    else
        add_segments(d, former, &h);
    snprintf(out, DATASET_DIGEST, DIGEST_MARK "%015" PRIx64 "%016" PRIx64, h.a >> 4, h.b);
    return ST_OK;
}

enum status digest_set(struct dataset *d, struct error *err)
{
    return make(d, &d->inputs, NULL, d->digest, err);
}

enum status digest_of_listed(const struct dataset *d, const struct former_paths *former, char out[DATASET_DIGEST],
                             struct error *err)
{
    struct dataset_spec alone = d->spec;
    struct inputs listed;
    alone.team = NULL;
    enum status st = inputs_open(&alone, &listed, err);
    if (st == ST_OK) st = make(d, &listed, former, out, err);
    inputs_close(&listed);
    return st;
}

void digest_of_counted(const struct dataset *d, char out[DATASET_DIGEST])
{
    const struct source_hash h = d->inputs.contents;
    snprintf(out, DATASET_DIGEST, "%016" PRIx64 "%016" PRIx64, h.a, h.b);
}

static void add_paths(const struct inputs *in, size_t first, size_t end, struct buffer *out)
{
    for (size_t i = first; i < end; i++) buffer_add(out, in->files[i].path, strlen(in->files[i].path) + 1);
}

void digest_list_paths(const struct dataset *train, const struct dataset *valid, struct buffer *out)
{
    add_paths(&train->inputs, 0, train->inputs.n_files, out);
    if (valid) add_paths(&valid->inputs, 0, valid->inputs.n_files, out);
    add_paths(&train->inputs, train->inputs.n_files, train->inputs.n_all, out);
}
