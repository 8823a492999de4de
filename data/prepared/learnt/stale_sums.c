#include "data/prepared/learnt/stale_sums.h"

#include <string.h>

#include "common/base/containers/sets.h"

#define WHAT "the checksums of the learnt rows"

struct search {
    const struct tally *tally;
    const struct learnt_slots *record;
    size_t width;
    /* Checksums and counts (enum slot_list) of the present data, for the one time span or file being examined.
     * `offered` covers all its rows that pass `where`. `listed` covers only those from files that an earlier run has
     * learnt. */
    uint64_t *offered, *listed;
    /* The checksums of the files without times: those that were learnt, and today's. */
    struct key_set recorded_files, present_files;
    size_t next_file;
    uint64_t n_stale_rows;
};

/* Adds up today's checksums and counts of one time span or file, into s->offered and s->listed. Its entries in
 * s->tally begin at index i. Returns the index after its last. */
static size_t sum_place(struct search *s, size_t i)
{
    const size_t length = SLOT_LISTS * s->width;
    const uint64_t place = tally_at(s->tally, i)->place;
    memset(s->offered, 0, length * sizeof *s->offered);
    memset(s->listed, 0, length * sizeof *s->listed);
    for (; i < tally_count(s->tally) && tally_at(s->tally, i)->place == place; i++) {
        const struct tally_entry *e = tally_at(s->tally, i);
        for (size_t k = 0; k < length; k++) {
            if (e->kind & TALLY_OFFERED) s->offered[k] += e->sums[k];
            if (e->kind & TALLY_LISTED) s->listed[k] += e->sums[k];
        }
    }
    return i;
}

static bool has_same_counts(const struct search *s, const struct learnt_slot *slot, const uint64_t *now, size_t k)
{
    const uint64_t *then = slot->sums + s->width;
    const size_t labelled = SLOT_LABELLED * s->width + k;
    const size_t positive = SLOT_POSITIVE * s->width + k;
    return now[labelled] && now[labelled] == then[labelled] && now[positive] == then[positive];
}

/* Finds the present rows that correspond to `slot`, a learnt time span or file, by comparing only their counts with
 * the recorded ones. It tries all rows that pass `where`, and then only those in learnt files. Returns the checksums
 * and counts of the set that matches, or NULL. */
static const uint64_t *find_old_rows(const struct search *s, const struct learnt_slot *slot)
{
    if (has_same_counts(s, slot, s->offered, 0)) return s->offered;
    return has_same_counts(s, slot, s->listed, 0) ? s->listed : NULL;
}

static void visit_slot(struct search *s, struct learnt_slot *slot)
{
    uint64_t *recorded = slot->sums + s->width;
    const uint64_t *old = find_old_rows(s, slot);
    if (s->offered[0] == recorded[0]) return;
    if (s->listed[0] && (s->listed[0] == recorded[0] || s->listed[0] == slot->sums[0])) return;
    if (old) s->n_stale_rows += old[SLOT_LABELLED * s->width];
    for (size_t k = 0; k < s->width; k++) {
        /* The sketch is a summary of the rows from which the number of changed rows is estimated. The recorded one
         * was made from the old features, and would show every row as changed, so it is replaced by the present one.
         * In this run, only the counts can reveal changes. */
        const size_t sketch = SLOT_SKETCH * s->width + k;
        recorded[sketch] = (old ? old : s->offered)[sketch];
        if (!old || !has_same_counts(s, slot, old, k)) continue;
        if (slot->sums[k] == recorded[k])
            slot->sums[k] = old[k];
        else if (slot->sums[k] && s->listed[k]) /* the earlier run trained on only a part, and validated on the rest */
            slot->sums[k] = s->listed[k];
        recorded[k] = old[k];
    }
}

/* Finds the record of the learnt file that corresponds to the current file, or NULL. Checksums cannot tell, since a
 * feature has changed. Among the learnt files with as many rows, it takes the one whose label counts match for the
 * most tasks. Files mostly keep their order, so the search begins after the last result. */
static struct learnt_slot *find_slot_of_file(struct search *s)
{
    const size_t n = slots_count(s->record, &s->record->files), first = s->next_file;
    struct learnt_slot *best = NULL;
    size_t most = 0;
    for (size_t i = first; i < first + n && most + 1 < s->width; i++) {
        struct learnt_slot *slot = slots_at(s->record, &s->record->files, i % n);
        const uint64_t *old = find_old_rows(s, slot);
        if (!old || key_set_find(&s->present_files, slot->sums[s->width]) != SET_NONE) continue;
        size_t n_tasks = 0;
        for (size_t k = 1; k < s->width; k++) n_tasks += has_same_counts(s, slot, old, k);
        if (n_tasks <= most) continue;
        most = n_tasks;
        best = slot;
        s->next_file = i % n + 1;
    }
    return best;
}

static bool add_both(struct key_set *sums, uint64_t a, uint64_t b)
{
    return key_set_add(sums, a) != SET_NONE && key_set_add(sums, b) != SET_NONE;
}

/* Collects the checksums of the learnt files without times, and of today's, in two sets. False if memory is short. */
static bool index_files(struct search *s)
{
    for (size_t i = 0; i < slots_count(s->record, &s->record->files); i++) {
        const struct learnt_slot *slot = slots_at(s->record, &s->record->files, i);
        if (!add_both(&s->recorded_files, slot->sums[0], slot->sums[s->width])) return false;
    }
    for (size_t i = 0; s->record->files.n && i < tally_count(s->tally);) {
        i = sum_place(s, i);
        if (!add_both(&s->present_files, s->offered[0], s->listed[0])) return false;
    }
    return true;
}

static struct learnt_slot *find_slot(struct search *s, size_t place)
{
    if (!s->offered[0]) return NULL;
    if (place < tally_place_of_file(s->tally, 0))
        return place % 2 ? slots_at(s->record, &s->record->timed, place / 2) : NULL;
    const bool is_stale = s->listed[0] && key_set_find(&s->recorded_files, s->offered[0]) == SET_NONE &&
                          key_set_find(&s->recorded_files, s->listed[0]) == SET_NONE;
    return is_stale ? find_slot_of_file(s) : NULL;
}

static enum status visit_slots(struct search *s, struct error *err)
{
    s->width = slots_width(s->record);
    const size_t bytes = SLOT_LISTS * s->width * sizeof(uint64_t);
    s->offered = mem_alloc(bytes);
    s->listed = mem_alloc(bytes);
    const bool has_memory = s->offered && s->listed && index_files(s);
    for (size_t i = 0; has_memory && i < tally_count(s->tally);) {
        const size_t place = tally_at(s->tally, i)->place;
        i = sum_place(s, i);
        struct learnt_slot *slot = find_slot(s, place);
        if (slot) visit_slot(s, slot);
    }
    mem_free(s->offered);
    mem_free(s->listed);
    key_set_close(&s->recorded_files);
    key_set_close(&s->present_files);
    return has_memory ? ST_OK : mem_error(err, WHAT, bytes);
}

enum status stale_sums_replace(const struct tally *t, struct learnt_slots *record, uint64_t *n_stale, struct error *err)
{
    struct search s = {.tally = t, .record = record};
    TRY(visit_slots(&s, err));
    *n_stale = s.n_stale_rows;
    return ST_OK;
}
