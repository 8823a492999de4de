/* Measures the features and labels of a pass, for the guard's rules to check. It judges nothing itself. */
#include "worker/guard/profile.h"

#include <assert.h>
#include <math.h>

#include "common/config/lists.h"
#include "common/kinds/loss.h"
#include "common/math/divergence.h"
#include "common/math/fmath.h"
#include "common/math/target.h"
#include "data/feature/item_columns.h"
#include "data/feature/negatives.h"
#include "data/feature/number_lists.h"
#include "data/prepared/read/cursor.h"
#include "data/prepared/rows/page_labels.h"

#define WHAT "the guard's measurements"
#define NO_VALUE UINT64_MAX

enum { LEAST_ROWS = 20 }; /* the fewest rows for a correlation */
/* Rows of one data.group are correlated, so up to so many of them count as a single observation. A longer group
 * counts as several. Otherwise a constant data.group would make a whole pass one observation, too noisy to show any
 * fault. */
enum { LONGEST_CLUSTER = 32 };
/* The most measurements that are taken of the whole pass, of one feature, and of one task. */
enum { PASS_READINGS = 3, FEATURE_READINGS = 5, TASK_READINGS = 6 };

/* Sums over numbers x with weights w. */
struct tally {
    double w, wx, wxx, ww, wwx;
};

struct feature_profile {
    uint64_t subject;
    bool checked, is_number;
    uint64_t *values; /* each sampled row's value: a key, one item of a list, a number's bits, or NO_VALUE */
};

/* A row of the sample for one task. */
struct task_row {
    float weight; /* the row's weight; 0 if it has no label */
    float target, logit;
    float high; /* a binary label, or whether a real one is above the mean */
};

struct task_profile {
    uint64_t subject;
    bool checked;
    bool is_late; /* the labels come from an event log, so their absence while it stalls is no fault */
    struct label_sums {
        struct tally labelled, positive, sizes;
        float low, high;
    } sums;

    /* The task's rows in the sample. */
    struct task_row *rows;
    bool is_scored;    /* the sampled rows have logits from a model that is trusted for this task */
    struct tally high; /* counts labels that are positive or above the mean; unweighted, so rare ones weigh more */
    struct reading leak;
};

/* The sample's rows that have one value of a feature. */
struct bin {
    double weight;
    double n, sum, squares; /* of one task's labels, after subtracting their overall mean */
};

struct profile {
    const struct schema *schema;
    const struct settings *settings;
    struct feature_profile *features;
    struct task_profile *tasks;
    struct sample *sample;
    unsigned shift;
    double rows;
    size_t n;                   /* rows in the sample */
    float factors[SAMPLE_ROWS]; /* how many rows each sampled row stands for */
    uint64_t *groups;           /* each sampled row's data.group, if the model is trained on lists; else NULL */
    struct readings readings;
    struct demand demand;
    struct known_ids known;

    /* The values of the feature that is being read. */
    struct key_set distinct;
    uint32_t codes[SAMPLE_ROWS];
    struct bin bins[SAMPLE_ROWS];
    struct arena arena;
};

struct known_ids *profile_known_ids(struct profile *p)
{
    return &p->known;
}

/* Notes an id as known. `subject` tells the ids of different features apart. */
static void add_id(struct profile *p, uint64_t subject, uint64_t id)
{
    uint64_t hash = hash_mix(id + subject);
    p->known.tags[hash % KNOWN_IDS] = (uint16_t)(hash >> 48 | 1);
}

static bool knows_id(const struct profile *p, uint64_t subject, uint64_t id)
{
    uint64_t hash = hash_mix(id + subject);
    return p->known.tags[hash % KNOWN_IDS] == (hash >> 48 | 1);
}

/* ---- what is measured ---- */

static uint64_t hash_text(const char *text, uint64_t seed)
{
    return text ? hash_bytes(text, strlen(text), seed) : seed;
}

/* Sets a feature's hash, under which the guard keeps its measurements, and whether it is checked. The hash covers
 * the definition, so a changed feature starts a new history. Crosses are not checked, since their inputs are, and
 * nor are counters, which grow by design. */
