#include "common/config/shape.h"

#include <assert.h>
#include <math.h>
#include <stdio.h>
#include <string.h>

#include "common/config/auto_epochs.h"
#include "common/config/config.h"
#include "common/config/linear_defaults.h"
#include "common/kinds/loss.h"
#include "common/kinds/optimizer.h"

enum {
    LEAST_EPOCH_STEPS = 8,       /* steps that an epoch needs, since its last batch is not full */
    MOST_BATCH = 1 << 24,        /* the limit of train.batch_size in the option table */
    DEFAULT_WINDOW = 65536,      /* the default of data.shuffle_window in the option table */
    MOST_INPUT_BYTES = 256 << 20 /* the most bytes of a batch's inputs, since one process may hold them all */
};

static const struct origin nowhere = {"default", 0, 0};

/* ---- the effective configuration ---- */

static bool is_auto(const struct settings *s, const char *key)
{
    const struct node *node = config_node(s, key);
    return node && node->kind == NODE_SCALAR && strcmp(node->text, "auto") == 0;
}

bool shape_is_open(const struct settings *s, const char *key)
{
    return is_auto(s, key) || !config_given(s, key);
}

bool shape_batch_is_auto(const struct settings *s)
{
    return is_auto(s, "train.batch_size");
}

/* Checks the origin of the key batch_size, and not that of its value. shape_set() replaces a written `auto` by a
 * number, so the value may come from no file even though the user wrote the key. */
bool shape_batch_is_named(const struct settings *s)
{
    const struct node *train = config_node(s, "train");
    return strcmp(train->keys[node_find(train, "batch_size")]->at.file, nowhere.file) != 0;
}

static bool names_auto(const struct settings *s)
{
    return shape_batch_is_auto(s) && config_given(s, "train.batch_size");
}

/* A new key is inserted in the order of the option table. */
enum status shape_put_text(struct settings *s, const char *section, const char *key, const char *text,
                           struct error *err)
{
    char path[64];
    snprintf(path, sizeof path, "%s.%s", section, key);
    const struct origin at = shape_is_open(s, path) ? nowhere : config_node(s, path)->at;
    struct node *map = config_node(s, section);
    struct node *value = node_scalar(s->arena, text, strlen(text), true, at);
    if (!value || !node_put(s->arena, map, key, at, value)) return config_no_memory(err);
    const struct option_group *group = option_find(&option_root, section)->group;
    size_t i = node_find(map, key);
    struct node *name = map->keys[i];
    for (; i > 0 && option_find(group, map->keys[i - 1]->text) > option_find(group, key); i--) {
        map->keys[i] = map->keys[i - 1];
        map->items[i] = map->items[i - 1];
    }
    map->keys[i] = name;
    map->items[i] = value;
    return ST_OK;
}

static enum status put_count(struct settings *s, const char *key, uint64_t n, struct error *err)
{
    char text[32];
    snprintf(text, sizeof text, "%llu", (unsigned long long)n);
    return shape_put_text(s, "train", key, text, err);
}

struct run_shape shape_of(const struct settings *s)
{
    const struct train_cfg *t = &s->train;
    return (struct run_shape){.batch = t->batch_size,
                              .base = t->base_batch_size,
                              .lanes = t->lanes,
                              .staleness = t->staleness,
                              .network_staleness = t->network_staleness,
                              .wire = s->cluster.wire,
                              .rescales_beta2 = t->optimizer.rescales_beta2,
                              .widens_windows = t->window_rows > s->data.shuffle_window};
}

bool shape_equal(struct run_shape a, struct run_shape b)
{
    return a.batch == b.batch && a.base == b.base && a.lanes == b.lanes && a.staleness == b.staleness &&
           a.network_staleness == b.network_staleness && a.wire == b.wire && a.rescales_beta2 == b.rescales_beta2;
}

