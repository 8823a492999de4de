/* The model of a retrieval draft, and its text. A user is described by the items of the history
 * alone: a user's id with a few rows would be memorised, and a new user has none. */
#include <math.h>

#include "cli/init/guess_impl.h"
#include "cli/init/retrieval/guess_retrieval.h"
#include "cli/init/write/guess_text.h"

enum { RECENT_ITEMS = 20, DRAWN_ITEMS = 32, MOST_SHUFFLED = 4000000 };

void guess_retrieval_plan(struct guess *g)
{
    struct guess_plan *p = &g->plan;
    *p = (struct guess_plan){.type = "blocks", .dim = 64, .batch_size = 64};
    while (p->batch_size < 2048 && 400.0 * (double)p->batch_size < g->rows)
        p->batch_size *= 2;
    p->epochs = guess_print(g, "%.0f", fmax(1, fmin(6, floor(3e7 / g->rows))));
    /* The recall levels off rather than falls, so more training rows gain more than early stopping.
     * Validation rows stay only as the sole source of metrics. */
    if (g->data.eval.files.n) {
        g->valid_where = NULL;
        g->valid_fraction = 0;
    }
    g->hours = g->weekdays = false;
}

/* ---- data and features ---- */

static void write_counter(struct guess *g, const char *name, const char *keys,
                          struct buffer *b)
{
    const struct guess_retrieval *r = g->retrieval;
    text_entry(b, "    - {name: ", guess_free_name(g, name), "");
    text_entry(b, ", of: ", r->user.column->name, "");
    text_entry(b, ", value: ", r->item.column->name, "");
    buffer_printf(b, ", %s}\n", keys);
}

void guess_retrieval_data(struct guess *g, struct buffer *b)
{
    const struct guess_retrieval *r = g->retrieval;
    text_comment(b, 2, "This column is the user, because %s.", r->user.why);
    text_entry(b, "  user: ", r->user.column->name, "\n");
    if (r->order) {
        text_comment(b, 2,
                     "This orders a user's rows, so that a row sees only earlier items.");
        text_entry(b, "  time: ", r->order, "\n");
    }
    if (r->order && g->data.eval.files.n && !g->data.eval.where.text) {
        text_comment(b, 2,
                     "The histories of evaluation rows begin in the training files.");
        buffer_puts(b, "  eval_counters: continued\n");
    }
    text_comment(b, 2,
                 "The window is large, because such logs are often sorted by user.");
    buffer_printf(b, "  shuffle_window: %d\n  counters:\n", MOST_SHUFFLED);
    if (r->order) {
        text_comment(b, 4, "The user's latest items before each row.");
        write_counter(g, "history", guess_print(g, "last: %d", RECENT_ITEMS), b);
    } else {
        text_comment(
            b, 4,
            "The user's items. The log has no times, so a training row gets %d of "
            "the others at random.",
            DRAWN_ITEMS);
        write_counter(g, "history", guess_print(g, "last: 1000, others: %d", DRAWN_ITEMS),
                      b);
    }
}

void guess_retrieval_features(struct guess *g, struct buffer *b)
{
    const char *history = guess_free_name(g, "history");
    const char *table = guess_feature_name(g, g->retrieval->item.column);
    text_comment(b, 2,
                 "The mean of the history's items, which share the items' embeddings.");
    text_entry(b, "  - {name: ", history, "");
    text_entry(b, ", table: ", table, ", pool: mean}\n");
}

/* ---- the rest ---- */

static void write_tables(struct guess *g, struct buffer *b)
{
    buffer_puts(b, "tables:\n");
    text_comment(b, 2,
                 "Small first vectors and a high rate suit items with few rows. More "
                 "dimensions help on large logs.");
    buffer_printf(
        b,
        "  default: {dim: %zu, init: {normal: 0.01},\n"
        "    optimizer: {rowwise_adagrad: {lr: 0.1, initial_accumulator: 0}}}\n\n",
        g->plan.dim);
}

static void write_item_side(struct guess *g, struct buffer *b)
{
    struct list_cfg names = {.v = arena_take(g->arena, g->n_columns, sizeof *names.v)};
    for (const struct guess_column *c = g->columns;
         names.v && c < g->columns + g->n_columns; c++)
        if (guess_is_embedded(g, c)) names.v[names.n++] = guess_feature_name(g, c);
    if (names.n < 2) return;
    text_comment(
        b, 6,
        "All items of the side table can be found. An item's vector is the sum of "
        "these embeddings, so it has one before its first row.");
    text_list(b, "      catalogue: table\n      item_side: {of: ", &names, 12, "}\n");
}

static void write_task(struct guess *g, struct buffer *b)
{
    const struct guess_retrieval *r = g->retrieval;
    buffer_puts(b, "tasks:\n");
    text_comment(b, 2,
                 "A retrieval task (docs/retrieval.md). Every row counts as an item that "
                 "its user chose. If only some rows do, add a `label` for them.");
    text_entry(b, "  ", g->tasks[0].name, ":\n    retrieve:\n");
    text_comment(b, 6, "This column is the item, because %s.", r->item.why);
    text_entry(b, "      item: ", guess_feature_name(g, r->item.column), "\n");
    write_item_side(g, b);
    text_comment(b, 6,
                 "The history alone describes the user, so new users need no training.");
    text_entry(b, "      user_side: {of: [", guess_free_name(g, "history"), "]}\n");
    text_comment(
        b, 6,
        "Lists leave out the items of a user's earlier rows. Add `seen: none` if "
        "users come back to the same items.");
    text_comment(b, 6,
                 "More negatives raise the recall, and take longer. A lower temperature "
                 "makes the lists more personal, and needs more rows.");
    buffer_puts(b, "      negatives: 512\n      temperature: 0.15\n\n");
}

static void write_train(const struct guess *g, struct buffer *b)
{
    const struct guess_plan *p = &g->plan;
    buffer_puts(b, "train:\n");
    text_comment(b, 2,
                 "The batch and the epochs follow from the number of rows, about %.0f.",
                 g->rows);
    buffer_printf(b, "  batch_size: %zu\n  epochs: %s\n  schedule: {decay: cosine}\n",
                  p->batch_size, p->epochs);
    buffer_puts(b, "\n");
    text_comment(b, 0,
                 "The length of the measured lists. served.recall@20 should end above "
                 "lately.recall@20, which is that of the items that are popular lately.");
    buffer_puts(b, "metrics: {top_k: [20]}\n");
}

void guess_retrieval_model(struct guess *g, struct buffer *b)
{
    write_tables(g, b);
    write_task(g, b);
    write_train(g, b);
}
