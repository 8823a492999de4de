#include "data/counters/finished/copies.h"

#include <math.h>

#include "common/base/hash.h"

#define WHAT "the rows that counters have taken in"

void counter_copies_close(struct counter_copies *c)
{
    buffer_close(&c->listed);
    key_set_close(&c->hashes);
}

enum status counter_copies_expect(struct counter_copies *c, struct counter_pause *pauses, size_t n,
                                  const struct team *team, struct error *err)
{
    c->first = INFINITY;
    c->last = -(double)INFINITY;
    for (size_t k = 0; k < n; k++) {
        struct counter_pause all;
        TRY(counter_pause_unite(&pauses[k], team, &all, err));
        c->are_possible |= -all.starts[0] < all.ends[0];
        c->first = fmin(c->first, -all.starts[0]);
        c->last = fmax(c->last, all.lasts[0]);
    }
    return ST_OK;
}

/* Hashes a row's group and time in every counter. Returns 0 if none of those times lies in the period of the
 * evaluated rows, so that the row cannot be repeated there. */
static uint64_t hash_row(const struct counter_copies *c, const struct counter_plan *plan,
                         const struct counter_row *rows)
{
    uint64_t hash = 0;
    bool is_in_period = false;
    for (size_t k = 0; k < plan->n_families; k++) {
        const struct counter_row *row = &rows[plan->families[k].first];
        if (!row->key) continue;
        hash = hash_bytes(&row->event.time, sizeof row->event.time, hash_pair(hash, row->key));
        is_in_period |= row->event.time >= c->first && row->event.time <= c->last;
    }
    return is_in_period ? hash : 0;
}

void counter_copies_list(const struct counter_copies *c, const struct counter_plan *plan,
                         const struct counter_row *rows, struct buffer *list)
{
    const uint64_t hash = hash_row(c, plan, rows);
    if (hash) buffer_add(list, &hash, sizeof hash);
}

void counter_copies_add(struct counter_copies *c, const struct buffer *list)
{
    if (list->n) buffer_add(&c->listed, list->text, list->n);
    c->listed.failed |= list->failed;
}

static enum status index_hashes(struct counter_copies *c, struct error *err)
{
    const uint64_t *v = (const void *)c->listed.text;
    for (size_t i = 0; i < c->listed.n / sizeof *v; i++)
        if (key_set_add(&c->hashes, v[i]) == SET_NONE) return mem_error(err, WHAT, c->listed.n);
    buffer_close(&c->listed);
    return ST_OK;
}

enum status counter_copies_share(struct counter_copies *c, const struct team *team, struct error *err)
{
    TRY(team_agree(team, c->listed.failed ? mem_error(err, WHAT, c->listed.n) : ST_OK, err));
    TRY(team_concatenate(team, &c->listed, err));
    return team_agree(team, index_hashes(c, err), err);
}

bool counter_copies_has(const struct counter_copies *c, const struct counter_plan *plan, const struct counter_row *rows)
{
    return key_set_find(&c->hashes, hash_row(c, plan, rows)) != SET_NONE;
}
