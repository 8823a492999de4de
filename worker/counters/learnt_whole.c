#include "worker/counters/learnt_whole.h"

#include <string.h>

#include "common/config/auto_epochs.h"
#include "data/raw/raw.h"
#include "worker/state/train_state.h"

/* Without states in the version, the comparison counts the files of data.train. */
static bool skips_learnt_rows(const struct settings *s)
{
    const struct hot_start_cfg *h = &s->hot_start;
    const bool drops_rows = h->rows.min_count > 1 || h->rows.max_age;
    if (h->mode != HOT_ALL || h->exclude.n || h->n_perturb || drops_rows) return false;
    return h->has_relearn && !h->relearn && !s->data.one_pass && s->publish.with_counters;
}

/* False also for newest(), whose limit moves, and which only the splits can parse. */
static bool depends_on_file_alone(const struct raw_columns *all,
                                  const struct text_cfg *text)
{
    struct expr *e;
    bool does = true;
    if (!text->text) return true;
    if (strstr(text->text, "newest(") ||
        expr_parse(text, all->names, all->n, &e, NULL) != ST_OK)
        return false;
    for (size_t i = 0; i < all->n; i++)
        for (size_t k = 0; all->owner[i] >= 0 && k < expr_n_columns(e); k++)
            does &= strcmp(all->names[i], expr_column(e, k)) != 0;
    expr_destroy(e);
    return does;
}

/* A side table may give old rows other labels, or select others. */
static enum status labels_stay(const struct settings *s, bool *out, struct error *err)
{
    struct raw_columns all;
    TRY(raw_columns_read(&s->data, &s->data.train, &all, err));
    *out = depends_on_file_alone(&all, &s->data.train.where);
    for (const struct task_cfg *t = s->tasks; t < s->tasks + s->n_tasks; t++)
        *out &= depends_on_file_alone(&all, &t->label) &&
                depends_on_file_alone(&all, &t->present);
    raw_columns_close(&all);
    return ST_OK;
}

enum status learnt_whole_counts_stay(const struct data_cfg *data, bool *out,
                                     struct error *err)
{
    struct raw_columns all;
    *out = true;
    if (!data->n_joins) return ST_OK;
    TRY(raw_columns_read(data, &data->train, &all, err));
    for (size_t i = 0; i < data->n_counters; i++) {
        const struct counter_cfg *c = &data->counters[i];
        const struct text_cfg texts[] = {c->time, c->where, c->sum,
                                         c->mean, c->value, c->once_per};
        for (size_t k = 0; k < sizeof texts / sizeof *texts; k++)
            *out &= depends_on_file_alone(&all, &texts[k]);
        for (size_t k = 0; k < c->of.n; k++)
            *out &= depends_on_file_alone(&all, &(struct text_cfg){.text = c->of.v[k]});
    }
    raw_columns_close(&all);
    return ST_OK;
}

/* The first hot start also learns the rows that the first run has held out. */
static bool needs_validation_rows(const struct settings *s, const struct learnt *l)
{
    if (!s->data.valid.given || s->data.valid.source.files.n) return false;
    return !auto_epochs_continue_unsplit(s) || !l->plan.is_unsplit;
}

enum status learnt_whole_stays(const struct settings *s, struct ckpt *hot, bool *out,
                               struct error *err)
{
    struct train_state progress;
    struct learnt *l;
    *out = false;
    if (!skips_learnt_rows(s)) return ST_OK;
    TRY(train_state_read(hot, &progress, err));
    TRY(learnt_create(&l, err));
    enum status st = learnt_read(l, hot, LEARNT_ARRAY, err);
    const bool has_learnt_all = st == ST_OK && (progress.epoch >= 1 || l->plan.is_idle) &&
                                !l->plan.new_tasks && !needs_validation_rows(s, l);
    learnt_destroy(l);
    return has_learnt_all ? labels_stay(s, out, err) : st;
}
