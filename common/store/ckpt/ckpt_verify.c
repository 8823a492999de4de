/* The full check of a checkpoint: what no hash of the writer can promise. */
#include "common/store/ckpt/ckpt_hold.h"
#include "common/store/ckpt/ckpt_internal.h"

#include <inttypes.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/parallel.h"
#include "common/store/ckpt/ckpt_arrays.h"

struct row_check {
    const struct ckpt_table *table;
    const char *file;
    bool through_hdf5;
    float *scratch;
    struct digest digest;
    uint64_t rows;
};

static enum status check_values(const struct row_check *k, const float *v, size_t width,
                                size_t rows, const char *what, struct error *err)
{
    size_t at = ckpt_find_nonfinite(v, rows * width);
    if (at == rows * width) return ST_OK;
    return error_set(err, ST_NOINPUT,
                     "%s: table %s: %s of row %zu: a value is infinite or not a number", k->file,
                     k->table->name, what, (size_t)k->rows + at / width);
}

static enum status check_rows(void *arg, const struct ckpt_rows *rows, struct error *err)
{
    struct row_check *k = arg;
    const struct ckpt_table *t = k->table;
    TRY(check_values(k, rows->weights, t->dim, rows->n, "weights", err));
    for (size_t i = 0; i < t->n_slots; i++)
        TRY(check_values(k, rows->slots[i], t->slot_width[i], rows->n, t->slot_name[i],
                         err));
    ckpt_digest_rows(&k->digest, t, rows, k->scratch);
    k->rows += rows->n;
    return ST_OK;
}

static enum status check_digest(const struct manifest_file *f, const struct digest *found,
                                struct error *err)
{
    if (digest_equal(found, &f->info.digest)) return ST_OK;
    return error_set(err, ST_NOINPUT,
                     "%s: the digest of its contents does not match the manifest",
                     f->info.name);
}

/* Rows of a file's table, or the keys that it says were removed. */
static enum status check_part(struct ckpt *c, size_t file, size_t table, enum ckpt_part part,
                              struct row_check *k, struct error *err)
{
    struct ckpt_reader *r;
    struct ckpt_rows rows;
    const struct range files = {file, file + 1};
    TRY(ckpt_reader_open(c, files, table, ckpt_manifest(c)->files[file].buckets, part, &r, err));
    if (k->through_hdf5) ckpt_reader_use_hdf5(r);
    enum status st = ckpt_reader_next(r, &rows, err);
    while (st == ST_OK && rows.n) {
        if (part == CKPT_ROWS) st = check_rows(k, &rows, err);
        else ckpt_digest_removed(&k->digest, k->table, rows.keys, rows.n);
        if (st == ST_OK) st = ckpt_reader_next(r, &rows, err);
    }
    ckpt_reader_close(r);
    return st;
}

struct table_checks {
    struct ckpt *ckpt;
    bool through_hdf5;
    pthread_mutex_t lock;
    struct digest *sums; /* [n_sparse] */
};

/* Item: file times number of tables, and table. */
static enum status check_table(void *arg, UNUSED size_t thread, size_t item, struct error *err)
{
    struct table_checks *checks = arg;
    struct ckpt *c = checks->ckpt;
    const struct manifest *m = ckpt_manifest(c);
    size_t file = item / m->n_tables, table = item % m->n_tables;
    struct row_check k = {.table = &m->tables[table], .file = m->files[file].info.name};
    k.through_hdf5 = checks->through_hdf5;
    k.scratch = mem_array(ckpt_row_floats(k.table), sizeof *k.scratch);
    if (!k.scratch) return mem_error(err, "row buffer", ckpt_row_floats(k.table));
    enum status st = check_part(c, file, table, CKPT_ROWS, &k, err);
    if (st == ST_OK && m->meta.base) st = check_part(c, file, table, CKPT_REMOVED, &k, err);
    mem_free(k.scratch);
    pthread_mutex_lock(&checks->lock);
    digest_add(&checks->sums[file], &k.digest);
    pthread_mutex_unlock(&checks->lock);
    return st;
}

static enum status count_dataset(void *arg, const char *name, struct error *err)
{
    (void)name;
    (void)err;
    ++*(size_t *)arg;
    return ST_OK;
}

/* Nothing in the file but the tables. */
static enum status check_contents(struct ckpt *c, size_t file, struct error *err)
{
    const struct manifest *m = ckpt_manifest(c);
    char path[CKPT_PATH];
    struct h5 *f;
    size_t found = 0, expected = 0;
    for (size_t t = 0; t < m->n_tables; t++)
        expected += (m->tables[t].dim ? 4 + m->tables[t].n_slots : 3) + (m->meta.base != NULL);
    TRY(manifest_path(ckpt_path(c), m->files[file].info.name, path, sizeof path, err));
    TRY(h5_open(path, &f, err));
    enum status st = h5_visit(f, "", count_dataset, &found, err);
    enum status closed = h5_close(f, st == ST_OK ? err : NULL);
    if (st != ST_OK || closed != ST_OK) return st != ST_OK ? st : closed;
    if (found == expected) return ST_OK;
    return error_set(err, ST_NOINPUT, "%s: found %zu datasets, but the tables in the manifest "
                                      "need %zu",
                     path, found, expected);
}

