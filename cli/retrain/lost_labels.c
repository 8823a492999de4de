#include "cli/retrain/lost_labels.h"

#include "worker/guard/rules.h"

static const float COLLAPSE = 4; /* the factor by which a rate must have fallen */

static bool are_all_equal(const struct label_rates *r, struct point p)
{
    return p.value == 0 || (r->is_binary && p.value == 1);
}

static bool is_like_tonight(const struct label_rates *r, struct point p, float fall)
{
    return are_all_equal(r, r->tonight) ? are_all_equal(r, p) : p.value < fall * r->tonight.value;
}

/* Returns the label rates in the test rows of earlier retrainings, against which the current rate is judged. The
 * result is empty if those rates were already as low as the current one, which then counts as normal. The previous
 * retraining is left out, since the fault may have begun in it. The training rows cannot serve as the reference,
 * since their labels have had more time to arrive. */
static struct series usual_rates(const struct label_rates *r, float fall)
{
    const bool all_equal = are_all_equal(r, r->tonight);
    const size_t n = r->tests.n > 1 ? r->tests.n - 1 : all_equal ? r->tests.n : 0;
    struct series usual = {0};
    for (size_t i = 0; i < n; i++)
        if (!is_like_tonight(r, r->tests.points[i], fall)) series_add(&usual, r->tests.points[i]);
    if (usual.n < (all_equal ? (n + 1) / 2 : n)) return (struct series){0};
    for (uint32_t i = 0; i < usual.n; i++) usual.points[i].turn = i;
    return usual;
}

static bool has_fallen_by(const struct label_rates *r, float fall, double *usual)
{
    const struct series history = usual_rates(r, fall);
    struct reading test = {RULE_RATE, .point = r->tonight, .all_equal = are_all_equal(r, r->tonight)};
    test.point.turn = history.n;
    const struct finding f = rule_check(&test, &history, 1);
    if (!f.direction) return false;
    /* How far the label rate has fallen in the newest training rows, divided by how far it has fallen in the test
     * rows. A small ratio means that only the test rows have lost labels, which cannot have harmed the model. */
    const double learnt_share = ((double)r->newest.value - f.usual) / ((double)r->tonight.value - f.usual);
    *usual = f.usual;
    return learnt_share * (double)COLLAPSE >= 1;
}

enum label_loss lost_labels_find(const struct label_rates *r, double *usual)
{
    const bool all_equal = are_all_equal(r, r->tonight);
    if (r->tonight.n == 0 || r->newest.n == 0) return LABELS_SOUND;
    if (!r->is_binary && !all_equal) return LABELS_SOUND;
    if (has_fallen_by(r, COLLAPSE, usual)) return all_equal ? LABELS_ALL_EQUAL : LABELS_COLLAPSED;
    return has_fallen_by(r, (float)RULE_RATE_FACTOR, usual) ? LABELS_FALLEN : LABELS_SOUND;
}
