#include "cli/eval/paired_losses.h"

#include <math.h>

#include "common/base/cpu_account.h"
#include "common/base/parallel.h"

struct visiting {
    const struct paired_task *task;
    const struct test_slices *slices;
    struct judging *judging;
    struct judge_tally *of_slice; /* [slices->n] both models' summed losses, for each slice of the test rows */
};

static enum status visit_slice(void *visiting, UNUSED size_t thread, size_t i, UNUSED struct error *err)
{
    const struct visiting *v = visiting;
    const struct paired_task *t = v->task;
    const struct slice_outcomes *own = &t->candidate->slices[i];
    const enum loss_kind loss = v->judging->task->loss;
    v->of_slice[i] = (struct judge_tally){0};
    for (size_t row = 0; row < own->rows.all; row++) {
        const struct row_outcome o = own->v[row * t->candidate->n_tasks + t->in_candidate];
        const float score = factors_for_loss(t->candidate_factors, t->in_candidate, loss, o.score);
        struct judged_row r = {o.label, o.weight, o.duration, score, NAN, 1};
        if (own->drawn) r.stands_for = (float)own->drawn[row].stands_for;
        if (t->served)
            r.served = factors_for_loss(t->served_factors, t->in_served, loss,
                                        t->served->slices[i].v[row * t->served->n_tasks + t->in_served].score);
        judge_add(v->judging, &r, &v->of_slice[i]);
    }
    return ST_OK;
}

static void merge_slices(void *visiting, void *tally)
{
    const struct visiting *v = visiting;
    for (size_t i = 0; i < v->slices->n; i++) judge_merge(tally, &v->of_slice[i]);
}

static enum status visit_all(struct visiting *v, struct error *err)
{
    const struct test_slices *s = v->slices;
    struct judge_tally all;
    do {
        all = (struct judge_tally){0};
        TRY(team_agree(s->team, parallel_for(s->n_threads, s->n, visit_slice, v, err), err));
        TRY(team_fold(s->team, &all, sizeof all, merge_slices, v, err));
    } while (judge_end_visit(v->judging, &all));
    return ST_OK;
}

enum status paired_losses_sum(const struct paired_task *task, const struct test_slices *slices, struct judging *j,
                              struct error *err)
{
    struct arena arena = {0};
    struct visiting v = {task, slices, .judging = j};
    ARENA_ARRAY(&arena, v.of_slice, slices->n + 1);
    enum status st = team_agree(slices->team, arena_status(&arena, "rows to compare", err), err);
    const enum cpu_growth before = cpu_account_mark(CPU_CAPPED);
    if (st == ST_OK) st = visit_all(&v, err);
    cpu_account_mark(before);
    arena_close(&arena);
    return st;
}
