/* Gives the batches of training. A batch's rows depend only on the seed, the batch settings, the lane and the step,
 * so they are the same for any number of workers and threads.
 *
 * If prepared rows are shuffled, each lane reads its own (windows.h). Rows in the order of the files, and those of
 * data.one_pass, are read by all workers together and then sent to the lanes that need them (passes.h). */
#ifndef MTPS_DATA_PREPARED_STREAM_STREAM_H
#define MTPS_DATA_PREPARED_STREAM_STREAM_H

#include "common/base/lane_table.h"
#include "common/base/step_shapes.h"
#include "common/base/threads.h"
#include "data/prepared/dataset.h"
#include "data/prepared/pass/position.h"

enum { STREAM_SLOTS = 3 };

struct stream_spec {
    uint64_t seed;
    /* The job has n_lanes lanes, and this worker builds the batches of [lane_first, lane_end), which may be empty.
     * With several workers, that range must be the one that lane_table gives this worker. */
    size_t n_lanes, lane_first, lane_end;
    size_t batch_size; /* the rows of all lanes together */
    uint64_t start_step, end_step;
    /* All batch settings that the run has had. If a resume has changed them before start_step, the stream needs them
     * to find its position in the data. If they never changed, only their `sweeps` is read: the number of times that
     * an epoch goes through the log to shuffle it (mixing.h). */
    struct step_shapes shapes;
    bool keeps_rows; /* all rows are read once and stay in memory, which changes no batch */
    size_t n_slots;  /* how many steps' batches are kept valid at once; 0: STREAM_SLOTS */
    /* For a data set with one_pass, the position at start_step: the stream parses the source
     * from there. NULL: it goes through the data set's own rows, epoch after epoch. */
    const struct pass_position *position;
    const struct item_rows *items; /* the items from which a retrieval task draws its negatives; or NULL */
    struct threads *threads;       /* the caller's, which build the batches; NULL: it builds them alone */
    struct lane_table lane_table;  /* each worker's lanes; needed with several workers, and only while opening */
};

struct stream;
enum status stream_open(struct dataset *train, const struct fit *fit, const struct stream_spec *spec,
                        struct stream **out, struct error *err) MUST_USE;
void stream_close(struct stream *s);

uint64_t stream_steps_per_epoch(uint64_t rows, size_t batch_size, size_t n_lanes);

/* Collective. Advances the stream to a step. Call it for each step in turn, before the step's first batch is built
 * and after the last one of the step before. *ended: data.one_pass is over, and the step has no rows. */
enum status stream_reach(struct stream *s, uint64_t step, bool *ended, struct error *err) MUST_USE;
/* Gives a lane's batch for the step of the last stream_reach(). The batch stays valid for the next n_slots - 1
 * steps. Batches are built for several steps at a time (ahead.h), so most calls return at once. */
enum status stream_next(struct stream *s, size_t lane, const struct batch **out, struct error *err) MUST_USE;

/* For a caller that builds its batches by itself: the layout of the stored rows, and a lane's rows for the step of the
 * last stream_reach(). They stay valid until the stream reaches stream_rows_end(). */
struct batch_rows;
const struct record *stream_record(const struct stream *s);
enum status stream_rows(struct stream *s, size_t lane, struct batch_rows *out, struct error *err) MUST_USE;
uint64_t stream_rows_end(const struct stream *s);

/* With data.one_pass, gives the position in the files from which training can resume at this step. The step is at
 * most spec.n_slots behind that of the last stream_reach(), or one ahead. */
void stream_position(const struct stream *s, uint64_t step, struct pass_position *out);

/* The seconds that the caller has waited for rows. */
double stream_wait_s(const struct stream *s);

#endif
