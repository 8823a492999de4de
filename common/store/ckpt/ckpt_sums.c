/* Verifies what loading leaves unverified. A file without an index is checked by its
 * digest. That is a sum over its rows, so threads and servers can add up what they read
 * in any order. */
#include "common/store/ckpt/ckpt_internal.h"

#include "common/base/parallel.h"
#include "common/store/ckpt/indexed_file.h"

size_t ckpt_n_sums(const struct ckpt *c)
{
    size_t n = 0;
    for (; c; c = ckpt_base(c)) n += ckpt_n_files(c);
    return n;
}

enum status ckpt_sum_rows(struct ckpt *c, struct digest *sums, struct error *err)
{
    for (; c; c = ckpt_below(c)) {
        const struct manifest *m = ckpt_manifest(c);
        for (size_t i = 0; i < m->n_sparse; i++) {
            struct manifest_file *f = &m->files[i];
            if (f->indexed) continue;
            f->summed = arena_take(m->arena, 2 * m->n_tables + 1, sizeof *f->summed);
            if (!f->summed)
                return mem_error(err, "digests", m->n_tables * sizeof *f->summed);
            f->sum = &sums[i];
        }
        sums += m->n_files;
    }
    return ST_OK;
}

/* ---- unread rows, which a file's digest covers too ---- */

struct unread_rows {
    struct ckpt *link;
    struct range buckets;
    void (*seen)(void *arg, const struct ckpt_rows *rows);
    void *arg;
};

static enum status read_span(const struct unread_rows *rest, const struct ckpt_span *s,
                             struct error *err)
{
    struct ckpt_reader *r;
    struct ckpt_rows rows;
    const struct range files = {s->file, s->file + 1};
    TRY(ckpt_reader_open(rest->link, files, s->table, s->buckets, s->part, &r, err));
    enum status st;
    while ((st = ckpt_reader_next(r, &rows, err)) == ST_OK && rows.n)
        if (rest->seen) rest->seen(rest->arg, &rows);
    ckpt_reader_close(r);
    return st;
}

static enum status read_gaps(const struct unread_rows *rest, struct ckpt_span s,
                             struct error *err)
{
    const struct manifest_file *f = &ckpt_manifest(rest->link)->files[s.file];
    if (!f->sum) return ST_OK;
    const struct range own = f->buckets;
    size_t first = own.first > s.buckets.first ? own.first : s.buckets.first;
    size_t end = own.end < s.buckets.end ? own.end : s.buckets.end;
    for (size_t b = first; b <= end; b++) {
        s.buckets = (struct range){b, b + 1};
        if (b < end && ckpt_file_lacks(rest->link, &s)) continue;
        s.buckets = (struct range){first, b};
        if (first < b) TRY(read_span(rest, &s, err));
        first = b + 1;
    }
    return ST_OK;
}

/* The item is file * n_tables + table. */
static enum status sum_table(void *arg, UNUSED size_t thread, size_t item,
                             struct error *err)
{
    const struct unread_rows *rest = arg;
    size_t n = ckpt_n_tables(rest->link);
    struct ckpt_span span = {item / n, item % n, CKPT_ROWS, rest->buckets};
    TRY(read_gaps(rest, span, err));
    span.part = CKPT_REMOVED;
    return ckpt_base(rest->link) ? read_gaps(rest, span, err) : ST_OK;
}

enum status ckpt_sum_rest(struct ckpt *c, struct range buckets,
                          void (*seen)(void *arg, const struct ckpt_rows *rows),
                          void *arg, struct error *err)
{
    for (; c; c = ckpt_below(c)) {
        const struct manifest *m = ckpt_manifest(c);
        struct unread_rows rest = {c, buckets, seen, arg};
        for (size_t i = 0; i < m->n_sparse * m->n_tables; i++)
            TRY(sum_table(&rest, 0, i, err));
    }
    return ST_OK;
}

/* ---- comparing ---- */

static enum status check_sum(const struct ckpt *c, size_t file, const struct digest *sum,
                             struct error *err)
{
    if (digest_equal(sum, &ckpt_file(c, file)->digest)) return ST_OK;
    return error_set(err, ST_NOINPUT,
                     "%s/%s: changed after it was written (the digest of its rows does "
                     "not match the manifest)",
                     ckpt_path(c), ckpt_file(c, file)->name);
}

