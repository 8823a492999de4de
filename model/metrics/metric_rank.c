/* Computes AUC, XAUC and the metrics by group. The examples are divided into sorted parts (metric_parts.h). Each
 * part is summarised on its own, and the summaries are then combined. */
#include "model/metrics/metric_rank.h"

#include <assert.h>
#include <float.h>
#include <math.h>

#include "common/base/partition.h"
#include "common/kinds/metric_numbers.h"
#include "model/metrics/metric_error.h"
#include "model/metrics/metric_pairs.h"

static double ratio(double sum, double weight)
{
    return weight > 0 ? sum / weight : (double)NAN;
}

static double value_of(const struct metric_row *row, enum metric_word word)
{
    return (double)metric_value_of(row->word[word]);
}

/* ---- AUC and calibration ---- */

struct tenth_sums {
    double predictions, labels, weight;
};

struct auc_summary {
    struct metric_stretch pairs;
    struct metric_placed_part placed;
    struct tenth_sums tenths[METRIC_TENTHS];
};

struct auc_total {
    uint64_t n_rows;
    bool with_error;
    struct metric_placements placements;
    struct metric_pairs pairs;
    struct tenth_sums tenths[METRIC_TENTHS];
};

static double auc_of(struct metric_pairs pairs)
{
    metric_pairs_end_run(&pairs);
    return ratio(pairs.ascending + 0.5 * pairs.tied, pairs.upper * pairs.lower);
}

static void summarize_auc(const void *arg, struct metric_part *p, void *summary)
{
    const struct auc_total *total = arg;
    struct auc_summary *s = summary;
    metric_sort(p, WORD_SCORE);
    s->pairs = metric_stretch_of(p->rows, p->n, WORD_SCORE, WORD_SCORE, PAIR_CLASSES);
    if (total->with_error) s->placed = metric_place(p->rows, p->n);
    for (size_t t = 0, i = 0; t < METRIC_TENTHS; t++) {
        struct tenth_sums sums = {0};
        uint64_t end = (t + 1) * total->n_rows / METRIC_TENTHS;
        for (; i < p->n && p->first + i < end; i++) {
            double w = (double)p->rows[i].weight;
            sums.predictions += w * value_of(&p->rows[i], WORD_SCORE);
            sums.labels += w * value_of(&p->rows[i], WORD_LABEL);
            sums.weight += w;
        }
        s->tenths[t] = sums;
    }
}

static void join_auc(void *arg, const void *summary)
{
    struct auc_total *total = arg;
    const struct auc_summary *s = summary;
    metric_pairs_join(&total->pairs, &s->pairs);
    if (total->with_error) metric_placements_join(&total->placements, &s->placed);
    for (size_t t = 0; t < METRIC_TENTHS; t++) {
        total->tenths[t].predictions += s->tenths[t].predictions;
        total->tenths[t].labels += s->tenths[t].labels;
        total->tenths[t].weight += s->tenths[t].weight;
    }
}

enum status metric_rank_auc(struct metric_share *s, bool with_error, struct metric_result *out, struct error *err)
{
    struct auc_total total = {.n_rows = s->total, .with_error = with_error};
    const struct metric_reducer reducer = {sizeof(struct auc_summary), summarize_auc, join_auc, &total};
    TRY(metric_split_by_key(s, WORD_SCORE, WORD_SCORE, err));
    TRY(metric_reduce(s, &reducer, err));
    out->auc = auc_of(total.pairs);
    if (with_error) out->errors[METRIC_auc][0] = metric_auc_error(total.placements, out->auc);
    if (s->total < METRIC_TENTHS) return ST_OK;
    for (size_t t = 0; t < METRIC_TENTHS; t++) {
        const struct tenth_sums *sums = &total.tenths[t];
        out->tenths[t] =
            (struct metric_tenth){ratio(sums->predictions, sums->weight), ratio(sums->labels, sums->weight)};
    }
    return ST_OK;
}

/* ---- XAUC ----
 *
 * A pair is ranked wrongly if the orders by (score, label) and by (label, score) disagree
 * on it. The examples are split twice, once by each order, and such a pair is counted
 *   - with its score part, if both examples are in the same one;
 *   - otherwise with its label part, if both are in the same one;
 *   - otherwise by the leader, from the weight of each score part in each label part. */

