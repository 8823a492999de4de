#include "data/prepared/items/seen_places.h"

#include <stdlib.h>

#include "common/base/containers/array.h"
#include "common/base/hash.h"
#include "common/base/search.h"

#define WHAT "the seen items"

enum status seen_places_open(const struct counter_histories *h, const struct catalogue *c, struct seen_places *out,
                             struct error *err)
{
    *out = (struct seen_places){.histories = h, .by_code = mem_array(h->ids.n, sizeof *out->by_code)};
    if (!out->by_code) return mem_error(err, WHAT, h->ids.n * sizeof *out->by_code);
    for (size_t code = 0; code < h->ids.n; code++) out->by_code[code] = catalogue_find(c, text_set_get(&h->ids, code));
    return ST_OK;
}

void seen_places_close(struct seen_places *s)
{
    mem_free(s->by_code);
    mem_free(s->earlier);
    key_set_close(&s->evaluated);
    *s = (struct seen_places){0};
}

enum status seen_places_add(struct seen_places *s, struct sighting row, bool is_selected, struct error *err)
{
    if (row.place == SET_NONE) return ST_OK;
    if (!isnan(row.time)) {
        TRY(ARRAY_NEED(s->earlier, s->max_earlier, s->n_earlier + 1, WHAT, err));
        s->earlier[s->n_earlier++] = row;
    } else if (is_selected && key_set_add(&s->evaluated, hash_pair(row.group, row.place)) == SET_NONE) {
        return mem_error(err, WHAT, s->evaluated.n * sizeof(uint64_t));
    }
    return ST_OK;
}

static int compare_sightings(const void *a, const void *b)
{
    const struct sighting *x = a, *y = b;
    if (x->group != y->group) return x->group < y->group ? -1 : 1;
    return (x->time > y->time) - (x->time < y->time);
}

static int compare_by_place(const void *a, const void *b)
{
    const struct sighting *x = a, *y = b;
    if (x->place != y->place) return x->place < y->place ? -1 : 1;
    return compare_sightings(a, b);
}

/* Sorts the items of the evaluated rows by group and time. Only a group's first row with each item is kept, or a bot
 * would cost the square of its rows. */
void seen_places_sort(struct seen_places *s)
{
    size_t n = 1;
    if (!s->n_earlier) return;
    qsort(s->earlier, s->n_earlier, sizeof *s->earlier, compare_by_place);
    for (size_t i = 1; i < s->n_earlier; i++) {
        const struct sighting next = s->earlier[i], last = s->earlier[n - 1];
        if (next.place != last.place || next.group != last.group) s->earlier[n++] = next;
    }
    s->n_earlier = n;
    qsort(s->earlier, n, sizeof *s->earlier, compare_sightings);
}

/* The number of entries in s->earlier that sort before this group and time. */
static size_t count_before(const struct seen_places *s, uint64_t group, double time)
{
    const struct sighting bound = {.group = group, .time = time};
    return search_count_before(s->earlier, s->n_earlier, sizeof *s->earlier, &bound, compare_sightings);
}

size_t seen_places_most(const struct seen_places *s, uint64_t group, double moment)
{
    if (!s->histories) return 0;
    size_t n_earlier = count_before(s, group, moment) - count_before(s, group, -INFINITY);
    return histories_find(s->histories, group)->n + n_earlier;
}

/* Whether some evaluated row has this user (`group`) and this item (`place`, its catalogue index). If so, the item
 * must not count as seen on account of a row that was left out of training. That row may be the evaluated one
 * itself, and its item could then never be retrieved, since seen items are excluded. */
static bool is_evaluated(const struct seen_places *s, uint64_t group, uint32_t place)
{
    return key_set_find(&s->evaluated, hash_pair(group, place)) != SET_NONE;
}

size_t seen_places_of(const struct seen_places *s, uint64_t group, double moment, uint32_t *out)
{
    size_t n = 0;
    if (!s->histories) return 0;
    const struct group_history *g = histories_find(s->histories, group);
    for (size_t j = 0; j < g->n; j++) {
        uint32_t place = s->by_code[g->codes[j]];
        if (place == SET_NONE || !histories_has_seen(g, j, moment)) continue;
        bool is_left_out = g->moments && g->moments[j] >= MOMENT_LEFT_OUT;
        if (!is_left_out || !is_evaluated(s, group, place)) out[n++] = place;
    }
    size_t end = count_before(s, group, moment);
    for (size_t i = count_before(s, group, -INFINITY); i < end; i++) out[n++] = s->earlier[i].place;
    return n;
}
