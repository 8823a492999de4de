/* The exact record of the labels that each task has learnt (docs/internals/checkpoint-format.md).
 *
 * A *period* is the part of a day that one run was the first to read, or a file's rows without a time.
 * If any of its labels changes, all of it is learnt again: the changed rows alone would be a biased
 * sample. A period of time is stored as short *slots*, so that it is still recognised when a rolling
 * export or a split cuts it in two.
 *
 * The *sums* of a set of rows are [1 + n_tasks] sums of hashes: one of the rows, and one for each task
 * of its labelled rows with their labels. They ignore the order, add up, and are 0 for no rows. */
#ifndef MTPS_DATA_PREPARED_LEARNT_SLOTS_H
#define MTPS_DATA_PREPARED_LEARNT_SLOTS_H

#include "common/config/settings.h"
#include "data/prepared/rows/packed.h"

/* Beyond this number, neighbouring slots are joined. */
enum { SLOTS_MOST = 1 << 13 };

struct learnt_slot {
    double first, last; /* the times of its rows; 0 for a file */
    double period;      /* the first time of its period */
    double fraction;    /* of its rows that went to validation by their numbers */
    uint64_t n_offered;
    /* The sums of the learnt rows, and then those of the *offered* rows: all that `where` has
     * selected, with the validation rows. */
    uint64_t sums[];
};

/* A zeroed struct is an empty record. */
struct learnt_slots {
    struct buffer tasks; /* the hashes of their names and label expressions */
    struct buffer timed; /* slots, ascending and disjoint */
    struct buffer files; /* slots, the oldest first */
};
void slots_close(struct learnt_slots *p);

static inline size_t slots_width(const struct learnt_slots *p)
{
    return 1 + p->tasks.n / sizeof(uint64_t);
}

static inline size_t slots_stride(const struct learnt_slots *p)
{
    return sizeof(struct learnt_slot) + 2 * slots_width(p) * sizeof(uint64_t);
}

/* `list` is p->timed or p->files. */
static inline size_t slots_count(const struct learnt_slots *p, const struct buffer *list)
{
    return list->n / slots_stride(p);
}

static inline struct learnt_slot *slots_at(const struct learnt_slots *p,
                                           const struct buffer *list, size_t i)
{
    return (void *)(list->text + i * slots_stride(p));
}

/* Numbers the cells of a grid of time. Level 0 has seconds, and each cell lies within one of the next level. */
double slots_cell(double time, unsigned level);
enum { SLOTS_LEVEL_OF_DAYS = 7 };

/* Gives the record the tasks of the settings. A task that it lacks has learnt nothing. */
enum status slots_set_tasks(struct learnt_slots *p, const struct settings *s,
                            struct error *err) MUST_USE;
/* Joins slots of time until they are few enough. The sums stay exact. */
void slots_compact(struct learnt_slots *p);

enum status slots_status(const struct learnt_slots *p, struct error *err) MUST_USE;
void slots_pack(const struct learnt_slots *p, struct buffer *out);
/* Fills an empty record with a copy. Damaged bytes set u->bad. */
enum status slots_unpack(struct unpacker *u, struct learnt_slots *out,
                         struct error *err) MUST_USE;

#endif
