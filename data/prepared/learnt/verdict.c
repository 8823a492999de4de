/* Rows are skipped only if their sums equal recorded ones. The list of learnt files merely proposes which
 * rows to compare. */
#include "data/prepared/learnt/verdict.h"

#include <math.h>

#include "common/base/hash.h"
#include "common/math/divergence.h"
#include "data/prepared/dataset_impl.h"
#include "data/prepared/learnt/record.h"

#define WHAT "the comparison of learnt periods"

/* Of a day, or of a shorter record. The days of KuaiRand overlap by up to two hours. */
static const double SEAM_SHARE = 1.0 / 8;

/* The sums of a frozen task are stored times this odd number, so they still add up. They hold only for
 * runs that freeze the task too, which would otherwise repeat all its rows every night. */
static const uint64_t FROZEN_FACTOR = UINT64_C(0x9e3779b97f4a7c15);

enum row_set { OFFERED, TRAINING, LISTED, LISTED_OR_TRAINING, N_SETS };

/* Today's rows of one slot. */
struct group {
    size_t place;
    double first, last;
    uint64_t *sums[N_SETS], n_rows[N_SETS];
    uint64_t n_offered;             /* with the negative rows that training drops */
    const struct learnt_slot *slot; /* in the record, or NULL */
    uint8_t skipped;                /* the kind of rows that are learnt, or 0 */
};

struct judge {
    const struct tally *tally;
    const struct learnt_slots *record;
    size_t width, n_slots; /* of time */
    uint8_t training;      /* the kind of those rows */
    double fraction;       /* as in a slot */
    uint64_t tasks, frozen_tasks;
    size_t seam; /* see find_seam() */
    struct group *groups;
    size_t n_groups, n_timed; /* those of files come last */
    bool *is_replaced;        /* by slot of a file */
    struct learnt_verdict *out;
    struct arena arena;
};

static void add_entry(const struct judge *j, const struct tally_entry *e, struct group *g)
{
    const unsigned kinds[N_SETS] = {TALLY_OFFERED, j->training, TALLY_LISTED,
                                    TALLY_LISTED | j->training};
    if (e->kind & TALLY_OFFERED) g->n_offered += e->n_all;
    g->last = fmax(g->last, e->last);
    for (size_t set = 0; set < N_SETS; set++) {
        if (!(e->kind & kinds[set])) continue;
        g->n_rows[set] += e->n_rows;
        for (size_t k = 0; k < TALLY_LISTS * j->width; k++) g->sums[set][k] += e->sums[k];
    }
}

/* Only slots with offered rows get a group. */
static enum status make_groups(struct judge *j, struct error *err)
{
    const struct tally *t = j->tally;
    const size_t n = tally_count(t), length = TALLY_LISTS * j->width;
    uint64_t *sums = arena_take(&j->arena, (n + 1) * N_SETS, length * sizeof *sums);
    ARENA_ARRAY(&j->arena, j->groups, n + 1);
    TRY(arena_status(&j->arena, WHAT, err));
    for (size_t i = 0; i < n;) {
        const struct tally_entry *e = tally_at(t, i);
        struct group g = {.place = e->place, .first = e->first, .last = e->last};
        for (size_t set = 0; set < N_SETS; set++, sums += length) g.sums[set] = sums;
        while (i < n && tally_at(t, i)->place == e->place &&
               tally_cell(t, tally_at(t, i)) == tally_cell(t, e))
            add_entry(j, tally_at(t, i++), &g);
        if (!g.sums[OFFERED][0]) continue;
        j->groups[j->n_groups++] = g;
        j->n_timed += g.place < tally_place_of_file(t, 0);
    }
    return ST_OK;
}

/* ---- one slot ---- */

static bool is_of_tasks(size_t k, uint64_t tasks)
{
    return k && tasks & learnt_task_bit(k - 1);
}

/* Whether sum k takes part in this verdict. */
static bool counts(const struct judge *j, size_t k)
{
    return !k || is_of_tasks(k, j->tasks);
}

/* A task without labels in these rows has nothing to learn from them. */
static bool covers(const struct judge *j, size_t k, uint64_t then, uint64_t now)
{
    if (!now || now == then) return true;
    return is_of_tasks(k, j->frozen_tasks) && now * FROZEN_FACTOR == then;
}

static bool offers_the_same(const struct judge *j, const struct group *g)
{
    for (size_t k = 0; g->slot && k < j->width; k++)
        if (counts(j, k) &&
            !covers(j, k, g->slot->sums[j->width + k], g->sums[OFFERED][k]))
            return false;
    return g->slot != NULL;
}

