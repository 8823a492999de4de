/* Writes the tables, tasks and training of a feed's draft. */
#include "cli/init/columns/guess_vectors.h"
#include "cli/init/guess_impl.h"
#include "cli/init/retrieval/feed.h"
#include "cli/init/write/guess_text.h"

/* A followed job evicts an item's embedding once the item has had no row for this many times the typical item's
 * lifetime. */
static const double LIVES_UNTIL_EVICTED = 4;
/* The loss weight of a behaviour's task is this factor times the behaviour's share of the rows. A loss is a mean
 * over the task's rows, so each row then has the same influence on the shared embeddings. */
static const double BEHAVIOURS_WEIGHT = 0.5;
/* The share of the item ids that a training step hides, if the items have vectors of their content. */
static const double ID_DROPOUT = 0.1;

/* The inputs of the user's and the item's tower. The goal's task has a user's tower of its own. */
struct sides {
    struct list_cfg item, user, goal;
};

static const char *item_feature(struct guess *g)
{
    return guess_feature_name(g, g->retrieval->item.column);
}

/* ---- tables ---- */

/* Appends the start of the YAML entry tables.default, with the time after which unseen ids are evicted. The caller
 * may add keys, and must write the closing brace. */
static void begin_default_table(struct guess *g, struct buffer *b)
{
    text_comment(
        b, 2,
        "With --follow, users and items leave after this long without a row, so the model does not grow for ever.");
    buffer_printf(b, "  default: {evict: {unseen: %s}", feed_memory(g));
}

/* Closes the YAML entry under `tables` for the items' embeddings or biases. It adds id_dropout if the items have
 * content vectors. */
static void end_item_table(const struct guess *g, const char *comma, struct buffer *b)
{
    if (feed_has_content(g)) buffer_printf(b, "%sid_dropout: %g", comma, ID_DROPOUT);
    buffer_puts(b, "}\n");
}

/* Appends `tables` for a feed of long-lived items. Tables that it does not name have the defaults of retrieval. */
static void write_lasting_tables(struct guess *g, struct buffer *b)
{
    const struct feed_plan *f = g->feed;
    if (!f->is_trial && !feed_memory(g) && !feed_has_content(g)) return;
    buffer_puts(b, "tables:\n");
    if (f->is_trial) {
        buffer_puts(b, "  default: {dim: 64}\n");
    } else if (feed_memory(g)) {
        begin_default_table(g, b);
        buffer_puts(b, feed_has_content(g) ? ", dim: 128}\n" : "}\n");
    } else {
        buffer_puts(b, "  default: {dim: 128}\n");
    }
    if (feed_has_content(g)) {
        text_comment(b, 2, "Each step hides some of these ids, so the model learns to find a new item by its vector.");
        text_entry(b, "  ", item_feature(g), ": {");
        end_item_table(g, "", b);
        guess_vectors_write_tables(g, b);
    }
    if (f->has_pause) {
        text_comment(b, 2, "The pause begins without any effect, and learns slowly.");
        text_entry(b, "  ", feed_name(g, "pause"), ": {init: zero, l2: 0, optimizer: {rowwise_adagrad: {lr: 0.02}}}\n");
    }
    buffer_puts(b, "\n");
}

static void write_short_lived_tables(struct guess *g, struct buffer *b)
{
    const char *period = feed_duration(g, LIVES_UNTIL_EVICTED * g->retrieval->log.lifetime);
    buffer_puts(b, "tables:\n");
    begin_default_table(g, b);
    buffer_puts(b, ", dim: 64, init: {normal: 0.05},\n"
                   "    optimizer: {adagrad: {lr: 0.1, initial_accumulator: 1e-4}}}\n");
    text_comment(b, 2,
                 "These optimisers never slow down, so the items keep changing. With --follow, dead items leave.");
    text_entry(b, "  ", item_feature(g), ": {optimizer: {adam: {lr: 0.01}}");
    buffer_printf(b, ", evict: {unseen: %s}", period);
    end_item_table(g, ", ", b);
    text_entry(b, "  ", guess_print(g, "%s_bias", item_feature(g)), ": {optimizer: {sgd: {lr: 3}}");
    buffer_printf(b, ", evict: {unseen: %s}", period);
    end_item_table(g, ", ", b);
    if (feed_has_content(g)) guess_vectors_write_tables(g, b);
    buffer_puts(b, "\n");
}

/* ---- the sides ---- */

static void write_scaled(struct guess *g, const char *name, double length, const char *of, struct buffer *b)
{
    text_entry(b, "    - {name: ", feed_name(g, name), "");
    buffer_printf(b, ", scale: {normalize: true, factor: %g}", length);
    text_entry(b, ", of: ", of, "}\n");
}

