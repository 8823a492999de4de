#include "data/prepared/read/times.h"

#include <math.h>

#include "data/prepared/read/cursor.h"

struct timing {
    struct row_expr time;
    struct row_times found;
};

static void widen(void *by, void *times)
{
    const struct row_times *other = by;
    struct row_times *t = times;
    *t = (struct row_times){fmin(t->first, other->first), fmax(t->last, other->last)};
}

static enum status note_times(void *timing, const struct page_slice *s,
                              UNUSED struct error *err)
{
    struct timing *t = timing;
    row_expr_begin(&t->time, s->page);
    for (size_t i = 0; i < s->n; i++) {
        const double time = row_expr_time(&t->time, s->rows[i]);
        widen(&(struct row_times){time, time}, &t->found);
    }
    return ST_OK;
}

enum status times_of_rows(const struct dataset *d, struct row_times *out,
                          struct error *err)
{
    const struct team *team = d->spec.team;
    const struct range own =
        partition_part(dataset_rows(d), team_self(team), team_size(team));
    *out = (struct row_times){INFINITY, -(double)INFINITY};
    struct timing t = {.found = *out};
    struct cursor *cursor = NULL;
    enum status st = row_expr_open_time(&d->inputs.layout, &t.time, err);
    if (st == ST_OK) st = cursor_open(d, &cursor, err);
    if (st == ST_OK && t.time.expr)
        st = cursor_walk(cursor, NULL, own.first, own.end, note_times, &t, err);
    cursor_close(cursor);
    row_expr_close(&t.time);
    TRY(team_agree(team, st, err));
    return team_fold(team, out, sizeof *out, widen, &t.found, err);
}
