/* Writes what `mtps init --from-feed` changes in a feed's configuration. */
#include <assert.h>
#include <string.h>

#include "cli/init/lists/step_plan.h"
#include "cli/init/write/guess_text.h"
#include "common/config/seen.h"

/* The most counters of a user's rate for an item's class, such as its topic. Each keeps a state for every pair of
 * user and class. */
enum { MOST_TASTES = 3 };

/* Returns the index of the feed's task for the goal, its most important kind of event. That is the second task if
 * there are several, since the first is then trained on events of all kinds. */
static size_t goal_of(const struct step *s)
{
    assert(s->feed->n_tasks && !s->feed->n_ranking_tasks);
    return s->feed->n_tasks > 1;
}

static const char *user_of(const struct step *s)
{
    const struct data_cfg *data = &s->feed->data;
    return data->user.text ? data->user.text : data->group.text;
}

/* ---- sources ---- */

static void write_lists(const struct step *s, struct buffer *b)
{
    const struct data_cfg *data = &s->feed->data;
    const struct source_cfg *old = &data->train;
    text_comment(b, 2,
                 s->displayed ? "A row is a listed item. Those that never came onto the screen are dropped."
                              : "A row is a listed item. No event tells of a display, so all count as shown.");
    text_list(b, "  train: {files: ", &s->q->lists, 4, ", format: jsonl");
    if (old->columns.n) buffer_puts(b, ", columns: null");
    if (old->command.n) buffer_puts(b, ", command: null");
    if (old->skip_lines) buffer_puts(b, ", skip_lines: 0");
    if (old->items.given) buffer_puts(b, ", items: null");
    if (old->encoding != ENCODING_UTF8) buffer_puts(b, ", encoding: utf-8");
    if (s->row_filter)
        text_entry(b, ", where: ", s->row_filter, "");
    else if (old->where.text)
        buffer_puts(b, ", where: null");
    buffer_puts(b, "}\n");
    if (old->columns.n) buffer_puts(b, "  columns: null\n");
    if (old->command.n) buffer_puts(b, "  command: null\n");
    if (data->holdout.text) buffer_puts(b, "  holdout: null\n");
    if (data->eval.files.n) buffer_puts(b, "  eval: null\n");
    if (data->valid.given) buffer_puts(b, "  valid: null\n");
    text_entry(b, "  time: ", s->row_time, "\n");
    if (user_of(s)) text_entry(b, "  user: ", user_of(s), "\n");
    text_comment(b, 2, "The metrics compare the items of one list.");
    text_entry(b, "  group: ", s->request, "\n");
}

/* Appends the file format of the event log to its join. Without that, the join would inherit the format of the
 * feed's own training files, which may differ. */
static void write_format(const struct step *s, struct buffer *b)
{
    const struct source_cfg *own = &s->actions, *old = &s->feed->data.train;
    if (own->encoding != ENCODING_UTF8 || old->encoding != ENCODING_UTF8)
        buffer_printf(b, ", encoding: %s", guess_encodings[own->encoding]);
    if (own->skip_lines) buffer_printf(b, ", skip_lines: %zu", own->skip_lines);
    if (own->format == SOURCE_JSONL) {
        buffer_puts(b, ", format: jsonl");
        return;
    }
    buffer_printf(b, ", format: %s", own->format == SOURCE_TSV ? "tsv" : "csv");
    text_entry(b, ", delimiter: ", own->delimiter, "");
    if (own->quotes == QUOTES_NONE || old->quotes == QUOTES_NONE)
        buffer_printf(b, ", quotes: %s", own->quotes == QUOTES_NONE ? "none" : "double");
    if (own->backslash || old->backslash) buffer_printf(b, ", backslash: %s", own->backslash ? "true" : "false");
    if (own->trim) buffer_puts(b, ", trim: true");
    if (own->short_rows) buffer_puts(b, ", short_rows: true");
    if (own->columns.n) {
        text_list(b, ",\n       columns: ", &own->columns, 9, "");
        buffer_printf(b, ", header: %s", own->header ? "true" : "false");
    }
}

