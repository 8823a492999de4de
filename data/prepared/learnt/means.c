/* The leader reads the rows alone and in order, so the sums are the same on any layout. */
#include "data/prepared/learnt/means.h"

#include <math.h>

#include "common/math/target.h"
#include "data/prepared/learnt/overlap.h"
#include "data/prepared/rows/row_labels.h"

#define WHAT "the means of learnt labels"

struct summing {
    const uint64_t *bits; /* of the last run's rows */
    double n_rows;
    float *labels; /* of one row */
    struct target_sums {
        double weight, sum, squares;
    } * tasks;
    struct arena arena;
};

static void add_row(struct summing *s, const struct page *p, size_t row)
{
    const struct layout *l = p->layout;
    const struct settings *settings = l->schema->settings;
    for (size_t k = 0; k < settings->n_tasks; k++)
        s->labels[k] = column_number(&p->columns[l->labels + k], row);
    row_labels_finish(settings, s->labels, 1);
    s->n_rows++;
    for (size_t k = 0; k < settings->n_tasks; k++) {
        const struct task_plan *plan = &l->schema->plan->tasks[k];
        if (isnan(s->labels[k])) continue;
        const double weight =
            plan->weight.expr ? (double)column_number(&p->columns[l->weights + k], row)
                              : 1;
        const double duration =
            plan->duration.expr
                ? (double)column_number(&p->columns[l->durations + k], row)
                : 1;
        const double target =
            target_of_label(settings->tasks[k].loss, (double)s->labels[k], duration);
        s->tasks[k].weight += weight;
        s->tasks[k].sum += weight * target;
        s->tasks[k].squares += weight * target * target;
    }
}

static enum status add_page(void *summing, const struct page_slice *all,
                            UNUSED struct error *err)
{
    struct summing *s = summing;
    for (size_t i = 0; i < all->n; i++) {
        const uint64_t row = all->first_row + i;
        if (s->bits[row / 64] >> row % 64 & 1) add_row(s, all->page, i);
    }
    return ST_OK;
}

/* The mean may move by 1 %, and by three standard errors for the rows that have left the log. */
static bool is_steady(const struct summing *s, size_t task, double n_then,
                      double mean_then)
{
    const struct target_sums *t = &s->tasks[task];
    if (!(t->weight > 0)) return false;
    const double mean = t->sum / t->weight,
                 variance = fmax(t->squares / t->weight - mean * mean, 0);
    const double share_gone = fmax(1 - s->n_rows / n_then, 0);
    const double error = sqrt(variance * share_gone / fmin(t->weight, s->n_rows));
    return fabs(mean - mean_then) <= 0.01 * fabs(mean_then) + 3 * error;
}

static enum status compare_means(struct summing *s, const struct learnt_sample *own,
                                 struct ckpt *ckpt, const struct dataset *d,
                                 uint64_t *out, struct error *err)
{
    const struct settings *settings = d->spec.schema->settings;
    struct cursor *c;
    ARENA_ARRAY(&s->arena, s->labels, settings->n_tasks);
    ARENA_ARRAY(&s->arena, s->tasks, settings->n_tasks);
    TRY(arena_status(&s->arena, WHAT, err));
    TRY(cursor_open(d, &c, err));
    enum status st = cursor_walk_all(c, 0, dataset_rows_all(d), add_page, s, err);
    cursor_close(c);
    TRY(st);
    for (size_t k = 0; k < settings->n_tasks; k++) {
        const char *name =
            arena_printf(&s->arena, "fit/task/%s", settings->tasks[k].name);
        const struct named_array *a = name ? ckpt_find_state(ckpt, name) : NULL;
        if (!a || a->type != DTYPE_F64 || a->rows < 2) continue;
        if (is_steady(s, k, (double)own->n / (double)own->head.rate,
                      ((const double *)a->data)[1]))
            *out |= learnt_task_bit(k);
    }
    return arena_status(&s->arena, WHAT, err);
}

static void fold_tasks(void *own, void *all)
{
    *(uint64_t *)all |= *(const uint64_t *)own;
}

enum status learnt_find_steady_tasks(const struct learnt *l, struct ckpt *ckpt,
                                     struct dataset *d, uint64_t *out, struct error *err)
{
    const struct team *team = d->spec.team;
    struct learnt last_run = {0};
    uint64_t *bits, tasks = 0;
    if (!team_self(team) && l->n_samples == l->n_earlier_samples + 1)
        last_run = (struct learnt){.samples = {l->samples[l->n_earlier_samples]},
                                   .n_samples = 1};
    enum status st = overlap_list_by_samples(&last_run, d, &bits, err);
    struct summing s = {.bits = bits};
    if (st == ST_OK) {
        if (bits && !team_self(team))
            st = compare_means(&s, last_run.samples, ckpt, d, &tasks, err);
        st = team_agree(team, st, err);
    }
    arena_close(&s.arena);
    mem_free(bits);
    *out = 0;
    TRY(st);
    return team_fold(team, out, sizeof *out, fold_tasks, &tasks, err);
}