static void describe_feature(struct profile *p, size_t feature)
{
    const struct schema_feature *f = &p->schema->features[feature];
    const struct feature_plan *plan = &p->schema->plan->features[feature];
    struct feature_profile *own = &p->features[feature];
    own->subject = hash_text(f->cfg->expr.text, hash_text(f->cfg->column, plan->store));
    own->subject = hash_text(f->name, own->subject);
    own->is_number = plan->store == STORE_NUMBER || number_list_is(f->cfg);
    own->checked = plan->from != FROM_CROSS && !(census_feature_origins(p->schema, feature) & OF_COUNTER) &&
                   !settings_names_fit(&p->settings->guard.ignore, f->name);
    if (own->checked) ARENA_WITH(mem_array, &p->arena, own->values, SAMPLE_ROWS);
}

/* Prepares the measuring of a task. It sets the hash of the task's name and definition, under which the guard keeps
 * its measurements, and whether its labels are checked. Those of a task with the loss weight 0 are not, since they
 * cannot affect the model, unless the model has a funnel. */
static void describe_task(struct profile *p, size_t task)
{
    const struct task_cfg *t = &p->settings->tasks[task];
    const struct schema_expr *label = &p->schema->plan->tasks[task].label;
    struct task_profile *own = &p->tasks[task];
    own->subject = profile_task_subject(t);
    own->checked =
        (t->weight > 0 || p->settings->model.steps.n) && !settings_names_fit(&p->settings->guard.ignore, t->name);
    own->is_late = census_origins(p->schema, label->inputs, label->n) & OF_EVENTS;
    ARENA_WITH(mem_array, &p->arena, own->rows, SAMPLE_ROWS);
}

static size_t most_readings(const struct schema *s)
{
    return PASS_READINGS + FEATURE_READINGS * s->n_features + TASK_READINGS * s->settings->n_tasks;
}

enum status profile_create(const struct schema *s, struct profile **out, struct error *err)
{
    struct profile *p = mem_zeroed(1, sizeof *p);
    if (!p) return mem_error(err, WHAT, sizeof *p);
    p->schema = s;
    p->settings = s->settings;
    p->readings.n_tasks = s->settings->n_tasks;
    ARENA_ARRAY(&p->arena, p->features, s->n_features);
    ARENA_ARRAY(&p->arena, p->tasks, s->settings->n_tasks);
    ARENA_ARRAY(&p->arena, p->readings.v, most_readings(s));
    if (lists_are_learnt(s->settings)) ARENA_ARRAY(&p->arena, p->groups, SAMPLE_ROWS);
    for (size_t f = 0; p->features && f < s->n_features; f++) describe_feature(p, f);
    for (size_t k = 0; p->tasks && k < s->settings->n_tasks; k++) describe_task(p, k);
    enum status st = arena_status(&p->arena, WHAT, err);
    if (st == ST_OK)
        *out = p;
    else
        profile_destroy(p);
    return st;
}

void profile_destroy(struct profile *p)
{
    if (!p) return;
    key_set_close(&p->distinct);
    arena_close(&p->arena);
    mem_free(p);
}

uint64_t profile_task_subject(const struct task_cfg *t)
{
    return hash_text(t->name, hash_text(t->label.text, hash_text(t->present.text, t->loss)));
}

/* ---- measuring ---- */

static void tally_add(struct tally *t, double x, double w)
{
    t->w += w;
    t->wx += w * x;
    t->wxx += w * x * x;
    t->ww += w * w;
    t->wwx += w * w * x;
}

/* Adds log2 |x|, unless x is 0. */
static void tally_size(struct tally *t, float x, double w)
{
    if (x != 0 && isfinite(x)) tally_add(t, fmath_log2(fabs((double)x)), w);
}

/* The number of the log's rows that a row stands for: 1 for a positive, which the sampling of
 * negatives always keeps, and more for a negative. */
static float factor_of(const struct profile *p, const struct page *page, uint32_t row)
{
    const struct negatives_cfg *c = &p->settings->data.negatives;
    for (size_t i = 0; i < c->decisive.n; i++)
        if (column_number(&page->columns[page->layout->labels + c->decisive.v[i]], row) > 0) return 1;
    return negatives_training_weight(c);
}