static void write_joins(const struct step *s, struct buffer *b)
{
    text_comment(b, 2,
                 "A flag says whether such an event followed within `wait`. Raise that for "
                 "slow events, such as purchases; rows are then learnt so much later.");
    buffer_puts(b, "  joins:\n");
    for (const struct step_join *j = s->joins; j < s->joins + s->n_joins; j++) {
        text_list(b, "    - {files: ", &s->actions.files, 9, "");
        write_format(s, b);
        text_entry(b, s->actions.columns.n ? ",\n       key: [" : ", key: [", s->request, ", ");
        text_entry(b, "", s->feed->retrieve->item_column, "],\n       ");
        if (j->where) text_entry(b, "where: ", j->where, ", ");
        text_entry(b, "events: {wait: 10 min, flag: ", j->flag, "");
        if (strcmp(s->event_time, s->row_time) != 0) text_entry(b, ", time: ", s->event_time, "");
        buffer_puts(b, "}}\n");
    }
}

/* ---- counters ---- */

static void write_old_counters(const struct step *s, struct buffer *b)
{
    const struct data_cfg *data = &s->feed->data;
    if (data->n_counters) text_comment(b, 4, "The feed's counters go on counting events.");
    for (size_t i = 0; i < data->n_counters; i++) {
        const struct counter_cfg *c = &data->counters[i];
        if (counter_is_seen_items(c)) continue; /* mtps adds this counter itself, so it is not written. */
        text_entry(b, "    - {name: ", c->name, "");
        if (c->time.text && strcmp(c->time.text, s->row_time) != 0) text_entry(b, ", time: ", s->row_time, "");
        text_entry(b, ", where: ", s->counted[i], "}\n");
    }
}

/* Begins a counter's entry, which the caller ends, and returns its name. */
static const char *begin_counter(struct step *s, const char *name, struct list_cfg of, struct buffer *b)
{
    name = step_new_name(s, name);
    text_entry(b, "    - {name: ", name, "");
    text_list(b, ", of: ", &of, 9, "");
    if (s->displayed) text_entry(b, ", where: ", s->displayed, "");
    return name;
}

static void write_item_rates(struct step *s, struct list_cfg *rates, struct buffer *b)
{
    const char *item = guess_quoted(s->g, s->feed->retrieve->item_column);
    const struct list_cfg of = {.v = &item, .n = 1};
    text_comment(b, 4, "How often an item was shown, for `new_if` in requests, and its rates.");
    begin_counter(s, "impressions", of, b);
    buffer_puts(b, "}\n");
    for (size_t k = goal_of(s); k < s->feed->n_tasks; k++) {
        const char *name = guess_print(s->g, "%s_rate", s->feed->tasks[k].name);
        rates->v[rates->n++] = begin_counter(s, name, of, b);
        text_entry(b, ", mean: ", s->labels[k], k == goal_of(s) ? ", smooth: 30}\n" : "}\n");
    }
}

/* The column of a feature that puts each item into one class, such as its topic; otherwise NULL. */
static const char *class_column(const struct step *s, const char *feature)
{
    for (size_t i = 0; i < s->feed->n_features; i++) {
        const struct feature_cfg *f = &s->feed->features[i];
        if (!settings_names_fit(&f->names, feature)) continue;
        if (f->kind != FEATURE_ID || f->split || f->bucketize || f->expr.text) return NULL;
        const char *column = f->column ? f->column : feature;
        if (!strcmp(column, s->feed->retrieve->item_column)) return NULL;
        return guess_contains(s->lists.names, s->lists.n, column) ? column : NULL;
    }
    return NULL;
}

/* Returns the features of the item's tower. If the tower's first input is a block, as in a draft with content
 * vectors, first inputs are followed down to the block that sums the features' embeddings. */
static const struct list_cfg *item_features(const struct settings *feed)
{
    const struct list_cfg *of = &feed->retrieve->side[SIDE_ITEM].of;
    for (size_t i = feed->model.n_blocks; of->n && i-- > 0;)
        if (!strcmp(feed->model.blocks[i].name, of->v[0])) of = &feed->model.blocks[i].of;
    return of;
}

static void write_tastes(struct step *s, struct list_cfg *rates, struct buffer *b)
{
    const struct list_cfg *features = item_features(s->feed);
    if (!user_of(s) || !guess_contains(s->lists.names, s->lists.n, user_of(s))) return;
    for (size_t i = 0, n = 0; i < features->n && n < MOST_TASTES; i++) {
        const char *column = class_column(s, features->v[i]);
        if (!column) continue;
        if (!n++) text_comment(b, 4, "How often this user chooses such items.");
        const char *of[] = {guess_quoted(s->g, user_of(s)), guess_quoted(s->g, column)};
        const char *name = guess_print(s->g, "%s_rate", features->v[i]);
        rates->v[rates->n++] = begin_counter(s, name, (struct list_cfg){.v = of, .n = 2}, b);
        text_entry(b, ", mean: ", s->joins[0].flag, "}\n");
    }
}

