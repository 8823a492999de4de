#include "data/upgrade/learnt_weights.h"

#include "common/base/hash.h"
#include "data/prepared/dataset_impl.h"
#include "data/prepared/learnt/row_selection.h"

#define WHAT "the checksums of weighted labels"

/* The checksum and the counts (enum slot_list) of one task's labels in some rows, in the old way and in today's. */
struct both_sums {
    uint64_t old[SLOT_LISTS], now[SLOT_LISTS];
};

/* The entries [first, end) of a tally. Both tallies have the same rows in such a range, if it ends with a time span,
 * a file or a chunk. */
struct entries {
    size_t first, end;
};

struct conversion {
    const struct tally *old, *now;
    struct learnt_slots *record;
    size_t task;
    struct key_set old_sums;
    struct buffer sums; /* a struct both_sums for each of `old_sums` */
    bool is_old, is_recounted;
};

bool upgrade_weights_may_matter(const struct dataset *d, const struct learnt_verdict *v)
{
    return d->spec.schema->plan->row_weights && (v->n_again || v->n_corrected || v->n_unlabelled);
}

/* ---- today's rows ---- */

static size_t chunk_at(const struct tally *t, size_t i)
{
    return t->chunk_level ? tally_chunk_of(t, (uint64_t)tally_at(t, i)->first) : 0;
}

/* Returns the entries from `first` to the end of its time span or file, or else of its chunk. */
static struct entries entries_from(const struct tally *t, size_t first, bool is_chunk)
{
    size_t end = first;
    while (end < tally_count(t) && tally_at(t, end)->place == tally_at(t, first)->place &&
           (!is_chunk || chunk_at(t, end) == chunk_at(t, first)))
        end++;
    return (struct entries){first, end};
}

/* Adds up one checksum or count of the rows that have one of the TALLY_ flags `kinds`. */
static uint64_t sum_of(const struct tally *t, struct entries range, uint64_t kinds, size_t index)
{
    uint64_t sum = 0;
    for (size_t i = range.first; i < range.end; i++)
        if (tally_at(t, i)->kind & kinds) sum += tally_at(t, i)->sums[index];
    return sum;
}

static struct both_sums sum_both(const struct conversion *c, struct entries range, uint64_t kinds)
{
    struct both_sums s;
    for (size_t list = 0; list < SLOT_LISTS; list++) {
        const size_t index = list * slots_width(c->record) + 1 + c->task;
        s.old[list] = sum_of(c->old, range, kinds, index);
        s.now[list] = sum_of(c->now, range, kinds, index);
    }
    return s;
}

/* Makes a set of rows known by its old checksum, also as a frozen task or one with unusable labels has recorded it. */
static void index_sums(struct conversion *c, struct both_sums sums)
{
    const uint64_t factors[] = {1, FROZEN_FACTOR, UNUSABLE_FACTOR};
    for (size_t i = 0; sums.old[SLOT_SUMS] && i < sizeof factors / sizeof *factors; i++) {
        struct both_sums marked = sums;
        marked.old[SLOT_SUMS] *= factors[i];
        marked.now[SLOT_SUMS] *= factors[i];
        const size_t n = c->old_sums.n;
        const uint32_t code = key_set_add(&c->old_sums, marked.old[SLOT_SUMS]);
        c->sums.failed |= code == SET_NONE;
        if (code == n) pack(&c->sums, &marked, sizeof marked);
    }
}

/* Indexes each subset of rows that a run may have recorded (enum row_set). */
static void index_rows(struct conversion *c, bool by_chunk)
{
    static const uint64_t KINDS[] = {TALLY_OFFERED, TALLY_SELECTED, TALLY_LISTED, TALLY_LISTED | TALLY_OFFERED,
                                     TALLY_LISTED | TALLY_SELECTED};
    for (struct entries range = {0}; range.end < tally_count(c->now);) {
        range = entries_from(c->now, range.end, by_chunk);
        for (size_t i = 0; i < sizeof KINDS / sizeof *KINDS; i++) index_sums(c, sum_both(c, range, KINDS[i]));
    }
}

