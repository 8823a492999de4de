/* Checksums of the rows and labels that each task has learnt, from which a hot start tells exactly what is new or
 * changed (docs/spec/checkpoint-format.md).
 *
 * A *period* is the rows of one day, or of one file without times, that were first read by the same run. If any
 * label in a period changes, the whole period is learnt again, because the changed rows alone would be a biased
 * sample.
 *
 * A day's period is stored as short time spans (*slots*), each with its own checksums. So its rows are still
 * recognised if a later export of the log, or a split by time, has only some of them. For the same reason, a file
 * without times is cut into *chunks*. A chunk begins where the hash of the last few rows is a multiple of 2^level,
 * so the same rows are cut alike at any position in a file.
 *
 * The checksums (*sums*) of a set of rows are [1 + n_tasks] sums of hashes. The first hashes the rows, and each
 * other one hashes a task's labelled rows with their labels. They do not depend on the order of the rows, those of
 * two sets add up, and they are 0 for no rows. */
#ifndef MTPS_DATA_PREPARED_LEARNT_SLOTS_H
#define MTPS_DATA_PREPARED_LEARNT_SLOTS_H

#include <math.h>

#include "common/config/settings.h"
#include "data/prepared/rows/packed.h"

/* The most time spans that the record of learnt rows keeps. Beyond that, neighbouring ones are joined. */
enum { SLOTS_MOST = 1 << 13 };

/* The times of consecutive files may overlap by so many seconds without their rows counting as late. The daily files
 * of the KuaiRand data set overlap by up to two hours. */
enum { SLOTS_OVERLAP_S = 3 * 3600 };

/* The kinds of checksums and counts that are stored for a set of rows. Each kind is an array of slots_width()
 * numbers: element 0 is for all rows, and element 1 + k for the rows that have a label for task k. The arrays of two
 * sets can be added to get those of their union. */
enum slot_list {
    SLOT_SUMS,
    SLOT_LABELLED, /* counts of the rows: of all, and for each task of those with its label */
    SLOT_POSITIVE, /* the number of rows with a label above 0 */
    SLOT_SKETCH,   /* sketches, from which the number of changed rows is estimated (sketch_of()) */
    SLOT_LISTS
};

/* Returns what a row's hash adds to the sketch of a set of rows: four 16-bit counters, each of which the hash raises
 * or lowers by one (Alon, Matias and Szegedy, 1996). */
static inline uint64_t sketch_of(uint64_t hash)
{
    const uint64_t ones = UINT64_C(0x0001000100010001);
    return 2 * (hash & ones) - ones;
}
/* Estimates how many rows are in only one of two sets, from the sums of their sketches. */
double sketch_distance(uint64_t a, uint64_t b);

struct learnt_slot {
    /* For a time span: the first and last time of its rows. For a whole file without times, they are 0. For a chunk
     * of such a file, `first` is the hash that marks its beginning, or 0 at the start of the file. */
    double first, last;
    double period;   /* the id of the day or file that these rows belong to: a time, or a serial number */
    double fraction; /* the data.valid.fraction with which these rows were split when they were learnt */
    uint64_t n_offered;
    /* First, the checksums of the rows that were trained on. Then each kind of checksum and count (enum slot_list)
     * for all rows that passed `where`, including the validation rows. With SLOT_RULES_FIRST, the counts and
     * sketches are 0. */
    uint64_t sums[];
};

/* The versions of the rules by which a hot start chooses the rows to skip. Its resume must follow the same version.
 * Checkpoints store the numbers. */
enum slot_rules { SLOT_RULES_SECOND, SLOT_RULES_FIRST, SLOT_RULES_CURRENT };

enum { SLOTS_FEATURES = 16 };

/* The checksums of the learnt rows, in a *slot* for each short time span, file or chunk of a file, with the tasks
 * and features that they cover. A zeroed struct is empty. */