struct shape_words shape_words(struct run_shape shape)
{
    struct shape_words out;
    char network[48] = "";
    if (shape.network_staleness != shape.staleness)
        snprintf(network, sizeof network, ", network_staleness %llu", (unsigned long long)shape.network_staleness);
    snprintf(out.text, sizeof out.text, "batch_size %zu, lanes %zu, staleness %llu%s, %s messages%s", shape.batch,
             shape.lanes, (unsigned long long)shape.staleness, network, shape.wire == WIRE_FORMAT_BF16 ? "bf16" : "f32",
             shape.batch > shape.base && !shape.rescales_beta2 ? ", rescale_beta2 false" : "");
    return out;
}

bool shape_is_raised_unasked(const struct settings *s)
{
    return s->train.batch_size > s->train.base_batch_size && !shape_batch_is_named(s) && !s->follow.enabled;
}

size_t shape_shared_window(const struct settings *s)
{
    const struct train_cfg *t = &s->train;
    const size_t rows = s->data.shuffle_window;
    if (t->batch_size == t->base_batch_size || t->lanes <= SHAPE_LEAST_FACTOR) return rows;
    return (rows * SHAPE_LEAST_FACTOR + t->lanes - 1) / t->lanes;
}

/* Sets the rows of a lane's shuffle window. With many lanes, the default of data.shuffle_window is reduced, and
 * with few it may be widened, but a size that the user chose stays. The default is recognised by its value and not
 * by a missing key, because a run's config.yaml spells out the defaults, and must give the same model. */
static void fill_window(struct settings *s, bool widens)
{
    struct train_cfg *t = &s->train;
    const size_t rows = s->data.shuffle_window;
    if (rows != DEFAULT_WINDOW)
        t->window_rows = rows;
    else if (widens && t->batch_size > t->base_batch_size && t->lanes < SHAPE_LEAST_FACTOR)
        t->window_rows = rows * SHAPE_LEAST_FACTOR / t->lanes;
    else
        t->window_rows = shape_shared_window(s);
}

static bool has_card(const struct settings *s)
{
    return s->train.device == DEVICE_CUDA;
}

enum status shape_set(struct settings *s, struct run_shape shape, struct error *err)
{
    assert(shape.base > 0 && shape.lanes > 0 && shape.wire != WIRE_FORMAT_AUTO);
    struct train_cfg *t = &s->train;
    const bool stores_base = shape.base != shape.batch || names_auto(s);
    t->batch_size = shape.batch;
    t->base_batch_size = shape.base;
    TRY(linear_defaults_follow_batch(s, err));
    t->staleness = shape.staleness;
    t->network_staleness = shape.network_staleness;
    t->has_network_staleness |= shape.network_staleness != shape.staleness;
    s->cluster.wire = shape.wire;
    t->lanes = shape.lanes;
    TRY(put_count(s, "lanes", shape.lanes, err));
    fill_window(s, shape.widens_windows);
    TRY(put_count(s, "batch_size", shape.batch, err));
    if (stores_base || config_node(s, "train.base_batch_size")) TRY(put_count(s, "base_batch_size", shape.base, err));
    TRY(put_count(s, "staleness", shape.staleness, err));
    if (t->has_network_staleness) TRY(put_count(s, "network_staleness", shape.network_staleness, err));
    t->optimizer.rescales_beta2 = shape.rescales_beta2;
    if (shape.rescales_beta2 || config_node(s, "train.rescale_beta2"))
        TRY(shape_put_text(s, "train", "rescale_beta2", shape.rescales_beta2 ? "true" : "false", err));
    return shape_put_text(s, "cluster", "wire", shape.wire == WIRE_FORMAT_BF16 ? "bf16" : "f32", err);
}

enum status shape_set_base(struct settings *s, size_t base, struct error *err)
{
    if (base == s->train.base_batch_size) return ST_OK;
    s->train.base_batch_size = base;
    TRY(linear_defaults_follow_batch(s, err));
    if (shape_batch_is_auto(s)) s->train.batch_size = base;
    fill_window(s, shape_of(s).widens_windows);
    return put_count(s, "base_batch_size", base, err);
}

