/* Keeps a *track* for each rule and each feature or task: the usual values of its measurement, and the *run* of
 * consecutive periods that have broken the rule. The values of a run stay apart from the usual ones until the change
 * is accepted. */
#include "worker/guard/baseline.h"

#include <assert.h>
#include <stdio.h>

#include "common/base/containers/array.h"

enum { PERIOD_BITS = 64 };
/* The number of periods after which the guard accepts that all of a feature's ids were replaced at once, as by a new
 * catalogue. It is small because the model is useless until it has learnt the new ids. */
enum { TURNOVER_PATIENCE = 2 };

/* The history of one measurement. */
struct track {
    uint64_t broken; /* bit i: the rule was broken i periods ago */
    uint64_t run;    /* how many consecutive periods have broken the rule in this direction */
    int32_t direction;
    int32_t approved; /* +1 or -1 if the user has accepted a rise or a fall of the measurement; else 0 */
    struct series usual;
    struct series changed; /* the measured values of the consecutive periods that have broken the rule */
};
_Static_assert(sizeof(struct track) == 24 + 2 * sizeof(struct series),
               "tracks are stored as they are, so they must have no padding");

void baseline_close(struct baseline *base)
{
    key_set_close(&base->keys);
    mem_free(base->tracks);
    *base = (struct baseline){0};
}

/* Finds the history of a rule's measurement for the feature or task with the hash `subject`; NULL if it was never
 * measured. */
static struct track *find_track(const struct baseline *base, enum rule rule, uint64_t subject)
{
    uint32_t i = key_set_find(&base->keys, rule_key(rule, subject));
    return i == SET_NONE ? NULL : &base->tracks[i];
}

static enum status add_track(struct baseline *base, uint64_t key, struct error *err)
{
    size_t n = base->keys.n;
    if (!ARRAY_RESERVE(base->tracks, base->capacity, n + 1) || key_set_add(&base->keys, key) == SET_NONE)
        return mem_error(err, "the guard's baseline", (n + 1) * sizeof *base->tracks);
    if (base->keys.n > n) base->tracks[n] = (struct track){0};
    return ST_OK;
}

static struct point point_now(const struct baseline *base, const struct reading *r)
{
    struct point p = r->point;
    p.turn = (uint32_t)base->turn;
    return p;
}

struct finding baseline_check(const struct baseline *base, const struct reading *r, size_t n_tasks)
{
    const struct track *t = find_track(base, r->rule, r->subject);
    struct reading dated = *r;
    dated.point = point_now(base, r);
    return t ? rule_check(&dated, &t->usual, n_tasks) : (struct finding){0};
}

bool baseline_is_broken(const struct baseline *base, const struct reading *r, size_t n_tasks)
{
    const struct track *t = find_track(base, r->rule, r->subject);
    return t && (t->direction || baseline_check(base, r, n_tasks).direction);
}

const struct series *baseline_history(const struct baseline *base, const struct reading *r)
{
    static const struct series none;
    const struct track *t = find_track(base, r->rule, r->subject);
    return t ? &t->usual : &none;
}

/* Checks measurement i of a pass against its usual values. *track gets the measurement's history, which is made if
 * it is new, and is valid until the next call. */
static enum status check_reading(struct baseline *base, const struct readings *r, size_t i, struct track **track,
                                 struct finding *out, struct error *err)
{
    const struct reading *own = &r->v[i];
    TRY(add_track(base, rule_key(own->rule, own->subject), err));
    *track = find_track(base, own->rule, own->subject);
    assert(*track);
    *out = baseline_check(base, own, r->n_tasks);
    return ST_OK;
}

void baseline_begin_period(struct baseline *base)
{
    base->turn++;
    for (size_t i = 0; i < base->keys.n; i++) base->tracks[i].broken <<= 1;
}

void baseline_forget(struct baseline *base, enum rule rule, uint64_t subject)
{
    struct track *t = find_track(base, rule, subject);
    if (t && !t->direction) *t = (struct track){0};
}

