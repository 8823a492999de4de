/* Detects whether a column of the item drifts (column_drift.h), by comparing its value in each item's latest row
 * with those in the item's earlier rows. Each item has the same weight however many rows it has, so a new price of
 * one best seller is not taken for drift. */
#include "worker/checks/column_drift.h"

#include <math.h>

#include "common/base/containers/sets.h"
#include "common/base/mem.h"

#define WHAT "the checks of the columns"

enum {
    FEWEST_ITEMS = 30, /* the fewest items with several rows that a verdict needs */
    ITEMS_OF_LEVEL = 8 /* a category counts only if it is the latest value of so many items */
};
/* A numeric column drifts if rises outnumber falls, or the reverse, by LEAST_SHARE of the rows, and if its values
 * move by LEAST_SHIFT of their spread. */
static const double LEAST_SHARE = 0.5, LEAST_SHIFT = 0.25;
/* A categorical column drifts if, from the items' earlier rows to their latest ones, at least this share of the
 * weight moves to other values. Moves in opposite directions cancel. */
static const double LEAST_MOVED = 0.3;

struct sampled_item {
    uint32_t latest; /* the item's latest row */
    uint32_t n_earlier;
};

struct level {
    double earlier, latest; /* this value's summed weight in the items' earlier rows, and in their latest */
};

struct change {
    struct sampled_value earlier, latest;
    double weight; /* 1 / the item's number of earlier rows, so that all items weigh the same */
};

struct comparison {
    struct key_set ids, values;
    struct sampled_item *items; /* [ids.n] each distinct item's latest row and number of earlier rows */
    struct level *levels;       /* [values.n] */
    struct change *changes;     /* [n] one for each row that is not its item's latest */
    size_t n;
    double weight; /* the sum of the weights of all entries in `changes` */
    struct arena arena;
};

static enum status find_latest(struct comparison *c, const struct drift_sample *s, struct error *err)
{
    for (uint32_t row = 0; row < s->n; row++) {
        size_t n_known = c->ids.n;
        uint32_t i = key_set_add(&c->ids, s->items[row]);
        if (i == SET_NONE || key_set_add(&c->values, s->values[row].hash) == SET_NONE)
            return mem_error(err, WHAT, s->n * sizeof *s->items);
        struct sampled_item *item = &c->items[i];
        if (i == n_known || s->times[row] >= s->times[item->latest]) item->latest = row;
        item->n_earlier += i < n_known;
    }
    return ST_OK;
}

static void list_changes(struct comparison *c, const struct drift_sample *s)
{
    for (size_t row = 0; row < s->n; row++) {
        const struct sampled_item item = c->items[key_set_find(&c->ids, s->items[row])];
        if (!s->items[row] || row == item.latest) continue;
        const double weight = 1.0 / item.n_earlier;
        c->changes[c->n++] = (struct change){s->values[row], s->values[item.latest], weight};
        c->weight += weight;
    }
}

static bool amounts_drift(const struct comparison *c)
{
    double weight = 0, sum = 0, rises = 0, shift = 0, spread = 0;
    for (const struct change *v = c->changes; v < c->changes + c->n; v++) {
        double step = (double)v->latest.number - (double)v->earlier.number;
        if (!isfinite(step)) continue;
        weight += v->weight;
        sum += v->weight * (double)v->earlier.number;
        rises += v->weight * ((step > 0) - (step < 0));
        shift += v->weight * step;
    }
    if (fabs(rises) < LEAST_SHARE * c->weight) return false;
    for (const struct change *v = c->changes; v < c->changes + c->n; v++)
        if (isfinite(v->earlier.number)) spread += v->weight * fabs((double)v->earlier.number - sum / weight);
    return fabs(shift) >= LEAST_SHIFT * spread;
}

static bool levels_drift(struct comparison *c)
{
    double moved = 0;
    for (const struct change *v = c->changes; v < c->changes + c->n; v++) {
        c->levels[key_set_find(&c->values, v->earlier.hash)].earlier += v->weight;
        c->levels[key_set_find(&c->values, v->latest.hash)].latest += v->weight;
    }
    for (const struct level *l = c->levels; l < c->levels + c->values.n; l++)
        if (l->latest >= ITEMS_OF_LEVEL) moved += fmax(l->latest - l->earlier, 0);
    return moved >= LEAST_MOVED * c->weight;
}

enum status column_drift_find(const struct drift_sample *s, bool *drifts, struct error *err)
{
    struct comparison c = {0};
    ARENA_ARRAY(&c.arena, c.items, s->n);
    ARENA_ARRAY(&c.arena, c.levels, s->n);
    ARENA_ARRAY(&c.arena, c.changes, s->n);
    enum status st = arena_status(&c.arena, WHAT, err);
    if (st == ST_OK) st = find_latest(&c, s, err);
    if (st == ST_OK) list_changes(&c, s);
    *drifts = c.weight >= FEWEST_ITEMS && (amounts_drift(&c) || levels_drift(&c));
    key_set_close(&c.ids);
    key_set_close(&c.values);
    arena_close(&c.arena);
    return st;
}
