#include "common/config/large_batch.h"

#include <math.h>
#include <stdio.h>
#include <string.h>

#include "common/base/text/shell_quote.h"
#include "common/config/auto_epochs.h"
#include "common/config/config.h"
#include "common/kinds/optimizer.h"

static struct buffer *next_cause(struct large_batch *b)
{
    if (b->causes.n) buffer_puts(&b->causes, ", and ");
    return &b->causes;
}

/* Whether an embedding table's setting `key` has to be changed in that table itself. That holds for the first table,
 * and for any that gives the key explicitly. The others inherit the first one's value. */
static bool writes_key(const struct settings *s, size_t table, const char *key)
{
    char path[512];
    snprintf(path, sizeof path, "tables.%s.%s", s->tables[table].name, key);
    return !table || config_given(s, path);
}

/* Appends a --set option for a key of a table. The table's name comes from a column, so a shell may need quotes. */
static void set_in_table(struct large_batch *b, const char *table, const char *assignment)
{
    buffer_printf(&b->options, " --set %s", shell_wordf("tables.%s.%s", table, assignment).text);
}

static void check_batch(const struct settings *s, struct large_batch *b)
{
    const struct train_cfg *t = &s->train;
    if (!shape_is_open(s, "train.batch_size"))
        buffer_puts(next_cause(b), "train.batch_size is a fixed number");
    else if (shape_key_in_steps(s) && !shape_batch_is_named(s))
        buffer_printf(next_cause(b), "%s counts steps", shape_key_in_steps(s));
    else
        return;
    buffer_puts(&b->options, " --set train.batch_size=auto");
    if (t->base_batch_size != SHAPE_BASE_BATCH && !config_given(s, "train.base_batch_size"))
        buffer_printf(&b->options, " --set train.base_batch_size=%zu", t->base_batch_size);
}

static void check_optimizers(const struct settings *s, struct large_batch *b)
{
    const size_t before = b->options.n;
    if (!optimizer_entry(&s->train.optimizer)->network.allows_auto_batch)
        buffer_puts(&b->options, " --set train.optimizer=adam");
    for (size_t i = 0; i < s->n_tables; i++)
        if (!s->tables[i].vectors.text && writes_key(s, i, "optimizer") &&
            !optimizer_entry(&s->tables[i].optimizer)->tables.allows_auto_batch)
            set_in_table(b, s->tables[i].name, "optimizer=adagrad");
    if (config_given(s, "model.wide.optimizer") && !optimizer_entry(&s->model.wide_optimizer)->tables.allows_auto_batch)
        buffer_puts(&b->options, " --set model.wide.optimizer=adagrad");
    if (b->options.n > before)
        buffer_puts(next_cause(b),
                    shape_has_sgd(s) ? "sgd cannot be rescaled safely" : "an optimiser is untested with large batches");
}

/* Reports weight decay as an obstacle to a large batch, if it is too strong for a run of so many rows. It suggests a
 * third of the strongest allowed decay, which is the value that `mtps init` would write. */
static void check_decay(const struct settings *s, double rows, struct large_batch *b)
{
    const struct optimizer_cfg *o = &s->train.optimizer;
    if (!optimizer_entry(o)->network.allows_auto_batch || !shape_decays_strongly(s, rows)) return;
    buffer_puts(next_cause(b), "weight_decay is too strong for so many rows");
    buffer_printf(&b->options, " --set train.optimizer.adam.weight_decay=%.2g",
                  (double)s->train.base_batch_size / (3 * o->lr * rows));
}

static void count_all_epochs(const struct settings *s, struct large_batch *b)
{
    buffer_printf(next_cause(b), "only one epoch counts with %s (keep that if later epochs overfit)",
                  s->train.early_stop ? "train.early_stop" : "evict.each_epoch");
    if (s->train.early_stop) buffer_puts(&b->options, " --set train.early_stop=null");
    for (size_t i = 0; i < s->n_tables; i++)
        if (s->tables[i].evict.each_epoch && writes_key(s, i, "evict.each_epoch"))
            set_in_table(b, s->tables[i].name, "evict.each_epoch=false");
}

/* Returns the epochs that train.max_steps allows, rounded if above 1 so that they can be suggested as a value. */
static double limited_epochs(const struct train_cfg *t, double rows)
{
    if (!t->has_max_steps) return t->epochs;
    const double most = (double)t->max_steps * (double)t->batch_size / rows;
    return fmin(t->epochs, most > 1 ? round(most) : most);
}

/* Appends --set options that keep train.max_steps and train.eval_every at the same numbers of rows. Those keys count
 * actual steps, so a larger batch needs other values. */
static void keep_lengths(const struct train_cfg *t, double epochs, struct large_batch *b)
{
    if (epochs < t->epochs) buffer_printf(&b->options, " --set train.max_steps=null --set train.epochs=%g", epochs);
    if (t->eval_every.steps)
        buffer_printf(&b->options, " --set 'train.eval_every=%.0f steps'",
                      ceil((double)t->eval_every.steps * (double)t->batch_size / (double)b->batch));
}

/* Whether the run has enough rows for a raised batch, but uses a smaller one. The rows are measured against the base
 * batch, so a run does not qualify just because a small train.batch_size gives it many steps. */
static bool may_miss_batch(const struct settings *s, double rows)
{
    const struct train_cfg *t = &s->train;
    const size_t base = config_given(s, "train.base_batch_size") ? t->base_batch_size : SHAPE_BASE_BATCH;
    const size_t least = SHAPE_LEAST_FACTOR * base;
    return !s->follow.enabled && !s->retrieve && t->batch_size < least &&
           t->batch_size < SHAPE_LEAST_FACTOR * t->base_batch_size &&
           rows >= (double)(least * shape_least_steps(SHAPE_LEAST_FACTOR));
}

struct large_batch large_batch_missed(const struct settings *s, struct shape_facts facts)
{
    struct large_batch b = {0};
    if (!facts.rows) return b;
    const size_t base = s->train.base_batch_size;
    const double rows = (double)facts.rows, epochs = limited_epochs(&s->train, rows);
    const double trained = facts.continues_model ? auto_epochs_continued(s, epochs) : epochs;
    const double counted = fmin(trained, shape_counted_epochs(s, facts.continues_model));
    const size_t now = shape_factor(base, facts, counted), most = shape_factor(base, facts, trained);
    if (most == 1 || !may_miss_batch(s, rows * trained)) return b;
    b.batch = base * (now > 1 ? now : most);
    check_batch(s, &b);
    check_optimizers(s, &b);
    check_decay(s, rows * epochs, &b);
    if (now == 1) count_all_epochs(s, &b);
    if (!b.causes.n && shape_decays_strongly(s, rows * s->train.epochs))
        buffer_puts(next_cause(&b), "weight_decay is too strong for all of train.epochs");
    keep_lengths(&s->train, epochs, &b);
    if (!b.causes.n || b.causes.failed || b.options.failed) b.batch = 0;
    return b;
}

void large_batch_close(struct large_batch *b)
{
    buffer_close(&b->causes);
    buffer_close(&b->options);
}