enum status ckpt_check_sums(struct ckpt *c, const struct digest *sums, struct error *err)
{
    for (; c; c = ckpt_below(c)) {
        const struct manifest *m = ckpt_manifest(c);
        for (size_t i = 0; i < m->n_sparse; i++)
            if (!m->files[i].indexed) TRY(check_sum(c, i, &sums[i], err));
        sums += m->n_files;
    }
    return ST_OK;
}

static enum status check_unread_pieces(struct ckpt *c, size_t file, struct error *err)
{
    struct indexed_file *indexed;
    TRY(ckpt_file_take_indexed(c, file, &indexed, err));
    enum status st = indexed_file_check_rest(indexed, err);
    ckpt_file_give(c, file);
    ckpt_manifest(c)->files[file].hashed = st == ST_OK;
    return st;
}

/* If no row of a file without an index was read, its SHA-256 is checked instead,
 * which is faster. */
static enum status hash_unread(void *arg, UNUSED size_t thread, size_t file,
                               struct error *err)
{
    struct manifest_file *f = &ckpt_manifest(arg)->files[file];
    if (!f->hashed && f->indexed) return check_unread_pieces(arg, file, err);
    if (!f->hashed && f->sum && !digest_equal(f->sum, &(struct digest){0})) return ST_OK;
    f->sum = NULL;
    return manifest_check_file(ckpt_path(arg), f, true, err);
}

enum status ckpt_check_rest(struct ckpt *c, struct error *err)
{
    for (; c; c = ckpt_below(c)) {
        const struct manifest *m = ckpt_manifest(c);
        struct unread_rows rest = {.link = c, .buckets = {0, N_BUCKETS}};
        TRY(parallel_for(0, m->n_sparse, hash_unread, c, err));
        TRY(parallel_for(0, m->n_sparse * m->n_tables, sum_table, &rest, err));
        for (size_t i = 0; i < m->n_sparse; i++)
            if (m->files[i].sum) TRY(check_sum(c, i, m->files[i].sum, err));
    }
    return ST_OK;
}

static enum status hash_unindexed(void *arg, UNUSED size_t thread, size_t file,
                                  struct error *err)
{
    struct manifest_file *f = &ckpt_manifest(arg)->files[file];
    return f->indexed ? ST_OK : manifest_check_file(ckpt_path(arg), f, true, err);
}

enum status ckpt_check_unindexed(struct ckpt *c, struct error *err)
{
    for (; c; c = ckpt_below(c))
        TRY(parallel_for(0, ckpt_manifest(c)->n_sparse, hash_unindexed, c, err));
    return ST_OK;
}

/* ---- in one process ---- */

static enum status use_summed(const char *path,
                              enum status (*use)(void *, struct ckpt *, struct error *),
                              void *arg, struct error *err)
{
    struct ckpt *c;
    TRY(ckpt_open_to_load(path, &c, err));
    size_t n = ckpt_n_sums(c);
    struct digest *sums = mem_zeroed(n, sizeof *sums);
    enum status st =
        sums ? ckpt_sum_rows(c, sums, err) : mem_error(err, "digests", n * sizeof *sums);
    if (st == ST_OK) st = use(arg, c, err);
    ckpt_close(c);
    mem_free(sums);
    return st;
}

bool ckpt_is_damaged(const char *path)
{
    struct ckpt *c = NULL;
    enum status st = ckpt_open(path, true, &c, NULL);
    ckpt_close(c);
    return st == ST_NOINPUT || st == ST_IO;
}

enum status ckpt_use(const char *path, void (*warn)(void *, const char *),
                     enum status (*use)(void *arg, struct ckpt *c, struct error *err),
                     void *arg, struct error *err)
{
    char *first;
    struct ckpt *valid;
    TRY(ckpt_resolve_to_load(path, warn, NULL, &first, err));
    enum status st = use_summed(first, use, arg, err);
    /* Damaged rows can make use() fail in any way before their digest is checked. */
    bool damaged = st != ST_OK && st != ST_USAGE && ckpt_is_damaged(first);
    mem_free(first);
    if (!damaged) return st;
    TRY(ckpt_open_resolved(path, warn, NULL, &valid, err));
    st = use(arg, valid, err);
    ckpt_close(valid);
    return st;
}
