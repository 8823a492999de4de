#include "worker/guard/baseline.h"

#include <stdio.h>

#include "common/base/containers/array.h"
#include "common/base/hash.h"

enum { PATIENCE_WITHOUT_POSITIVES = 10 };

/* The history of one measurement. */
struct track {
    uint64_t broken; /* bit i: the rule was broken i passes ago */
    uint64_t run;    /* the passes in a row that have broken it in this direction */
    int32_t direction;
    int32_t approved; /* the direction of a change that the user has accepted, or 0 */
    struct series usual;
    struct series changed; /* the points of the run */
};
_Static_assert(sizeof(struct track) == 24 + 2 * sizeof(struct series),
               "tracks are stored as they are, so they must have no padding");

void baseline_close(struct baseline *base)
{
    key_set_close(&base->keys);
    mem_free(base->tracks);
    *base = (struct baseline){0};
}

static uint64_t key_of(const struct reading *r)
{
    return hash_pair(r->subject, r->rule);
}

static struct track *track_of(const struct baseline *base, const struct reading *r)
{
    return &base->tracks[key_set_find(&base->keys, key_of(r))];
}

static enum status add_track(struct baseline *base, uint64_t key, struct error *err)
{
    size_t n = base->keys.n;
    if (!ARRAY_RESERVE(base->tracks, base->capacity, n + 1) ||
        key_set_add(&base->keys, key) == SET_NONE)
        return mem_error(err, "the guard's baseline", (n + 1) * sizeof *base->tracks);
    if (base->keys.n > n) base->tracks[n] = (struct track){0};
    return ST_OK;
}

static enum status add_tracks(struct baseline *base, const struct readings *r,
                              struct error *err)
{
    for (size_t i = 0; i < r->n; i++) TRY(add_track(base, key_of(&r->v[i]), err));
    return ST_OK;
}

static struct finding check(const struct baseline *base, const struct readings *r,
                            size_t i)
{
    struct reading dated = r->v[i];
    dated.point.turn = (uint32_t)base->turn;
    return rule_check(&dated, &track_of(base, &dated)->usual, r->n_tasks);
}

static struct point point_now(const struct baseline *base, const struct reading *r)
{
    struct point p = r->point;
    p.turn = (uint32_t)base->turn;
    return p;
}

/* ---- judging ---- */

static void note_finding(struct track *t, struct finding f, struct point p)
{
    if (f.direction != t->direction || !(t->broken & 2)) t->run = t->changed.n = 0;
    if (f.direction != t->approved) t->approved = 0;
    t->direction = f.direction;
    if (!f.direction) return;
    t->broken |= 1;
    t->run++;
    series_add(&t->changed, p);
}

static bool is_lasting(const struct track *t, const struct reading *r, size_t patience)
{
    if (r->rule == RULE_RATE && r->point.value == 0)
        patience *= PATIENCE_WITHOUT_POSITIVES;
    return t->approved || (patience && t->run >= patience);
}

/* The broken rules of a pass that either are lasting or are not. */
struct broken {
    size_t n;
    const struct reading *first;
    struct finding finding;
};

static void add_broken(struct broken *b, const struct reading *r, struct finding f)
{
    if (b->n++ && b->first->rule <= r->rule) return;
    b->first = r;
    b->finding = f;
}

static void explain(const struct broken *b, struct verdict *v)
{
    v->rule = rule_name(b->first->rule);
    rule_explain(b->first, b->finding, v->why, sizeof v->why);
    size_t n = strlen(v->why);
    if (b->n > 1)
        snprintf(v->why + n, sizeof v->why - n, " (and %zu more finding%s)", b->n - 1,
                 b->n > 2 ? "s" : "");
}

/* Lists the passes of the runs that end now, unless they broke other rules, too. A rule that
 * is broken in half of those passes is a side effect of the change. */
