#include "worker/session/row_checks.h"

#include <math.h>

#include "common/base/clock.h"
#include "common/base/partition.h"
#include "common/base/smaller.h"
#include "data/prepared/read/cursor.h"
#include "worker/checks/column_roles.h"
#include "worker/checks/dominant_ids.h"
#include "worker/checks/list_lengths.h"
#include "worker/checks/list_runs.h"
#include "worker/checks/unread_indexes.h"

/* The checks sample a few long stretches of consecutive rows, and not single rows. So the sample has several rows of
 * the same item even if items are short-lived. */
enum { N_STRETCHES = 8, STRETCH_ROWS = COLUMN_ROLES_ROWS / N_STRETCHES };
/* The check of indexes reads the files again, so a followed job repeats it only after this time. */
enum { INDEXES_EVERY_S = 600 };

struct row_checks {
    struct column_roles *roles; /* the check of retrieval's columns; each check is NULL if it does not apply */
    struct list_lengths *lengths;
    struct list_runs *runs;
    struct dominant_ids *ids;
    struct row_expr time; /* gives the time of the rows that are being read */
    double indexes_due;   /* when the indexes of libsvm files are checked next */
};

void row_checks_destroy(struct row_checks *c)
{
    if (!c) return;
    column_roles_destroy(c->roles);
    list_lengths_destroy(c->lengths);
    list_runs_destroy(c->runs);
    dominant_ids_destroy(c->ids);
    mem_free(c);
}

static enum status create(struct session *s, struct error *err)
{
    struct row_checks *c = s->row_checks = mem_zeroed(1, sizeof *c);
    if (!c) return mem_error(err, "the checks of the rows", sizeof *c);
    TRY(column_roles_create(s->schema, s->tables, &c->roles, err));
    TRY(list_runs_create(s->spec.settings, &c->runs, err));
    TRY(dominant_ids_create(s->spec.settings, &c->ids, err));
    return list_lengths_create(s->schema, s->tables->graph, &c->lengths, err);
}

static enum status add_slice(void *row_checks, const struct page_slice *rows, struct error *err)
{
    struct row_checks *c = row_checks;
    if (c->roles) column_roles_add(c->roles, rows, &c->time);
    if (c->lengths) list_lengths_add(c->lengths, rows);
    return c->runs ? list_runs_add(c->runs, rows, err) : ST_OK;
}

static enum status read_sample(struct row_checks *c, const struct dataset *d, struct error *err)
{
    struct cursor *cursor;
    TRY(cursor_open(d, &cursor, err));
    enum status st = row_expr_open_time(&d->inputs.layout, &c->time, err);
    for (size_t i = 0; st == ST_OK && i < N_STRETCHES; i++) {
        const struct range part = partition_part(dataset_rows(d), i, N_STRETCHES);
        uint64_t end = smaller(part.end, part.first + STRETCH_ROWS);
        if (part.first < end) st = cursor_walk(cursor, NULL, part.first, end, add_slice, c, err);
    }
    row_expr_close(&c->time);
    cursor_close(cursor);
    return st;
}

static enum status run(struct session *s, const struct dataset *rows, struct error *err)
{
    if (!s->row_checks) TRY(create(s, err));
    struct row_checks *c = s->row_checks;
    if (clock_seconds() >= c->indexes_due)
        c->indexes_due = unread_indexes_warn(s->schema) ? (double)INFINITY : clock_seconds() + INDEXES_EVERY_S;
    if (c->ids) TRY(dominant_ids_check(c->ids, rows, err));
    if (!c->roles && !c->lengths && !c->runs) return ST_OK;
    if (c->roles) column_roles_expect(c->roles, dataset_rows(rows));
    TRY(read_sample(c, rows, err));
    if (c->lengths) list_lengths_warn(c->lengths);
    if (c->runs) list_runs_warn(c->runs, session_lane_rows(s->spec.settings));
    return c->roles ? column_roles_warn(c->roles, err) : ST_OK;
}

enum status row_checks_run(struct session *s, const struct dataset *rows, struct error *err)
{
    return team_agree(s->team, team_self(s->team) ? ST_OK : run(s, rows, err), err);
}
