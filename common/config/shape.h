/* The shape of a training: its batch, lanes, staleness and wire format, each of which may be auto.
 *
 * The settings of the optimisers, their state and the steps of schedules refer to the *base batch*.
 * A step of k times as many rows stands for k steps of that size (common/math/optim.h), so another
 * batch needs neither other settings nor a converted state.
 *
 * Loaded settings have the base batch and one lane in place of auto. A training settles the shape
 * before it makes its model, so stored configurations have no auto. */
#ifndef MTPS_CONFIG_SHAPE_H
#define MTPS_CONFIG_SHAPE_H

#include "common/config/settings.h"

/* The help text of train.batch_size states these numbers. */
enum {
    SHAPE_BASE_BATCH = 1024,
    SHAPE_LEAST_FACTOR = 8, /* the fewest base batches, and lanes, in a raised batch */
    SHAPE_MOST_FACTOR = 128,
    SHAPE_LEAST_BATCH = 128, /* the smallest batch that auto chooses for a small log */
    SHAPE_SMALL_STEPS = 300  /* the steps that `batch_size: auto` wants an epoch of a small log to have */
};

struct run_shape {
    size_t batch, base, lanes;
    uint64_t staleness, network_staleness;
    enum wire_format wire;
    bool rescales_beta2;
};

/* What `batch_size: auto` needs to know beside the settings. Nothing here may depend on the hosts. */
struct shape_facts {
    uint64_t rows;        /* training rows of an epoch */
    size_t params;        /* dense parameters */
    size_t row_floats;    /* floats in the embeddings and numbers of one example */
    bool continues_model; /* the run continues a model, so train.continued_epochs applies */
};

/* Returns the fewest steps that a run must still have for `batch_size: auto` to raise its batch to `factor` base
 * batches. */
size_t shape_least_steps(size_t factor);
/* Returns how many base batches `batch_size: auto` puts into one batch of a run of so many epochs, if no setting
 * prevents a large batch. */
size_t shape_factor(size_t base, struct shape_facts facts, double epochs);

/* Whether the configuration lacks this key, or has it as auto. That holds after shape_set() too. */
bool shape_is_open(const struct settings *s, const char *key);
bool shape_batch_is_auto(const struct settings *s);
struct run_shape shape_of(const struct settings *s);
bool shape_equal(struct run_shape a, struct run_shape b);
struct shape_words {
    char text[192];
};
struct shape_words shape_words(struct run_shape shape);

/* The first tells whether the configuration has train.batch_size, as a number or as auto. The second tells whether
 * it has not, and the batch has been raised. Both hold after shape_set() too. */
bool shape_batch_is_named(const struct settings *s);
bool shape_is_raised_unasked(const struct settings *s);
/* Returns why `batch_size: auto` never raises the batch with these settings, as a clause; or NULL. */
const char *shape_why_fixed(const struct settings *s);
/* Whether weight decay alone would shrink a weight by more than the factor e in so many rows. Only such
 * a decay has made a raised batch lose quality (tests/bench/studies.md). */
bool shape_decays_strongly(const struct settings *s, double rows);
/* Returns a key that is given in steps and affects the model, or NULL. With such a key, the batch is raised only if
 * the user writes `batch_size: auto`. */
const char *shape_key_in_steps(const struct settings *s);

/* Chooses the batch settings of a new run. `workers` matters only for the lanes of a batch that is not raised. */
struct run_shape shape_for(const struct settings *s, struct shape_facts facts, size_t workers);
/* Gives a new run the default of train.rescale_beta2, as shape_for() does. Loading cannot, because a stored
 * configuration without that key was trained without it. */
struct run_shape shape_begun(const struct settings *s, struct run_shape shape);
/* Chooses the batch settings of a run that resumes from the settings `then`. What its file leaves out or has as auto
 * stays as it was, but a changed batch size gets lanes that fit it. */
struct run_shape shape_resumed(const struct settings *s, struct run_shape then);

/* Returns the rows of each lane's shuffle window, if all lanes share the memory of a few windows: a long run has
 * many lanes even in one process. A checkpoint that stores no list of its batch settings was trained with this
 * window. */
size_t shape_shared_window(const struct settings *s);
/* Puts batch settings into `s` and its effective configuration. */
enum status shape_set(struct settings *s, struct run_shape shape, struct error *err) MUST_USE;

/* Sets only the base batch. The batch settings that are auto stay so. */
enum status shape_set_base(struct settings *s, size_t base, struct error *err) MUST_USE;
/* Undoes shape_set() for the lanes, or for all batch settings, where the file leaves them out or has auto. */
enum status shape_reopen_lanes(struct settings *s, struct error *err) MUST_USE;
enum status shape_reopen(struct settings *s, struct error *err) MUST_USE;
/* Whether `batch_size: auto` of some release could have chosen this batch. */
bool shape_may_be_automatic(struct run_shape shape);
/* Whether a resume asks for a newly chosen batch in place of the run's. `batch_size: auto` in the file does so only
 * if the run has neither had auto nor changed its batch, so that a later resume keeps the batch. On the command
 * line, it does so unless auto may have chosen the run's batch for as many epochs: a repeated command must keep the
 * batch, even if a release now chooses another. */
bool shape_asks_for_auto(const struct settings *s, const struct settings *then, bool was_lowered);

/* Returns a sentence on what these batch settings may cost in quality, with the remedy; or NULL. `rows` are those of
 * the whole run. */
const char *shape_quality_cost(struct run_shape shape, double rows);

/* Whether any optimiser is a form of SGD. Nothing bounds the size of its update for a large batch, so `batch_size:
 * auto` then keeps the base batch. */
bool shape_has_sgd(const struct settings *s);
/* Returns the optimiser's settings for a whole step, which may have several base batches. */
struct optimizer_cfg shape_optimizer(const struct train_cfg *t, struct optimizer_cfg optimizer);
/* Converts a number of steps of the base batch into steps of the actual batch, rounded up. UINT64_MAX stays. */
uint64_t shape_steps(const struct train_cfg *t, uint64_t base_steps);

/* The synchronous steps at the start of a run with staleness. */
uint64_t shape_fresh_steps(const struct train_cfg *t);

/* Two steps of check_settings(). shape_fill() fills in numbers for the batch settings that are auto. shape_check()
 * comes after the other checks, and makes them final if the batch cannot depend on the data. */
void shape_fill(struct settings *s);
enum status shape_check(struct settings *s, struct error *err) MUST_USE;

/* Returns the epochs that the choice of the batch may count on. With early stopping, train.epochs is only a limit,
 * and the first epoch is often the best. A table with evict.each_epoch must be learnt within one epoch. */
double shape_counted_epochs(const struct settings *s, bool continues_model);

#endif
