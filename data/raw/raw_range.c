/* Lists and hashes the ranges of a source. raw.c reads them. */
#include "data/raw/raw_range.h"

#include <string.h>

#include "common/base/containers/array.h"
#include "common/base/cpu_account.h"
#include "common/base/mem.h"
#include "common/base/os/address.h"
#include "data/raw/format/raw_text_rows.h"
#include "data/raw/io/source_input.h"
#include "data/raw/parquet/raw_parquet.h"

enum { RANGES_OF_FILE = 32, MIN_RANGE = 4 << 20, MAX_RANGE = 128 << 20 };

const struct raw_kind *raw_kind_of(const struct raw_form *form)
{
    return form->parquet ? &raw_parquet_kind : &raw_text_kind;
}

enum status raw_range_list_add(struct raw_range_list *list, const struct raw_range *range, struct error *err)
{
    TRY(ARRAY_NEED(list->v, list->capacity, list->n + 1, "input ranges", err));
    struct raw_range *to = &list->v[list->n++];
    memset(to, 0, sizeof *to); /* the padding is sent to other workers too */
    to->file = range->file;
    to->begin = range->begin;
    to->end = range->end;
    to->bytes = range->bytes;
    to->one_process = range->one_process;
    to->parquet = range->parquet;
    to->unhashed = range->unhashed;
    return ST_OK;
}

static uint64_t default_range_bytes(uint64_t file_bytes)
{
    uint64_t bytes = file_bytes / RANGES_OF_FILE;
    return bytes < MIN_RANGE ? MIN_RANGE : bytes > MAX_RANGE ? MAX_RANGE : bytes;
}

void raw_range_bound_piece(const struct raw_range *range)
{
    if (range->bytes < MAX_RANGE) cpu_account_bound_piece((double)range->bytes / MAX_RANGE);
}

void raw_range_expect(const char *path, const struct raw_range *range, uint64_t bytes)
{
    (range->parquet ? &raw_parquet_kind : &raw_text_kind)->expect(path, range, bytes);
}

/* Prefetches the start of an object that splitting will look into: every Parquet file, and the text files that are
 * large enough. */
static void expect_split(const struct raw_form *form, const char *path, uint64_t range_bytes)
{
    const struct raw_range whole = {.end = UINT64_MAX, .parquet = form->parquet};
    struct source_guard state;
    if (!address_is(path) || !source_guard_of_file(path, &state)) return;
    if (form->parquet || state.bytes > (range_bytes ? range_bytes : MIN_RANGE))
        raw_range_expect(path, &whole, SOURCE_PEEK);
}

static enum status split_files(const struct source_cfg *source, const struct raw_ranges *files, uint64_t range_bytes,
                               struct raw_range_list *out, struct error *err)
{
    struct raw_form form;
    TRY(raw_convert_form(source, files->files, files->n_files, &form, err));
    for (size_t i = 0, ahead = 0; i < files->n_files; i++) {
        while (ahead < files->n_files && ahead < i + SOURCE_FILES_AHEAD)
            expect_split(&form, files->files[ahead++], range_bytes);
        const char *path = files->files[i];
        struct source_guard state = {0};
        bool stream = !strcmp(path, SOURCE_STREAM);
        if (!stream) TRY(source_guard_take(path, &state, err));
        const struct raw_range whole = {
            .file = i, .end = UINT64_MAX, .bytes = state.bytes, .one_process = stream, .parquet = form.parquet};
        uint64_t bytes = range_bytes ? range_bytes : default_range_bytes(state.bytes);
        TRY(raw_kind_of(&form)->split(&form, path, &whole, bytes, out, err));
    }
    return ST_OK;
}

enum status raw_ranges_list(const struct source_cfg *source, uint64_t range_bytes, struct raw_ranges *out,
                            struct error *err)
{
    struct raw_range_list list = {0};
    *out = (struct raw_ranges){0};
    TRY(raw_expand(source, &out->files, &out->n_files, err));
    enum status st = split_files(source, out, range_bytes, &list, err);
    out->v = list.v;
    out->n = list.n;
    if (st != ST_OK) raw_ranges_close(out);
    return st;
}

void raw_ranges_close(struct raw_ranges *r)
{
    mem_free(r->files);
    mem_free(r->v);
    *r = (struct raw_ranges){0};
}

enum status raw_range_hash(const struct source_cfg *source, const char *path, const struct raw_range *range,
                           struct source_hash *out, struct error *err)
{
    struct raw_form form;
    TRY(raw_convert_form(source, &path, 1, &form, err));
    return raw_kind_of(&form)->hash(&form, path, range, out, err);
}

bool raw_range_is_converted(const struct source_cfg *source)
{
    return source->items.given || source->items.rows || source->command.n;
}