enum status shape_reopen_lanes(struct settings *s, struct error *err)
{
    return shape_is_open(s, "train.lanes") ? shape_put_text(s, "train", "lanes", "auto", err) : ST_OK;
}

enum status shape_reopen(struct settings *s, struct error *err)
{
    if (shape_is_open(s, "train.batch_size")) {
        s->train.batch_size = s->train.base_batch_size;
        TRY(shape_put_text(s, "train", "batch_size", "auto", err));
    }
    if (shape_is_open(s, "train.staleness")) TRY(shape_put_text(s, "train", "staleness", "auto", err));
    if (shape_is_open(s, "cluster.wire")) TRY(shape_put_text(s, "cluster", "wire", "auto", err));
    return shape_reopen_lanes(s, err);
}

/* Tests only whether the ratio of the batch to the base batch is one that `auto` can give. The run's length is not
 * tested, because earlier releases used the same ratios with other thresholds for the length. */
bool shape_may_be_automatic(struct run_shape shape)
{
    const size_t k = shape.batch / shape.base;
    if (shape.batch <= shape.base) return true;
    return k * shape.base == shape.batch && k >= SHAPE_LEAST_FACTOR && k <= SHAPE_MOST_FACTOR && !(k & (k - 1));
}

bool shape_asks_for_auto(const struct settings *s, const struct settings *then, bool was_lowered)
{
    if (!names_auto(s)) return false;
    if (!config_node(then, "train.base_batch_size")) return true;
    if (strcmp(config_node(s, "train.batch_size")->at.file, "--set") != 0) return false;
    return was_lowered || !shape_may_be_automatic(shape_of(then)) || s->train.epochs > then->train.epochs;
}

/* ---- loading ---- */

/* A user who gives a setting in steps has a batch size in mind, so such a setting keeps the batch from being raised.
 * Intervals of logs and checkpoints are ignored here, because they must never change the model. */
const char *shape_key_in_steps(const struct settings *s)
{
    static const char *const if_written[] = {"hot_start.new_task.open", "train.fresh_steps",
                                             "model.balance.dwa.window"};
    const struct train_cfg *t = &s->train;
    const struct hot_start_cfg *h = &s->hot_start;
    if (t->has_max_steps) return "train.max_steps";
    if (t->schedule.warmup_steps) return "train.schedule.warmup_steps";
    if (t->schedule.decay == DECAY_STEP) return "train.schedule.decay.step";
    if (t->eval_every.steps) return "train.eval_every";
    if (h->rows.max_age) return "hot_start.rows.max_age";
    if (h->new_task.only_new) return "hot_start.new_task.only_new";
    if (h->new_task.ramp) return "hot_start.new_task.ramp";
    for (size_t i = 0; i < h->n_freeze; i++)
        if (h->freeze[i].until != UINT64_MAX) return "hot_start.freeze";
    for (size_t i = 0; i < sizeof if_written / sizeof *if_written; i++)
        if (config_given(s, if_written[i])) return if_written[i];
    return NULL;
}

bool shape_has_sgd(const struct settings *s)
{
    for (size_t i = 0; i < s->n_tables; i++)
        if (!s->tables[i].vectors.text && optimizer_entry(&s->tables[i].optimizer)->is_sgd) return true;
    return optimizer_entry(&s->train.optimizer)->is_sgd || optimizer_entry(&s->model.wide_optimizer)->is_sgd;
}

/* Whether all tables have AdaGrad, or FTRL, which shares its rule. */
static bool has_proven_tables(const struct settings *s)
{
    for (size_t i = 0; i < s->n_tables; i++)
        if (!s->tables[i].vectors.text && !optimizer_entry(&s->tables[i].optimizer)->tables.allows_auto_batch)
            return false;
    return optimizer_entry(&s->model.wide_optimizer)->tables.allows_auto_batch;
}