struct xauc_summary {
    struct metric_stretch scores, both, labels;
    double reversed;
};

struct label_summary {
    struct xauc_summary counts;
    double weights[]; /* the total weight of this part's examples in each range of scores */
};

struct xauc_total {
    struct metric_pairs scores, both, labels;
    double reversed;
};

struct xauc_pass {
    struct xauc_total total;
    size_t n_parts;
    double earlier
        [METRIC_MOST_PARTS]; /* for each range of scores, the total weight of the examples with lower labels so far */
};

static double xauc_of(struct xauc_total t)
{
    metric_pairs_end_run(&t.scores);
    metric_pairs_end_run(&t.both);
    metric_pairs_end_run(&t.labels);
    double all = t.labels.ascending, tied = t.both.ascending - t.scores.ascending;
    return ratio(all - t.reversed - 0.5 * tied, all);
}

/* Counts the pairs with equal scores, and with equal scores and labels. The rows are sorted by (score, label), and
 * receive their ranks in that order. */
static void count_by_score(struct metric_row *rows, size_t n, struct xauc_summary *s)
{
    s->scores = metric_stretch_of(rows, n, WORD_SCORE, WORD_SCORE, PAIR_ALL);
    s->both = metric_stretch_of(rows, n, WORD_SCORE, WORD_LABEL, PAIR_ALL);
    for (size_t i = 0; i < n; i++) rows[i].word[WORD_RANK] = (uint32_t)i;
}

static void summarize_score_part(UNUSED const void *arg, struct metric_part *p, void *summary)
{
    struct xauc_summary *s = summary;
    metric_sort(p, WORD_LABEL);
    metric_sort(p, WORD_SCORE);
    count_by_score(p->rows, p->n, s);
    metric_sort(p, WORD_LABEL);
    s->reversed = metric_reversed_pairs(p->rows, p->n, p->n, p->spare);
}

static void join_score_part(void *arg, const void *summary)
{
    struct xauc_total *total = &((struct xauc_pass *)arg)->total;
    const struct xauc_summary *s = summary;
    metric_pairs_join(&total->scores, &s->scores);
    metric_pairs_join(&total->both, &s->both);
    total->reversed += s->reversed;
}

/* For XAUC, counts two kinds of pairs among the examples in one range of labels: those with equal labels, and those
 * whose scores are in the wrong order. An example's WORD_RANK tells in which range of scores it lies. */
static void summarize_label_part(const void *arg, struct metric_part *p, void *summary)
{
    const struct xauc_pass *pass = arg;
    struct label_summary *s = summary;
    double scratch[METRIC_MOST_PARTS];
    metric_sort(p, WORD_RANK); /* the stable sort below keeps each label's examples in order of score */
    metric_sort(p, WORD_LABEL);
    s->counts.labels = metric_stretch_of(p->rows, p->n, WORD_LABEL, WORD_LABEL, PAIR_ALL);
    s->counts.reversed = metric_reversed_pairs(p->rows, p->n, pass->n_parts, scratch);
    for (size_t i = 0; i < p->n; i++) s->weights[p->rows[i].word[WORD_RANK]] += (double)p->rows[i].weight;
}

static void join_label_part(void *arg, const void *summary)
{
    struct xauc_pass *pass = arg;
    const struct label_summary *s = summary;
    double reversed = s->counts.reversed, greater = 0;
    for (size_t part = pass->n_parts; part-- > 0;) {
        reversed += s->weights[part] * greater;
        greater += pass->earlier[part];
        pass->earlier[part] += s->weights[part];
    }
    pass->total.reversed += reversed;
    metric_pairs_join(&pass->total.labels, &s->counts.labels);
}

static void rank_by_part(void *share, size_t thread)
{
    const struct metric_share *s = share;
    const struct range own = partition_part(s->n, thread, metric_n_threads(s));
    for (size_t i = own.first; i < own.end; i++) s->rows[i].word[WORD_RANK] = s->part[i];
}