/* The kind of the group's rows that sum k of its slot proves to be learnt, or 0. Tasks may have learnt
 * different rows of a slot, as when one was added on a night with validation. */
static uint8_t proven_by(const struct judge *j, const struct group *g, size_t k)
{
    const struct learnt_slot *s = g->slot;
    if (!s) return 0;
    if (covers(j, k, s->sums[k], g->sums[TRAINING][k]) ||
        covers(j, k, s->sums[k], g->sums[OFFERED][k]))
        return TALLY_OFFERED;
    if (g->sums[LISTED][0] && covers(j, k, s->sums[k], g->sums[LISTED][k]))
        return g->sums[LISTED][k] == g->sums[LISTED_OR_TRAINING][k] ? TALLY_OFFERED
                                                                    : TALLY_LISTED;
    /* A rewritten file draws other validation rows. The share that was held out stays unlearnt. */
    const bool splits_alike = j->fraction > 0 && j->fraction == s->fraction;
    return splits_alike && covers(j, k, s->sums[j->width + k], g->sums[OFFERED][k])
               ? TALLY_OFFERED
               : 0;
}

static uint8_t find_learnt(const struct judge *j, const struct group *g)
{
    uint8_t kind = TALLY_OFFERED;
    for (size_t k = 0; kind && k < j->width; k++)
        if (counts(j, k) && proven_by(j, g, k) != TALLY_OFFERED)
            kind = proven_by(j, g, k);
    return kind;
}

/* ---- periods of time ---- */

static const struct learnt_slot *timed_slot(const struct judge *j, size_t i)
{
    return slots_at(j->record, &j->record->timed, i);
}

/* The recorded period that has the place, or NaN. */
static double period_of(const struct judge *j, size_t place)
{
    if (!place || place == 2 * j->n_slots) return NAN;
    const double period = timed_slot(j, place / 2)->period;
    return period == timed_slot(j, (place - 1) / 2)->period ? period : (double)NAN;
}

static bool has_other_rows(const struct judge *j, const struct group *g)
{
    return !g->slot || g->sums[OFFERED][0] != g->slot->sums[j->width];
}

/* Deliveries often overlap a little in time. If later rows follow, those that join the record's last
 * hours are the start of the new period, and no late rows of the old one. This finds their first place. */
static size_t find_seam(const struct judge *j)
{
    const size_t end = 2 * j->n_slots;
    if (j->n_slots < 2 || !j->n_timed || j->groups[j->n_timed - 1].place != end)
        return end;
    const double last = timed_slot(j, j->n_slots - 1)->last;
    const double from = last - fmin(last - timed_slot(j, 0)->first, 86400) * SEAM_SHARE;
    if (timed_slot(j, j->n_slots - 2)->first < from) return end; /* the times are dates */
    const struct group *g = j->groups;
    while (g->first < from || !has_other_rows(j, g)) g++;
    return g->place;
}

static bool is_shortened(const struct group *g)
{
    return g->slot && g->n_offered < g->slot->n_offered;
}

/* A slot that a rolling export or a deletion has shortened says nothing about its period. */
static bool changes_period(const struct judge *j, const struct group *g)
{
    if (g->skipped == TALLY_OFFERED || offers_the_same(j, g)) return false;
    if (is_shortened(g)) return false;
    return g->place < j->seam || !has_other_rows(j, g);
}

static void judge_times(struct judge *j)
{
    for (struct group *g = j->groups; g < j->groups + j->n_timed; g++)
        if (g->place % 2) g->slot = timed_slot(j, g->place / 2);
    j->seam = find_seam(j);
    for (struct group *g = j->groups; g < j->groups + j->n_timed; g++) {
        g->skipped = find_learnt(j, g);
        /* Late rows are not learnt alone. */
        if (g->skipped == TALLY_LISTED && g->place < j->seam && !offers_the_same(j, g))
            g->skipped = 0;
    }
    for (size_t first = 0, end; first < j->n_timed; first = end) {
        const double period = period_of(j, j->groups[first].place);
        bool is_changed = changes_period(j, &j->groups[first]);
        for (end = first + 1;
             end < j->n_timed && period_of(j, j->groups[end].place) == period; end++)
            is_changed |= changes_period(j, &j->groups[end]);
        for (size_t i = first; is_changed && i < end; i++) j->groups[i].skipped = 0;
    }
}

/* ---- files ---- */

/* A file is found by the sum of its rows. Slot i has the links 2i + 1 and 2i + 2, for its learnt and its
 * offered rows, and 0 ends the list of a sum. */