/* Adds rows to the sums of a task's labels. A row counts for as many of the log's rows as `factors` says. A real
 * label counts as positive if it is not 0. */
static void count_labels(struct profile *p, const struct page_slice *s, size_t task, const float *factors)
{
    const struct layout *l = s->page->layout;
    const struct column *columns = s->page->columns + task;
    struct label_sums sums = p->tasks[task].sums; /* a copy stays in registers */
    bool binary = loss_is_binary(p->settings->tasks[task].loss);
    for (size_t i = 0; i < s->n; i++) {
        float y = column_number(&columns[l->labels], s->rows[i]), w = factors[i];
        if (p->schema->plan->row_weights) w *= column_number(&columns[l->weights], s->rows[i]);
        bool counts = !isnan(y) && w > 0;
        tally_add(&sums.labelled, counts, (double)factors[i]);
        if (!counts) continue;
        tally_add(&sums.positive, binary ? (double)y : y != 0, (double)w);
        if (!binary) tally_size(&sums.sizes, y, (double)w);
        if (y < sums.low) sums.low = y;
        if (y > sums.high) sums.high = y;
    }
    p->tasks[task].sums = sums;
}

/* The value of a feature in a row, or NO_VALUE. A vector is represented by its first number, and
 * a list by one item that the row's number chooses. */
static uint64_t value_of(const struct page *page, size_t feature, uint32_t row)
{
    const struct feature_plan *plan = &page->layout->schema->plan->features[feature];
    const struct column *c = &page->columns[layout_column(page->layout, feature)];
    if (plan->store == STORE_NUMBER) return isnan(column_number(c, row)) ? NO_VALUE : c->words[column_code(c, row)];
    if (plan->store != STORE_MULTI) {
        uint64_t none = plan->store == STORE_SINGLE ? feature_missing_key() : LEVEL_MISSING;
        return column_key(c, row) == none ? NO_VALUE : column_key(c, row);
    }
    const uint32_t *starts = page_starts(page, plan->at);
    uint32_t n = starts[row + 1] - starts[row];
    if (!n) return NO_VALUE;
    const uint64_t item = column_key(c, starts[row] + hash_mix(row) % n);
    const bool is_number = number_list_is(page->layout->schema->features[feature].cfg);
    return is_number && isnan(number_list_number(item)) ? NO_VALUE : item;
}

static void add_demand(struct profile *p, const struct page_slice *s)
{
    size_t item = item_feature(p->schema);
    const size_t task = p->settings->n_ranking_tasks;
    for (size_t i = 0; i < s->n; i++)
        if (page_label(s->page, task, s->rows[i]) > 0) demand_add(&p->demand, value_of(s->page, item, s->rows[i]));
}

/* Counts the labels of all rows of a slice, and keeps the features of those that are in the
 * sample. */
static enum status take_rows(void *arg, const struct page_slice *s, struct error *err)
{
    struct profile *p = arg;
    float factors[PAGE_ROWS];
    uint32_t rows[PAGE_ROWS], offsets[PAGE_ROWS];
    struct page_slice chosen = {s->page, rows, 0, s->first_row, offsets};
    for (size_t i = 0; i < s->n; i++) {
        factors[i] = factor_of(p, s->page, s->rows[i]);
        p->rows += (double)factors[i];
        if (!sample_has(p->shift, s->first_row + s->offsets[i])) continue;
        assert(p->n + chosen.n < SAMPLE_ROWS);
        p->factors[p->n + chosen.n] = factors[i];
        rows[chosen.n] = s->rows[i];
        offsets[chosen.n++] = s->offsets[i];
    }
    for (size_t k = 0; k < p->settings->n_tasks; k++) count_labels(p, s, k, factors);
    for (size_t f = 0; f < p->schema->n_features; f++)
        if (p->features[f].checked)
            for (size_t i = 0; i < chosen.n; i++) p->features[f].values[p->n + i] = value_of(s->page, f, rows[i]);
    for (size_t i = 0; p->groups && i < chosen.n; i++)
        p->groups[p->n + i] = column_key(&s->page->columns[s->page->layout->group], rows[i]);
    if (p->settings->retrieve) add_demand(p, &chosen);
    p->n += chosen.n;
    return sample_add(p->sample, &chosen, err);
}