enum status metric_rank_xauc(struct metric_share *s, struct metric_result *out, struct error *err)
{
    struct xauc_pass pass = {.n_parts = metric_n_parts(s)};
    size_t label_bytes = sizeof(struct label_summary) + pass.n_parts * sizeof(double);
    const struct metric_reducer by_score = {sizeof(struct xauc_summary), summarize_score_part, join_score_part, &pass};
    const struct metric_reducer by_label = {label_bytes, summarize_label_part, join_label_part, &pass};
    TRY(metric_split_by_key(s, WORD_SCORE, WORD_LABEL, err));
    TRY(metric_reduce(s, &by_score, err));
    metric_run(s, rank_by_part, s);
    TRY(metric_split_by_key(s, WORD_LABEL, WORD_SCORE, err));
    TRY(metric_reduce(s, &by_label, err));
    out->xauc = xauc_of(pass.total);
    return ST_OK;
}

/* ---- groups ---- */

struct group_mean {
    double sum, weight;
    uint64_t n_groups;
    struct metric_moments moments;
};

struct group_summary {
    struct group_mean auc, xauc, list_auc;
    struct group_mean ndcg[MOST_TOP_K], recall[MOST_TOP_K];
    struct group_mean entries[N_METRICS * MOST_TOP_K]; /* the means of the metrics in group_pass.entries */
};

struct group_pass {
    const struct metric_grouping *which;
    const struct metric_result *result;
    struct group_summary total;
    struct metric_at entries[N_METRICS * MOST_TOP_K]; /* the metrics that are computed for each group (`of_group`) */
    size_t n_entries;
};

static void add_mean(struct group_mean *mean, struct group_mean more)
{
    mean->sum += more.sum;
    mean->weight += more.weight;
    mean->n_groups += more.n_groups;
    metric_moments_join(&mean->moments, more.moments);
}

static void add_value(struct group_mean *mean, double value, double weight)
{
    mean->sum += value * weight;
    mean->weight += weight;
    mean->n_groups++;
    metric_moments_add(&mean->moments, weight * weight, value);
}

static double mean_of(const struct group_mean *mean)
{
    return ratio(mean->sum, mean->weight);
}

static double error_of(const struct group_mean *mean)
{
    return metric_mean_error(mean->moments, mean->sum, mean->weight);
}

static void add_group(struct group_mean *mean, double value, const struct metric_row *rows, size_t n)
{
    if (isnan(value)) return;
    double weight = 0;
    for (size_t i = 0; i < n; i++) weight += (double)rows[i].weight;
    add_value(mean, value, weight);
}

static size_t group_size(const struct metric_part *p, size_t first)
{
    uint64_t group = metric_key(&p->rows[first], WORD_GROUP_HIGH, WORD_GROUP);
    size_t end = first + 1;
    while (end < p->n && metric_key(&p->rows[end], WORD_GROUP_HIGH, WORD_GROUP) == group) end++;
    return end - first;
}

/* Returns the AUC of one group, whose rows are sorted by score. */
static double group_auc(const struct metric_row *rows, size_t n)
{
    struct metric_pairs pairs = {0};
    struct metric_stretch all = metric_stretch_of(rows, n, WORD_SCORE, WORD_SCORE, PAIR_CLASSES);
    metric_pairs_join(&pairs, &all);
    return auc_of(pairs);
}

static bool has_equal_labels(const struct metric_part *group)
{
    for (size_t i = 1; i < group->n; i++)
        if (group->rows[i].word[WORD_LABEL] != group->rows[0].word[WORD_LABEL]) return false;
    return true;
}

/* Adds one group, such as a user's rows, to the metrics that are means over groups (`of_group`). The rows are sorted
 * by score, so the best is the last. */
static void add_group_entries(struct group_summary *s, const struct group_pass *pass, const struct metric_part *group)
{
    static_assert(sizeof(struct metric_example) <= sizeof(struct metric_row), "fits spare");
    if (has_equal_labels(group)) return;
    struct metric_example *ranked = group->spare;
    for (size_t i = 0; i < group->n; i++) {
        const struct metric_row *row = &group->rows[group->n - 1 - i];
        ranked[i] = (struct metric_example){metric_value_of(row->word[WORD_SCORE]),
                                            metric_value_of(row->word[WORD_LABEL]), row->weight};
    }
    for (size_t i = 0; i < pass->n_entries; i++) {
        const struct metric_entry *e = metric_entries[pass->entries[i].metric];
        const size_t k = e->has_k ? pass->result->top[pass->entries[i].top].k : 0;
        const double value = e->of_group(ranked, group->n, k);
        if (!isnan(value)) add_value(&s->entries[i], value, 1);
    }
}

