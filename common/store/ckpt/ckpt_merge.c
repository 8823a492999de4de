/* Writing a chain of incremental checkpoints as one full checkpoint (ckpt_merge.h). */
#include "common/store/ckpt/ckpt_merge.h"

#include "common/base/parallel.h"
#include "common/store/ckpt/ckpt_attach.h"
#include "common/store/ckpt/ckpt_dense.h"
#include "common/store/ckpt/ckpt_internal.h"

#include <stdio.h>
#include <string.h>

/* ---- the dense file ---- */

/* Lists the optimiser slots of the tensors, and returns their number. Tensors may have different optimizers, so a
 * slot may cover only some tensors. */
static size_t find_slots(struct ckpt *c, const struct named_array *tensors, size_t n, struct named_array *arrays,
                         struct ckpt_slot *slots)
{
    size_t n_slots = ckpt_n_slots(c);
    for (size_t k = 0; k < n_slots; k++) {
        slots[k] = (struct ckpt_slot){.name = ckpt_slot(c, k), .arrays = arrays};
        for (size_t i = 0; i < n; i++) {
            const struct named_array *a = ckpt_find_slot(c, slots[k].name, tensors[i].name);
            if (!a) continue;
            *arrays = *a;
            arrays++->name = tensors[i].name; /* the tensor's name, without the prefix of the optimiser's state */
            slots[k].n++;
        }
    }
    return n_slots;
}

enum status ckpt_copy_dense(struct ckpt *c, struct ckpt_save *save, struct ckpt_file_info *info, struct error *err)
{
    const struct named_array *tensors = NULL;
    size_t n = 0;
    TRY(ckpt_read_dense(c, &tensors, &n, err));
    struct named_array *arrays = mem_array(n * ckpt_n_slots(c) + 1, sizeof *arrays);
    struct ckpt_slot *slots = mem_array(ckpt_n_slots(c) + 1, sizeof *slots);
    enum status st = arrays && slots ? ST_OK : mem_error(err, "tensor list", n * sizeof *arrays);
    if (st == ST_OK) st = ckpt_save_dense(save, tensors, n, slots, find_slots(c, tensors, n, arrays, slots), info, err);
    mem_free(arrays);
    mem_free(slots);
    return st;
}

/* ---- rows ---- */

struct merging {
    struct ckpt *ckpt;
    const struct ckpt_rewrite *changes;
    const char *temp;
    struct ckpt_table *tables;
    size_t n_tables, n_files; /* n_files counts sparse files only */
    struct ckpt_file_info *files;
};

/* The state of reading the embedding rows that go into one file of the merged checkpoint. */
struct merged_file {
    const struct merging *m;
    struct range buckets;
    struct ckpt_walk *walk;
    size_t table;
    struct ckpt_rows chunk; /* the rows that ckpt_walk_next() gave last */
    size_t taken;           /* the rows of `chunk` that are done */
};

static bool is_dropped(const struct merged_file *g, size_t i)
{
    const struct ckpt_rewrite *c = g->m->changes;
    return c->drops && c->drops(c->arg, g->table, g->chunk.keys[i]);
}

/* Returns the next consecutive rows of g->chunk that are not left out. They are empty at the chunk's end. */
static struct ckpt_rows take_run(struct merged_file *g)
{
    const struct ckpt_table *t = &g->m->tables[g->table];
    struct ckpt_rows run = g->chunk;
    while (g->taken < run.n && is_dropped(g, g->taken)) g->taken++;
    size_t first = g->taken;
    while (g->taken < run.n && !is_dropped(g, g->taken)) g->taken++;
    run.n = g->taken - first;
    if (!run.n) return run;
    run.keys += first;
    run.last_step += first;
    run.count += first;
    if (t->dim) run.weights += first * t->dim;
    for (size_t k = 0; k < t->n_slots; k++) run.slots[k] += first * t->slot_width[k];
    return run;
}

static enum status next_rows(void *arg, size_t table, struct ckpt_rows *rows, struct error *err)
{
    struct merged_file *g = arg;
    if (!g->walk || g->table != table) {
        ckpt_walk_close(g->walk);
        g->walk = NULL;
        TRY(ckpt_walk_open(g->m->ckpt, table, g->buckets, false, &g->walk, err));
        g->table = table;
    }
    while (!(*rows = take_run(g)).n) {
        g->taken = 0;
        TRY(ckpt_walk_next(g->walk, &g->chunk, err));
        if (!g->chunk.n) break;
    }
    return ST_OK;
}

static enum status merge_file(void *arg, UNUSED size_t thread, size_t i, struct error *err)
{
    struct merging *m = arg;
    struct merged_file g = {.m = m, .buckets = partition_buckets(i, m->n_files)};
    const struct ckpt_row_source rows = {.arg = &g, .next = next_rows};
    enum status st = ckpt_sparse_write(m->temp, i, m->n_files, m->tables, m->n_tables, &rows, &m->files[i], err);
    ckpt_walk_close(g.walk);
    return st;
}

static enum status merge_all(struct merging *m, struct ckpt_save *save, char **path, struct error *err)
{
    struct ckpt_meta meta = *ckpt_meta(m->ckpt);
    meta.base = meta.base_sha256 = NULL;
    meta.config = m->changes->config;
    for (size_t t = 0; t < m->n_tables; t++) m->tables[t] = *ckpt_table(m->ckpt, t);
    m->temp = ckpt_save_path(save);
    TRY(parallel_for(0, m->n_files, merge_file, m, err));
    TRY(ckpt_check_rest(m->ckpt, err));
    TRY(ckpt_copy_dense(m->ckpt, save, &m->files[m->n_files], err));
    TRY(ckpt_state_write(m->temp, m->changes->state, m->changes->n_state, &m->files[m->n_files + 1], err));
    const struct ckpt_rewrite *c = m->changes;
    TRY(ckpt_attach(save, c->attached, c->n_attached, err));
    TRY(c->attached ? ckpt_attach_scores_from(save, m->ckpt, err) : ckpt_attach_from(save, m->ckpt, err));
    return ckpt_commit(save, &meta, m->tables, m->n_tables, m->files, m->n_files + 2, NULL, NULL, path, err);
}

enum status ckpt_merge(struct ckpt *c, const char *dir, char **path, struct error *err)
{
    struct ckpt_rewrite none = {.config = ckpt_meta(c)->config};
    TRY(ckpt_read_state(c, err));
    none.state = ckpt_state(c, &none.n_state);
    return ckpt_merge_with(c, &none, dir, path, err);
}

enum status ckpt_merge_with(struct ckpt *c, const struct ckpt_rewrite *changes, const char *dir, char **path,
                            struct error *err)
{
    struct ckpt_save *save;
    const struct ckpt_meta *meta = ckpt_meta(c);
    struct merging m = {
        .ckpt = c, .changes = changes, .n_tables = ckpt_n_tables(c), .n_files = ckpt_manifest(c)->n_sparse};
    TRY(ckpt_begin(dir, meta->step, meta->attempt, ckpt_full_bytes(c), &save, err));
    if (changes->replaces) ckpt_save_replaces(save);
    m.tables = mem_array(m.n_tables + 1, sizeof *m.tables);
    m.files = mem_zeroed(m.n_files + 2, sizeof *m.files);
    enum status st =
        m.tables && m.files ? merge_all(&m, save, path, err) : mem_error(err, dir, m.n_tables * sizeof *m.tables);
    mem_free(m.tables);
    mem_free(m.files);
    if (st != ST_OK) ckpt_abandon(save);
    return st;
}