static void write_means(struct guess *g, struct buffer *b)
{
    const struct feed_plan *f = g->feed;
    buffer_puts(b, "model:\n");
    text_comment(b, 2, "The factors say how much each mean weighs in the user's vector.");
    if (g->trial_note) text_comment(b, 2, "%s", g->trial_note);
    buffer_puts(b, "  blocks:\n");
    if (g->retrieval->order) {
        write_scaled(g, "newest", f->weights.newest, feed_name(g, "last_1"), b);
        write_scaled(g, "recent", f->weights.recent, feed_name(g, "last_3"), b);
    }
    write_scaled(g, "taste", f->weights.all, feed_name(g, "history"), b);
    if (f->n_tasks) write_scaled(g, "goal_taste", 0.3, feed_goal_list(g), b);
}

/* Returns the features that the user tower reads. With `of_goal` it is the tower of the goal's task, which also
 * reads the user's history of the goal behaviour, such as purchases. */
static struct list_cfg user_inputs(struct guess *g, bool of_goal)
{
    enum { MOST_MEANS = 5 };
    const bool is_short_lived = g->feed->is_short_lived;
    const struct list_cfg context = feed_context(g);
    struct list_cfg of = {.v = arena_take(g->arena, MOST_MEANS + context.n, sizeof *of.v)};
    if (!of.v) return of;
    if (g->retrieval->order) {
        of.v[of.n++] = feed_name(g, is_short_lived ? "last_1" : "newest");
        of.v[of.n++] = feed_name(g, is_short_lived ? "visit" : "recent");
    }
    of.v[of.n++] = feed_name(g, is_short_lived ? "history" : "taste");
    if (of_goal) of.v[of.n++] = is_short_lived ? feed_goal_list(g) : feed_name(g, "goal_taste");
    for (size_t i = 0; i < context.n; i++) of.v[of.n++] = context.v[i];
    return of;
}

static struct list_cfg item_inputs(struct guess *g)
{
    struct list_cfg names = {.v = arena_take(g->arena, g->n_columns + 1, sizeof *names.v)};
    for (const struct guess_column *c = g->columns; names.v && c < g->columns + g->n_columns; c++)
        if (guess_is_embedded(g, c)) names.v[names.n++] = guess_feature_name(g, c);
    return names;
}

static struct sides write_blocks(struct guess *g, struct buffer *b)
{
    const struct feed_plan *f = g->feed;
    struct sides s = {item_inputs(g), user_inputs(g, false), user_inputs(g, f->n_tasks > 0)};
    if (f->is_short_lived && !feed_has_content(g)) return s;
    if (f->is_short_lived)
        buffer_puts(b, "model:\n  blocks:\n");
    else
        write_means(g, b);
    if (feed_has_content(g)) {
        feed_write_content_blocks(g, b);
        s.item = feed_add_content(g, SIDE_ITEM, "item", s.item, b);
        s.user = feed_add_content(g, SIDE_USER, "user", s.user, b);
        if (f->n_tasks) s.goal = feed_add_content(g, SIDE_USER, "goal", s.goal, b);
    }
    buffer_puts(b, "\n");
    return s;
}

/* ---- tasks ---- */

/* Appends retrieve.catalogue, so that all items of the items' side table can be retrieved. With content vectors, the
 * log's items are included too, since a table of vectors often lacks some that nobody has encoded yet. */
static void write_catalogue(const struct guess *g, struct buffer *b)
{
    const bool is_both = feed_has_content(g);
    /* A trial training omits the key if most of the side table's items never occur in the log, since it would spend
     * its time searching those. */
    if (g->feed->is_trial && guess_vectors_are_mostly_unviewed(g)) return;
    text_comment(b, 6, "All items of the side table can be found, also before their first row.%s",
                 is_both ? " So can the log's other items, which `table` would leave out." : "");
    buffer_printf(b, "      catalogue: %s\n", is_both ? "both" : "table");
}

static void write_item_side(struct guess *g, struct list_cfg names, struct buffer *b)
{
    if (names.n < 2 && !feed_has_content(g)) return;
    if (g->retrieval->item_features.n || feed_has_content(g)) {
        write_catalogue(g, b);
        text_comment(
            b, 6, "An explored list reserves some places for new items, and fills them with those that suit the user.");
        buffer_puts(b, "      draw_new: by_score\n");
    }
    if (names.n > 1) text_comment(b, 6, "An item's vector is the sum of these embeddings.");
    text_list(b, "      item_side: {of: ", &names, 12, "}\n");
    if (feed_has_content(g)) feed_write_popularity(g, b);
}