/* Whether all optimisers allow a raised batch. Larger batches have been measured with Adam for the network. */
static bool has_proven_optimizers(const struct settings *s)
{
    return has_proven_tables(s) && optimizer_entry(&s->train.optimizer)->network.allows_auto_batch;
}

static const char *why_impossible(const struct settings *s)
{
    if (s->follow.enabled) return "online training does not know its number of rows, so its batch does not grow";
    if (s->retrieve) return "retrieval draws its negatives for each step, so its batch does not grow";
    return shape_has_sgd(s) ? "sgd cannot be rescaled safely for a larger batch" : NULL;
}

const char *shape_why_fixed(const struct settings *s)
{
    if (why_impossible(s)) return why_impossible(s);
    if (has_proven_optimizers(s)) return NULL;
    return "a larger batch is chosen only with adam for the network, "
           "and adagrad, rowwise_adagrad or ftrl for the embeddings";
}

bool shape_decays_strongly(const struct settings *s, double rows)
{
    const struct train_cfg *t = &s->train;
    return t->optimizer.lr * t->optimizer.weight_decay * rows > (double)t->base_batch_size;
}

static bool may_follow_data(const struct settings *s)
{
    return !why_impossible(s) && (config_given(s, "train.batch_size") || !shape_key_in_steps(s));
}

enum status shape_check(struct settings *s, struct error *err)
{
    const bool is_final = shape_batch_is_auto(s) && !may_follow_data(s);
    return is_final ? put_count(s, "batch_size", s->train.batch_size, err) : ST_OK;
}

void shape_fill(struct settings *s)
{
    struct train_cfg *t = &s->train;
    if (!t->base_batch_size) t->base_batch_size = t->batch_size ? t->batch_size : SHAPE_BASE_BATCH;
    if (!t->batch_size) t->batch_size = t->base_batch_size;
    if (!t->lanes) t->lanes = 1;
    if (!t->has_network_staleness) t->network_staleness = t->staleness;
    if (s->cluster.wire == WIRE_FORMAT_AUTO) s->cluster.wire = WIRE_FORMAT_F32;
    fill_window(s, false);
}

/* ---- choosing ---- */

double shape_counted_epochs(const struct settings *s, bool continues_model)
{
    const double epochs = continues_model ? auto_epochs_continued(s, s->train.epochs) : s->train.epochs;
    bool counts_one = s->train.early_stop;
    for (size_t i = 0; i < s->n_tables; i++) counts_one |= s->tables[i].evict.each_epoch;
    return counts_one ? fmin(epochs, 1) : epochs;
}

/* A run with a larger batch lags a little behind one with the base batch, so it needs enough steps to catch up. The
 * lag costs most in short runs, whose model still improves quickly at the end, and with the largest batch. So those
 * two cases need the most steps (tests/bench/studies.md). */
size_t shape_least_steps(size_t factor)
{
    if (factor <= 8 || factor > 64) return 4000;
    if (factor <= 16) return 3000;
    return factor <= 32 ? 2000 : 1500;
}

size_t shape_factor(size_t base, struct shape_facts facts, double epochs)
{
    const double rows = (double)facts.rows, all = rows * epochs;
    double most = fmin(rows / LEAST_EPOCH_STEPS, MOST_BATCH);
    if (facts.row_floats) most = fmin(most, MOST_INPUT_BYTES / (double)(facts.row_floats * sizeof(float)));
    for (size_t k = SHAPE_MOST_FACTOR; k >= SHAPE_LEAST_FACTOR; k /= 2)
        if ((double)(k * base) <= fmin(most, all / (double)shape_least_steps(k))) return k;
    return 1;
}