static void list_cleared(const struct baseline *base, struct verdict *v)
{
    uint64_t runs = 0, others = 0;
    for (const struct track *t = base->tracks; t < base->tracks + base->keys.n; t++)
        if (t->broken & 1 && !t->approved)
            runs |= t->run < BASELINE_RECENT ? (UINT64_C(1) << t->run) - 1 : UINT64_MAX;
    for (const struct track *t = base->tracks; t < base->tracks + base->keys.n; t++)
        if (2 * __builtin_popcountll(t->broken & runs) < __builtin_popcountll(runs))
            others |= t->broken;
    for (size_t ago = BASELINE_RECENT; --ago;)
        if ((runs & ~others) >> ago & 1)
            v->cleared[v->n_cleared++] =
                base->recent[(base->turn - ago) % BASELINE_RECENT];
}

static void add_sound_pass(struct baseline *base, const struct readings *r)
{
    for (const struct reading *own = r->v; own < r->v + r->n; own++) {
        struct track *t = track_of(base, own);
        if (!t->direction)
            series_add(&t->usual, point_now(base, own));
        else if (own->rule == RULE_KNOWN || own->rule == RULE_SIGNAL)
            *t = (struct track){0}; /* these recover once the new rows are learnt */
        else
            *t = (struct track){.usual = t->changed};
    }
}

enum status baseline_judge(struct baseline *base, uint64_t pass, const struct readings *r,
                           size_t patience, struct verdict *out, struct error *err)
{
    TRY(add_tracks(base, r, err));
    for (size_t i = 0; i < base->keys.n; i++) base->tracks[i].broken <<= 1;
    struct broken lasting = {0}, fresh = {0};
    for (size_t i = 0; i < r->n; i++) {
        struct track *t = track_of(base, &r->v[i]);
        struct finding f = check(base, r, i);
        note_finding(t, f, point_now(base, &r->v[i]));
        if (f.direction)
            add_broken(is_lasting(t, &r->v[i], patience) ? &lasting : &fresh, &r->v[i],
                       f);
    }
    *out = (struct verdict){.aside = fresh.n > 0, .changed = lasting.n && !fresh.n};
    if (fresh.n || lasting.n) explain(fresh.n ? &fresh : &lasting, out);
    if (out->changed) list_cleared(base, out);
    if (!out->aside) add_sound_pass(base, r);
    base->recent[base->turn++ % BASELINE_RECENT] = pass;
    return ST_OK;
}

enum status baseline_approve(struct baseline *base, const struct readings *r,
                             struct error *err)
{
    TRY(add_tracks(base, r, err));
    for (size_t i = 0; i < r->n; i++) {
        int direction = check(base, r, i).direction;
        if (direction) track_of(base, &r->v[i])->approved = direction;
    }
    return ST_OK;
}

/* ---- storing ---- */

void baseline_pack(const struct baseline *base, struct buffer *out)
{
    pack_u64(out, base->turn);
    pack(out, base->recent, sizeof base->recent);
    pack_u64(out, base->keys.n);
    pack(out, base->keys.keys, base->keys.n * sizeof *base->keys.keys);
    pack(out, base->tracks, base->keys.n * sizeof *base->tracks);
}

enum status baseline_unpack(struct baseline *base, struct unpacker *u, struct error *err)
{
    base->turn = unpack_u64(u);
    for (size_t i = 0; i < BASELINE_RECENT; i++) base->recent[i] = unpack_u64(u);
    uint64_t n = unpack_u64(u);
    const uint64_t *keys = unpack(u, n, sizeof *keys);
    const struct track *tracks = unpack(u, n, sizeof *tracks);
    for (size_t i = 0; i < n && !u->bad; i++) {
        TRY(add_track(base, keys[i], err));
        base->tracks[base->keys.n - 1] = tracks[i];
        u->bad = tracks[i].usual.n > SERIES_POINTS || tracks[i].changed.n > SERIES_POINTS;
    }
    return ST_OK;
}