static const struct both_sums *find_sums(const struct conversion *c, uint64_t recorded)
{
    const uint32_t code = recorded ? key_set_find(&c->old_sums, recorded) : SET_NONE;
    return code == SET_NONE ? NULL : (const struct both_sums *)(void *)c->sums.text + code;
}

/* ---- the record ---- */

/* Moves a slot's counts and sketch by the difference between the two ways. They then differ from those of today's rows
 * by as much as they did in the old way. A slot without counts keeps none. */
static void move_counts(struct conversion *c, const struct both_sums *by, struct learnt_slot *slot)
{
    const size_t width = slots_width(c->record);
    uint64_t *offered = slot->sums + width + 1 + c->task;
    c->is_recounted |= by->old[SLOT_LABELLED] != by->now[SLOT_LABELLED];
    if (!offered[SLOT_LABELLED * width]) return;
    offered[SLOT_SKETCH * width] += by->now[SLOT_SKETCH] - by->old[SLOT_SKETCH];
    for (size_t list = SLOT_LABELLED; list <= SLOT_POSITIVE; list++) {
        const uint64_t n_masked = by->old[list] - by->now[list];
        offered[list * width] -= n_masked < offered[list * width] ? n_masked : offered[list * width];
    }
}

static void convert_slots(struct conversion *c, const struct buffer *list)
{
    for (size_t i = 0; i < slots_count(c->record, list); i++) {
        struct learnt_slot *slot = slots_at(c->record, list, i);
        uint64_t *trained = slot->sums + 1 + c->task, *offered = trained + slots_width(c->record);
        const struct both_sums *of_trained = find_sums(c, *trained), *of_offered = find_sums(c, *offered);
        if (of_trained) *trained = of_trained->now[SLOT_SUMS];
        if (!of_offered) continue;
        c->is_old = true;
        *offered = of_offered->now[SLOT_SUMS];
        if (!*offered) *trained = 0;
        move_counts(c, of_offered, slot);
    }
}

/* A time span with a corrected label or a late row matches in neither way. Its counts and its sketch are converted
 * all the same, or all its labels would seem to have changed. */
static void convert_changed_spans(struct conversion *c)
{
    const size_t width = slots_width(c->record);
    for (struct entries range = {0}; range.end < tally_count(c->now);) {
        range = entries_from(c->now, range.end, false);
        const size_t place = tally_at(c->now, range.first)->place;
        if (place % 2 == 0 || place >= tally_place_of_file(c->now, 0)) continue;
        struct learnt_slot *slot = slots_at(c->record, &c->record->timed, place / 2);
        const bool are_listed = sum_of(c->now, range, TALLY_LISTED, 0) == slot->sums[width];
        const struct both_sums sums = sum_both(c, range, are_listed ? TALLY_LISTED : TALLY_OFFERED);
        if (slot->sums[width + 1 + c->task] != sums.now[SLOT_SUMS]) move_counts(c, &sums, slot);
    }
}

static enum status convert_task(struct conversion *c, struct error *err)
{
    index_rows(c, false);
    if (c->now->chunk_level) index_rows(c, true);
    TRY(packed_status(&c->sums, WHAT, err));
    convert_slots(c, &c->record->timed);
    convert_slots(c, &c->record->files);
    convert_slots(c, &c->record->chunks);
    if (c->is_old) convert_changed_spans(c);
    return ST_OK;
}

enum status upgrade_weighted_sums(const struct dataset *d, const struct tally *now, struct learnt_slots *record,
                                  uint64_t *recounted, struct error *err)
{
    struct tally old = *now;
    old.hashes_weights = true;
    old.entries = old.chunks = (struct buffer){0};
    enum status st = tally_take(d, &old, err);
    if (st == ST_OK && tally_count(&old) != tally_count(now))
        st = error_set(err, ST_DATA, "the training files have changed while they were read");
    for (size_t k = 0; st == ST_OK && k + 1 < slots_width(record); k++) {
        struct conversion c = {.old = &old, .now = now, .record = record, .task = k};
        if (d->spec.schema->plan->tasks[k].weight.expr) st = convert_task(&c, err);
        if (c.is_recounted) *recounted |= learnt_task_bit(k);
        key_set_close(&c.old_sums);
        buffer_close(&c.sums);
    }
    tally_release(&old);
    return team_agree(d->spec.team, st, err);
}