enum status profile_measure(struct profile *p, const struct dataset *pass, struct sample *sample, struct error *err)
{
    struct cursor *cursor;
    p->sample = sample;
    p->shift = sample_shift(dataset_rows(pass));
    p->rows = 0;
    p->n = p->demand.n = 0;
    for (size_t k = 0; k < p->settings->n_tasks; k++)
        p->tasks[k].sums = (struct label_sums){.low = INFINITY, .high = -INFINITY};
    TRY(sample_begin(sample, dataset_rows(pass), err));
    TRY(cursor_open(pass, &cursor, err));
    enum status st = cursor_walk(cursor, NULL, 0, dataset_rows(pass), take_rows, p, err);
    cursor_close(cursor);
    return st == ST_OK ? sample_end(sample, err) : st;
}

/* ---- readings ---- */

/* Adds a measurement for `rule`, about the feature or task that `r` names. n is its effective sample size; nothing
 * is added if that is 0. */
static void add_reading(struct profile *p, struct reading r, enum rule rule, double value, double n)
{
    if (!(n > 0)) return;
    r.rule = rule;
    r.point.value = (float)value;
    r.point.n = (float)n;
    r.point.rows = (float)p->rows;
    assert(p->readings.n < most_readings(p->schema));
    p->readings.v[p->readings.n++] = r;
}

static void add_mean(struct profile *p, struct reading r, enum rule rule, struct tally t)
{
    if (t.w == 0) return;
    double mean = t.wx / t.w;
    r.point.variance = (float)fmax(t.wxx / t.w - mean * mean, 0);
    add_reading(p, r, rule, mean, t.w * t.w / t.ww);
}

/* Returns the effective sample size: the number of unweighted rows whose share of positives would be as precise.
 * That depends mostly on the weights of the rarer class, so sampled negatives cost little. */
static double effective_rows(struct tally t)
{
    double share = t.wx / t.w;
    if (!(share > 0 && share < 1)) return t.w * t.w / t.ww;
    return t.w / ((1 - share) * t.wwx / t.wx + share * (t.ww - t.wwx) / (t.w - t.wx));
}

/* ---- the labels of the sample ---- */

/* Collects the sample's targets, weights and logits for a task. So that real labels have two
 * classes too, one counts as high if it exceeds their mean. */
static void gather_labels(struct profile *p, size_t task, const float *logits)
{
    size_t n_batches, n_tasks = p->settings->n_tasks;
    const struct batch *const *batches = sample_batches(p->sample, &n_batches);
    enum loss_kind loss = p->settings->tasks[task].loss;
    struct task_profile *t = &p->tasks[task];
    struct tally targets = {0};
    for (size_t i = 0; i < p->n; i++) {
        const struct batch *b = batches[i / SAMPLE_BATCH];
        size_t at = i % SAMPLE_BATCH * n_tasks + task;
        t->rows[i] = (struct task_row){0};
        if (isnan(b->labels[at]) || b->weights[at] == 0) continue;
        double target = target_of_label(loss, (double)b->labels[at], b->durations ? (double)b->durations[at] : 1);
        t->rows[i] = (struct task_row){b->weights[at], (float)target, logits[i * n_tasks + task], (float)target};
        tally_add(&targets, target, 1);
    }
    t->high = (struct tally){0};
    for (struct task_row *r = t->rows; r < t->rows + p->n; r++) {
        if (r->weight == 0) continue;
        if (!loss_is_binary(loss)) r->high = (double)r->target > targets.wx / targets.w;
        tally_add(&t->high, (double)r->high, 1);
    }
    t->leak = (struct reading){.name = p->settings->tasks[task].name, .subject = t->subject};
}

/* Whether the odds of a high label, on the rows with one value (`code`) of a feature, are beyond doubt six times
 * higher or lower than the model expects. Without a model for that, they are compared with the other rows. */
