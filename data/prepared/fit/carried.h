/* What a run carries in its checkpoints for itself and for the runs that start from it, besides the
 * model: the states of its counters (data/counters/snapshots.h), and the ids that `mtps forget`
 * has erased from it or from an earlier run. */
#ifndef MTPS_DATA_PREPARED_FIT_CARRIED_H
#define MTPS_DATA_PREPARED_FIT_CARRIED_H

#include "common/base/mem.h"
#include "common/store/ckpt/ckpt_attach.h"
#include "common/store/ckpt/ckpt_erasure.h"
#include "data/counters/finished/finished_counts.h"

#define CARRIED_BEFORE_ARRAY "counters_before"
#define CARRIED_AFTER_ARRAY "counters_after"

/* The saved states of all counters at one point of a run. `stored` has the bytes of the checkpoint array that
 * describes them, and is empty if there are no states. */
struct carried_states {
    struct text stored;
    struct text snapshots; /* `stored` without its first word, which names the format */
};

struct carried {
    struct data_cfg *data;        /* the settings, whose counter_past is `past` */
    struct arena *arena;          /* owns all memory of this struct */
    struct carried_states before; /* the counters' states that a hot start inherits from its checkpoint */
    struct carried_states after;  /* the counters' states after the training files; a followed job has none */
    struct state_files files;     /* the open files with the counter states that `before` and `after` refer to */
    struct erased_ids erased;
    struct text counted; /* the files that counters have read (worker/counters/counted_files.h), or empty */
    bool is_recounted;   /* no states are inherited from the hot start, since this run counts all earlier files again */
    bool is_followed;
    /* Whether this run puts off listing the old rows of erased ids, because later runs may find more of them. In a
     * log without times, only such a list tells an id's rows from before `mtps forget` from its new ones. The list
     * is made only once, so it must be complete. */
    bool awaits_old_rows;
    struct counter_past past;      /* the inherited states and the erased ids, as the counters read them */
    struct counter_keeper keeper;  /* receives the counters' final states while the training files are counted */
    struct state_watcher watcher;  /* hashes the file of counter states that this process writes */
    struct sha256_stream *written; /* the hash of the file of counter states that is being written, or NULL */
};

/* Creates a struct carried without counter states or erased ids. `data` must not be used for counting once the arena
 * is closed. */
enum status carried_create(struct data_cfg *data, struct arena *arena, struct carried **out,
                           struct error *err) MUST_USE;
/* Reads the counters' states and the erased ids of a checkpoint, and opens the states' files. States that lie in its
 * arrays are converted into a temporary file. ST_NOINPUT if they are damaged. */
enum status carried_read(struct carried *c, struct ckpt *ckpt, struct error *err) MUST_USE;
/* Returns the bytes of a checkpoint's array that follow its first word, `mark`. The result's s is NULL if the array
 * is missing or begins otherwise. */
struct text carried_marked_array(struct ckpt *ckpt, const char *name, uint64_t mark);
/* carried_set_states() copies `snapshots` into `states`, which is c->before or c->after. carried_set_erased() copies
 * the ids that `mtps forget` has erased into c->erased. */
enum status carried_set_states(struct carried *c, struct carried_states *states, struct text snapshots,
                               struct error *err) MUST_USE;
enum status carried_set_erased(struct carried *c, struct erased_ids erased, struct error *err) MUST_USE;

/* Sets c->counted to a copy of the list of files that counters have read. With `starts_at_zero`, it drops the
 * counter states that a hot start has brought. */
enum status carried_set_counted(struct carried *c, struct text list, bool starts_at_zero, struct error *err) MUST_USE;
/* Returns a checkpoint's list of the files that counters have read. The checkpoint's state must have been read. */
struct text carried_stored_counted(struct ckpt *ckpt);

/* Marks the run as a followed job, which changes which rows of an erased id it skips. If the log has times, the job
 * skips the id's rows up to the time of the erasure. Otherwise it skips none, because any row that it has not read
 * yet arrived after the erasure. */
void carried_follow(struct carried *c);
/* The erased ids of the run that these settings belong to, or NULL if there are none. */
const struct erased_ids *carried_erased(const struct data_cfg *data);

/* Lets counters continue from their saved states after the training files (c->after), in place of reading those
 * files again (data/counters/arithmetic/past.h). */
enum status carried_stand_in(struct carried *c, struct list_cfg newer_files, bool are_files_gone,
                             struct error *err) MUST_USE;
/* Opens a writer that puts counter states into an unnamed temporary file. When closing it, add that file to
 * c->files. */
enum status carried_open_writer(const struct carried *c, struct state_writer *out, struct error *err) MUST_USE;
/* Closes the files of counter states that neither c->before nor c->after needs. */
void carried_trim_files(struct carried *c);
/* The bytes that the counters' states take in a checkpoint. */
uint64_t carried_bytes(const struct carried *c);

/* Whether mtps computes the counter, because the files have no column of its name. */
bool carried_is_computed(const struct raw_columns *columns, const struct counter_cfg *cfg);

/* The time of the latest row that these saved states of counters include, or NaN. */
double carried_latest(const struct data_cfg *data, struct text snapshots);

/* Gives the arrays in which a checkpoint stores the counters' states and the erased ids, and returns their number.
 * They borrow from `c`. */
enum { CARRIED_ARRAYS = 3 + CKPT_ERASED_ARRAYS };
size_t carried_arrays(const struct carried *c, struct named_array out[CARRIED_ARRAYS]);

/* Lists the files of counter states that a checkpoint needs beside the arrays of carried_arrays(). The list is in
 * the arena. */
enum status carried_attachments(struct carried *c, struct arena *arena, const struct ckpt_attachment **out, size_t *n,
                                struct error *err) MUST_USE;

#endif
