/* Where the text of a source is cut in shares of about the same size. */
#include <errno.h>

#include "common/base/mem.h"
#include "data/prepared/cache/contents.h"
#include "data/prepared/cache/prepare_taken.h"
#include "data/prepared/write/share.h"
#include "data/raw/raw_offsets.h"
#include "data/raw/convert/raw_convert.h"

enum {
    LEAST_PIECES = 4,      /* of a share */
    SMALL = 4,             /* a file below this part of a share is not cut */
    SCAN_BYTES = 64 << 20, /* between two looks whether to stop */
};

/* ---- what workers must see alike ---- */

static enum status look_at(const char *path, struct stat *s, struct error *err)
{
    return stat(path, s) ? error_set(err, ST_NOINPUT, "%s: %s", path, strerror(errno))
                         : ST_OK;
}

static enum status sign_file(struct source_hash *h, const char *path, struct error *err)
{
    struct stat s;
    char state[SOURCE_STATE];
    TRY(look_at(path, &s, err));
    source_state(path, &s, state);
    source_hash_text(h, path);
    source_hash_text(h, state);
    return ST_OK;
}

static enum status sign_source(struct source_hash *h, const struct source_cfg *source,
                               struct error *err)
{
    const char **files;
    size_t n;
    TRY(raw_expand(source, &files, &n, err));
    enum status st = ST_OK;
    for (size_t i = 0; i < n && st == ST_OK; i++) st = sign_file(h, files[i], err);
    mem_free(files);
    return st;
}

enum status share_signature(const struct prep *p, const struct share_request *r,
                            struct source_hash *out, struct error *err)
{
    const struct data_cfg *data = &p->schema->settings->data;
    *out = source_hash_contents();
    source_hash_text(out, p->schema->plan->text);
    for (size_t i = 0; i < p->aux.n; i++) source_hash_text(out, p->aux.v[i].name);
    TRY(sign_file(out, p->inputs->v[0].path, err)); /* it names the columns */
    for (size_t i = r->from.file; i < raw_position_files(&r->to); i++)
        TRY(sign_file(out, p->inputs->v[i].path, err));
    for (size_t j = 0; j < data->n_joins; j++)
        if (data->joins[j].kept)
            source_hash_add(out, data->joins[j].kept, data->joins[j].n_kept);
        else
            TRY(sign_source(out, &data->joins[j].source, err));
    return ST_OK;
}

/* ---- what can be shared ---- */

/* Clears *shared when text exists in this process alone, as that of standard input. */
static enum status check_source(const struct source_cfg *source, bool *shared,
                                struct error *err)
{
    const char **files;
    size_t n;
    struct raw_form form;
    TRY(raw_expand(source, &files, &n, err));
    enum status st = raw_convert_form(source, files, n, &form, err);
    for (size_t i = 0; i < n && st == ST_OK; i++) {
        const struct raw_converted *made;
        st = raw_convert_find(&form, files[i], &made, err);
        if (made && !raw_convert_is_cached(&form, files[i])) *shared = false;
    }
    mem_free(files);
    return st;
}

static enum status can_share(const struct prep *p, bool *shared, struct error *err)
{
    const struct data_cfg *data = &p->schema->settings->data;
    /* Each worker would count all rows; and data.verify does not trust a signature. */
    *shared = !data->n_counters && !data->verify;
    for (size_t j = 0; j < data->n_joins; j++)
        if (!data->joins[j].kept) TRY(check_source(&data->joins[j].source, shared, err));
    return check_source(p->source, shared, err);
}

static uint64_t bytes_to_read(const struct prep *p, size_t file)
{
    return p->taken && taken_pieces(p->taken, file) ? 0 : p->inputs->v[file].bytes;
}

/* ---- cutting ---- */

static enum status scan(struct prep *p, struct raw_offsets *c, uint64_t from, uint64_t to,
                        struct error *err)
{
    for (; from + SCAN_BYTES < to; from += SCAN_BYTES) {
        TRY(raw_offsets_skip(c, from, err));
        TRY(prepare_tell(p->opt, &p->told, from, 0, 0, "hashing", err));
    }
    return raw_offsets_skip(c, to, err);
}

static enum status move_to_lines(struct prep *p, struct raw_offsets *c,
                                 struct raw_position *cuts, size_t n, struct error *err)
{
    struct input_file *f = &p->inputs->v[cuts->file];
    struct stat before;
    uint64_t at = 0;
    TRY(look_at(f->path, &before, err));
    for (struct raw_position *cut = cuts; cut < cuts + n; cut++) {
        TRY(scan(p, c, at, cut->offset, err));
        TRY(raw_offsets_next(c, cut, err));
        at = cut->offset;
        if (at >= f->bytes) *cut = (struct raw_position){.file = cut->file + 1};
    }
    if (!f->is_new) return ST_OK;
    f->bytes = (uint64_t)before.st_size;
    TRY(scan(p, c, at, f->bytes, err));
    f->hash = raw_offsets_hash(c);
    f->is_new = false;
    contents_remember(p->schema->settings->data.cache, f->path, &before, &f->hash);
    return ST_OK;
}

/* Moves n cuts within one file to line ends, or else to the nearer end of the file. */
static enum status move_cuts(struct prep *p, uint64_t share, struct raw_position *cuts,
                             size_t n, struct error *err)
{
    const struct input_file *f = &p->inputs->v[cuts->file];
    struct raw_offsets *c = NULL;
    if (!f->is_made && f->bytes > share / SMALL)
        TRY(raw_offsets_open(f->path, p->source->encoding, f->is_new, &c, err));
    if (c) {
        enum status st = move_to_lines(p, c, cuts, n, err);
        raw_offsets_close(c);
        return st;
    }
    for (size_t i = 0; i < n; i++) {
        bool behind = cuts[i].offset > f->bytes / 2;
        cuts[i] = (struct raw_position){.file = cuts[i].file + behind};
    }
    return ST_OK;
}

enum status share_plan(struct prep *p, struct raw_position *cuts, size_t *n,
                       struct error *err)
{
    size_t n_files = p->inputs->n_main;
    uint64_t total = 0, before = 0;
    for (size_t i = 0; i < n_files; i++) total += bytes_to_read(p, i);
    uint64_t worth = total / LEAST_PIECES / raw_chunks_size(p->pieces);
    bool shared = false;
    if (worth > 1) TRY(can_share(p, &shared, err));
    if (!shared) worth = 1;
    if (*n > worth) *n = worth;
    cuts[0] = (struct raw_position){0};
    cuts[*n] = (struct raw_position){.file = n_files};
    uint64_t share = total / *n;
    for (size_t i = 0, next = 1; i < n_files; i++) {
        uint64_t end = before + bytes_to_read(p, i);
        size_t first = next;
        for (; next < *n && next * share < end; next++)
            cuts[next] =
                (struct raw_position){.file = i, .offset = next * share - before};
        if (next > first) TRY(move_cuts(p, share, cuts + first, next - first, err));
        before = end;
    }
    return ST_OK;
}
