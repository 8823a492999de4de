/* Chooses how a draft splits an interaction log into training and test rows, so that no training row leaks
 * information about a test row. */
#include <math.h>

#include "cli/init/guess_impl.h"
#include "cli/init/log/log_reading.h"

enum { FEWEST_ROWS = 10, FEWEST_USERS = 100 };

static void hold_out(struct guess *g, const char *train, const char *eval, const char *note)
{
    g->data.eval = g->data.train;
    g->data.train.where.text = train;
    g->data.eval.where.text = eval;
    g->split_note = note;
}

/* ---- by time ---- */

/* Returns how many rows to hold out for testing: a tenth, but no more than the metrics need, which is more if the
 * goal behaviour is rare. Further rows would cost a search of the catalogue each, and would stretch the test period,
 * during which the model goes stale. */
static size_t rows_for_figures(const struct log_reading *l, const struct guess_retrieval *r)
{
    enum { PLENTY_OF_ROWS = 10000, PLENTY_OF_GOALS = 2500 };
    double plenty = PLENTY_OF_ROWS;
    if (r->goal) plenty = fmax(plenty, PLENTY_OF_GOALS * r->log.rows / r->goal->rows);
    return (size_t)((double)l->n_times * fmin(0.1, plenty / r->log.rows));
}

/* Returns how many of the newest rows to hold out for testing: `most`, or fewer if items are so short-lived that
 * those known to the model would be gone during the test. The time from the first to the middle test row must be
 * within half an item's `lifetime`. It is not measured to the last test row, because a few events may come very
 * late. */
static size_t rows_in_lifetime(const struct log_reading *l, size_t most, double lifetime)
{
    enum { ENOUGH_ROWS = 500 };
    size_t n = l->n_times, held = most;
    while (held > ENOUGH_ROWS && held > n / 200 && l->times[n - 1 - held / 2] - l->times[n - held] > lifetime / 2)
        held -= held / 20;
    return held;
}

/* Returns how many rows stay in training if about `held` of the newest are held out, with the cut between two
 * different times. 0 if no such cut is near. */
static size_t find_cut(const struct log_reading *l, size_t held)
{
    size_t n = l->n_times, early = n - held, late = early;
    if (held < FEWEST_ROWS) return 0;
    while (early > 0 && l->times[early] == l->times[early - 1]) early--;
    while (late < n && l->times[late] == l->times[late - 1]) late++;
    bool may_be_early = 10 * early >= 6 * n;
    bool may_be_late = n - late >= FEWEST_ROWS && 5 * (n - late) >= held;
    if (may_be_early && may_be_late) return n - held - early <= late - (n - held) ? early : late;
    return may_be_early ? early : may_be_late ? late : 0;
}

/* Holds out the newest rows. Returns how many of l->times stay in training, or 0 if no time divides the rows well. */
static size_t hold_out_newest(struct log_reading *l, const struct guess_retrieval *r)
{
    struct guess *g = l->g;
    size_t most = rows_for_figures(l, r);
    size_t wanted = rows_in_lifetime(l, most, r->log.lifetime), kept = find_cut(l, wanted);
    if (!kept) return 0;
    const char *cut = guess_number(g, l->times[kept]);
    guess_hold_out_newest(g, r->time.column, (double)(l->n_times - kept) / (double)l->n_times);
    const char *note = g->split_note;
    if (wanted < most) note = guess_append(g, note, ", ", "which cover about the lifetime of an item");
    /* Rows without a time must pass the training filter, so it reads a missing time as 0 with coalesce(). That is
     * also done if only a sample of the log was read, since the rest may have such rows. */
    bool has_gaps = l->n_times < l->table.n_rows || l->table.n_rows < l->table.all_rows;
    hold_out(g, guess_print(g, has_gaps ? "coalesce(%s, 0) < %s" : "%s < %s", r->seconds, cut),
             guess_print(g, "%s >= %s", r->seconds, cut), note);
    return kept;
}

/* ---- by a hash ---- */

static const char *id_text(struct log_reading *l, const struct event_column *c)
{
    const char *name = guess_quoted(l->g, c->column->name);
    return c->present < l->table.n_rows ? guess_print(l->g, "coalesce(%s, \"\")", name) : name;
}

static void hold_out_tenth(struct guess *g, const char *of, const char *note)
{
    hold_out(g, guess_print(g, "hash(%s) %% 10 != 0", of), guess_print(g, "hash(%s) %% 10 == 0", of), note);
}

/* Sets the draft's split into training and test rows. If the newest rows become the test rows, returns how many of
 * the rows' times (l->times) lie before the cutoff, and otherwise the number of all times. */
static size_t choose_rows(struct log_reading *l, const struct guess_retrieval *r)
{
    struct guess *g = l->g;
    bool has_many_users = r->log.users >= FEWEST_USERS;
    if (r->order && (r->log.is_interleaved || !has_many_users)) {
        size_t kept = hold_out_newest(l, r);
        if (kept) return kept;
    }
    /* Holds out whole users. In an ordered log, single test rows would be in the histories of later training rows. */
    if (r->order && has_many_users)
        hold_out_tenth(g, id_text(l, l->user.c),
                       "all rows of 10% of the users, each predicted from the user's earlier rows");
    else if (r->log.rows >= 10 * FEWEST_ROWS)
        hold_out_tenth(g, guess_print(g, "concat(%s, \"/\", %s)", id_text(l, l->user.c), id_text(l, l->item.c)),
                       "10% of the pairs of a user and an item, chosen by a hash");
    return l->n_times;
}

void log_hold_out(struct log_reading *l, struct guess_retrieval *r)
{
    size_t kept = l->g->data.eval.files.n ? l->n_times : choose_rows(l, r);
    for (size_t k = 0; kept && k <= GUESS_QUANTILES; k++)
        r->log.times[k] = l->times[k < GUESS_QUANTILES ? k * kept / GUESS_QUANTILES : kept - 1];
}