static void write_seen(struct guess *g, struct buffer *b)
{
    if (g->feed->keeps_seen) {
        text_comment(
            b, 6,
            "Users come back to items in %.0f %% of the rows, so lists may repeat them. A request with drop_seen gets only new items.",
            100 * g->retrieval->log.repeat_share);
        buffer_puts(b, "      keep_seen: true\n");
    } else if (g->feed->seen) {
        text_comment(
            b, 6,
            "Lists leave out only the items of this counter. It does not count shared ids, nor events after which users often come back to the item.");
    } else {
        text_comment(
            b, 6,
            "Lists leave out the items of all earlier rows of the user. To offer some again, such as those in the cart, see `seen` in docs/serve/retrieval.md.");
    }
    if (g->feed->seen) text_entry(b, "      seen: ", feed_name(g, "seen"), "\n");
}

static void write_search(struct guess *g, const struct sides *sides, struct buffer *b)
{
    const struct guess_retrieval *r = g->retrieval;
    text_comment(b, 2, "This task finds the candidates in the whole catalogue (docs/serve/retrieval.md).");
    text_entry(b, "  ", g->tasks[0].name, ":\n");
    if (r->label) text_entry(b, "    label: ", r->label, "\n");
    buffer_puts(b, "    retrieve:\n");
    text_comment(b, 6, "This column is the item, because %s.", r->item.why ? r->item.why : "its values suggest so");
    text_entry(b, "      item: ", item_feature(g), "\n");
    write_item_side(g, sides->item, b);
    text_list(b, "      user_side: {of: ", &sides->user, 8, "}\n");
    write_seen(g, b);
    blend_write_candidates(g, b);
    if (g->feed->negatives) buffer_printf(b, "      negatives: %zu\n", g->feed->negatives);
    if (g->feed->is_short_lived) buffer_puts(b, "      normalize: false\n      temperature: 1\n");
    if (g->feed->temperature > 0) buffer_printf(b, "      temperature: %g\n", g->feed->temperature);
}

static void write_behaviours(struct guess *g, const struct sides *sides, struct buffer *b)
{
    const struct feed_plan *f = g->feed;
    double rows = 0;
    for (size_t k = 0; k < f->n_tasks; k++) rows += f->tasks[k]->rows;
    if (f->n_tasks)
        text_comment(b, 2,
                     "Each of these tasks learns whether its behaviour happens. The first is the goal, because %s.",
                     g->retrieval->goal_why);
    for (size_t k = 0; k < f->n_tasks; k++) {
        text_entry(b, "  ", f->tasks[k]->name, ":\n");
        text_entry(b, "    label: ", f->tasks[k]->label, "\n");
        buffer_printf(b, "    weight: %.2g\n", BEHAVIOURS_WEIGHT * f->tasks[k]->rows / rows);
        if (k == 0)
            text_list(b, "    retrieve: {user_side: {of: ", &sides->goal, 8, "}}\n");
        else
            buffer_puts(b, "    retrieve: {}\n");
    }
}

/* ---- the rest ---- */

static void write_train(const struct guess *g, struct buffer *b)
{
    const struct guess_plan *p = &g->plan;
    text_comment(b, 0,
                 g->feed->is_short_lived ? "Small batches learn a new item sooner."
                                         : "These settings follow from the number of rows.");
    buffer_printf(b, "train: {batch_size: %zu", p->batch_size);
    if (p->epochs) buffer_printf(b, ", epochs: %s, schedule: {decay: cosine}", p->epochs);
    buffer_puts(b, "}\n\n");
    text_comment(
        b, 0,
        "served.recall@20 should end above lately.recall@20, which is that of the items that are popular lately.");
    buffer_puts(b, "metrics: {top_k: [20]}\n\n");
    text_comment(
        b, 0,
        "Bundles hold the users' histories, so a request needs only the user's id. They are personal data (docs/serve/erasing.md).");
    buffer_puts(b, "publish: {with_counters: always}\n");
}

void feed_write_model(struct guess *g, struct buffer *b)
{
    if (g->feed->is_short_lived)
        write_short_lived_tables(g, b);
    else
        write_lasting_tables(g, b);
    const struct sides sides = write_blocks(g, b);
    buffer_puts(b, "tasks:\n");
    write_search(g, &sides, b);
    write_behaviours(g, &sides, b);
    buffer_puts(b, "\n");
    blend_write_ranking(g, b);
    write_train(g, b);
}
