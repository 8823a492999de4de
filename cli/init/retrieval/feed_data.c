/* Writes the counters of a feed's draft, and the features that read them. */
#include <string.h>

#include "cli/init/guess_impl.h"
#include "cli/init/retrieval/feed.h"
#include "cli/init/write/guess_text.h"

/* Whether the user's history keeps more items than usual. The mean of content vectors needs more items to show a
 * taste than a mean of trained embeddings does. */
static bool has_long_history(const struct guess *g)
{
    return g->retrieval->order && feed_has_content(g);
}

/* ---- context ---- */

/* Returns how many columns that describe the user or the event become features of the feed. All do if the items are
 * short-lived, since such a log has enough rows to learn from these columns. Otherwise none does. */
static size_t n_context_columns(const struct guess *g)
{
    const struct guess_retrieval *r = g->retrieval;
    return g->feed->is_short_lived ? r->user_context.n + r->event_context.n : 0;
}

static const struct guess_column *context_column(const struct guess *g, size_t i)
{
    const struct guess_retrieval *r = g->retrieval;
    return i < r->user_context.n ? r->user_context.v[i] : r->event_context.v[i - r->user_context.n];
}

static const char *context_name(struct guess *g, size_t i)
{
    return feed_name(g, guess_print(g, "last_%s", guess_feature_name(g, context_column(g, i))));
}

struct list_cfg feed_context(struct guess *g)
{
    struct list_cfg names = {.v = arena_take(g->arena, n_context_columns(g) + 1, sizeof *names.v)};
    if (!names.v) return names;
    if (g->feed->has_pause) names.v[names.n++] = feed_name(g, "pause");
    for (size_t i = 0; i < n_context_columns(g); i++) names.v[names.n++] = context_name(g, i);
    return names;
}

/* ---- data ---- */

/* Appends the start of the YAML entry of a counter that is grouped by user. The caller adds further keys and the
 * closing brace. The user's column needs no backquotes, because its name is the whole expression. */
static void begin_counter(struct guess *g, const char *name, struct buffer *b)
{
    const struct guess_retrieval *r = g->retrieval;
    text_entry(b, "    - {name: ", name, "");
    text_entry(b, ", of: ", r->user.column->name, "");
    if (r->file_order) text_entry(b, ", time: ", r->order, "");
}

/* Returns ", gap: DURATION" for a counter's YAML entry, or "" if the log has no real times. With `gap`, the counter
 * forgets a user who has been inactive for that long. */
static const char *idle_gap(struct guess *g)
{
    return g->retrieval->is_real_time ? guess_print(g, ", gap: %s", feed_memory(g)) : "";
}

struct user_list {
    const char *name;
    const char *size;                 /* the settings that limit the history, such as "last: 50" */
    const char *where;                /* the condition for a row to enter the history; NULL: all do */
    const struct guess_column *value; /* the column that the history lists; NULL: the item */
};

static void write_list(struct guess *g, struct user_list list, struct buffer *b)
{
    const struct guess_column *value = list.value ? list.value : g->retrieval->item.column;
    begin_counter(g, list.name, b);
    text_entry(b, ", value: ", value->name, "");
    buffer_printf(b, ", %s%s", list.size, strstr(list.size, "gap:") ? "" : idle_gap(g));
    if (list.where) text_entry(b, ", where: ", list.where, "");
    buffer_puts(b, "}\n");
}

static void write_histories(struct guess *g, struct buffer *b)
{
    const struct guess_retrieval *r = g->retrieval;
    const char *size = r->order ? "last: 50" : "last: 1000, others: 32";
    text_comment(b, 4,
                 r->order
                     ? "The user's latest items before each row."
                     : "The user's items. The log has no times, so a training row gets some of the others at random.");
    write_list(
        g, (struct user_list){feed_name(g, "history"), has_long_history(g) ? "last: 200" : size, r->positive, NULL}, b);
    if (g->feed->n_tasks) write_list(g, (struct user_list){feed_goal_list(g), size, r->goal->test, NULL}, b);
    if (!g->feed->seen) return;
    text_comment(b, 4, "The items that a user has seen.");
    size = r->order ? "last: 1000" : "last: 1000, others: 1";
    write_list(g, (struct user_list){feed_name(g, "seen"), size, g->feed->seen, NULL}, b);
}