/* ---- the model ---- */

/* Appends a dense feature for each counter of a label's rate in `rates`. The first counter, that of the goal, is
 * read as its logarithm, and rates->v[0] becomes the name of that feature. */
static void write_features(struct step *s, struct list_cfg *rates, struct buffer *b)
{
    static const char dense[] = ", kind: dense, transform: [standardize]}\n";
    const char *goal = rates->v[0];
    rates->v[0] = step_new_name(s, guess_print(s->g, "log_%s", goal));
    buffer_printf(b, "\nfeatures:\n  - {name: %s, expr: \"log(%s)\"%s", rates->v[0], goal, dense);
    if (rates->n > 1) text_list(b, "  - {names: ", &(struct list_cfg){.v = rates->v + 1, .n = rates->n - 1}, 6, dense);
    text_comment(b, 2, "The position is a bias, so an item is not credited for its place.");
    text_entry(b, "  - {name: ", s->position, ", kind: one_hot, training_only: true}\n");
}

/* Appends the tasks, and returns the name of the goal's ranking task. */
static const char *write_tasks(struct step *s, struct buffer *b)
{
    const char *name = "";
    buffer_puts(b, "\ntasks:\n");
    text_comment(b, 2, "The feed's retrieval tasks.");
    for (size_t k = 0; k < s->feed->n_tasks; k++) {
        text_entry(b, "  ", s->feed->tasks[k].name, "");
        text_entry(b, ": {label: ", s->labels[k], "}\n");
    }
    text_comment(b, 2, "The new ranking tasks also learn from what users skipped.");
    for (size_t k = s->feed->n_tasks; k-- > goal_of(s);) {
        name = step_new_name(s, guess_print(s->g, "p_%s", s->feed->tasks[k].name));
        text_entry(b, "  ", name, "");
        text_entry(b, ": {label: ", s->labels[k], "}\n");
    }
    return name;
}

static void write_model(struct step *s, const struct list_cfg *inputs, struct buffer *b)
{
    const char *tower = step_new_name(s, "tower");
    buffer_puts(b, "\n");
    text_comment(b, 0,
                 "The ranking model is linear, because it begins with few rows. "
                 "Give it layers and more features as the log grows.");
    text_entry(b, "model:\n  type: blocks\n  blocks:\n    - {name: ", tower, "");
    text_list(b, ", mlp: {layers: [], out: 1}, for: tasks,\n       of: ", inputs, 9, "}\n");
    text_entry(b, "  output: [", tower, "]\n\n");
}

static void write_ranking(struct step *s, const char *goal, struct buffer *b)
{
    const struct pairs_cfg *scores = &s->feed->ranking.scores;
    const char *old = scores->n ? scores->value[0] : guess_quoted(s->g, s->feed->tasks[0].name);
    text_comment(b, 0, "The goal's probability orders a list, together with the feed's old score.");
    text_entry(b, "ranking:\n  scores: {", scores->n ? scores->key[0] : step_new_name(s, "feed"), "");
    text_entry(b, ": ", guess_print(s->g, "log(%s) + 0.1 * (%s)", goal, old), "}\n\n");
}

void step_write_body(struct step *s, struct buffer *b)
{
    struct list_cfg rates = {.v = arena_take(s->g->arena, s->feed->n_tasks + MOST_TASTES, sizeof *rates.v)};
    if (!rates.v) return;
    text_comment(b, 0, "The job keeps its name, and so its run directory.");
    text_entry(b, "name: ", s->feed->name, "\n\ndata:\n");
    write_lists(s, b);
    write_joins(s, b);
    buffer_puts(b, "  counters:\n");
    write_old_counters(s, b);
    write_item_rates(s, &rates, b);
    write_tastes(s, &rates, b);
    write_features(s, &rates, b);
    const char *goal = write_tasks(s, b);
    write_model(s, &rates, b);
    write_ranking(s, goal, b);
    buffer_puts(b, "train: {optimizer: {adam: {lr: 0.01}}}\nfollow: {enabled: true, min_rows: 1000}\n\n");
    text_comment(b, 0, "The counters and tasks mean the same as before, so they keep what they have learnt.");
    buffer_printf(b, "hot_start: {mode: all, rename: {%stask/*: task/*}}\n",
                  s->feed->data.n_counters ? "counter/*: counter/*, " : "");
}
