/* The model card's section about counters: what each one means, and who must compute it. */
#include "common/config/seen.h"
#include "data/counters/arithmetic/reader.h"
#include "serve/export/export_impl.h"

static void put_kind(struct buffer *b, const struct counter_cfg *c)
{
    static const char *const of_count[] = {[COUNTER_ROWS] = "number of earlier rows",
                                           [COUNTER_SECONDS] = "seconds since the previous row",
                                           [COUNTER_SESSION] = "time of the first row since the last gap",
                                           [COUNTER_AGE] = "age: seconds since the first row"};
    if (c->kind == COUNTER_COUNT) {
        buffer_puts(b, of_count[c->gives]);
    } else if (c->kind == COUNTER_LIST) {
        if (counter_is_seen_items(c))
            buffer_puts(b, "all values of ");
        else
            buffer_printf(b, "last %zu values of ", c->last);
        export_put_code(b, c->value.text);
    } else {
        buffer_puts(b, c->kind == COUNTER_SUM ? "sum of " : "mean of ");
        export_put_code(b, c->kind == COUNTER_SUM ? c->sum.text : c->mean.text);
    }
}

static void put_meaning(struct buffer *b, const struct counter_cfg *c)
{
    put_kind(b, c);
    if (c->where.text) {
        buffer_puts(b, " where ");
        export_put_code(b, c->where.text);
    }
    if (c->once_per.text) {
        buffer_puts(b, ", once per ");
        export_put_code(b, c->once_per.text);
    }
    if (c->window > 0) buffer_printf(b, ", in a window of %.15g s", c->window);
    if (c->half_life > 0) buffer_printf(b, ", with a half-life of %.15g s", c->half_life);
    if (c->delay > 0) buffer_printf(b, ", delayed by %.15g s", c->delay);
    if (c->kind != COUNTER_MEAN || c->smooth == 0) return;
    buffer_printf(b, ", smoothed by %.15g rows of ", c->smooth);
    if (c->prior_from_log)
        buffer_puts(b, "the mean at the beginning of the log");
    else
        buffer_printf(b, "%.15g", c->prior);
}

static void put_counter(struct buffer *b, const struct counter_cfg *c)
{
    buffer_puts(b, "| ");
    export_put_code(b, c->name);
    buffer_puts(b, " | ");
    put_meaning(b, c);
    for (size_t k = 0; k < c->of.n; k++) {
        buffer_puts(b, k ? ", " : " | ");
        export_put_code(b, c->of.v[k]);
    }
    buffer_puts(b, " | ");
    if (c->time.text)
        export_put_code(b, c->time.text);
    else
        buffer_puts(b, "none");
    if (c->gap > 0)
        buffer_printf(b, " | %.15g s |\n", c->gap);
    else
        buffer_puts(b, " | never |\n");
}

/* Writes a table of the counters whose states the bundle has or, without with_states, of those whose states it
 * lacks. Nothing is written if there is none. */
static void put_table(struct buffer *b, const struct export *e, const struct mtps_model *m, bool with_states,
                      const char *introduction)
{
    const struct data_cfg *d = &e->settings->data;
    for (size_t i = 0, shown = 0; i < d->n_counters; i++) {
        bool has_states = m->counters.states[i] != NULL;
        if (has_states != with_states || !export_scoring_reads(e, d->counters[i].name)) continue;
        if (!shown++)
            buffer_printf(b,
                          "\n%s\n\n| input | meaning | key columns | time column | resets "
                          "after a gap of more than |\n| --- | --- | --- | --- | --- |\n",
                          introduction);
        put_counter(b, &d->counters[i]);
    }
}

/* Writes into the model card the names of the columns that counters read, except those that the bundle's side tables
 * provide. `roles` (enum counter_role) selects which uses count: in `of`, in `time`, or for the event. */
static void put_columns(struct buffer *b, const struct export *e, unsigned roles)
{
    const struct export_counters *c = &e->counters;
    const char *before = "";
    for (size_t k = 0; k < c->n_columns; k++) {
        unsigned read = 0;
        for (size_t i = 0; i < c->n; i++) read |= counter_reader_roles(c->reader, i, k);
        bool is_of_side_table = export_side_table_of(e, c->columns[k]) >= 0;
        if (!(read & roles) || (is_of_side_table && e->spec->with_joins)) continue;
        buffer_puts(b, before);
        export_put_code(b, c->columns[k]);
        if (is_of_side_table) buffer_puts(b, " (from a side table that the bundle lacks)");
        before = ", ";
    }
}

static void put_states(struct buffer *b, const struct export *e, const struct mtps_model *m)
{
    const unsigned of_request = COUNTER_READS_OF | COUNTER_READS_TIME;
    put_table(b, e, m, true,
              "## Counters in the bundle\n\n**The bundle holds the state of these "
              "counters for each key, and so the histories of users.** Protect it like "
              "the log. `mtps forget` erases a user from later versions.");
    buffer_puts(b, "\nA request need not send these inputs, and a value that it sends is "
                   "used instead. To find the states, it needs the columns ");
    put_columns(b, e, of_request);
    buffer_puts(b, ". Its latest events are read from the columns ");
    put_columns(b, e, of_request | COUNTER_READS_EVENT);
    buffer_puts(b, ".\n");
}

void export_card_counters(const struct export *e, const struct mtps_model *m, struct buffer *b)
{
    if (e->counters.n) put_states(b, e, m);
    put_table(b, e, m, false,
              "## Counters\n\nThe caller must compute these inputs from earlier rows "
              "(events) with the same key. If there is no earlier row, a count or an age is 0, "
              "and the seconds since the previous row are missing.");
}