struct learnt_slots {
    struct buffer tasks;  /* the hashes of the tasks' names and label expressions */
    struct buffer timed;  /* a struct learnt_slot for each time span, ascending and disjoint */
    struct buffer files;  /* a struct learnt_slot for each file without times, the oldest first */
    struct buffer chunks; /* the checksums (struct learnt_slot) of each chunk of the last run's files, in order */
    /* A double for each task: the earliest time at which its event logs have begun in any run, or NaN. The list may be
     * shorter than that of the tasks, so read it with slots_event_start(). */
    struct buffer event_starts;
    uint64_t chunk_level;
    uint64_t rules; /* the version of the rules for skipping rows (enum slot_rules) */
    /* The hashes of the names of the features that the rows' checksums cover, and then zeros
     * (tally_choose_features()). */
    uint64_t features[SLOTS_FEATURES];
    bool has_absent; /* not stored: the run that made this record had no row of some earlier time span */
};
void slots_close(struct learnt_slots *p);

static inline size_t slots_width(const struct learnt_slots *p)
{
    return 1 + p->tasks.n / sizeof(uint64_t);
}

static inline size_t slots_stride(const struct learnt_slots *p)
{
    return sizeof(struct learnt_slot) + (1 + SLOT_LISTS) * slots_width(p) * sizeof(uint64_t);
}

/* The number of struct learnt_slot in `list`, which is p->timed, p->files or p->chunks. */
static inline size_t slots_count(const struct learnt_slots *p, const struct buffer *list)
{
    return list->n / slots_stride(p);
}

static inline struct learnt_slot *slots_at(const struct learnt_slots *p, const struct buffer *list, size_t i)
{
    return (void *)(list->text + i * slots_stride(p));
}

static inline double slots_event_start(const struct learnt_slots *p, size_t task)
{
    return task < p->event_starts.n / sizeof(double) ? ((const double *)(void *)p->event_starts.text)[task]
                                                     : (double)NAN;
}

/* Returns the number of the interval that has this time, in a grid of nested intervals. Level 0 has seconds, and
 * each interval lies within one of the next level. */
double slots_cell(double time, unsigned level);
enum { SLOTS_LEVEL_OF_DAYS = 7 };

/* Hashes a feature's name for learnt_slots.features. */
uint64_t slots_hash_feature(const char *name);

/* Rearranges the checksums of learnt rows for the tasks of the settings `s`. A task that had none counts as having
 * learnt nothing. */
enum status slots_set_tasks(struct learnt_slots *p, const struct settings *s, struct error *err) MUST_USE;
/* Rearranges a checkpoint's checksums of learnt rows for the tasks of the settings `s`, as slots_set_tasks() does. A
 * renamed task gets the checksums of its old name in `then`, the checkpoint's settings. With a NULL `then`, no task
 * counts as renamed. */
enum status slots_hand_on_tasks(struct learnt_slots *p, const struct settings *s, const struct settings *then,
                                struct error *err) MUST_USE;
/* Merges neighbouring time spans in the record of learnt rows, until there are at most SLOTS_MOST. A merged span's
 * checksums are the sums of its parts', so they stay exact. */
void slots_compact(struct learnt_slots *p);

static inline bool slots_begins_chunk(uint64_t hash, uint64_t level)
{
    return !(hash & ((UINT64_C(1) << level) - 1));
}
/* Joins the recorded chunks of files without times into longer ones, of 2^level rows on average. `level` is at least
 * p->chunk_level. */
void slots_raise_chunk_level(struct learnt_slots *p, uint64_t level);

enum status slots_status(const struct learnt_slots *p, struct error *err) MUST_USE;
void slots_pack(const struct learnt_slots *p, struct buffer *out);
/* Fills an empty record of learnt rows from the bytes of slots_pack(), which it copies. Damaged bytes set u->bad. */
enum status slots_unpack(struct unpacker *u, struct learnt_slots *out, struct error *err) MUST_USE;
/* The bytes of slots_pack() lack p->event_starts. This reads them from those of pack_text(). */
enum status slots_unpack_event_starts(struct unpacker *u, struct learnt_slots *p, struct error *err) MUST_USE;

#endif