enum status baseline_copy(struct baseline *base, uint64_t from, uint64_t to, struct error *err)
{
    for (enum rule rule = 0; rule < N_RULES; rule++) {
        if (!find_track(base, rule, from)) continue;
        TRY(add_track(base, rule_key(rule, to), err));
        struct track *copy = find_track(base, rule, to);
        const struct track *source = find_track(base, rule, from);
        assert(copy && source);
        *copy = *source;
    }
    return ST_OK;
}

/* ---- judging ---- */

/* Updates the streak of consecutive periods in which one of the guard's rules was broken. A pass that satisfies the
 * rule normally ends the streak. The rule on unknown ids is an exception: if only one partition of the log has new
 * ids, passes from the other partitions satisfy it. They would keep ending the streak, and the new ids would never
 * be accepted and learnt. */
static void note_finding(struct track *t, enum rule rule, struct finding f, struct point p)
{
    bool is_alike = f.direction == t->direction || rule == RULE_KNOWN;
    bool broken_now = t->broken & 1, broken_last_period = t->broken & 2;
    bool continues = is_alike && (broken_now || broken_last_period);
    if (!continues) t->run = t->changed.n = 0;
    if (f.direction != t->approved) t->approved = 0;
    t->direction = f.direction;
    if (!f.direction) return;
    if (!continues || !broken_now) t->run++; /* each period counts once */
    t->broken |= 1;
    series_add(&t->changed, p);
}

/* The guard's rules that earlier passes have broken and that the current pass satisfies again. For each rule, `run`
 * has the number of periods for which it had been broken, or 0. If that differs between features or tasks, it is the
 * largest number. */
struct repairs {
    uint64_t run[N_RULES];
};

/* Whether the recent violations of this rule may be a side effect of another fault that has just ended, as a flood
 * of one id also changes the label rate. The other fault must come earlier in enum rule, where causes precede their
 * effects, and must have lasted at least as long. */
static bool is_cause_repaired(const struct repairs *repairs, enum rule rule, const struct track *t)
{
    for (size_t cause = 0; cause < (size_t)rule; cause++)
        if (repairs->run[cause] >= t->run) return true;
    return false;
}

/* Decides whether a rule of the guard that earlier periods have broken stays broken, although the current
 * measurement by itself would pass. The fault may only have become a little milder, or noise may hide it in one
 * pass. So the rule stays broken until the measurement is back at its usual values, or until another fault that
 * could have caused this one has ended. */
static struct finding continue_run(const struct track *t, const struct reading *r, struct finding f,
                                   struct repairs *repairs)
{
    if (f.direction || !t->direction) return f;
    if (f.is_suspect) return (struct finding){t->direction, f.usual, false};
    if (!is_cause_repaired(repairs, r->rule, t)) f = rule_check_pending(r, &t->usual, &t->changed, t->direction);
    if (!f.direction && t->run > repairs->run[r->rule]) repairs->run[r->rule] = t->run;
    return f;
}

/* Cancels the finding `f` that a measurement breaks its rule, if a harmless change of the log explains the
 * measurement. If it measures the model's quality, its usual values are forgotten too, because the model may need
 * several passes to adapt to that change. */
static struct finding excuse_explained(struct track *t, const struct reading *r, struct finding f)
{
    if (!r->is_explained || !f.direction) return f;
    if (rule_needs_model(r->rule)) *t = (struct track){0};
    return (struct finding){0};
}

static bool is_lasting(const struct track *t, const struct reading *r, size_t patience)
{
    if (r->replacement == REPLACED_AT_ONCE && patience > TURNOVER_PATIENCE) patience = TURNOVER_PATIENCE;
    bool has_outlasted_patience = patience && t->run >= patience;
    return t->approved || (has_outlasted_patience && rule_may_last(r));
}

/* During a label leak, forgets how well the model's scores usually correlate with the labels (RULE_SIGNAL). A model
 * that has learnt some of the leak does badly on sound rows once the leak is repaired. Those rows would then be set
 * aside for its poor scores. */
