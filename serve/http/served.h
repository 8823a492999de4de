/* One version of a model, open and warm, with the scorers that score it. Counted by its
 * holders: a request that began with it ends with it, whatever is loaded meanwhile. */
#ifndef MTPS_SERVE_HTTP_SERVED_H
#define MTPS_SERVE_HTTP_SERVED_H

#include <pthread.h>
#include <stdatomic.h>
#include <sys/types.h>
#include <time.h>

#include "serve/http/counts.h"
#include "serve/http/list_log/list_columns.h"
#include "serve/infer/names.h"
#include "serve/http/skew_watch.h"
#include "serve/infer/counter_ages.h"
#include "serve/infer/damage.h"

/* The limit on the work of a request, in the steps of serve/infer/meter.h. */
struct served_work {
    uint64_t steps;  /* 0: there is none */
    bool is_default; /* it grows with a catalogue of more than a million items */
};

struct served_spec {
    size_t n_scorers;    /* that score at the same time */
    unsigned open_flags; /* enum mtps_open_flags */
    const char *warm_up; /* JSON lines, a row each as in "instances"; or NULL */
    struct mtps_model *const *open; /* [n_open] models that a delta may share as its base */
    size_t n_open;
    size_t rank_cache; /* bytes of each scorer's cache of items */
    struct mtps_model *earlier; /* whose recent requests to rank warm it up, and whose item vectors it may keep; or NULL */
    struct served_work work;
    const struct damage_places *damage; /* where its files are tried first; or NULL */
};

/* What tells a file from the one that takes its place. */
struct served_stamp {
    struct timespec written, changed; /* `cp -p` can restore the first, but not the second */
    ino_t inode;
    off_t bytes;
};

enum { SERVED_MAX_WARM_UP = 16 << 20 };

struct served {
    _Atomic size_t holders;
    struct mtps_model *model;
    struct mtps_info info;
    struct names names;
    struct list_columns log_columns;
    uint64_t version;
    struct served_stamp file; /* when it was opened; for models.c */
    struct answer_counts answers;    /* to requests for its scores */
    _Atomic uint64_t rows;    /* scored */
    atomic_bool is_damaged;   /* a request has met damage in the bundle, and the log says so */
    uint64_t max_steps;       /* of a request; 0: any number */
    struct skew_sampler sampler;
    struct skew_watch *watch; /* of its model, which models.c sets; or NULL */
    pthread_mutex_t lock;
    pthread_cond_t back;
    struct mtps_scorer **idle; /* [n_scorers] */
    size_t n_idle, n_scorers;
    size_t n_waiting; /* threads, for a scorer */
    struct age_votes age_votes;
    bool has_warned_of_age, has_warned_of_bare_ids;
};

/* version 0: the one that the bundle names. Every scorer scores the rows of the warm-up
 * once; rows that do not fit and scores that are not finite make the version unusable. */
enum status served_open(const char *path, uint64_t version, const struct served_spec *spec,
                        struct served **out, struct error *err) MUST_USE;
void served_hold(struct served *v);
void served_release(struct served *v); /* NULL is fine */
/* served_release() for a version that no new request can find. Freeing it takes milliseconds, so
 * this waits a moment for the requests that still hold it, and spares the last one that work. */
void served_retire(struct served *v);

/* Whether its counters were too old for most of its latest requests. */
bool served_has_stale_counters(struct served *v);

/* The functions below wait for an idle scorer, and any thread may call them. MTPS_USAGE says that
 * the work exceeds its limit. */

/* mtps_score for the rows of several requests. This function and the next have only a part of the
 * limit, so that whatever they accept would also be accepted alone. */
enum mtps_status served_score(struct served *v, const struct mtps_value *rows, size_t n_rows, float *scores,
                              struct mtps_error *error);
/* Turns the scores[n_rows, n_tasks] of served_score() into [n_rows, n_outputs], by adding the named
 * scores with these parameters. */
enum mtps_status served_add_named(struct served *v, const struct mtps_value *rows, size_t n_rows,
                                  const double *params, float *scores, struct mtps_error *error);
/* Scores, ranks or recommends for one request by itself, with all that it brings and asks for. */
struct ask;
enum mtps_status served_answer(struct served *v, struct ask *a, struct mtps_error *error);
/* served_answer() for a thread that must stay free. It gives up and returns false if no scorer is
 * idle, or as soon as the request needs more than a few milliseconds. */
bool served_answer_at_once(struct served *v, struct ask *a, enum mtps_status *status, struct mtps_error *error);

#endif
