/* Keeps a split by time from tearing the lists whose rows have different times. */
#include <math.h>

#include "cli/init/guess_impl.h"
#include "cli/init/impressions/roles.h"
#include "common/base/log.h"

enum { MOST_NAMED = 200 };
enum { LIST_KEY, IS_NEWER, N_VALUES };

struct torn_lists {
    struct key_set sides[2]; /* the lists with an older row, and those with a newer one */
    struct buffer keys;      /* of the lists in both, with commas */
    size_t n;
};

static enum status add_row(void *arg, const struct raw_row *row, const double *values,
                           struct error *err)
{
    struct torn_lists *t = arg;
    (void)row;
    if (isnan(values[LIST_KEY])) return ST_OK;
    uint64_t key = (uint64_t)fabs(values[LIST_KEY]);
    bool side = values[IS_NEWER] > 0;
    if (key_set_find(&t->sides[side], key) != SET_NONE) return ST_OK;
    if (key_set_add(&t->sides[side], key) == SET_NONE) return guess_no_memory(err);
    if (key_set_find(&t->sides[!side], key) != SET_NONE)
        buffer_printf(&t->keys, "%s%.0f", t->n++ ? ", " : "", values[LIST_KEY]);
    return ST_OK;
}

enum status impressions_keep_lists_whole(struct guess *g, const char **newer,
                                         const char **older, struct error *err)
{
    if (!*newer || !g->impressions || !g->impressions->spans_times) return ST_OK;
    const char *key =
        guess_print(g, "hash(%s) %% 1000000000000", g->impressions->list_text);
    struct guess_task values[N_VALUES] = {
        [LIST_KEY] = {.label = key}, [IS_NEWER] = {.label = *newer}};
    struct guess reader = *g;
    reader.tasks = values;
    reader.n_tasks = N_VALUES;
    reader.data.train.where.text = NULL;
    struct torn_lists t = {0};
    enum status st = guess_label_values(&reader, GUESS_ALL_ROWS, add_row, &t, err);
    const char *keys = guess_take(g, &t.keys);
    for (size_t side = 0; side < 2; side++) key_set_close(&t.sides[side]);
    if (st != ST_OK || !t.n) return st;
    if (t.n <= MOST_NAMED) {
        *newer = guess_print(g, "%s and %s not in [%s]", *newer, key, keys);
        if (older) *older = guess_print(g, "(%s or %s in [%s])", *older, key, keys);
    } else if (older) {
        log_line(
            LOG_WARN, "init",
            "%zu lists of '%s' have both training and evaluation rows, because the split goes by time; "
            "give the evaluation rows with --eval FILE to keep them whole",
            t.n, g->group);
    }
    return ST_OK;
}