static void excuse_repair(struct baseline *base, const struct reading *r, const struct track *t)
{
    if ((r->rule == RULE_LEAK || r->rule == RULE_TOO_GOOD) && t->direction)
        baseline_forget(base, RULE_SIGNAL, r->subject);
}

/* A pass's violations of rules of one kind (new, lasting or only suspected): their number, and the one that the
 * verdict names. */
struct broken {
    size_t n;
    const struct reading *first;
    struct finding finding;
};

/* Counts a broken rule. The verdict describes the first one in enum rule, where causes come before their effects. */
static void add_broken(struct broken *b, const struct reading *r, struct finding f)
{
    if (b->n++ && b->first->rule <= r->rule) return;
    b->first = r;
    b->finding = f;
}

/* Whether `r` measures the model's quality, while the first violation in `cause` is that of too many unknown ids. A
 * poor quality is then only a consequence, because the model cannot score ids well that it has not learnt. */
static bool is_effect_of(const struct broken *cause, const struct reading *r)
{
    return rule_needs_model(r->rule) && cause->n && cause->first->rule == RULE_KNOWN;
}

static void explain_findings(const struct broken *b, struct verdict *v)
{
    v->rule = rule_name(b->first->rule);
    rule_explain(b->first, b->finding, v->why, sizeof v->why);
    size_t n = strlen(v->why);
    if (b->n > 1) snprintf(v->why + n, sizeof v->why - n, " (and %zu more finding%s)", b->n - 1, b->n > 2 ? "s" : "");
}

/* Returns which periods' set-aside passes can be learnt after all, now that the guard accepts the change of the data
 * for which they were set aside. Bit i stands for i periods ago. A period that also broke another rule is not
 * included. The exception is a rule that was broken in at least half of the change's periods, which counts as a side
 * effect of the change. */
static uint64_t cleared_periods(const struct baseline *base)
{
    uint64_t runs = 0, others = 0;
    for (const struct track *t = base->tracks; t < base->tracks + base->keys.n; t++) {
        bool is_broken_now = t->broken & 1;
        if (!is_broken_now || !t->direction || t->approved) continue;
        runs |= t->run < PERIOD_BITS ? (UINT64_C(1) << t->run) - 1 : UINT64_MAX;
    }
    for (const struct track *t = base->tracks; t < base->tracks + base->keys.n; t++)
        if (2 * __builtin_popcountll(t->broken & runs) < __builtin_popcountll(runs)) others |= t->broken;
    return runs & ~others;
}

/* Lists the passes that were set aside only for the change that is now accepted, so that they are
 * learnt after all. Of several passes with the same rows, only the last is learnt. */
static void list_cleared(const struct baseline *base, uint64_t checksum, struct verdict *v)
{
    const struct aside_pass *end = base->aside + base->n_aside;
    uint64_t periods = cleared_periods(base);
    for (const struct aside_pass *p = base->aside; p < end; p++) {
        uint64_t ago = base->turn - p->turn;
        bool is_last = p->checksum != checksum;
        for (const struct aside_pass *q = p + 1; q < end; q++) is_last = is_last && q->checksum != p->checksum;
        bool is_in_cleared_period = ago < PERIOD_BITS && periods >> ago & 1;
        if (is_last && is_in_cleared_period) v->cleared[v->n_cleared++] = p->pass;
    }
}

void baseline_add_aside(struct baseline *base, struct aside_pass pass)
{
    assert(base->n_aside <= BASELINE_ASIDE);
    if (base->n_aside == BASELINE_ASIDE) memmove(base->aside, base->aside + 1, --base->n_aside * sizeof pass);
    base->aside[base->n_aside++] = pass;
}

/* Adds the measurements of a pass that will be learnt to the guard's usual values. If the pass is learnt although it
 * breaks a rule, that change is permanent, so the values measured since it began replace the old usual ones. The
 * list of set-aside passes is cleared unless some rule is still broken, whose later acceptance could let them be
 * learnt. */