static void choose_entries(struct group_pass *pass)
{
    for (size_t m = 0; m < N_METRICS; m++) {
        const struct metric_entry *e = metric_entries[m];
        if (!e->of_group || (e->needs_classes && !pass->which->has_classes)) continue;
        for (size_t top = 0; top < metric_n_values(pass->result, m); top++)
            pass->entries[pass->n_entries++] = (struct metric_at){m, top};
    }
}

/* Adds a group's AUC to the means. The rows are sorted by score. */
static void add_group_auc(struct group_summary *s, const struct metric_row *rows, size_t n)
{
    double auc = group_auc(rows, n);
    if (isnan(auc)) return;
    add_group(&s->auc, auc, rows, n);
    add_value(&s->list_auc, auc, 1);
}

static struct metric_lists lists_of(const struct group_summary *s)
{
    return (struct metric_lists){.n = s->list_auc.n_groups,
                                 .auc = mean_of(&s->list_auc),
                                 .auc_error = error_of(&s->list_auc),
                                 .mrr = (double)NAN};
}

/* Sorts a group's rows by the field `by`. Most groups are too small to repay the tables of a radix sort. */
static void sort_group(struct metric_part *group, enum metric_word by)
{
    enum { FEW_ROWS = 192 };
    if (group->n > FEW_ROWS) {
        metric_sort(group, by);
        return;
    }
    struct metric_row *rows = group->rows;
    for (size_t i = 1; i < group->n; i++) {
        struct metric_row row = rows[i];
        size_t to = i;
        for (; to > 0 && rows[to - 1].word[by] > row.word[by]; to--) rows[to] = rows[to - 1];
        rows[to] = row;
    }
}

/* Replaces scores that are doubles by floats in the same order: each distinct one gets the next float. The rows are
 * sorted by those scores. */
static void narrow_scores(struct metric_row *rows, size_t n)
{
    uint32_t word = metric_word_of(FLT_MIN);
    uint64_t before = 0;
    for (size_t i = 0; i < n; i++) {
        uint64_t score = metric_key(&rows[i], WORD_SCORE, WORD_SCORE_LOW);
        word += score != before;
        before = score;
        rows[i].word[WORD_SCORE] = word;
    }
}

static bool is_sorted_wide(const struct metric_row *rows, size_t n)
{
    for (size_t i = 1; i < n; i++)
        if (metric_key(&rows[i], WORD_SCORE, WORD_SCORE_LOW) < metric_key(&rows[i - 1], WORD_SCORE, WORD_SCORE_LOW))
            return false;
    return true;
}

/* Adds a group's XAUC to the mean. The rows are sorted by (score, label) at first. */
static void add_group_xauc(struct group_mean *mean, struct metric_part group)
{
    struct xauc_summary s;
    struct xauc_total total = {0};
    count_by_score(group.rows, group.n, &s);
    sort_group(&group, WORD_LABEL);
    s.labels = metric_stretch_of(group.rows, group.n, WORD_LABEL, WORD_LABEL, PAIR_ALL);
    metric_pairs_join(&total.scores, &s.scores);
    metric_pairs_join(&total.both, &s.both);
    metric_pairs_join(&total.labels, &s.labels);
    total.reversed = metric_reversed_pairs(group.rows, group.n, group.n, group.spare);
    add_group(mean, xauc_of(total), group.rows, group.n);
}

static bool add_group_top(struct metric_top *sums, size_t n_top, const struct metric_part *group)
{
    static_assert(sizeof(struct metric_top_row) <= sizeof(struct metric_row), "fits spare");
    struct metric_top_row *top = group->spare;
    for (size_t i = 0; i < group->n; i++) {
        const struct metric_row *row =
            &group->rows[group->n - 1 - i]; /* reversed, as the top-k metrics want the best first */
        top[i] = (struct metric_top_row){metric_value_of(row->word[WORD_SCORE]), metric_value_of(row->word[WORD_LABEL]),
                                         row->weight};
    }
    return metric_top_add(top, group->n, sums, n_top);
}

static void add_top_values(struct group_summary *s, const struct metric_result *result, const struct metric_part *group)
{
    struct metric_top own[MOST_TOP_K];
    for (size_t i = 0; i < result->n_top; i++) own[i] = (struct metric_top){.k = result->top[i].k};
    if (!add_group_top(own, result->n_top, group)) return;
    for (size_t i = 0; i < result->n_top; i++) {
        add_value(&s->ndcg[i], own[i].ndcg, 1);
        add_value(&s->recall[i], own[i].recall, 1);
    }
}