static bool has_odd_labels(const struct profile *p, size_t task, uint32_t code)
{
    const struct task_profile *t = &p->tasks[task];
    bool by_model = t->is_scored && loss_is_binary(p->settings->tasks[task].loss);
    struct tally own = {0}, usual = {0};
    for (size_t i = 0; i < p->n; i++) {
        const struct task_row *r = &t->rows[i];
        bool has_code = p->codes[i] == code;
        if (has_code) tally_add(&own, (double)r->high, (double)r->weight);
        if (by_model && has_code) tally_add(&usual, fmath_sigmoid((double)r->logit), (double)r->weight);
        if (!by_model && !has_code) tally_add(&usual, (double)r->high, (double)r->weight);
    }
    if (own.w == 0 || !(usual.wx > 0 && usual.wx < usual.w)) return false;
    double seen = own.wx / own.w, expected = usual.wx / usual.w;
    double up = seen * (1 - expected), down = expected * (1 - seen);
    bool is_far = up > 6 * down || down > 6 * up; /* the seen and expected odds differ sixfold */
    return is_far && effective_rows(own) * share_divergence(seen, expected) >= 6;
}

/* Returns the share of the variance of a task's labels that a feature explains, with the rows binned by its value.
 * It compares each row with the others of its bin, so small bins do not inflate it. */
static double explained_by_bins(struct profile *p, const struct task_profile *t)
{
    double explained = 0, all = 0, paired = 0, mean = t->high.wx / t->high.w;
    memset(p->bins, 0, p->distinct.n * sizeof *p->bins);
    for (size_t i = 0; i < p->n; i++) {
        if (t->rows[i].weight == 0) continue;
        assert(p->codes[i] < p->distinct.n);
        struct bin *b = &p->bins[p->codes[i]];
        double deviation = (double)t->rows[i].high - mean;
        b->n++;
        b->sum += deviation;
        b->squares += deviation * deviation;
    }
    for (const struct bin *b = p->bins; b < p->bins + p->distinct.n; b++) {
        all += b->squares;
        if (b->n < 2) continue;
        paired += b->squares;
        /* For each row of the bin, this multiplies the deviation of its label from the overall mean by the mean
         * deviation of the bin's other rows, and sums the products. Leaving the row itself out keeps it from
         * explaining its own label. */
        explained += (b->sum * b->sum - b->squares) / (b->n - 1);
    }
    /* Returns the explained share of the labels' variance. The divisor, `paired`, is the variance of only the rows
     * that share their bin with another row, since a row that is alone cannot be predicted from others. But it is at
     * least half of the whole variance, so that a few pairs of rows cannot give a large share. */
    return all > 0 ? explained / fmax(paired, all / 2) : 0;
}

/* ---- features ---- */

/* Numbers a feature's distinct values in the sample from 0, and gives each row the number of its value as its code. */
static enum status find_codes(struct profile *p, const uint64_t *values, struct error *err)
{
    key_set_clear(&p->distinct);
    if (key_set_add_all(&p->distinct, values, p->n, p->codes)) return ST_OK;
    return mem_error(err, WHAT, sizeof p->codes);
}

/* Returns the number (find_codes()) of the feature's value with the most weight in the sample, or SET_NONE if all
 * are missing. */
static uint32_t weigh_values(struct profile *p)
{
    uint32_t top = SET_NONE;
    memset(p->bins, 0, p->distinct.n * sizeof *p->bins);
    for (size_t i = 0; i < p->n; i++) p->bins[p->codes[i]].weight += (double)p->factors[i];
    for (uint32_t code = 0; code < p->distinct.n; code++)
        if (p->distinct.keys[code] != NO_VALUE && (top == SET_NONE || p->bins[code].weight > p->bins[top].weight))
            top = code;
    return top;
}

