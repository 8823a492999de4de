/* Chooses the batch settings of a training, called its *shape*: batch size, lanes, staleness and message precision.
 * Each may be `auto`.
 *
 * The settings of the optimisers, their state and the steps of schedules refer to the *base batch*. A step of k
 * times as many rows stands for k steps of that size (common/math/optim.h), so another batch size needs neither
 * other settings nor a converted state.
 *
 * Right after loading, `auto` stands as the base batch and one lane. A training chooses the real values before it
 * makes its model, so stored configurations have no `auto`. */
#ifndef MTPS_CONFIG_SHAPE_H
#define MTPS_CONFIG_SHAPE_H

#include "common/config/settings.h"

/* The batch sizes among which `train.batch_size: auto` chooses. The help text of that key repeats these numbers. */
enum {
    SHAPE_BASE_BATCH = 1024,
    SHAPE_LEAST_FACTOR = 8, /* a raised batch has at least so many base batches, and so many lanes */
    SHAPE_MOST_FACTOR = 128,
    SHAPE_LEAST_BATCH = 128, /* the smallest batch that auto chooses for a small log */
    SHAPE_SMALL_STEPS = 300  /* the steps that `batch_size: auto` wants an epoch of a small log to have */
};

struct run_shape {
    size_t batch, base, lanes;
    uint64_t staleness, network_staleness;
    enum wire_format wire;
    bool rescales_beta2;
    /* Whether the few lanes of a raised batch together shuffle as many rows as SHAPE_LEAST_FACTOR lanes do. A run gets
     * this on a card, and keeps it on any device. Only checkpoints record it, so shape_equal() ignores it. */
    bool widens_windows;
};

/* What `batch_size: auto` needs to know beside the settings. Nothing here may depend on the hosts. */
struct shape_facts {
    uint64_t rows;        /* the number of training rows in one epoch */
    size_t params;        /* dense parameters */
    size_t row_floats;    /* floats in the embeddings and numbers of one example */
    bool continues_model; /* the run continues a model, so train.continued_epochs applies */
};

/* Returns the fewest steps that a run must still have for `batch_size: auto` to raise its batch to `factor` base
 * batches. */
size_t shape_least_steps(size_t factor);
/* Returns the batch size that `batch_size: auto` chooses for a run of `epochs` epochs, as a multiple of the base
 * batch. It does not check whether another setting forbids a raised batch. */
size_t shape_factor(size_t base, struct shape_facts facts, double epochs);

/* Whether mtps is free to choose this batch setting, because the user has left the key out or written `auto`. The
 * answer stays the same after shape_set() has put a number in. */
bool shape_is_open(const struct settings *s, const char *key);
bool shape_batch_is_auto(const struct settings *s);
struct run_shape shape_of(const struct settings *s);
bool shape_equal(struct run_shape a, struct run_shape b);
struct shape_words {
    char text[192];
};
struct shape_words shape_words(struct run_shape shape);

/* shape_batch_is_named() tells whether the user has written train.batch_size, as a number or as `auto`.
 * shape_is_raised_unasked() tells whether mtps has raised the batch although the user has not written that key. Both
 * can still be asked after shape_set(). */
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

/* Chooses the batch settings of a new run. `workers` matters only for the lanes, and on the CPU only if the batch
 * is not raised. */
struct run_shape shape_for(const struct settings *s, struct shape_facts facts, size_t workers);
/* Returns `shape` with the staleness and wire that a new run gets for its lanes. Several lanes are meant for several
 * workers, so on the CPU they get those of a raised batch. Call it last, when the batch and the lanes are final. */
struct run_shape shape_for_lanes(const struct settings *s, struct run_shape shape);
/* Return, as a clause, why so many lanes give a new run no staleness, and no bf16 messages; or NULL if they do. */
const char *shape_why_synchronous(const struct settings *s, size_t lanes);
const char *shape_why_exact(const struct settings *s, size_t lanes);
/* Whether the staleness and the wire of `s` are those that `auto` gives for its lanes. */
bool shape_follows_lanes(const struct settings *s);
/* Returns `shape` with the default of train.rescale_beta2 for a new run, which is true for a raised batch.
 * shape_for() applies the same default. Loading a configuration cannot apply it, because an old run whose stored
 * configuration lacks the key was trained without rescaling, and must resume so. It also sets widens_windows. */
struct run_shape shape_begun(const struct settings *s, struct run_shape shape);
/* Chooses the batch settings of a resumed run, which had the settings `then`. A setting that the file leaves out or
 * has as `auto` keeps its value from `then`, except that the lanes are adapted if the batch size changes. */
struct run_shape shape_resumed(const struct settings *s, struct run_shape then);

/* Returns the size, in rows, of each lane's shuffle buffer. One process may hold the buffers of all lanes. So if a
 * raised batch has more than SHAPE_LEAST_FACTOR lanes, the buffers shrink to a total of SHAPE_LEAST_FACTOR full
 * ones. This size is also assumed for a checkpoint that does not record its batch settings. */
size_t shape_shared_window(const struct settings *s);
/* Puts batch settings into `s` and its effective configuration. */
enum status shape_set(struct settings *s, struct run_shape shape, struct error *err) MUST_USE;

/* Sets the key SECTION.KEY in the effective configuration alone. If the user left it out or wrote `auto`, the new
 * value is marked as coming from no file, by which shape_is_open() later knows that mtps chose it. */
enum status shape_put_text(struct settings *s, const char *section, const char *key, const char *text,
                           struct error *err) MUST_USE;

/* Sets only the base batch. The batch settings that are auto stay so. */
enum status shape_set_base(struct settings *s, size_t base, struct error *err) MUST_USE;
/* Make batch settings `auto` again after shape_set() has put numbers in, so that they can be chosen anew: the first
 * only the lanes, the second all of them. Numbers that the user has written stay. */
enum status shape_reopen_lanes(struct settings *s, struct error *err) MUST_USE;
enum status shape_reopen(struct settings *s, struct error *err) MUST_USE;
/* Whether `batch_size: auto` of some release could have chosen this batch. */
bool shape_may_be_automatic(struct run_shape shape);
/* Whether `batch_size: auto` on a resume should choose the batch size anew, instead of keeping the run's.
 *
 * `auto` in the configuration file does so only if the run has never had `auto`, and has never changed its batch
 * size. So it takes effect on one resume only.
 *
 * `auto` on the command line also does so in three more cases: the run's batch size was lowered, is one that `auto`
 * never gives, or was chosen for fewer epochs. Otherwise the user is probably just repeating the first command, so
 * the size stays, even if this release would choose another. */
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

/* check_settings() calls both. shape_fill() comes first, and puts provisional numbers into the batch settings that
 * are `auto`. shape_check() comes after the other checks, and makes the batch size final unless it may still
 * depend on the data. */
void shape_fill(struct settings *s);
enum status shape_check(struct settings *s, struct error *err) MUST_USE;

/* Returns the epochs that `batch_size: auto` assumes when it estimates the run's steps. That may be fewer than
 * train.epochs: with early stopping the first epoch is often the best, and a table with evict.each_epoch must be
 * learnt within one epoch. */
double shape_counted_epochs(const struct settings *s, bool continues_model);

#endif
