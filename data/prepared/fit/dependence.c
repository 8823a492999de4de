#include "data/prepared/fit/dependence.h"

#include <math.h>

#include "common/base/containers/sets.h"
#include "common/base/mem.h"

#define WHAT "a sample of the rows"

enum {
    LEAST_EVIDENCE = 50, /* a column is judged only if it differs in at least so many pairs of rows */
    MOST_STEPS = 64,     /* the most rows that are tried when looking for one to pair a row with */
    /* Used to tell whether a numeric column is a property of the item. Each row's value is compared with that of
     * another row of the same item, and with that of a row of a different item. The first must be the closer one
     * more than this many times as often as the second. */
    TELLING_RATIO = 3
};
static const double USER_SHARE = 0.1;

struct row_pair {
    uint32_t row, partner, control;
};

/* ---- pairs ---- */

/* The state of finding each row's partner, an earlier row with the same id. A *run* is consecutive rows of one id. */
struct pairing {
    const uint64_t *ids, *others;
    uint32_t *run_begin; /* [n] where the consecutive rows with each row's id begin */
    uint32_t *earlier;   /* [n] for each row: the last row of the previous run of its id, or SET_NONE */
};

static bool is_same(const uint64_t *ids, size_t a, size_t b)
{
    return ids[a] && ids[a] == ids[b];
}

/* Finds a row's partner: an earlier row with the same id in p->ids and another one in p->others, such as the same
 * item and another user. SET_NONE if there is none. Adjacent rows are avoided, since they are also close in time,
 * and could agree for that reason. So the partner comes from an earlier run of consecutive rows with this id, or
 * else is the first row of the row's own run. */
static uint32_t find_partner(const struct pairing *p, uint32_t row)
{
    uint32_t partner = p->earlier[row];
    for (size_t i = 0; partner != SET_NONE && i < MOST_STEPS; i++) {
        if (!is_same(p->others, row, partner)) return partner;
        partner = p->earlier[partner];
    }
    partner = p->run_begin[row];
    return partner == row || is_same(p->others, row, partner) ? SET_NONE : partner;
}

static uint32_t find_control(const struct pairing *p, uint32_t row, uint32_t partner)
{
    uint32_t control = p->run_begin[partner];
    for (size_t i = 0; control > 0 && i < MOST_STEPS; i++) {
        control--;
        if (!is_same(p->ids, row, control) && !is_same(p->others, row, control)) return control;
    }
    return SET_NONE;
}

/* Finds the runs of consecutive rows with one id, and fills p->run_begin and p->earlier. last_rows[n] is scratch. */
static enum status find_runs(struct pairing *p, size_t n, uint32_t *last_rows, struct error *err)
{
    struct key_set seen = {0};
    uint32_t row = 0;
    for (; row < n; row++) {
        size_t n_seen = seen.n;
        uint32_t id = key_set_add(&seen, p->ids[row]);
        if (id == SET_NONE) break;
        bool continues = row > 0 && is_same(p->ids, row, row - 1);
        uint32_t last = id < n_seen ? last_rows[id] : SET_NONE;
        p->run_begin[row] = continues ? p->run_begin[row - 1] : row;
        p->earlier[row] = continues ? p->earlier[row - 1] : last;
        last_rows[id] = row;
    }
    key_set_close(&seen);
    return row == n ? ST_OK : mem_error(err, WHAT, n * sizeof *p->ids);
}

static void add_pairs(const struct pairing *p, size_t n, struct row_pairs *to)
{
    for (uint32_t row = 0; row < n; row++) {
        uint32_t partner = p->ids[row] ? find_partner(p, row) : SET_NONE;
        uint32_t control = partner == SET_NONE ? SET_NONE : find_control(p, row, partner);
        if (control != SET_NONE) to->v[to->n++] = (struct row_pair){row, partner, control};
    }
}

enum status row_pairs_find(const uint64_t *ids, const uint64_t *others, size_t n, struct row_pairs *out,
                           struct error *err)
{
    struct pairing p = {.ids = ids, .others = others};
    struct arena arena = {0};
    uint32_t *last_rows;
    *out = (struct row_pairs){mem_array(n + 1, sizeof *out->v), 0};
    ARENA_ARRAY(&arena, p.run_begin, n + 1);
    ARENA_ARRAY(&arena, p.earlier, n + 1);
    ARENA_ARRAY(&arena, last_rows, n + 1);
    enum status st = out->v ? arena_status(&arena, WHAT, err) : mem_error(err, WHAT, n);
    if (st == ST_OK) st = find_runs(&p, n, last_rows, err);
    if (st == ST_OK) add_pairs(&p, n, out);
    arena_close(&arena);
    return st;
}

/* ---- a column ---- */

static float distance(struct sampled_value a, struct sampled_value b)
{
    if (a.hash == b.hash) return 0;
    float between = fabsf(a.number - b.number);
    return isnan(between) ? INFINITY : between;
}

struct dependence dependence_measure(struct row_pairs pairs, const struct sampled_value *values)
{
    struct dependence d = {.n = pairs.n};
    for (const struct row_pair *p = pairs.v; p < pairs.v + pairs.n; p++) {
        const struct sampled_value own = values[p->row];
        float to_partner = distance(own, values[p->partner]);
        float to_control = distance(own, values[p->control]);
        d.partner_differs += to_partner > 0;
        d.control_differs += to_control > 0;
        d.partner_nearer += to_partner < to_control;
        d.control_nearer += to_control < to_partner;
    }
    return d;
}

bool dependence_decides(const struct dependence *d, double share)
{
    return d->control_differs >= LEAST_EVIDENCE && (double)d->partner_differs <= share * (double)d->control_differs;
}

bool dependence_is_of_user(const struct dependence *on_user)
{
    return dependence_decides(on_user, USER_SHARE);
}

bool dependence_is_foreign(const struct dependence *on_item, const struct dependence *on_user)
{
    const struct dependence *d = on_item;
    if (d->partner_differs < LEAST_EVIDENCE) return false;
    if (2 * d->partner_differs < d->control_differs) return false;
    return d->partner_nearer <= TELLING_RATIO * d->control_nearer || dependence_is_of_user(on_user);
}