/* Measures how many of a feature's distinct ids earlier passes have had. */
static void read_known(struct profile *p, struct reading r)
{
    struct tally known = {0};
    for (const uint64_t *id = p->distinct.keys; id < p->distinct.keys + p->distinct.n; id++)
        if (*id != NO_VALUE) tally_add(&known, knows_id(p, r.subject, *id), 1);
    for (size_t i = 0; i < p->n; i++) {
        uint64_t id = p->distinct.keys[p->codes[i]];
        if (id != NO_VALUE && knows_id(p, r.subject, id)) r.known_rows += p->rows / (double)p->n;
    }
    /* A feature with only one distinct id in the pass is not checked for unknown ids, since it is usually a date,
     * which is new every day. */
    if (known.w > 1 && p->known.has_passes) add_mean(p, r, RULE_KNOWN, known);
}

/* Measures how concentrated a feature's ids are, as the share of all pairs of sampled rows that have the same id. */
static void read_pairs(struct profile *p, struct reading r)
{
    double rows = 0, alike = 0;
    memset(p->bins, 0, p->distinct.n * sizeof *p->bins);
    for (size_t i = 0; i < p->n; i++) {
        if (p->distinct.keys[p->codes[i]] == NO_VALUE) continue;
        alike += p->bins[p->codes[i]].n++;
        rows++;
    }
    double pairs = rows * (rows - 1) / 2;
    if (pairs > 0) add_reading(p, r, RULE_PAIRS, alike / pairs, pairs);
}

/* Takes four measurements of one feature: the share of rows that have a value, the share of those values that differ
 * from the most frequent one, the magnitude of its numbers, and the share of rows with its most frequent id. */
static void read_values(struct profile *p, const struct feature_profile *f, struct reading r)
{
    struct tally filled = {0}, varied = {0}, flood = {0}, sizes = {0};
    uint32_t top = weigh_values(p);
    for (size_t i = 0; i < p->n; i++) {
        double w = (double)p->factors[i];
        float number;
        tally_add(&filled, f->values[i] != NO_VALUE, w);
        tally_add(&flood, p->codes[i] == top, w);
        if (f->values[i] == NO_VALUE) continue;
        tally_add(&varied, p->codes[i] != top, w);
        memcpy(&number, &(uint32_t){(uint32_t)f->values[i]}, sizeof number);
        if (f->is_number) tally_size(&sizes, number, w);
    }
    add_mean(p, r, RULE_FILLED, filled);
    add_mean(p, r, RULE_VARIED, varied);
    add_mean(p, r, RULE_SCALE, sizes);
    if (f->is_number || top == SET_NONE) return;
    for (size_t k = 0; k < p->settings->n_tasks && !r.culprit; k++)
        if (p->tasks[k].checked && has_odd_labels(p, k, top)) r.culprit = p->settings->tasks[k].name;
    add_reading(p, r, RULE_FLOOD, flood.wx / flood.w, effective_rows(flood));
}

/* Checks one feature for a label leak: each task keeps the feature that alone explains the largest share of its
 * labels' variance, and counts the features tried. Numbers are binned by their leading bits, 16 bins for each factor
 * of 2. Ids with few rows each, such as users, are skipped, because one session may hold all positives of a rare
 * label and so look like a leak. */
static enum status look_for_leak(struct profile *p, const struct feature_profile *f, const char *name,
                                 struct error *err)
{
    uint64_t rounded[SAMPLE_ROWS];
    if (f->is_number)
        for (size_t i = 0; i < p->n; i++) rounded[i] = f->values[i] >> 19;
    if (f->is_number) TRY(find_codes(p, rounded, err));
    bool has_many_ids = !f->is_number && p->distinct.n > 8;
    if (has_many_ids && 16 * p->distinct.n > p->n) return ST_OK;
    for (struct task_profile *t = p->tasks; t < p->tasks + p->settings->n_tasks; t++) {
        float explained = t->high.w > 0 ? (float)explained_by_bins(p, t) : 0;
        t->leak.point.variance++;
        if (explained <= t->leak.point.value) continue;
        t->leak.point.value = explained;
        t->leak.culprit = name;
        t->leak.has_many_ids = has_many_ids;
    }
    return ST_OK;
}

/* Returns the design effect for a feature: the factor by which correlated rows raise the variance of its mean. The
 * rows of one data.group share the features of their user, and so are a single observation of these. The factor is
 * the mean size of such a run of rows, averaged over the rows. */