struct file_index {
    struct key_set sums;
    uint32_t *first, *next;
};

/* Without times, late conversions look like new traffic. They show in the odds of a positive label, which
 * then differ from those of the file's learnt rows by a large factor, and by more than chance. */
static bool adds_biased_rows(const struct judge *j, const struct group *g, size_t k)
{
    static const double LEAST_FACTOR = 2, LEAST_EVIDENCE = 14;
    const uint64_t *old = g->sums[LISTED] + k, *all = g->sums[LISTED_OR_TRAINING] + k;
    const size_t labelled = TALLY_LABELLED * j->width,
                 positive = TALLY_POSITIVE * j->width;
    const double n_old = (double)old[labelled],
                 n_new = (double)(all[labelled] - old[labelled]);
    const double then = ((double)old[positive] + 0.5) / (n_old + 1);
    const double now = ((double)(all[positive] - old[positive]) + 0.5) / (n_new + 1);
    const double factor = now * (1 - then) / (then * (1 - now));
    return fmax(factor, 1 / factor) >= LEAST_FACTOR &&
           fmin(n_old, n_new) * share_divergence(now, then) >= LEAST_EVIDENCE;
}

static void judge_file(struct judge *j, const struct file_index *index, struct group *g)
{
    for (size_t set = 0; set <= LISTED; set++) {
        const uint32_t key = key_set_find(&index->sums, g->sums[set][0]);
        if (key == SET_NONE || !g->sums[set][0]) continue;
        for (uint32_t link = index->first[key]; link; link = index->next[link]) {
            j->is_replaced[(link - 1) / 2] = true;
            if (g->skipped) continue;
            g->slot = slots_at(j->record, &j->record->files, (link - 1) / 2);
            g->skipped = find_learnt(j, g);
        }
    }
    for (size_t k = 1; g->skipped == TALLY_LISTED && k < j->width; k++)
        if (counts(j, k) && adds_biased_rows(j, g, k)) g->skipped = 0;
}

static enum status judge_files(struct judge *j, struct error *err)
{
    const struct learnt_slots *p = j->record;
    const size_t n = slots_count(p, &p->files);
    struct file_index index = {0};
    ARENA_ARRAY(&j->arena, j->is_replaced, n + 1);
    ARENA_ARRAY(&j->arena, index.first, 2 * n + 1);
    ARENA_ARRAY(&j->arena, index.next, 2 * n + 1);
    TRY(arena_status(&j->arena, WHAT, err));
    uint32_t key = 0;
    for (uint32_t i = 0; i < 2 * n; i++) {
        key = key_set_add(&index.sums,
                          slots_at(p, &p->files, i / 2)->sums[i % 2 * j->width]);
        if (key == SET_NONE) break;
        index.next[i + 1] = index.first[key];
        index.first[key] = i + 1;
    }
    for (size_t i = j->n_timed; i < j->n_groups; i++)
        judge_file(j, &index, &j->groups[i]);
    key_set_close(&index.sums);
    return key == SET_NONE ? mem_error(err, WHAT, p->files.n) : ST_OK;
}

/* ---- the result ---- */

static void count_group(const struct judge *j, const struct group *g)
{
    struct learnt_verdict *v = j->out;
    const uint64_t n = g->n_rows[TRAINING];
    v->skipped[g->place] = g->skipped;
    if (g->skipped) v->hash = hash_pair(v->hash, 8 * g->place + g->skipped);
    v->n_rows += n;
    if (g->skipped == TALLY_OFFERED) v->n_skipped += n;
    if (g->skipped == TALLY_LISTED)
        v->n_skipped += n + g->n_rows[LISTED] - g->n_rows[LISTED_OR_TRAINING];
    if (!g->skipped && g->slot && g->slot->sums[0]) v->n_again += n;
    const bool is_at_end =
        j->n_timed && (g == j->groups || g + 1 == j->groups + j->n_timed);
    if (!g->skipped && is_at_end && is_shortened(g))
        v->n_cut += n;
    else
        v->has_news |= !offers_the_same(j, g);
}

/* FROZEN_FACTOR if the task has had some of the group's rows only while it was frozen, and else 1. */
static uint64_t factor_of(const struct judge *j, const struct group *g, size_t k)
{
    struct judge thawed = *j;
    thawed.frozen_tasks = 0;
    const uint8_t proven = proven_by(&thawed, g, k);
    if (proven == TALLY_OFFERED) return 1;
    const bool was_frozen = proven != proven_by(j, g, k);
    return was_frozen || is_of_tasks(k, j->tally->frozen_throughout) ? FROZEN_FACTOR : 1;
}