static size_t factor_for(const struct settings *s, struct shape_facts facts)
{
    const double rows = (double)facts.rows * s->train.epochs;
    if (shape_why_fixed(s) || shape_decays_strongly(s, rows)) return 1;
    return shape_factor(s->train.base_batch_size, facts, shape_counted_epochs(s, facts.continues_model));
}

/* Returns the number of lanes for a batch of `factor` base batches. More lanes can be divided more evenly among
 * workers. But a small model gets fewer, because merging the lanes' embedding keys would take a notable part of its
 * step. */
static size_t lanes_for(size_t factor, size_t params)
{
    enum { FEW_PARAMS = 1 << 15 };
    const size_t lanes = params < FEW_PARAMS ? factor / 4 : factor;
    return lanes < SHAPE_LEAST_FACTOR ? SHAPE_LEAST_FACTOR : lanes;
}

struct run_shape shape_begun(const struct settings *s, struct run_shape shape)
{
    if (shape_is_open(s, "train.rescale_beta2")) shape.rescales_beta2 = shape.batch > shape.base;
    shape.widens_windows = has_card(s) && !s->follow.enabled;
    return shape;
}

/* Returns `shape` with bf16 messages if `rounds`, and with stale embeddings if `lags`, where these keys are open. */
static struct run_shape overlapped(const struct settings *s, struct run_shape shape, bool rounds, bool lags)
{
    if (rounds && shape_is_open(s, "cluster.wire")) shape.wire = WIRE_FORMAT_BF16;
    if (!lags || !shape_is_open(s, "train.staleness")) return shape;
    /* Lets only the embeddings lag by a step. A network with stale gradients would oscillate at the higher learning
     * rate that Adam has for a raised batch. */
    shape.staleness = 1;
    if (shape_is_open(s, "train.network_staleness")) shape.network_staleness = 0;
    return shape;
}

/* tests/bench/studies.md has the losses that these exceptions avoid. */
static const char *why_neither(const struct settings *s, size_t lanes)
{
    if (has_card(s)) return "the run began on a card, which gets exact messages and no staleness";
    if (lanes == 1) return "the run began with one lane, which needs no network";
    return s->data.shuffle ? NULL : "with data.shuffle: false, the model must follow its rows closely";
}

const char *shape_why_synchronous(const struct settings *s, size_t lanes)
{
    if (why_neither(s, lanes) || has_proven_tables(s)) return why_neither(s, lanes);
    return "stale embeddings can diverge, except with adagrad, rowwise_adagrad or ftrl";
}

const char *shape_why_exact(const struct settings *s, size_t lanes)
{
    if (why_neither(s, lanes)) return why_neither(s, lanes);
    for (const struct task_cfg *t = s->tasks; t < s->tasks + s->n_ranking_tasks; t++)
        if (loss_outputs_label(t->loss) && !t->standardize)
            return "bf16 is too coarse for a large label with standardize: false";
    return NULL;
}

struct run_shape shape_for_lanes(const struct settings *s, struct run_shape shape)
{
    return overlapped(s, shape, !shape_why_exact(s, shape.lanes), !shape_why_synchronous(s, shape.lanes));
}

bool shape_follows_lanes(const struct settings *s)
{
    const struct train_cfg *t = &s->train;
    return t->staleness == !shape_why_synchronous(s, t->lanes) && !t->network_staleness &&
           (s->cluster.wire == WIRE_FORMAT_BF16) == !shape_why_exact(s, t->lanes);
}

struct run_shape shape_for(const struct settings *s, struct shape_facts facts, size_t workers)
{
    struct run_shape shape = shape_of(s);
    const size_t k = shape_batch_is_auto(s) ? factor_for(s, facts) : 1;
    const bool spreads = k > 1 && !has_card(s); /* a raised batch is shaped for the many cores of a cluster */
    if (k > 1) shape.batch = k * shape.base;
    struct settings raised = *s;
    raised.train.batch_size = shape.batch;
    if (settings_lanes_auto(s))
        shape.lanes = spreads ? lanes_for(k, facts.params) : settings_lanes_for(&raised, workers);
    shape = shape_begun(s, shape);
    return spreads ? overlapped(s, shape, true, true) : shape;
}