static enum status check_tables(struct ckpt *c, bool through_hdf5, struct error *err)
{
    const struct manifest *m = ckpt_manifest(c);
    struct table_checks checks = {.ckpt = c, .through_hdf5 = through_hdf5};
    checks.sums = mem_zeroed(m->n_sparse, sizeof *checks.sums);
    if (!checks.sums) return mem_error(err, "digests", m->n_sparse * sizeof *checks.sums);
    pthread_mutex_init(&checks.lock, NULL);
    enum status st = parallel_for(0, m->n_sparse * m->n_tables, check_table, &checks, err);
    for (size_t i = 0; i < m->n_sparse && st == ST_OK; i++)
        st = check_digest(&m->files[i], &checks.sums[i], err);
    pthread_mutex_destroy(&checks.lock);
    mem_free(checks.sums);
    return st;
}

/* mtps reads rows through the index, and other programs through HDF5. Both must find the same. */
static enum status check_sparse(struct ckpt *c, struct error *err)
{
    const struct manifest *m = ckpt_manifest(c);
    for (size_t i = 0; i < m->n_sparse; i++) TRY(check_contents(c, i, err));
    TRY(check_tables(c, true, err));
    return m->version >= MANIFEST_INDEXED ? check_tables(c, false, err) : ST_OK;
}

static int by_name(const void *name, const void *tensor)
{
    return strcmp(name, ((const struct manifest_tensor *)tensor)->name);
}

static const struct manifest_tensor *find_tensor(const struct manifest *m, const char *name)
{
    return bsearch(name, m->tensors, m->n_tensors, sizeof *m->tensors, by_name);
}

static bool lists_tensor(const struct manifest *m, const struct named_array *a)
{
    const struct manifest_tensor *t = find_tensor(m, a->name);
    return t && t->rows == a->rows && t->cols == a->cols;
}

/* Whether the manifest has both parts of the name SLOT/TENSOR. */
static bool lists_slot(const struct manifest *m, const char *name)
{
    for (size_t s = 0; s < m->n_slots; s++) {
        const size_t n = strlen(m->slots[s]);
        if (!strncmp(name, m->slots[s], n) && name[n] == '/') return find_tensor(m, name + n + 1) != NULL;
    }
    return false;
}

/* The walk itself checks the type, the number of arrays and their digest. */
static enum status check_array(void *manifest, bool is_slot, struct named_array *a, struct error *err)
{
    const char *group = is_slot ? "slot" : "tensor";
    const size_t n = a->rows * (a->cols ? a->cols : 1);
    if (!(is_slot ? lists_slot(manifest, a->name) : lists_tensor(manifest, a)))
        return error_set(err, ST_NOINPUT, "dense.h5: %s %s: its name or shape does not match the manifest",
                         group, a->name);
    if (ckpt_find_nonfinite(a->data, n) == n) return ST_OK;
    return error_set(err, ST_NOINPUT, "dense.h5: %s/%s: a value is infinite or not a number", group, a->name);
}

/* With its bases an incremental checkpoint has the rows that its manifest says. */
static enum status check_merged(void *arg, UNUSED size_t thread, size_t table, struct error *err)
{
    struct ckpt *c = arg;
    const struct range all = {0, N_BUCKETS};
    struct ckpt_walk *w;
    struct ckpt_rows rows;
    uint64_t n = 0, said = ckpt_table_rows(c, table);
    TRY(ckpt_walk_open(c, table, all, true, &w, err));
    enum status st = ckpt_walk_next(w, &rows, err);
    for (; st == ST_OK && rows.n; st = ckpt_walk_next(w, &rows, err)) n += rows.n;
    ckpt_walk_close(w);
    if (st != ST_OK || n == said) return st;
    return error_set(err, ST_NOINPUT,
                     "%s: table %s: found %" PRIu64 " rows, including those of the base "
                     "checkpoints, but the manifest says %" PRIu64,
                     ckpt_path(c), ckpt_table(c, table)->name, n, said);
}

static enum status check_one(struct ckpt *c, struct error *err)
{
    const struct manifest *m = ckpt_manifest(c);
    for (struct manifest_file *f = m->files; f < m->files + m->n_files; f++)
        if (manifest_is_scores(f)) TRY(manifest_check_file(ckpt_path(c), f, true, err));
    TRY(check_sparse(c, err));
    TRY(ckpt_walk_dense(c, check_array, ckpt_manifest(c), err));
    TRY(ckpt_read_state(c, err));
    return ckpt_base(c) ? parallel_for(0, ckpt_n_tables(c), check_merged, c, err) : ST_OK;
}

static enum status verify(const char *path, bool bases, struct error *err)
{
    struct ckpt *c = NULL;
    struct ckpt_hold *hold = ckpt_hold(path);
    enum status st = ckpt_open(path, true, &c, err);
    if (st == ST_OK) st = check_one(c, err);
    for (struct ckpt *b = c ? ckpt_below(c) : NULL; b && bases && st == ST_OK; b = ckpt_below(b)) {
        st = check_one(b, err);
        if (st != ST_OK) error_wrap(err, st, "%s", ckpt_path(b));
    }
    ckpt_close(c);
    st = ckpt_hold_explain(path, st, err);
    ckpt_release(hold);
    return st;
}

enum status ckpt_verify(const char *path, struct error *err)
{
    return verify(path, true, err);
}

enum status ckpt_verify_one(const char *path, struct error *err)
{
    return verify(path, false, err);
}
