#include "worker/checks/list_runs.h"

#include <assert.h>

#include "common/base/containers/sets.h"
#include "common/base/log.h"
#include "common/config/lists.h"
#include "data/feature/feature.h"

#define WHAT "the check of data.group"

enum { LEAST_FOLLOWED_ROWS = 1000, LANES_OF_LONG_LIST = 4 };
/* A *run* is a stretch of adjacent rows with the same data.group. There is a warning if groups have more than
 * MOST_RUNS_OF_GROUP runs on average, or if runs have fewer than LEAST_MEAN_LENGTH rows. These limits tolerate a few
 * split groups, and many lists of one item. */
static const double MOST_RUNS_OF_GROUP = 1.5, LEAST_MEAN_LENGTH = 1.1;

/* Counts of the stretches of adjacent rows with one data.group. Rows without a group belong to no stretch. */
struct run_counts {
    size_t rows, grouped_rows, runs;
};

struct list_runs {
    const struct settings *settings;
    struct run_counts n;
    struct key_set groups;
    uint64_t last_group;
    bool is_reported;
};

enum status list_runs_create(const struct settings *s, struct list_runs **out, struct error *err)
{
    *out = NULL;
    if (!lists_are_learnt(s)) return ST_OK;
    assert(s->data.group.text);
    *out = mem_zeroed(1, sizeof **out);
    if (!*out) return mem_error(err, WHAT, sizeof **out);
    (*out)->settings = s;
    return ST_OK;
}

void list_runs_destroy(struct list_runs *l)
{
    if (!l) return;
    key_set_close(&l->groups);
    mem_free(l);
}

enum status list_runs_add(struct list_runs *l, const struct page_slice *rows, struct error *err)
{
    if (l->is_reported) return ST_OK;
    const struct column *column = &rows->page->columns[rows->page->layout->group];
    const uint64_t missing = feature_missing_key();
    for (size_t i = 0; i < rows->n; i++, l->n.rows++) {
        uint64_t group = column_key(column, rows->rows[i]);
        bool continues_run = l->n.rows && group == l->last_group;
        l->last_group = group;
        if (group == missing) continue;
        l->n.grouped_rows++;
        if (continues_run) continue;
        l->n.runs++;
        if (key_set_add(&l->groups, group) == SET_NONE) return mem_error(err, WHAT, l->groups.n * sizeof group);
    }
    return ST_OK;
}

static bool warn_missing(const struct list_runs *l)
{
    if (2 * l->n.grouped_rows >= l->n.rows) return false;
    log_line(LOG_WARN, "data",
             "data.group: %zu of %zu sampled training rows have no value in %s, "
             "so list_weight has no effect on them; give each list an id",
             l->n.rows - l->n.grouped_rows, l->n.rows, l->settings->data.group.text);
    return true;
}

static bool warn_scattered(const struct list_runs *l)
{
    if ((double)l->n.runs < MOST_RUNS_OF_GROUP * (double)l->groups.n) return false;
    log_line(LOG_WARN, "data",
             "data.group: the rows of one %s are scattered "
             "(%zu sampled groups lie in %zu places), "
             "but list_weight compares only neighbouring rows; "
             "sort the files by time and group, or set data.group to the id of a request",
             l->settings->data.group.text, l->groups.n, l->n.runs);
    return true;
}

/* Warns, and returns true, if nearly all lists for the listwise loss have only one row. The cause may also be a
 * large shuffled log, since a sample of it has hardly any group twice. So the message gives advice for both cases. */
static bool warn_single(const struct list_runs *l)
{
    if ((double)l->n.grouped_rows >= LEAST_MEAN_LENGTH * (double)l->n.runs) return false;
    log_line(LOG_WARN, "data",
             "data.group: nearly all lists have one row "
             "(%s changes %zu times in %zu sampled rows), "
             "so list_weight has little to compare; "
             "sort the files if their groups are scattered, or else remove list_weight",
             l->settings->data.group.text, l->n.runs - 1, l->n.grouped_rows);
    return true;
}

static bool warn_long(const struct list_runs *l, size_t lane_rows)
{
    assert(l->n.runs > 0);
    size_t length = l->n.grouped_rows / l->n.runs;
    if (length < LANES_OF_LONG_LIST * lane_rows) return false;
    log_line(LOG_WARN, "data",
             "data.group: a list of one %s has about %zu rows, "
             "but list_weight compares only the %zu rows of one lane; "
             "set data.group to the id of a request, raise train.batch_size, "
             "or lower train.lanes",
             l->settings->data.group.text, length, lane_rows);
    return true;
}

void list_runs_warn(struct list_runs *l, size_t lane_rows)
{
    size_t least_rows = l->settings->follow.enabled ? LEAST_FOLLOWED_ROWS : 1;
    if (l->n.rows < least_rows) return;
    assert(!l->is_reported); /* no rows are added after a warning */
    l->is_reported = warn_missing(l) || warn_scattered(l) || warn_single(l) || warn_long(l, lane_rows);
    l->n = (struct run_counts){0};
    key_set_clear(&l->groups);
}