/* Returns the number of lanes after a resume has changed the batch size. On the CPU, a larger batch gets more
 * lanes. A smaller one keeps their number, so that no worker falls idle, unless each lane would get very few rows. */
static size_t lanes_after(const struct settings *s, struct run_shape then, size_t batch)
{
    enum { LEAST_LANE_ROWS = 64 };
    size_t lanes = then.lanes;
    if (batch > then.batch && !has_card(s))
        while (lanes < SHAPE_MOST_FACTOR && batch / (2 * lanes) >= SHAPE_BASE_BATCH) lanes *= 2;
    if (batch < then.batch)
        while (lanes > SHAPE_LEAST_FACTOR && batch / lanes < LEAST_LANE_ROWS) lanes /= 2;
    while (batch % lanes) lanes /= 2;
    return lanes;
}

struct run_shape shape_resumed(const struct settings *s, struct run_shape then)
{
    struct run_shape shape = shape_of(s);
    const bool keeps_staleness = shape_is_open(s, "train.staleness");
    if (shape_is_open(s, "train.batch_size")) shape.batch = then.batch;
    if (shape_is_open(s, "train.base_batch_size")) shape.base = then.base;
    if (shape_is_open(s, "train.lanes")) shape.lanes = lanes_after(s, then, shape.batch);
    shape.widens_windows = then.widens_windows || (shape.batch > then.batch && shape_begun(s, shape).widens_windows);
    if (shape_is_open(s, "cluster.wire")) shape.wire = then.wire;
    if (keeps_staleness) shape.staleness = then.staleness;
    if (keeps_staleness && shape_is_open(s, "train.network_staleness"))
        shape.network_staleness = then.network_staleness;
    if (shape_is_open(s, "train.rescale_beta2"))
        shape.rescales_beta2 = then.rescales_beta2 || (shape.batch > then.batch && shape.batch > shape.base);
    return shape;
}

/* The losses of AUC that these warnings quote were measured in tests/bench/studies.md. */
const char *shape_quality_cost(struct run_shape shape, double rows)
{
    if (shape.batch <= shape.base || shape.batch <= SHAPE_BASE_BATCH) return NULL;
    if (shape.network_staleness)
        return "a stale network with a raised batch makes the scores swing, and has cost about 0.005 "
               "of AUC in benchmarks; set train.network_staleness=0, unless speed matters more";
    if (rows >= (double)(shape_least_steps(shape.batch / shape.base) * shape.batch)) return NULL;
    return "this batch leaves fewer steps than auto would, which can cost 0.001 of AUC, or more "
           "in a run of under 1,000 steps; lower train.batch_size, unless speed matters more";
}

/* ---- from the base batch to a step ---- */

struct optimizer_cfg shape_optimizer(const struct train_cfg *t, struct optimizer_cfg optimizer)
{
    optimizer.batches = (double)t->batch_size / (double)t->base_batch_size;
    return optimizer;
}

uint64_t shape_steps(const struct train_cfg *t, uint64_t base_steps)
{
    if (base_steps == UINT64_MAX || t->batch_size == t->base_batch_size) return base_steps;
    const double steps = ceil((double)base_steps * (double)t->base_batch_size / (double)t->batch_size);
    return (uint64_t)fmin(steps, 0x1p62);
}

uint64_t shape_fresh_steps(const struct train_cfg *t)
{
    enum { LEAST = 10 }; /* the fewest steps without staleness, since Adam's first updates are erratic */
    uint64_t steps = shape_steps(t, t->fresh_steps);
    if (steps < LEAST) steps = LEAST;
    return steps < t->fresh_steps ? steps : t->fresh_steps;
}
