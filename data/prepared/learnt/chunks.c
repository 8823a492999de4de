/* Recognises the rows that earlier runs have learnt, in files without times. Such files are cut into chunks of rows
 * at boundaries that depend on the contents: on a hash of the preceding rows (slots.h). Today's chunks are matched
 * with the learnt ones by those hashes. */
#include "common/base/hash.h"
#include "data/prepared/learnt/row_selection.h"

#define WHAT "the chunks of learnt files"

struct alignment {
    const struct row_selection *judge;
    size_t n_slots;
    struct key_set anchors; /* the hash at the starting boundary of each learnt chunk of rows */
    bool *is_taken;         /* for each learnt chunk of rows: it is matched already, so cannot match again */
    size_t next;            /* the recorded chunk after the one that was matched last */
};

static const struct learnt_slot *slot_at(const struct alignment *a, size_t i)
{
    return slots_at(a->judge->record, &a->judge->record->chunks, i);
}

static void take(struct alignment *a, size_t i, struct group *g)
{
    a->is_taken[i] = true;
    g->slot = slot_at(a, i);
}

/* Finds a learnt chunk of rows that begins at the same hash as today's chunk `g` and is not matched yet, and matches
 * the two. Returns its index, or a->n_slots if there is none. */
static size_t find_slot(struct alignment *a, struct group *g)
{
    if (key_set_find(&a->anchors, hash_mix((uint64_t)g->first)) == SET_NONE) return a->n_slots;
    for (size_t step = 0; step < a->n_slots; step++) {
        const size_t i = (a->next + step) % a->n_slots;
        if (a->is_taken[i] || slot_at(a, i)->first != g->first) continue;
        take(a, i, g);
        a->next = i + 1;
        return i;
    }
    return a->n_slots;
}

/* Assigns each chunk of a file's rows to the period under which an earlier run has learnt it. A period is the unit,
 * such as a day or a file, that a hot start learns again as a whole. Changed chunks at the file's beginning and end
 * get no period and stay new, because an exported log may grow at either end. */
static void set_periods(const struct row_selection *j, struct group *first, struct group *end)
{
    while (first < end && selection_has_other_rows(j, first)) first++;
    while (first < end && selection_has_other_rows(j, end - 1)) end--;
    for (struct group *g = first; g < end; g++) {
        g->period = g->slot ? g->slot->period : g[-1].period;
        g->is_fresh = false;
    }
}

/* Matches one file's chunks of rows with those that earlier runs have learnt, by the hash at which each begins. The
 * file's first chunk has no such hash. It is matched with the learnt chunk that precedes the match of the second. */
static void align_file(struct alignment *a, struct group *first, struct group *end)
{
    struct group *last_matched = NULL;
    for (struct group *g = first; g < end; g++) {
        const size_t i = g->first != 0 ? find_slot(a, g) : a->n_slots;
        if (g->slot) last_matched = g;
        if (g == first + 1 && !first->slot && i && i < a->n_slots && !a->is_taken[i - 1]) take(a, i - 1, first);
    }
    if (last_matched) last_matched->ends_file = true;
    set_periods(a->judge, first, end);
}

static void align_files(struct alignment *a, bool are_known)
{
    struct group *all_end = a->judge->chunks + a->judge->n_chunks;
    for (struct group *first = a->judge->chunks, *end = first; first < all_end; first = end) {
        while (end < all_end && end->file == first->file) end++;
        if ((first->file->slot != NULL) == are_known) align_file(a, first, end);
    }
}

/* Matches today's chunks of rows with the learnt ones, beginning with the files that equal a learnt file as a whole.
 * Each learnt chunk is matched only once. So while a learnt file is still there, a copy of its rows in another file
 * counts as new. */
enum status selection_align_chunks(struct row_selection *j, struct error *err)
{
    struct alignment a = {j, .n_slots = slots_count(j->record, &j->record->chunks)};
    ARENA_ARRAY(&j->arena, a.is_taken, a.n_slots + 1);
    enum status st = arena_status(&j->arena, WHAT, err);
    for (size_t i = 0; st == ST_OK && i < a.n_slots; i++)
        if (key_set_add(&a.anchors, hash_mix((uint64_t)slot_at(&a, i)->first)) == SET_NONE)
            st = mem_error(err, WHAT, a.n_slots * sizeof(uint64_t));
    if (st == ST_OK) {
        align_files(&a, true);
        align_files(&a, false);
    }
    key_set_close(&a.anchors);
    return st;
}
