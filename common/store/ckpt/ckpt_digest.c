/* The digest and the size of a checkpoint's complete state, including the checkpoints that it builds on. */
#include "common/store/ckpt/ckpt_internal.h"

#include <pthread.h>

#include "common/base/parallel.h"

enum {
    MAX_PARTS = 64,             /* the most ranges of a table's rows that are hashed in parallel */
    PART_ROWS = CKPT_CHUNK_ROWS /* the fewest rows of such a range; less is not worth opening the file */
};

static size_t count_parts(uint64_t rows)
{
    return rows / PART_ROWS < MAX_PARTS ? rows / PART_ROWS + 1 : MAX_PARTS;
}

struct summing {
    struct ckpt *ckpt;
    pthread_mutex_t lock;
    struct digest sum;
};

static enum status add_rows(struct ckpt_walk *w, const struct ckpt_table *t, struct digest *sum, struct error *err)
{
    struct ckpt_rows rows;
    float *scratch = mem_array(ckpt_row_floats(t) + 1, sizeof *scratch);
    if (!scratch) return mem_error(err, t->name, ckpt_row_floats(t) * sizeof *scratch);
    enum status st = ckpt_walk_next(w, &rows, err);
    while (st == ST_OK && rows.n) {
        ckpt_digest_rows(sum, t, &rows, scratch);
        st = ckpt_walk_next(w, &rows, err);
    }
    mem_free(scratch);
    return st;
}

static enum status add_part(void *arg, UNUSED size_t thread, size_t item, struct error *err)
{
    struct summing *s = arg;
    size_t table = item / MAX_PARTS, part = item % MAX_PARTS, n_parts = count_parts(ckpt_table_rows(s->ckpt, table));
    if (part >= n_parts) return ST_OK;
    const struct range buckets = partition_part(N_BUCKETS, part, n_parts);
    struct digest sum = {0};
    struct ckpt_walk *w;
    TRY(ckpt_walk_open(s->ckpt, table, buckets, false, &w, err));
    enum status st = add_rows(w, ckpt_table(s->ckpt, table), &sum, err);
    ckpt_walk_close(w);
    pthread_mutex_lock(&s->lock);
    digest_add(&s->sum, &sum);
    pthread_mutex_unlock(&s->lock);
    return st;
}

enum status ckpt_digest(struct ckpt *c, struct digest *d, struct error *err)
{
    struct manifest *m = ckpt_manifest(c);
    *d = m->meta.base ? m->state : m->digest;
    if (!m->meta.base || m->has_state) return ST_OK;
    struct summing s = {.ckpt = c};
    for (size_t i = m->n_sparse; i < m->n_files; i++) digest_add(&s.sum, &m->files[i].info.digest);
    digest_number(&s.sum, "step", m->meta.step);
    digest_number(&s.sum, "updates", m->meta.updates);
    pthread_mutex_init(&s.lock, NULL);
    enum status st = parallel_for(0, m->n_tables * MAX_PARTS, add_part, &s, err);
    pthread_mutex_destroy(&s.lock);
    m->state = *d = s.sum;
    m->has_state = st == ST_OK;
    return st;
}

uint64_t ckpt_full_bytes(const struct ckpt *c)
{
    uint64_t bytes = 0;
    size_t n_sparse = 0;
    while (manifest_role(ckpt_file(c, n_sparse)->name) == ROLE_SPARSE) n_sparse++;
    for (size_t t = 0; t < ckpt_n_tables(c); t++) {
        const struct ckpt_table *table = ckpt_table(c, t);
        uint64_t rows = ckpt_table_rows(c, t) * (3 * sizeof(uint64_t) + ckpt_row_floats(table) * sizeof(float));
        bytes += rows + ckpt_padding_bytes(table, 1, n_sparse, rows);
    }
    for (size_t i = 0; i < ckpt_n_files(c); i++)
        if (manifest_role(ckpt_file(c, i)->name) != ROLE_SPARSE) bytes += ckpt_file(c, i)->bytes;
    return bytes;
}