static void summarize_groups(const void *arg, struct metric_part *p, void *summary)
{
    const struct group_pass *pass = arg;
    const struct metric_grouping *which = pass->which;
    struct group_summary *s = summary;
    if (which->gxauc) metric_sort(p, WORD_LABEL);
    if (which->wide) metric_sort(p, WORD_SCORE_LOW);
    metric_sort(p, WORD_SCORE);
    metric_sort(p, WORD_GROUP);
    metric_sort(p, WORD_GROUP_HIGH);
    for (size_t first = 0, n; first < p->n; first += n) {
        n = group_size(p, first);
        const struct metric_part group = {.rows = p->rows + first, .spare = p->spare, .n = n};
        if (which->wide) narrow_scores(group.rows, n);
        if (which->gauc) add_group_auc(s, group.rows, n);
        if (pass->n_entries) add_group_entries(s, pass, &group);
        if (which->top) add_top_values(s, pass->result, &group);
        if (which->gxauc) add_group_xauc(&s->xauc, group); /* last: it reorders the rows */
    }
}

static void join_groups(void *arg, const void *summary)
{
    struct group_pass *pass = arg;
    struct group_summary *total = &pass->total;
    const struct group_summary *s = summary;
    add_mean(&total->list_auc, s->list_auc);
    add_mean(&total->auc, s->auc);
    add_mean(&total->xauc, s->xauc);
    for (size_t i = 0; i < pass->n_entries; i++) add_mean(&total->entries[i], s->entries[i]);
    for (size_t i = 0; i < MOST_TOP_K; i++) {
        add_mean(&total->ndcg[i], s->ndcg[i]);
        add_mean(&total->recall[i], s->recall[i]);
    }
}

static void put_mean(struct metric_result *out, struct metric_at at, const struct group_mean *mean)
{
    metric_put(out, at, mean_of(mean));
    out->errors[at.metric][at.top] = error_of(mean);
}

enum status metric_rank_groups(struct metric_share *s, const struct metric_grouping *which, struct metric_result *out,
                               struct error *err)
{
    struct group_pass pass = {.which = which, .result = out};
    const struct metric_reducer reducer = {sizeof(struct group_summary), summarize_groups, join_groups, &pass};
    const struct group_summary *total = &pass.total;
    if (!which->wide) choose_entries(&pass);
    metric_split_by_group(s, which->missing);
    TRY(metric_reduce(s, &reducer, err));
    put_mean(out, (struct metric_at){METRIC_gauc, 0}, &total->auc);
    put_mean(out, (struct metric_at){METRIC_gxauc, 0}, &total->xauc);
    out->lists = lists_of(total);
    for (size_t i = 0; i < pass.n_entries; i++) put_mean(out, pass.entries[i], &total->entries[i]);
    out->groups = total->auc.n_groups;
    out->gxauc_groups = total->xauc.n_groups;
    for (size_t i = 0; i < out->n_top; i++)
        out->top[i] = (struct metric_top){out->top[i].k, mean_of(&total->ndcg[i]), mean_of(&total->recall[i]),
                                          error_of(&total->ndcg[i]), error_of(&total->recall[i])};
    return ST_OK;
}

/* ---- one group ---- */

void metric_group_narrow(struct metric_part *group)
{
    sort_group(group, WORD_SCORE); /* by the high words of the double scores; the low ones seldom decide */
    if (!is_sorted_wide(group->rows, group->n)) {
        sort_group(group, WORD_SCORE_LOW);
        sort_group(group, WORD_SCORE);
    }
    narrow_scores(group->rows, group->n);
}

double metric_group_auc(struct metric_part group)
{
    sort_group(&group, WORD_SCORE);
    return group_auc(group.rows, group.n);
}

double metric_group_xauc(struct metric_part group)
{
    struct group_mean mean = {0};
    sort_group(&group, WORD_LABEL);
    sort_group(&group, WORD_SCORE);
    add_group_xauc(&mean, group);
    return mean_of(&mean);
}

double metric_group_ndcg(struct metric_part group, size_t k)
{
    struct metric_top top = {.k = k};
    return add_group_top(&top, 1, &group) ? top.ndcg : (double)NAN;
}
