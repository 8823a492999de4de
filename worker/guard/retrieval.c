/* Measures the recall on a pass (retrieval.h). Each user's vector must be multiplied with the whole catalogue, so
 * only a sample of the pass's users is measured. */
#include "worker/guard/retrieval.h"

#include <assert.h>
#include <math.h>

#include "common/base/hash.h"
#include "common/base/mem.h"
#include "data/prepared/retrieval/catalogue.h"

enum { MOST_ROWS = 4096 }; /* users are sampled so that they have about so many positive rows at most */

void retrieval_check_close(struct retrieval_check *c)
{
    mem_free(c->metrics);
    user_recalls_close(&c->before);
    user_recalls_close(&c->after);
    key_set_close(&c->unused_items);
}

static enum status measure(const struct scorer_spec *spec, size_t task, struct metric_result *metrics,
                           struct user_recalls *users, struct error *err)
{
    const struct session *s = spec->session;
    if (!s->catalogue) return ST_OK;
    double positive = fit_presence(s->fit, s->spec.settings->n_ranking_tasks + task);
    double rows = (double)dataset_rows(spec->data) * (positive < 1 ? positive : 1);
    return recall_measure(spec, task, 1 + (uint64_t)(rows / MOST_ROWS), metrics, users, err);
}

static uint64_t hash_item(const struct catalogue *items, size_t place)
{
    const struct text id = catalogue_id(items, place);
    return hash_id(id.s, id.n);
}

static enum status note_unused_items(struct retrieval_check *c, const struct catalogue *items, struct error *err)
{
    key_set_clear(&c->unused_items);
    for (size_t i = 0; items && i < catalogue_size(items); i++) {
        if (catalogue_has_rows(items, i)) continue;
        if (key_set_add(&c->unused_items, hash_item(items, i)) == SET_NONE)
            return mem_error(err, "recalls", c->unused_items.n * sizeof(uint64_t));
    }
    return ST_OK;
}

/* Finds the items that a side table has added with this pass, and that have no row in it. They are left out of the
 * recall after the pass, to keep it comparable with the recall before: they could not be recommended then, and can
 * only be misses. */
static enum status find_new_items(const struct retrieval_check *c, const struct catalogue *items, bool **out,
                                  struct error *err)
{
    *out = mem_zeroed(catalogue_size(items) + 1, sizeof **out);
    if (!*out) return mem_error(err, "recalls", catalogue_size(items));
    for (size_t i = 0; i < catalogue_size(items); i++)
        if (!catalogue_has_rows(items, i)) (*out)[i] = key_set_find(&c->unused_items, hash_item(items, i)) == SET_NONE;
    return ST_OK;
}

enum status retrieval_check_before(struct retrieval_check *c, const struct scorer_spec *spec, struct error *err)
{
    const struct settings *s = spec->session->spec.settings;
    const size_t n = s->n_tasks - s->n_ranking_tasks;
    if (!n) return ST_OK;
    if (!c->metrics) c->metrics = mem_zeroed(n, sizeof *c->metrics);
    enum status st = c->metrics ? ST_OK : mem_error(err, "recalls", n * sizeof *c->metrics);
    if (st == ST_OK) st = note_unused_items(c, spec->session->catalogue, err);
    TRY(team_agree(spec->session->team, st, err));
    for (size_t task = 0; task < n; task++) TRY(measure(spec, task, &c->metrics[task], task ? NULL : &c->before, err));
    return ST_OK;
}

enum status retrieval_check_after(struct retrieval_check *c, const struct scorer_spec *spec, struct error *err)
{
    struct metric_result flattered;
    const struct session *s = spec->session;
    if (!s->catalogue) return ST_OK;
    bool *is_new;
    enum status st = team_agree(s->team, find_new_items(c, s->catalogue, &is_new, err), err);
    struct scorer_spec without_new = *spec;
    without_new.hidden_items = is_new;
    if (st == ST_OK) st = measure(&without_new, 0, &flattered, &c->after, err);
    mem_free(is_new);
    return st;
}

struct point retrieval_check_point(const struct retrieval_check *c)
{
    double sum = 0, n = 0;
    for (size_t i = 0; i < c->before.n; i++) {
        if (isnan(c->before.v[i].when_known)) continue;
        sum += (double)c->before.v[i].when_known;
        n++;
    }
    return (struct point){.value = n > 0 ? (float)(sum / n) : 0, .n = (float)n};
}

void retrieval_check_evidence(const struct retrieval_check *c, struct task_evidence *out)
{
    assert(c->before.n == c->after.n);
    *out = (struct task_evidence){.finite = c->after.is_finite, .is_recall = true};
    for (size_t i = 0; i < c->after.n; i++) {
        const struct user_recall *before = &c->before.v[i], *after = &c->after.v[i];
        loss_pair_add_recalls(&out->learnt, (double)after->model, (double)before->model);
        loss_pair_add_recalls(&out->skill, (double)before->model, (double)before->popular);
        loss_pair_add_recalls(&out->worth, (double)after->model, (double)after->popular);
    }
}
