/* Parameters that do not learn as their optimiser alone would have it: frozen at first,
 * slowed down, or set by a schedule. All of it elementwise, so no layout matters. */
#include <string.h>

#include "common/base/mem.h"
#include "common/kinds/optimizer.h"
#include "common/math/fmath.h"
#include "ps/server_impl.h"

enum status rates_set(struct server *s, const struct wire_rates *r, struct error *err)
{
    if (r->n_dense != s->n_dense || r->n_tables != s->spec.n_tables || !r->n)
        return error_set(err, ST_PEER,
                         "received learning rate multipliers for %zu dense parameters and %zu "
                         "tables, but this server has %zu and %zu",
                         r->n_dense, r->n_tables, s->n_dense, s->spec.n_tables);
    s->n_rates = 0;
    arena_close(&s->rates_arena);
    ARENA_ARRAY(&s->rates_arena, s->rates, r->n);
    ARENA_ARRAY(&s->rates_arena, s->rates_now, r->n);
    ARENA_ARRAY(&s->rates_arena, s->rate_of, r->n_dense);
    TRY(arena_status(&s->rates_arena, "learning rate multipliers", err));
    memcpy(s->rates, r->rates, r->n * sizeof *s->rates);
    memcpy(s->rate_of, r->dense, r->n_dense);
    for (size_t t = 0; t < r->n_tables; t++) s->tables[t].rate = r->tables[t];
    s->n_rates = r->n;
    if (s->mean) mean_follow_rates(s);
    return ST_OK;
}

static struct rate_now now(const struct wire_rate *r, uint64_t step)
{
    if (step < r->from) return (struct rate_now){RATE_FROZEN, 0};
    uint64_t since = step - r->from, before = r->opened < r->open ? r->opened : r->open;
    if (since < r->open - before)
        return (struct rate_now){RATE_SET,
                                 (float)fmath_log((double)(before + since + 1) / (double)r->open)};
    if (r->scale != 1) return (struct rate_now){RATE_SCALED, (float)r->scale};
    return (struct rate_now){RATE_PLAIN, 0};
}

void rates_at(const struct server *s, uint64_t step, struct rate_now *out)
{
    for (size_t i = 0; i < s->n_rates; i++) out[i] = now(&s->rates[i], step);
}

void rates_step(struct server *s)
{
    rates_at(s, s->step, s->rates_now);
}

struct rate_now rates_of_table(const struct server *s, size_t table)
{
    return s->n_rates ? s->rates_now[s->tables[table].rate] : (struct rate_now){RATE_PLAIN, 0};
}

static bool all_plain(const struct server *s, size_t first, size_t n)
{
    for (size_t i = 0; i < n; i++)
        if (s->rates_now[s->rate_of[first + i]].kind != RATE_PLAIN) return false;
    return true;
}

void rates_before(const struct server *s, size_t first, size_t n, struct rates_block *b)
{
    b->used = s->n_rates && !all_plain(s, first, n);
    if (!b->used) return;
    memcpy(b->params, s->params + first, n * sizeof *b->params);
    for (size_t k = 0; k < OPTIM_MAX_SLOTS; k++)
        if (s->slots[k]) memcpy(b->slots[k], s->slots[k] + first, n * sizeof *b->params);
}

static bool counts_updates(const struct server *s, size_t at)
{
    size_t stop;
    const struct optimizer_cfg *o = server_is_part(s, at, &stop) ? &s->spec.dense_part.optimizer
                                                                 : &s->spec.dense_optimizer;
    return optimizer_entry(o)->counts_updates;
}

void rates_after(struct server *s, size_t first, size_t n, const struct rates_block *b)
{
    for (size_t i = 0; b->used && i < n; i++) {
        struct rate_now rate = s->rates_now[s->rate_of[first + i]];
        float *w = &s->params[first + i];
        if (rate.kind == RATE_PLAIN) continue;
        *w = rate_applied(rate, b->params[i], *w);
        if (rate_keeps_state(rate, rate.kind == RATE_FROZEN && counts_updates(s, first + i))) continue;
        for (size_t k = 0; k < OPTIM_MAX_SLOTS; k++)
            if (s->slots[k]) s->slots[k][first + i] = b->slots[k][i];
    }
}