static void write_short_lived_counters(struct guess *g, struct buffer *b)
{
    const struct guess_retrieval *r = g->retrieval;
    text_comment(b, 4, "The items of the current visit, and the context of the last event.");
    write_list(g, (struct user_list){feed_name(g, "visit"), "last: 20, gap: 30 min", r->positive, NULL}, b);
    for (size_t i = 0; i < n_context_columns(g); i++)
        write_list(g, (struct user_list){context_name(g, i), "last: 1", r->usable, context_column(g, i)}, b);
}

static void write_time(struct guess *g, struct buffer *b)
{
    const struct guess_retrieval *r = g->retrieval;
    text_comment(b, 2,
                 r->file_order ? "The files are sorted by this time. A user's events have their own."
                               : "This orders a user's rows, so that a row sees only earlier items.");
    text_entry(b, "  time: ", r->file_order ? r->file_order : r->order, "\n");
    text_comment(b, 2, "The histories of evaluation rows begin in the training files.");
    buffer_puts(b, "  eval_counters: continued\n");
}

void feed_write_data(struct guess *g, struct buffer *b)
{
    const struct guess_retrieval *r = g->retrieval;
    text_comment(b, 2, "This column is the user, because %s.", r->user.why ? r->user.why : "its values suggest so");
    text_entry(b, "  user: ", r->user.column->name, "\n");
    if (r->order) write_time(g, b);
    if (g->feed->is_short_lived) buffer_puts(b, "  shuffle_window: 1M\n");
    if (r->is_real_time) text_comment(b, 2, "A user who stays away for longer than `gap` is forgotten.");
    buffer_puts(b, "  counters:\n");
    write_histories(g, b);
    if (g->feed->has_pause) {
        text_comment(b, 4, "The seconds since the user's last event.");
        begin_counter(g, feed_name(g, "idle"), b);
        if (r->usable) text_entry(b, ", where: ", r->usable, "");
        buffer_printf(b, ", gives: seconds%s}\n", idle_gap(g));
    }
    if (g->feed->is_short_lived) write_short_lived_counters(g, b);
    blend_write_counters(g, b);
}

/* ---- features ---- */

struct list_mean {
    const char *name;
    const char *table; /* the embedding table; NULL: its own */
    size_t n_last;     /* how many of the newest history items to average; 0: all in the counter `name` */
};

static void write_mean(struct guess *g, struct list_mean mean, struct buffer *b)
{
    text_entry(b, "  - {name: ", mean.name, "");
    if (mean.n_last) {
        text_entry(b, ", column: ", feed_name(g, "history"), "");
        buffer_printf(b, ", keep: last, max_len: %zu", mean.n_last);
    }
    if (mean.table) text_entry(b, ", table: ", mean.table, "");
    buffer_puts(b, ", pool: mean}\n");
}

void feed_write_features(struct guess *g, struct buffer *b)
{
    const struct feed_plan *f = g->feed;
    const char *items = guess_feature_name(g, g->retrieval->item.column);
    const char *table = f->is_short_lived ? NULL : items;
    text_comment(b, 2, "The means of the user's lists.");
    write_mean(g, (struct list_mean){feed_name(g, "history"), table, has_long_history(g) ? 50 : 0}, b);
    if (g->retrieval->order) write_mean(g, (struct list_mean){feed_name(g, "last_1"), table, 1}, b);
    if (f->is_short_lived)
        write_mean(g, (struct list_mean){feed_name(g, "visit"), items, 0}, b);
    else if (g->retrieval->order)
        write_mean(g, (struct list_mean){feed_name(g, "last_3"), table, 3}, b);
    if (f->n_tasks) write_mean(g, (struct list_mean){feed_goal_list(g), table, 0}, b);
    for (size_t i = 0; i < n_context_columns(g); i++) write_mean(g, (struct list_mean){context_name(g, i), NULL, 0}, b);
    if (feed_has_content(g)) feed_write_content_features(g, b);
    if (!f->has_pause) return;
    text_comment(b, 2, "The pause tells a user who is in the middle of a visit from one who comes back.");
    text_entry(b, "  - {name: ", feed_name(g, "pause"), "");
    text_entry(b, ", expr: ", guess_print(g, "floor(log2(%s + 1) / 3)", feed_name(g, "idle")), "}\n");
}
