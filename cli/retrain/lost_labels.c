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

/* Returns the usual label rates, against which the current test rows are judged: those of the test rows of earlier
 * retrainings. Training rows would not do, since their labels have had more time to arrive. The previous retraining
 * is left out, since labels may have been missing then already.
 *
 * The result is empty if earlier rates were as low as the current one, which then counts as normal. */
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
    /* Compares how far the label rate is below the usual one in the newest training rows and in the test rows. If it
     * has fallen much less in the training rows, only the test rows have lost labels, so the model has not been
     * harmed. */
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