static float design_effect(const struct profile *p, const struct feature_profile *f)
{
    if (!p->groups || !p->n) return 1;
    size_t squares = 0;
    for (size_t first = 0, end; first < p->n; first = end) {
        size_t most = p->groups[first] == feature_missing_key() ? 1 : LONGEST_CLUSTER;
        for (end = first + 1; end < p->n && end < first + most; end++)
            if (p->groups[end] != p->groups[first] || f->values[end] != f->values[first]) break;
        squares += (end - first) * (end - first);
    }
    return (float)squares / (float)p->n;
}

static enum status read_feature(struct profile *p, size_t feature, struct error *err)
{
    const struct feature_profile *f = &p->features[feature];
    const struct reading r = {.name = p->schema->features[feature].name, .subject = f->subject, .feature = feature};
    TRY(find_codes(p, f->values, err));
    if (!f->is_number) read_known(p, r);
    if (!f->is_number) read_pairs(p, r);
    const size_t first = p->readings.n;
    const float effect = design_effect(p, f);
    read_values(p, f, r);
    for (size_t i = first; i < p->readings.n; i++) p->readings.v[i].point.n /= effect;
    return look_for_leak(p, f, r.name, err);
}

/* ---- tasks ---- */

/* The correlation of logits and targets, or NaN. */
static double correlate(const struct profile *p, const struct task_profile *t)
{
    double z_mean = 0, y_mean = 0, zz = 0, yy = 0, zy = 0;
    for (const struct task_row *r = t->rows; r < t->rows + p->n; r++) {
        z_mean += (double)r->logit / t->high.w;
        y_mean += (double)r->target / t->high.w;
    }
    for (const struct task_row *r = t->rows; r < t->rows + p->n; r++) {
        if (r->weight == 0) continue;
        double z = (double)r->logit - z_mean, y = (double)r->target - y_mean;
        zz += z * z;
        yy += y * y;
        zy += z * y;
    }
    return zz > 1e-12 && yy > 1e-12 ? zy / sqrt(zz * yy) : (double)NAN;
}

static bool is_decisive(const struct negatives_cfg *c, size_t task)
{
    for (size_t i = 0; i < c->decisive.n; i++)
        if (c->decisive.v[i] == task) return true;
    return false;
}

/* Measures a task's labels: how many rows have one, how many are positive, and their size. The positive rate comes
 * with the one that a trusted model predicts. */
static void read_labels(struct profile *p, size_t task, struct reading r)
{
    const struct task_profile *t = &p->tasks[task];
    const struct negatives_cfg *negatives = &p->settings->data.negatives;
    const struct tally positive = t->sums.positive;
    if (!t->is_late) add_mean(p, r, RULE_LABELLED, t->sums.labelled);
    if (positive.w == 0) return;
    struct tally scores = {0};
    if (t->is_scored && loss_is_binary(p->settings->tasks[task].loss)) {
        for (const struct task_row *row = t->rows; row < t->rows + p->n; row++)
            tally_add(&scores, fmath_sigmoid((double)row->logit), (double)row->weight);
        r.predicted = scores.w > 0 ? scores.wx / scores.w : 0;
    }
    /* If this task's label decides which rows the sampling of negatives drops, no positive row is ever dropped. So
     * if the pass has no positives, the dropped rows were negatives too, and the rate of 0 rests on more rows than
     * were kept. The sample size n is raised accordingly. */
    double n = effective_rows(positive);
    if (positive.wx == 0 && is_decisive(negatives, task)) n *= (double)negatives_training_weight(negatives);
    r.all_equal = t->sums.low == t->sums.high;
    add_reading(p, r, RULE_RATE, positive.wx / positive.w, n);
    add_mean(p, r, RULE_SIZE, t->sums.sizes);
}

/* Takes all measurements of a task. Those for label leaks come before that of the scores' correlation with the
 * labels, because baseline_judge() needs this order. Their effective sample size follows from the rarer class of the
 * labels. */
