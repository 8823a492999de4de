#include "cli/job/import_traces.h"

#include <math.h>
#include <string.h>

#include "common/base/mem.h"
#include "common/config/config.h"
#include "common/math/optim.h"
#include "common/math/row_init.h"
#include "common/store/ckpt/ckpt_imported.h"
#include "model/assemble/tables.h"
#include "worker/state/train_state.h"

/* A gradient that is too small to change the optimiser state moves a weight by less than this. */
static const float MOST_DRIFT = 0.01f;

struct search {
    const struct ckpt_table *table;
    struct table_cfg cfg;
    struct rng rng;
    float *initial; /* [table->dim] */
    double n_occurrences;
    bool has_given_row;
};

/* Whether a row has left its initial weights although its optimiser has seen no gradient, as after an import. */
static bool is_given(const struct search *s, const struct ckpt_rows *rows, size_t i)
{
    const struct ckpt_table *t = s->table;
    const float fresh = optim_initial_state(&s->cfg.optimizer);
    if (!t->n_slots || !rows->count[i]) return false;
    for (size_t k = 0; k < t->n_slots; k++)
        for (size_t j = 0; j < t->slot_width[k]; j++)
            if (rows->slots[k][i * t->slot_width[k] + j] != fresh) return false;
    row_init(&s->cfg.init, &s->rng, rows->keys[i], t->dim, s->initial);
    for (size_t j = 0; j < t->dim; j++)
        if (fabsf(rows->weights[i * t->dim + j] - s->initial[j]) > MOST_DRIFT) return true;
    return false;
}

static enum status search_rows(void *search, const struct ckpt_rows *rows, UNUSED struct error *err)
{
    struct search *s = search;
    for (size_t i = 0; i < rows->n && !s->has_given_row; i++) {
        s->n_occurrences += (double)rows->count[i];
        s->has_given_row = is_given(s, rows, i);
    }
    return ST_OK;
}

/* Whether an example counts at most one id of the table. */
static bool has_single_ids(const struct schema *now, const struct settings *then, const char *table)
{
    size_t n_readers = 0;
    if (then->n_tasks > then->n_ranking_tasks) return false;
    for (const struct feature_cfg *f = then->features; f < then->features + then->n_features; f++)
        if (f->table && !strcmp(f->table, table)) return false;
    for (const struct schema_feature *f = now->features; f < now->features + now->n_features; f++) {
        if (f->kind != FEATURE_ID || strcmp(now->table_names[f->table], table) != 0) continue;
        if (f->multi) return false;
        n_readers++;
    }
    return n_readers == 1;
}

/* Returns an upper bound on the examples that the source and its ancestors have trained on. Steps times the present
 * batch could be too few, because an ancestor may have had a larger batch. */
static enum status most_examples(const struct session *s, const struct settings *then, double *out, struct error *err)
{
    struct train_state state;
    TRY(train_state_read(s->hot, &state, err));
    *out = (double)(state.past.steps + state.step) * (double)ckpt_meta(s->hot)->batch_size +
           (double)dataset_rows_all(s->train) * fmax(1, then->train.epochs);
    return ST_OK;
}

static enum status search_tables(const struct session *s, const struct settings *then, bool *out, struct error *err)
{
    double most;
    TRY(most_examples(s, then, &most, err));
    for (size_t i = 0; i < ckpt_n_tables(s->hot) && !*out; i++) {
        const struct ckpt_table *t = ckpt_table(s->hot, i);
        struct search search = {t, model_tables_cfg(then, t->name), .rng = row_init_rng(then->seed, t->name)};
        if (!t->dim || search.cfg.vectors.text) continue;
        search.initial = mem_zeroed(t->dim, sizeof *search.initial);
        if (!search.initial) return mem_error(err, "imported vectors", t->dim * sizeof *search.initial);
        const enum status st = ckpt_read_rows(s->hot, i, (struct range){0, N_BUCKETS}, search_rows, &search, err);
        mem_free(search.initial);
        TRY(st);
        *out = search.has_given_row ||
               (search.n_occurrences > most && has_single_ids(s->schema, then, model_tables_source(t->name)));
    }
    return ST_OK;
}

enum status import_traces_find(const struct session *s, bool *out, struct error *err)
{
    struct settings *then;
    *out = false;
    for (size_t i = 0; s->hot && i < ckpt_n_tables(s->hot); i++)
        *out |= ckpt_table_got_vectors(s->hot, ckpt_table(s->hot, i)->name);
    if (*out || !s->hot) return ST_OK;
    TRY(settings_parse(ckpt_meta(s->hot)->config, ckpt_path(s->hot), NULL, 0, &then, err));
    /* A pretraining leaves the same traces, and a training from scratch repeats it. */
    const enum status st = then->pretrain.given ? ST_OK : search_tables(s, then, out, err);
    settings_destroy(then);
    return st;
}
