/* Gives a row the ids of the other rows of its group, or a random sample of them (others.h). Drawing a sample takes
 * time in proportion to the sample's size, however many rows the group has. */
#include "data/prepared/retrieval/others.h"

#include "common/base/hash.h"
#include "common/base/smaller.h"

static size_t most_keys(const struct others *o)
{
    size_t most = o->samples ? o->histories->cfg->others : SIZE_MAX;
    return o->feature->max_len ? smaller(most, o->feature->max_len) : most;
}

static uint64_t key_of(const struct others *o, uint32_t code)
{
    const struct id_keys *keys = &o->histories->keys[code];
    return o->feature->key == KEY_HASH ? keys->hash : keys->number;
}

static bool is_own(const struct others *o, uint32_t code, struct list_reference row)
{
    return o->samples && o->histories->keys[code].hash == row.own;
}

size_t others_count(const struct others *o, const struct group_history *g, struct list_reference row)
{
    if (g->n > most_keys(o)) return most_keys(o);
    for (size_t j = 0; j < g->n; j++)
        if (is_own(o, g->codes[j], row)) return g->n - 1;
    return g->n;
}

static size_t below(uint64_t random, size_t n)
{
    return (size_t)((random >> 32) * n >> 32);
}

/* Writes a random sample of n ids from a group's history, without the row's own id. The history is rotated by a
 * random distance and cut into n + 1 stretches, and one id is drawn from each. So the ids are distinct, and all are
 * equally likely. The last stretch is a spare, used only if another has given the row's own id. */
static void write_sample(const struct others *o, const struct group_history *g, struct list_reference row,
                         uint64_t random, uint64_t *keys)
{
    size_t n = most_keys(o), turn = below(random, g->n), first = 0;
    for (size_t stretch = 1, written = 0; written < n && stretch <= n + 1; stretch++) {
        size_t end = stretch * g->n / (n + 1);
        size_t at = turn + first + below(hash_mix(random + stretch), end - first);
        uint32_t code = g->codes[at < g->n ? at : at - g->n];
        if (!is_own(o, code, row)) keys[written++] = key_of(o, code);
        first = end;
    }
}

void others_write(const struct others *o, const struct group_history *g, struct list_reference row, uint64_t random,
                  uint64_t *keys)
{
    size_t n = smaller(g->n, most_keys(o));
    if (o->samples && n < g->n) {
        write_sample(o, g, row, random, keys);
        return;
    }
    size_t first = o->feature->keep == KEEP_LAST ? g->n - n : 0;
    for (size_t j = first; j < first + n; j++)
        if (!is_own(o, g->codes[j], row)) *keys++ = key_of(o, g->codes[j]);
}