/* A sum that covers today's training rows stays, since it may cover more. */
static void write_slot(const struct judge *j, const struct group *g, double period,
                       struct buffer *out)
{
    const struct learnt_slot *old = g->slot;
    const struct learnt_slot head = {old ? old->first : g->first,
                                     old ? old->last : g->last, period, j->fraction,
                                     g->n_offered};
    pack(out, &head, sizeof head);
    for (size_t k = 0; k < j->width; k++) {
        const uint8_t proven = proven_by(j, g, k);
        const uint64_t now = g->sums[proven ? LISTED_OR_TRAINING : TRAINING][k];
        pack_u64(out, old && proven == TALLY_OFFERED ? old->sums[k]
                                                     : now * factor_of(j, g, k));
    }
    for (size_t k = 0; k < j->width; k++)
        pack_u64(out, g->sums[OFFERED][k] * factor_of(j, g, k));
}

static void write_times(const struct judge *j, struct learnt_slots *after)
{
    const struct group *g = j->groups, *end = g + j->n_timed;
    double own = NAN; /* the period that this run has begun last */
    for (size_t place = 0; place <= 2 * j->n_slots; place++) {
        const double recorded = place < j->seam ? period_of(j, place) : (double)NAN;
        if (!isnan(recorded)) own = NAN;
        if (place % 2 && (g == end || g->place != place)) {
            struct learnt_slot absent = *timed_slot(j, place / 2);
            if (!isnan(own)) absent.period = own;
            pack(&after->timed, &absent, sizeof absent);
            pack(&after->timed, timed_slot(j, place / 2)->sums,
                 2 * j->width * sizeof(uint64_t));
        }
        for (; g < end && g->place == place; g++) {
            if (isnan(recorded) && slots_cell(own, SLOTS_LEVEL_OF_DAYS) !=
                                       slots_cell(g->first, SLOTS_LEVEL_OF_DAYS))
                own = g->first;
            write_slot(j, g, isnan(recorded) ? own : recorded, &after->timed);
        }
    }
}

/* The oldest files are forgotten, but none of today's. */
static void write_files(const struct judge *j, struct learnt_slots *after)
{
    const struct learnt_slots *p = j->record;
    const size_t n = slots_count(p, &p->files);
    size_t first = n;
    for (size_t kept = j->n_groups - j->n_timed; first && kept < LEARNT_MOST_FILES;)
        kept += !j->is_replaced[--first];
    for (size_t i = first; i < n; i++)
        if (!j->is_replaced[i])
            pack(&after->files, slots_at(p, &p->files, i), slots_stride(p));
    for (size_t i = j->n_timed; i < j->n_groups; i++)
        write_slot(j, &j->groups[i], 0, &after->files);
}

static enum status judge_all(struct judge *j, struct error *err)
{
    struct learnt_slots *after = &j->out->after;
    TRY(make_groups(j, err));
    judge_times(j);
    TRY(judge_files(j, err));
    for (size_t i = 0; i < j->n_groups; i++) count_group(j, &j->groups[i]);
    pack(&after->tasks, j->record->tasks.text, j->record->tasks.n);
    write_times(j, after);
    write_files(j, after);
    TRY(slots_status(after, err));
    slots_compact(after);
    return ST_OK;
}

enum status learnt_verdict_make(const struct dataset *d, const struct tally *t,
                                bool is_unsplit, uint64_t tasks,
                                struct learnt_verdict *out, struct error *err)
{
    const struct learnt_split split =
        learnt_split_of(d->spec.schema->settings, d->spec.source);
    const size_t n_places = tally_place_of_file(t, d->inputs.n_files);
    struct judge j = {.tally = t,
                      .record = t->record,
                      .width = slots_width(t->record),
                      .n_slots = slots_count(t->record, &t->record->timed),
                      .training = is_unsplit ? TALLY_OFFERED : TALLY_SELECTED,
                      .fraction =
                          is_unsplit || *split.valid_by ? 0 : split.valid_fraction,
                      .tasks = tasks,
                      .frozen_tasks = t->frozen_at_first,
                      .out = out};
    *out = (struct learnt_verdict){.skipped = mem_zeroed(n_places, 1)};
    enum status st = out->skipped ? judge_all(&j, err) : mem_error(err, WHAT, n_places);
    arena_close(&j.arena);
    return st;
}

void learnt_verdict_close(struct learnt_verdict *v)
{
    mem_free(v->skipped);
    slots_close(&v->after);
    *v = (struct learnt_verdict){0};
}
