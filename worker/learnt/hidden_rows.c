#include "worker/learnt/hidden_rows.h"

#include <inttypes.h>

#include "common/base/log_cause.h"
#include "common/config/seen.h"
#include "data/prepared/dataset_impl.h"
#include "data/prepared/learnt/overlap.h"

enum { FEW_ONE_IN = 10 }; /* so few of the rows do little harm if they are learnt twice */

static const double NEARLY_ALL = 0.95;

static enum status find_by_samples(const struct row_comparison *c, struct learnt_overlap *out, struct error *err)
{
    const struct learnt earlier = learnt_earlier(c->session->learnt);
    return overlap_find(&earlier, c->session->train, false, out, err);
}

enum status hidden_rows_trust_parts(struct row_comparison *c, struct error *err)
{
    const struct learnt_verdict *v = &c->partial;
    TRY(comparison_judge(c, 0, &c->partial, err));
    const uint64_t n_new = v->n_rows - v->n_skipped;
    if (FEW_ONE_IN * v->n_parts <= n_new) return ST_OK;
    bool trusts = v->n_skipped && v->n_cut == n_new;
    if (!trusts && !c->was_cut_short) {
        struct learnt_overlap o;
        TRY(find_by_samples(c, &o, err));
        trusts = o.learnt >= v->n_skipped + v->n_again;
    }
    c->uses.trusts_parts = c->tally.trusts_parts = trusts;
    return trusts ? comparison_judge(c, UINT64_MAX, &c->verdict, err) : ST_OK;
}

/* Tests the selected rows, of which `today` is the sketch. */
static enum status test_selected(struct row_comparison *c, const struct min_hashes *today, struct row_notes *notes,
                                 struct error *err)
{
    const struct session *s = c->session;
    const struct learnt_verdict *v = &c->partial;
    const bool has_negatives = 2 * v->n_positive[0] <= v->n_labelled[0];
    TRY(min_hashes_repeat(s->train, today, &c->positives, has_negatives, &notes->hides_learnt, err));
    notes->seems_all_learnt = min_hashes_share_known(today, &c->positives) >= NEARLY_ALL;
    const bool knows_periods = v->n_skipped || v->n_again;
    if (notes->hides_learnt || (knows_periods && 2 * v->n_again <= dataset_rows(s->train))) return ST_OK;
    struct learnt_overlap o;
    TRY(find_by_samples(c, &o, err));
    if (2 * (o.learnt + o.doubtful) <= o.rows) return ST_OK;
    /* A period with many late or corrected rows is new as a whole, so that is no reason to refuse the run. */
    notes->hides_learnt = !knows_periods;
    notes->seems_all_learnt = (double)(o.learnt + o.doubtful) >= NEARLY_ALL * (double)o.rows;
    if (knows_periods)
        row_notes_add(s->spec.settings, notes,
                      "about %" PRIu64 " of the %" PRIu64 " training rows are learnt a second time, because other rows "
                      "of their days or files have changed; that may overfit, so %s",
                      o.learnt + o.doubtful, o.rows, log_remedy("ONLY_NEW_ROWS", "list only the new rows"));
    return ST_OK;
}

/* Tests only the rows that the checksums take for new, although the run trains on recognised ones too. */
static enum status test_new(struct row_comparison *c, struct row_notes *notes, struct error *err)
{
    struct dataset *d = c->session->train;
    const struct row_overrides chosen = d->overrides;
    struct min_hashes today;
    d->overrides.excluded = NULL;
    enum status st = tally_skip(d, &c->tally, c->partial.skipped, err);
    if (st == ST_OK) st = min_hashes_of_positives(d, &today, err);
    if (st == ST_OK) st = test_selected(c, &today, notes, err);
    mem_free(d->overrides.excluded);
    d->overrides = chosen;
    return st == ST_OK ? dataset_select(d, err) : st;
}

enum status hidden_rows_find(struct row_comparison *c, bool matters, struct row_notes *notes, struct error *err)
{
    const struct session *s = c->session;
    const struct learnt_verdict *v = &c->partial;
    const bool has_times = seen_clock(&s->spec.settings->data) != NULL;
    const bool needs_sketch = !has_times || c->positives.n; /* only a source without times has one */
    struct min_hashes today = {0};
    if (needs_sketch) TRY(min_hashes_of_positives(s->train, &today, err));
    if (s->learnt) s->learnt->positives = has_times ? (struct min_hashes){0} : today;
    /* The record of a run that stopped within its first epoch has rows that it never trained on. */
    if (!matters || c->was_cut_short) return ST_OK;
    TRY(comparison_judge(c, 0, &c->partial, err));
    const uint64_t n_new = v->n_rows - v->n_skipped, n_known = dataset_rows(s->train) - n_new;
    if (FEW_ONE_IN * n_known < dataset_rows(s->train)) return test_selected(c, &today, notes, err);
    return n_new && needs_sketch ? test_new(c, notes, err) : ST_OK;
}
