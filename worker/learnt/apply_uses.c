#include "worker/learnt/apply_uses.h"

#include "common/base/hash.h"
#include "common/config/decisions.h"
#include "data/prepared/dataset_impl.h"
#include "data/prepared/learnt/match.h"
#include "worker/learnt/start_facts.h"
#include "worker/upgrade/learnt.h"

/* The bitmaps of rows that have been made, so that tasks with the same rows share one. */
struct bitmaps {
    uint64_t hashes[2 * MOST_RULED_TASKS];
    const uint64_t *bits[2 * MOST_RULED_TASKS];
    size_t n;
};

/* Gives the bitmap of the rows in these places, an array of c->partial. The data set's uses own it. */
static enum status mark(const struct row_comparison *c, const uint8_t *places, struct bitmaps *made,
                        const uint64_t **out, struct error *err)
{
    const struct dataset *d = c->session->train;
    const uint64_t hash = hash_bytes(places, c->partial.n_places, 0);
    size_t i = 0;
    while (i < made->n && made->hashes[i] != hash) i++;
    if (i == made->n) {
        uint64_t *bits = NULL;
        const enum status st = tally_mark(d, &c->tally, places, &bits, err);
        if (bits) made->bits[i] = arena_own(&d->uses->arena, bits, (dataset_rows_all(d) + 63) / 64, sizeof *bits);
        TRY(st);
        TRY(team_agree(d->spec.team, arena_status(&d->uses->arena, "learnt rows", err), err));
        made->hashes[made->n++] = hash;
    }
    *out = made->bits[i];
    return ST_OK;
}

/* Marks the rows that a task has learnt among those that the run trains on. n_left_out others are not among them. */
static enum status mark_learnt(struct row_comparison *c, size_t task, uint64_t n_left_out, struct bitmaps *made,
                               struct error *err)
{
    const struct settings *s = c->session->spec.settings;
    struct task_uses *t = &c->session->train->uses->of[task];
    const struct learnt_verdict *v = &c->partial;
    TRY(comparison_judge(c, start_facts_tied_tasks(s, task), &c->partial, err));
    if (v->n_skipped <= n_left_out || (!v->n_skipped_labels[task] && !v->n_unlabelled)) return ST_OK;
    TRY(mark(c, v->skipped, made, &t->learnt, err));
    if (t->of_learnt != LEARNS_NOTHING)
        return v->n_unlabelled ? mark(c, v->unlabelled, made, &t->unlabelled, err) : ST_OK;
    const struct decision masked = {"rows.masked.*", DECIDED_COUNT(v->n_skipped - n_left_out),
                                    .key = "hot_start.relearn", .of = s->tasks[task].name};
    decisions_put(s, masked, "only other tasks have something to learn in these rows");
    return ST_OK;
}

static enum status fill_uses(struct row_comparison *c, uint64_t n_left_out, struct error *err)
{
    const struct settings *s = c->session->spec.settings;
    const struct learnt_uses *decided = &c->uses;
    struct label_uses *u = c->session->train->uses;
    struct bitmaps made = {.n = 0};
    u->taught = decided->taught | decided->taught_new;
    for (size_t k = 0; k < s->n_tasks && k < MOST_RULED_TASKS; k++) {
        const uint64_t task = learnt_task_bit(k);
        struct task_uses *t = &u->of[k];
        t->of_learnt = decided->repeats & task ? LEARNS_LABEL : decided->taught & task ? LEARNS_SCORE : LEARNS_NOTHING;
        t->of_new = decided->taught_new & task ? LEARNS_SCORE
                    : decided->unusable & task ? LEARNS_NOTHING
                                               : LEARNS_LABEL;
        t->lacks_new_labels = decided->lacks_new_labels & task;
        if (c->plan->skips && s->tasks[k].weight > 0) TRY(mark_learnt(c, k, n_left_out, &made, err));
        if (t->of_new != LEARNS_LABEL || t->unlabelled || (t->learnt && t->of_learnt != LEARNS_LABEL))
            u->changed |= task;
    }
    return ST_OK;
}

/* Leaves out the learnt rows, unless some task learns from them. Unusable labels do not make a row new. */
static enum status leave_out(struct row_comparison *c, struct error *err)
{
    if (!c->plan->skips || c->uses.repeats || c->uses.taught) return ST_OK;
    TRY(comparison_judge(c, ~(c->uses.unusable & ~c->uses.taught_new), &c->partial, err));
    return c->partial.n_skipped ? tally_skip(c->session->train, &c->tally, c->partial.skipped, err) : ST_OK;
}

enum status apply_uses(struct row_comparison *c, struct error *err)
{
    struct session *s = c->session;
    if (c->plan->is_unsplit) {
        dataset_close(s->valid);
        s->valid = NULL;
        TRY(learnt_drop_split(s->train, err));
    }
    if (upgrade_skips_without_sums(c)) return upgrade_skip_learnt_rows(c, err);
    const uint64_t n_rows = dataset_rows(s->train);
    TRY(leave_out(c, err));
    if (!s->train->uses) return ST_OK;
    const uint64_t n_left_out = n_rows - dataset_rows(s->train);
    s->train->uses->n_rows = n_rows;
    return fill_uses(c, n_left_out, err);
}