static void add_sound_pass(struct baseline *base, const struct readings *r, bool changed)
{
    bool has_run = false;
    for (const struct reading *own = r->v; own < r->v + r->n; own++) {
        struct track *t = find_track(base, own->rule, own->subject);
        assert(t); /* check_reading() has made the track */
        /* If all of a feature's ids were replaced at once, the share of its ids that the model knows is very low in
         * this pass. That low value is added to the usual values, instead of restarting them, so that the next such
         * replacement counts as normal. */
        if (own->replacement == REPLACED_AT_ONCE) *t = (struct track){.usual = t->usual};
        if (!t->direction)
            series_add(&t->usual, point_now(base, own));
        else if (own->rule == RULE_KNOWN || rule_needs_model(own->rule))
            *t = (struct track){0}; /* forgets the usual values: this measurement recovers as the model learns */
        else
            *t = (struct track){.usual = t->changed};
        has_run |= t->run > 0;
    }
    if (!has_run || changed) base->n_aside = 0;
}

enum status baseline_judge(struct baseline *base, uint64_t pass, const struct readings *r, size_t patience,
                           struct verdict *out, struct error *err)
{
    struct broken fresh = {0}, lasting = {0}, suspect = {0};
    struct repairs repairs = {0};
    for (size_t i = 0; i < r->n; i++) {
        const struct reading *own = &r->v[i];
        struct track *t;
        struct finding f;
        TRY(check_reading(base, r, i, &t, &f, err));
        f = excuse_explained(t, own, continue_run(t, own, f, &repairs));
        excuse_repair(base, own, t);
        note_finding(t, own->rule, f, point_now(base, own));
        if (f.is_suspect) add_broken(&suspect, own, f);
        bool lasts = is_lasting(t, own, patience) || is_effect_of(&lasting, own);
        if (f.direction) add_broken(lasts ? &lasting : &fresh, own, f);
    }
    /* A rule that is newly broken sets the pass aside. If every broken rule has been broken for long enough, the
     * data has really changed, and the pass is learnt. A finding that is only suspect is reported, and changes
     * nothing. */
    *out = (struct verdict){.aside = fresh.n > 0, .changed = lasting.n && !fresh.n};
    const struct broken *worst = &suspect;
    if (lasting.n) worst = &lasting;
    if (fresh.n) worst = &fresh;
    if (worst->n) explain_findings(worst, out);
    if (out->changed) list_cleared(base, r->checksum, out);
    if (out->aside)
        baseline_add_aside(base, (struct aside_pass){pass, base->turn, r->checksum});
    else
        add_sound_pass(base, r, out->changed);
    return ST_OK;
}

enum status baseline_approve(struct baseline *base, const struct readings *r, struct error *err)
{
    for (size_t i = 0; i < r->n; i++) {
        struct track *t;
        struct finding f;
        TRY(check_reading(base, r, i, &t, &f, err));
        if (f.direction) t->approved = f.direction;
    }
    return ST_OK;
}

/* ---- storing ---- */

void baseline_pack(const struct baseline *base, struct buffer *out)
{
    pack_u64(out, base->turn);
    pack_u64(out, base->n_aside);
    pack(out, base->aside, base->n_aside * sizeof *base->aside);
    pack_u64(out, base->keys.n);
    pack(out, base->keys.keys, base->keys.n * sizeof *base->keys.keys);
    pack(out, base->tracks, base->keys.n * sizeof *base->tracks);
}

enum status baseline_unpack(struct baseline *base, struct unpacker *u, struct error *err)
{
    base->turn = unpack_u64(u);
    uint64_t n = unpack_u64(u);
    const struct aside_pass *passes = unpack(u, n, sizeof *passes);
    for (size_t i = 0; passes && i < n; i++) baseline_add_aside(base, passes[i]);
    return baseline_unpack_tracks(base, u, err);
}

enum status baseline_unpack_tracks(struct baseline *base, struct unpacker *u, struct error *err)
{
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