static void read_task(struct profile *p, size_t task)
{
    const struct task_profile *t = &p->tasks[task];
    struct reading r = {.name = t->leak.name, .subject = t->subject, .point.variance = 1};
    read_labels(p, task, r);
    if (t->high.w < LEAST_ROWS) return;
    double n = 4 * t->high.wx * (t->high.w - t->high.wx) / t->high.w;
    if (n >= LEAST_ROWS) add_reading(p, t->leak, RULE_LEAK, (double)t->leak.point.value, n);
    double correlation = t->is_scored ? correlate(p, t) : (double)NAN;
    if (isnan(correlation)) return;
    if (n >= LEAST_ROWS) add_reading(p, r, RULE_TOO_GOOD, correlation * fmax(correlation, 0), n);
    add_reading(p, r, RULE_SIGNAL, correlation, t->high.w);
}

/* Adds a retrieval task's recall to the pass's measurements. Rows whose items do not belong to their users look
 * sound in every other way. */
static void read_recall(struct profile *p, size_t task, struct point recall)
{
    const struct task_profile *t = &p->tasks[task];
    const struct reading r = {.name = t->leak.name, .subject = t->subject, .point.variance = 1};
    if (t->checked && t->is_scored && recall.n >= LEAST_ROWS)
        add_reading(p, r, RULE_RECALL, (double)recall.value, (double)recall.n);
}

enum status profile_read(struct profile *p, const struct pass_search *search, const float *logits,
                         const struct task_record *records, struct point recall, struct readings **out,
                         struct error *err)
{
    const struct pass_rows *rows = &search->rows[BY_FEATURES];
    p->readings.n = 0;
    add_reading(p, (struct reading){.name = ""}, RULE_SEEN, search->overlap.share, (double)rows->own.n);
    add_reading(p, (struct reading){.name = ""}, RULE_COPIES, rows->copied, (double)rows->own.n);
    for (size_t k = 0; k < p->settings->n_tasks; k++) {
        p->tasks[k].is_scored = records[k].state == TASK_TRUSTED;
        gather_labels(p, k, logits);
    }
    for (size_t f = 0; f < p->schema->n_features; f++)
        if (p->features[f].checked) TRY(read_feature(p, f, err));
    for (size_t k = 0; k < p->settings->n_tasks; k++)
        if (p->tasks[k].checked) read_task(p, k);
    if (p->settings->retrieve) read_recall(p, p->settings->n_ranking_tasks, recall);
    *out = &p->readings;
    return ST_OK;
}

void profile_remember(struct profile *p)
{
    p->known.has_passes = true;
    for (size_t f = 0; f < p->schema->n_features; f++) {
        const struct feature_profile *own = &p->features[f];
        if (own->checked && !own->is_number)
            for (size_t i = 0; i < p->n; i++)
                if (own->values[i] != NO_VALUE) add_id(p, own->subject, own->values[i]);
    }
}

const struct demand *profile_demand(const struct profile *p)
{
    return &p->demand;
}

/* Returns the share of the sampled rows whose id in the feature `own` is known from earlier passes as an id of the
 * feature `other`. */
static double share_known_as(const struct profile *p, const struct feature_profile *own,
                             const struct feature_profile *other)
{
    double known = 0;
    for (size_t i = 0; i < p->n; i++) known += knows_id(p, other->subject, own->values[i]);
    return known / (double)p->n;
}

/* Tells whether this feature's column seems to be swapped with another feature's. Its ids must be known from earlier
 * passes as that feature's, and that feature's ids as this one's. One direction alone proves little, because small
 * numbers are valid ids of many features. */
bool profile_is_swapped(const struct profile *p, size_t feature)
{
    const struct feature_profile *a = &p->features[feature];
    double least = fmax(1.5 * share_known_as(p, a, a), 0.25);
    for (const struct feature_profile *b = p->features; b < p->features + p->schema->n_features; b++) {
        if (b == a || !b->checked || b->is_number) continue;
        if (share_known_as(p, a, b) < least) continue;
        if (share_known_as(p, b, a) > fmax(0.9 * share_known_as(p, b, b), 0.25)) return true;
    }
    return false;
}
