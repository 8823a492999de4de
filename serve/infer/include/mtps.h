/* libmtps_infer: scores of a trained multi-task model, from a bundle that `mtps export`
 * wrote. The results are those of `mtps predict`, bit for bit, for bundles with f32 rows
 * (within 1e-6 where rows were projected for speed):
 * ids are hashed and numbers transformed by the code that training used, and a row's
 * scores depend on nothing but the model, the row and the events that are sent with it.
 *
 *   struct mtps_error error;
 *   struct mtps_model *model;
 *   struct mtps_scorer *scorer;
 *   if (mtps_open("bundles/click", 0, &model, &error) != MTPS_OK) ...
 *   if (mtps_scorer_create(model, &scorer, &error) != MTPS_OK) ...
 *   struct mtps_value *row = calloc(mtps_n_inputs(model), sizeof *row);
 *   row[mtps_find_input(model, "user_id")] = mtps_text("u17");
 *   if (mtps_score(scorer, row, 1, scores, &error) != MTPS_OK) ...
 *
 * Threads: a model is read-only and may be used by any number of threads; a scorer is
 * used by one thread at a time. A new version is swapped in by opening it, warming it up
 * (mtps_warm_up), handing its scorers out, and closing the old model: memory goes when its
 * last scorer does.
 *
 * The library prints nothing, starts no threads, ends no process and keeps no global state
 * that a caller could see. Memory that is not to be had is MTPS_NOMEM. Texts are
 * UTF-8 unless the training data was not. Pointers that functions give are valid as long
 * as the model.
 *
 * NULL where a function needs something is MTPS_USAGE; functions without a status then give
 * what nothing has: 0, -1, NULL, a description of zeros. Not checked, and the caller's
 * business: that pointers lead to memory that is there and large enough, also those inside
 * values and columns; that a model is not used after its mtps_close nor a scorer after its
 * mtps_scorer_destroy; that a scorer is used by one thread at a time. */
#ifndef MTPS_H
#define MTPS_H

#include <stddef.h>
#include <stdint.h>

#ifdef __cplusplus
extern "C" {
#endif

#define MTPS_API __attribute__((visibility("default")))

/* Outcomes; the numbers are the exit codes of the command line. */
enum mtps_status {
    MTPS_OK = 0,
    MTPS_USAGE = 64,    /* an argument is not valid */
    MTPS_DATA = 65,     /* a value of a row, or the bundle, is not valid */
    MTPS_NOINPUT = 66,  /* no bundle is there */
    MTPS_INTERNAL = 70,
    MTPS_NOMEM = 71,
    MTPS_IO = 74
};

/* On the caller's stack; NULL where it is not wanted. Stays as it is when all went well. */
struct mtps_error {
    char text[1536]; /* one line */
    char hint[512];  /* what to do, or empty */
    size_t row;      /* MTPS_DATA of mtps_score: the row at fault */
};

/* Version of the library, "1.2.3". */
MTPS_API const char *mtps_version(void);

/* ---- models ---- */

struct mtps_model;

enum mtps_open_flags {
    MTPS_SKIP_BIG_CHECKS = 1, /* no checksums of sections over 16 MiB: big tables open
                                 faster, and damage in them is not noticed */
    MTPS_MMAP = 4, /* maps the file instead of reading it, so that processes share its pages.
                      One that does not fit in memory is always mapped. The file must then not be
                      overwritten while the model is open: calls then fail or raise SIGBUS.
                      Its large tables are checked page by page as they are first used, and a call
                      that needs a damaged page returns MTPS_IO */
    MTPS_BF16 = 2 /* matrix products of operands rounded to 8 significant bits, for
                     processors with AMX or AVX-512 BF16. Scores are near those of f32
                     (`mtps verify-export --precision bf16` says how near) and depend on the
                     kind of processor, too */
};

/* path: a bundle's file, its folder, or a folder of versions (the highest number). The
 * file is read into memory, so it may be replaced or removed afterwards. flags: 0 or some of
 * mtps_open_flags; others are MTPS_USAGE. *model is NULL unless it is opened. An address such
 * as s3://bucket/model is MTPS_USAGE too; `mtps fetch` copies it into a folder. */
MTPS_API enum mtps_status mtps_open(const char *path, unsigned flags,
                                    struct mtps_model **model, struct mtps_error *error);
/* NULL is fine. Scorers that exist go on working. */
MTPS_API void mtps_close(struct mtps_model *model);

struct mtps_info {
    const char *name;      /* of the configuration */
    const char *id;        /* 32 hexadecimal digits that name the contents */
    const char *path;      /* of the file */
    const char *rows;      /* "f32", "f16" or "i8": how embedding rows are kept */
    const char *created_by;
    int projected;         /* rows went through layer 1 at export: scores within 1e-6 */
    uint64_t version;      /* number of the exported version */
    uint64_t step;         /* of training */
    uint64_t n_rows;       /* of all tables */
    uint64_t bytes;        /* of the file */
};
MTPS_API void mtps_describe(const struct mtps_model *model, struct mtps_info *info);
/* NULL, or a line for people if the model suffers from a fault of the release that has trained it.
 * The text is valid until the model is closed. */
MTPS_API const char *mtps_model_warning(const struct mtps_model *model);

/* ---- what a row holds ---- */

/* Inputs are the raw columns that features and named scores are made of (hourmin, not hour). */
struct mtps_input {
    const char *name;
    int is_list;   /* several values may be given */
    int is_number; /* its text must be a number */
    int is_weighted; /* values of the list may have weights: "id:0.5" (`weight_split`), or a
                        list of an id and its weight */
};
MTPS_API size_t mtps_n_inputs(const struct mtps_model *model);
/* NULL unless i < mtps_n_inputs. */
MTPS_API const struct mtps_input *mtps_input(const struct mtps_model *model, size_t i);
/* Place of an input by name; -1 when there is none. */
MTPS_API ptrdiff_t mtps_find_input(const struct mtps_model *model, const char *name);

/* What a caller should do if its request has no such input at all. A row always has a place for every
 * input, so the library cannot tell that from a value that is missing. */
enum mtps_need {
    MTPS_NOT_NEEDED, /* nothing: the bundle provides it, or this kind of request does not read it */
    MTPS_EXPECTED,   /* score it as missing, and tell the client */
    MTPS_REQUIRED    /* refuse: the export has left out its side table or its counter's states */
};
enum mtps_request_kind { MTPS_TO_SCORE, MTPS_TO_RECOMMEND, MTPS_FOR_USER_VECTOR };
/* Writes needs[n_inputs]. A request to rank is one to score. */
MTPS_API enum mtps_status mtps_input_needs(const struct mtps_model *model, enum mtps_request_kind kind,
                                           enum mtps_need *needs, struct mtps_error *error);

enum mtps_task_kind { MTPS_PROBABILITY, MTPS_NUMBER };
struct mtps_task {
    const char *name;
    enum mtps_task_kind kind;
};
MTPS_API size_t mtps_n_tasks(const struct mtps_model *model);
/* NULL unless i < mtps_n_tasks. */
MTPS_API const struct mtps_task *mtps_task(const struct mtps_model *model, size_t i);

/* ---- scoring raw values ---- */

/* Zeroed memory is a missing value. An integer counts as its decimal text, a real
 * number as the shortest text that reads back (21, not 21.0); NaN and infinities are missing.
 * BYTES is given like TEXT, and means what a binary column of Parquet means: a binary id is not
 * trimmed. A vector is a LIST of numbers, in which a missing one keeps its position. */
enum mtps_kind { MTPS_MISSING, MTPS_TEXT, MTPS_INTEGER, MTPS_REAL, MTPS_LIST, MTPS_BYTES };
struct mtps_value {
    enum mtps_kind kind;
    size_t n; /* TEXT: bytes; LIST: values, none of them a list but with its weight */
    union {
        const char *text; /* need not end with 0; NULL with n 0 only */
        int64_t integer;
        double real;
        const struct mtps_value *list;
    } u;
};
MTPS_API struct mtps_value mtps_text(const char *text); /* NULL: missing */
MTPS_API struct mtps_value mtps_integer(int64_t integer);
MTPS_API struct mtps_value mtps_real(double real);
MTPS_API struct mtps_value mtps_list(const struct mtps_value *values, size_t n);

/* Memory of one thread. Holds on to the model. *scorer is NULL unless it is made. */
struct mtps_scorer;
MTPS_API enum mtps_status mtps_scorer_create(struct mtps_model *model, struct mtps_scorer **scorer,
                                             struct mtps_error *error);
MTPS_API void mtps_scorer_destroy(struct mtps_scorer *scorer); /* NULL is fine */

/* scores[n_rows][n_tasks] of rows[n_rows][n_inputs], borrowed. MTPS_DATA names the row
 * and the value when one does not fit its input; then no score counts. Allocates nothing
 * once rows as large were scored. */
MTPS_API enum mtps_status mtps_score(struct mtps_scorer *scorer, const struct mtps_value *rows,
                                     size_t n_rows, float *scores, struct mtps_error *error);

/* ---- values that the bundle would provide ----
 *
 * The columns of the bundle's side tables, and the counters whose states it has, are *optional
 * inputs*. A value that a row has for one is used in place of the bundle's, so a request can
 * describe an item that the side table lacks. If the column is the key of another side table, that
 * table is looked up with it. An empty text makes a counter missing.
 *
 * Only *wide* rows hold them: the inputs, and then the optional inputs. */
MTPS_API size_t mtps_n_optional_inputs(const struct mtps_model *model);
/* NULL unless i < mtps_n_optional_inputs. Its place in a wide row is mtps_n_inputs + i. */
MTPS_API const struct mtps_input *mtps_optional_input(const struct mtps_model *model, size_t i);
/* Place of an optional input in a wide row; -1 when there is none. */
MTPS_API ptrdiff_t mtps_find_optional_input(const struct mtps_model *model, const char *name);
/* Says whether the rows of the scorer's later calls are wide; at first they are not. This holds
 * for all functions that take rows, and for `user` and `inputs` of a request to rank. */
MTPS_API void mtps_scorer_set_wide_rows(struct mtps_scorer *scorer, int wide);

/* ---- time and events ----
 *
 * Counters and dated side tables give their values as of a row's time, which is among the inputs.
 * A row without it comes just after the latest row that the bundle or the events have, and gets
 * the latest rows of dated tables.
 *
 * *Events* are the user's latest rows of the log, with their outcomes. They move the counters whose
 * `of` reads the user, as if the bundle had taken them in. Those that it has taken in already are
 * not counted again. Events have inputs of their own, and need their time and their user. */

/* Whether the input is read for nothing but the row's time. */
MTPS_API int mtps_is_time_input(const struct mtps_model *model, size_t i);
/* 0 if the model takes no events. */
MTPS_API size_t mtps_n_event_inputs(const struct mtps_model *model);
/* NULL unless i < mtps_n_event_inputs. */
MTPS_API const struct mtps_input *mtps_event_input(const struct mtps_model *model, size_t i);
/* Place of an input in an event; -1 when there is none. */
MTPS_API ptrdiff_t mtps_find_event_input(const struct mtps_model *model, const char *name);
/* The names of all columns that the rows of training had, and NULL after the last. They tell a
 * column that events do not need from a misspelt one. A bundle without counters may list none. */
MTPS_API const char *mtps_log_column(const struct mtps_model *model, size_t i);
/* Replaces the scorer's events with events[n_events][n_event_inputs], in any order. They are
 * copied, and hold for all functions that take rows until the next call of this one; n_events 0
 * removes them. After a failure the scorer has none, and after MTPS_DATA error->row is the event at
 * fault. MTPS_USAGE if the model takes no events. */
MTPS_API enum mtps_status mtps_scorer_set_events(struct mtps_scorer *scorer,
                                                 const struct mtps_value *events, size_t n_events,
                                                 struct mtps_error *error);
/* NULL, or a line for people if one of the scorer's events lacks a value of a counter's `of`. That
 * counter leaves the event out, as it does with such a row of the log. The text is valid until the
 * scorer's events are replaced. */
MTPS_API const char *mtps_scorer_events_warning(const struct mtps_scorer *scorer);
/* NULL, or a line for people if the bundle's counters were too old for their half-lives or windows.
 * It judges the rows that the scorer has read since the previous call, by their times, or by the
 * host's clock if they have none. The text is valid until the next call. */
MTPS_API const char *mtps_scorer_counters_warning(struct mtps_scorer *scorer);
/* Returns 1 and writes a line for people into text[size] if far more of these rows lack a match in one
 * of the bundle's side tables than in training. Otherwise it returns 0. The rows are those of
 * mtps_score(), and are looked up again. 1,024 bytes hold any such line. */
MTPS_API int mtps_side_tables_warning(struct mtps_scorer *scorer, const struct mtps_value *rows, size_t n_rows,
                                      char *text, size_t size);

/* ---- named scores ---- */

/* A named score combines the tasks into one number to rank by: it is an expression over
 * tasks, parameters and inputs (`ranking.scores` of the configuration). */
struct mtps_named_score {
    const char *name;
    const char *expression;
};
MTPS_API size_t mtps_n_named_scores(const struct mtps_model *model);
/* NULL unless i < mtps_n_named_scores. */
MTPS_API const struct mtps_named_score *mtps_named_score(const struct mtps_model *model, size_t i);

struct mtps_param {
    const char *name;
    double value; /* that the bundle was exported with */
};
MTPS_API size_t mtps_n_params(const struct mtps_model *model);
/* NULL unless i < mtps_n_params. */
MTPS_API const struct mtps_param *mtps_param(const struct mtps_model *model, size_t i);
/* Place of a parameter by name; -1 when there is none. */
MTPS_API ptrdiff_t mtps_find_param(const struct mtps_model *model, const char *name);

/* Computes named[n_rows][n_named_scores] from the scores[n_rows][n_tasks] of mtps_score or
 * mtps_score_keys. It does not run the model, so several sets of parameters cost little.
 *
 *   rows    [n_rows][n_inputs]; may be NULL if no named score reads an input
 *   params  [n_params] finite values for all parameters; NULL for those of the bundle
 *
 * A result is NaN if it is missing, as when an input that it needs is missing, or is not
 * finite. Beyond the range of float it is FLT_MAX or -FLT_MAX. Faults as of mtps_score. */
MTPS_API enum mtps_status mtps_combine(struct mtps_scorer *scorer, const struct mtps_value *rows,
                                       const float *scores, size_t n_rows, const double *params,
                                       float *named, struct mtps_error *error);

/* The columns that named scores read as numbers. An exported graph has the input
 * "columns/NAME" for each. */
MTPS_API size_t mtps_n_score_columns(const struct mtps_model *model);
/* NULL unless i < mtps_n_score_columns. */
MTPS_API const char *mtps_score_column(const struct mtps_model *model, size_t i);
/* Fills numbers[n_rows][n_score_columns] from rows[n_rows][n_inputs] and the bundle's side
 * tables; NaN is missing. Faults as of mtps_score. */
MTPS_API enum mtps_status mtps_make_score_columns(struct mtps_scorer *scorer,
                                                  const struct mtps_value *rows, size_t n_rows,
                                                  double *numbers, struct mtps_error *error);

/* ---- ranking the candidates of one user ----
 *
 *   size_t video = (size_t)mtps_find_input(model, "video_id"), order[2];
 *   struct mtps_value ids[] = {mtps_integer(17), mtps_integer(4711), mtps_integer(5)};
 *   struct mtps_request request = {.user = row, .inputs = &video, .n_inputs = 1,
 *                                  .candidates = ids, .n_candidates = 3};
 *   size_t by = (size_t)mtps_find_score(model, "click");
 *   if (mtps_rank(scorer, &request, by, 2, order, NULL, &error) != MTPS_OK) ...
 *
 * The user's features are computed once for a request. Those that an item's id alone decides,
 * such as the columns of its side table, are computed once for the scorer, which keeps them in
 * a cache. Scores agree with those of mtps_score within 1e-6. Their bits depend on which inputs
 * the candidates have, but neither on the other candidates nor on the cache. An item that brings
 * an optional input of its own passes by the cache. A cached item is only used at times at which
 * its dated side tables and its counters give what they gave then. */

/* The scores of a candidate: the tasks, then the named scores. */
MTPS_API size_t mtps_n_scores(const struct mtps_model *model);
/* NULL unless i < mtps_n_scores. */
MTPS_API const char *mtps_score_name(const struct mtps_model *model, size_t i);
/* The place of a score by name; -1 when there is none. */
MTPS_API ptrdiff_t mtps_find_score(const struct mtps_model *model, const char *name);
/* The same with a reason: sets *by, or gives MTPS_USAGE if the score is unknown or withheld.
 * A NULL name means the default, which is the first named score or else the model's first task: the one
 * that its configuration listed first before any hot start added others. */
MTPS_API enum mtps_status mtps_choose_score(const struct mtps_model *model, const char *name,
                                            size_t *by, struct mtps_error *error);

struct mtps_request {
    /* [mtps_n_inputs] what all candidates have in common, with the candidates' own inputs
     * missing; NULL if all is missing. */
    const struct mtps_value *user;
    const size_t *inputs; /* [n_inputs] the places of the inputs that candidates have */
    size_t n_inputs;
    const struct mtps_value *candidates; /* [n_candidates][n_inputs] */
    size_t n_candidates;
    const double *params; /* [mtps_n_params] all finite; NULL for those of the bundle */
};

/* Finds the k = min(top_k, n_candidates) candidates with the highest score number `by`. Fills
 * order[k] with their places in the request, best first, and unless it is NULL,
 * scores[k][mtps_n_scores]. Equal scores keep the request's order, and NaN comes last. Named
 * scores are compared as doubles, before they are rounded.
 *
 * After MTPS_DATA, error->row is the candidate at fault, or SIZE_MAX for a value of the user.
 * A scorer is fastest if its requests keep the same `inputs`. It then allocates nothing once
 * it has had requests as large. */
MTPS_API enum mtps_status mtps_rank(struct mtps_scorer *scorer, const struct mtps_request *request,
                                    size_t by, size_t top_k, size_t *order, float *scores,
                                    struct mtps_error *error);
/* The same without sorting: fills scores[n_candidates][mtps_n_scores]. */
MTPS_API enum mtps_status mtps_score_candidates(struct mtps_scorer *scorer,
                                                const struct mtps_request *request, float *scores,
                                                struct mtps_error *error);

/* Limits the scorer's cache of items from its next request on; 0 switches it off. An item takes
 * 4 bytes for each output of the model's first layer, and about 140 more. If the bundle has
 * counters, about a third of the bytes keep their decoded states, also for mtps_score. */
enum { MTPS_DEFAULT_CACHE = 32 << 20 };
MTPS_API void mtps_scorer_set_cache(struct mtps_scorer *scorer, size_t bytes);

/* A new version begins with empty caches and untouched memory, so its first requests to rank or to
 * recommend are slow. These two calls do that work before the version is handed out:
 *
 *   if (mtps_open("bundles/click", 0, &next, &error) != MTPS_OK) ...
 *   if (mtps_warm_up(next, current, &error) != MTPS_OK) ...
 *   for each thread: mtps_scorer_create(next, &scorer, &error), mtps_scorer_warm_up(scorer)
 *
 * mtps_warm_up computes the items that `earlier` has ranked lately, the newest first, for about
 * 5 ms and up to MTPS_DEFAULT_CACHE bytes. All scorers of `model` share them, unless their cache
 * is switched off. Only ids are taken from `earlier`, which other threads may use meanwhile, so no
 * score changes. MTPS_USAGE if `model` has a scorer. After a failure it is usable, but not warm. */
MTPS_API enum mtps_status mtps_warm_up(struct mtps_model *model, struct mtps_model *earlier,
                                       struct mtps_error *error);
/* Makes the plan and the memory with which the scorer ranks requests like the last one of
 * `earlier`. Call it after mtps_scorer_set_cache. It does nothing without mtps_warm_up. */
MTPS_API void mtps_scorer_warm_up(struct mtps_scorer *scorer);

/* ---- recommending ----
 *
 *   row[mtps_find_input(model, "user_id")] = mtps_text("u17");
 *   struct mtps_limit authors = {"author", 2};
 *   struct mtps_query query = {.user = row, .top_k = 20, .filter = "duration < 60",
 *                              .limits = &authors, .n_limits = 1};
 *   struct mtps_recommendations list;
 *   if (mtps_recommend(scorer, &query, &list, &error) != MTPS_OK) ...
 *
 * A model with a retrieval task finds the candidates itself, among all items of its catalogue,
 * and ranks them as mtps_rank does. The first request of a model computes the vectors of all
 * items, which all its scorers then share; one with top_k 0 does that ahead of time. An item takes
 * 5 bytes for each number of its vector, and about 40 more. */

enum { MTPS_DEFAULT_CANDIDATES = 200, MTPS_MAX_LIMITS = 8, MTPS_MAX_FILTER = 4096 };

/* At most `most` items of a list have the same value in this column. */
struct mtps_limit {
    const char *column;
    size_t most;
};

/* Values of a query's keeps_seen. With 0, the model's retrieve.keep_seen decides. Any value that is
 * not named here counts as MTPS_KEEP_SEEN. */
enum {
    MTPS_KEEP_SEEN = 1, /* the items that the user has seen may be recommended too */
    /* Leaves out the items of every list that the model has of the user's items. It
     * gives MTPS_USAGE if there is no such list. */
    MTPS_DROP_SEEN = -2
};

/* Members that are zero have their defaults. */
struct mtps_query {
    /* [mtps_n_inputs] the user and the context, with the item's inputs missing; NULL if all is
     * missing. The scorer's events are this user's too. */
    const struct mtps_value *user;
    size_t top_k;
    /* The items that the model retrieves for ranking, besides those of retrieve.candidates. They are
     * at least top_k. With 0, the model chooses up to MTPS_DEFAULT_CANDIDATES. */
    size_t n_candidates;
    const char *by; /* a score; NULL: the first named score, or else the retrieval task */
    const double *params; /* [mtps_n_params] all finite; NULL for those of the bundle */
    const char *filter;   /* must be true of the item's columns and counters */
    const struct mtps_value
        *excluded; /* [n_excluded] ids of items; unknown ones are ignored */
    size_t n_excluded;
    const struct mtps_limit *limits; /* [n_limits] */
    size_t n_limits;
    int keeps_seen; /* 0, MTPS_KEEP_SEEN or MTPS_DROP_SEEN */
};

/* What it points to is the scorer's until it is asked for another list. */
struct mtps_recommendations {
    size_t n; /* less than top_k only if the query allows no further item */
    const struct mtps_value *items; /* [n] the ids as TEXT, best first */
    const float *scores;            /* [n][mtps_n_scores] */
    size_t by;                      /* the place of the score that has ordered them */
    size_t n_candidates;            /* that were retrieved */
    /* The model does not know the user, so the candidates are the items that are popular lately:
     * top_k of them, unless the query sets n_candidates. A list by the retrieval task
     * then keeps the order of their popularity. */
    int is_popular;
};

/* Whether the model has a retrieval task that is not withheld, and a catalogue. */
MTPS_API int mtps_can_recommend(const struct mtps_model *model);
/* The place of the input that `data.user` names; -1 when there is none. */
MTPS_API ptrdiff_t mtps_find_user_input(const struct mtps_model *model);
/* The same with a reason: sets *input, or gives MTPS_USAGE if a user's id has no input. */
MTPS_API enum mtps_status mtps_choose_user_input(const struct mtps_model *model,
                                                 size_t *input, struct mtps_error *error);
/* MTPS_USAGE if the model cannot recommend, or if `by`, the filter or a limit is wrong. MTPS_DATA
 * if a value of the user does not fit, or if the filter cannot read one of an item. */
MTPS_API enum mtps_status mtps_recommend(struct mtps_scorer *scorer,
                                         const struct mtps_query *query,
                                         struct mtps_recommendations *list,
                                         struct mtps_error *error);

/* ---- further pages, and exploration ----
 *
 *   struct mtps_exploration how = mtps_default_exploration();
 *   how.seed = a random number;
 *   struct mtps_page_options options = {.after = token, .explore = &how};
 *   struct mtps_page page;
 *   if (mtps_recommend_page(scorer, &query, &options, &list, &error) != MTPS_OK) ...
 *   mtps_last_page(scorer, &page);
 *
 * An explored list is drawn place by place. With the probability new_share, a place goes to a new
 * item that the query allows. All of them are equally likely, unless the model has
 * `retrieve.draw_new: by_score`, which draws them by their retrieval scores. If there are more than
 * MTPS_NEW_CANDIDATES, retrieval chooses that many. Any other place goes to a candidate, new or not,
 * in proportion to exp(score / (temperature * the standard deviation of the candidates' scores)). */

enum { MTPS_NEW_CANDIDATES = 1000, MTPS_FEW_POSITIVES = 10, MTPS_MAX_SHOWN = 10000 };

struct mtps_exploration {
    double temperature; /* from 0 on; 0 always takes the best candidate */
    double new_share;   /* from 0 to 1 */
    /* An expression like a query's filter that is true for new items, such as "impressions < 100" with
     * a counter of that name. If it is NULL or empty, an item is new while the first retrieval task
     * has had fewer than MTPS_FEW_POSITIVES positive training rows of it. */
    const char *new_if;
    uint64_t seed; /* the same model, query and seed give the same list */
};
/* The temperature 0.25, the share 0.05, no new_if and the seed 0. */
MTPS_API struct mtps_exploration mtps_default_exploration(void);

struct mtps_page_options {
    /* The `next` of the previous page, from any scorer and any version of the model. NULL or an empty
     * text asks for the first page. Limits count the items of one page. */
    const char *after;
    const struct mtps_exploration *explore; /* NULL: best first */
};
/* mtps_recommend with options, which may be NULL. MTPS_USAGE also if a member of `explore` is
 * invalid, or if `after` is damaged or holds more than MTPS_MAX_SHOWN items. */
MTPS_API enum mtps_status mtps_recommend_page(struct mtps_scorer *scorer,
                                              const struct mtps_query *query,
                                              const struct mtps_page_options *options,
                                              struct mtps_recommendations *list,
                                              struct mtps_error *error);

/* What it points to is valid as long as the list. `next` may be the `after` of the next call. */
struct mtps_page {
    size_t first_position; /* from 1, over all pages */
    /* [n] with which each item got its place, given the places above it; 1 without exploration */
    const double *probabilities;
    const char *next; /* holds the items of all pages so far, in 5 characters each; safe in a URL */
};
/* Describes the scorer's last list. */
MTPS_API void mtps_last_page(const struct mtps_scorer *scorer, struct mtps_page *page);

/* ---- related items ----
 *
 *   item[mtps_find_item_input(model)] = mtps_text("v4711");
 *   struct mtps_related related = {.items = item, .n = 1};
 *   if (mtps_similar(scorer, &related, &query, NULL, &list, &error) != MTPS_OK) ...
 *
 * The candidates are those of an imagined user who has had only the given items. They are that
 * user's history, if the user's side reads one and training has had them all. Otherwise the
 * candidates are the items with the nearest vectors. */

enum { MTPS_MAX_RELATED = 256 };

struct mtps_related {
    /* [n][mtps_n_inputs] the newest last. Each has an id, other columns of the item, or both. One that
     * the model knows neither by its id nor by a feature is ignored. If it knows none of them, the
     * list has the items that are popular lately, and its is_popular is set. */
    const struct mtps_value *items;
    size_t n; /* from 1 to MTPS_MAX_RELATED */
    /* The candidates are ranked for the query's user, as mtps_recommend ranks them. Without this, or if
     * the model does not know that user, they are ranked for the imagined one, and the default of
     * `by` is the retrieval task. */
    int is_for_user;
};

/* The place of the input with the item's id; -1 if the model has no catalogue. */
MTPS_API ptrdiff_t mtps_find_item_input(const struct mtps_model *model);
/* Lists the items that go with the given ones, which are left out themselves. The other arguments,
 * the faults and mtps_last_page are those of mtps_recommend_page. */
MTPS_API enum mtps_status mtps_similar(struct mtps_scorer *scorer,
                                       const struct mtps_related *related,
                                       const struct mtps_query *query,
                                       const struct mtps_page_options *options,
                                       struct mtps_recommendations *list,
                                       struct mtps_error *error);

/* ---- vectors ---- */

/* The floats of a user's vector, and of the items' that `mtps export --item-vectors` writes; 0 if
 * the model has none. With a retrieval task, their dot product is its score. With two towers, they
 * are the vectors of all tasks, one after another. */
MTPS_API size_t mtps_vector_width(const struct mtps_model *model);
/* Fills vector[mtps_vector_width] for user[mtps_n_inputs], which may be NULL. */
MTPS_API enum mtps_status mtps_user_vector(struct mtps_scorer *scorer,
                                           const struct mtps_value *user, float *vector,
                                           struct mtps_error *error);

/* ---- scoring prepared keys ---- */

/* Features are what the model is made of, in the order of the configuration. */
enum mtps_feature_kind {
    MTPS_FEATURE_KEYS,   /* ids: keys of an embedding table */
    MTPS_FEATURE_LEVELS, /* one_hot: keys of levels */
    MTPS_FEATURE_NUMBERS /* numbers before transforms; also ids that are made of buckets */
};
/* What a key of KEYS and LEVELS is made of. */
enum mtps_key_kind {
    MTPS_KEY_TEXT,   /* mtps_key of the text: its XXH3-64 */
    MTPS_KEY_NUMBER, /* the number itself (`key: uint64`) */
    MTPS_KEY_CROSS   /* mtps_cross_key of the keys of two features */
};
struct mtps_feature {
    const char *name;
    enum mtps_feature_kind kind;
    int is_list;  /* KEYS: any number of keys on a row */
    size_t width; /* NUMBERS: numbers on a row */
    enum mtps_key_kind key;
    int is_weighted; /* KEYS: every key of the list has a weight (`weight_split`) */
};
MTPS_API size_t mtps_n_features(const struct mtps_model *model);
/* NULL unless i < mtps_n_features. */
MTPS_API const struct mtps_feature *mtps_feature(const struct mtps_model *model, size_t i);
/* Key of an id's or a level's text, for features of MTPS_KEY_TEXT. */
MTPS_API uint64_t mtps_key(const char *text, size_t bytes);
/* The same of a value that is no list, by the text that it counts as; one that is missing, or
 * NULL, has a key, too. Both take a text as it is written: models of `data.values: normalized`
 * need mtps_make_keys, which reads it as they do. */
MTPS_API uint64_t mtps_value_key(const struct mtps_value *value);
/* Key of a cross, of the keys of its two features in the order of the configuration. */
MTPS_API uint64_t mtps_cross_key(uint64_t first, uint64_t second);

/* Values of one feature on all rows of a batch. */
struct mtps_column {
    const uint64_t *keys;    /* KEYS and LEVELS */
    const uint32_t *offsets; /* [n_rows + 1] first key of each row; NULL: one a row.
                                A row without a key is missing */
    const float *numbers;    /* NUMBERS: [n_rows, width], finite; NaN = missing. KEYS of a
                                weighted feature: the weight of each key, finite; NULL: all 1 */
};
/* columns[n_features]. durations[n_rows, n_tasks] of tasks whose score is a time made of
 * a share and a duration: one that is NaN or not above 0 counts as 0, as a missing one does;
 * NULL: all 0. */
MTPS_API enum mtps_status mtps_score_keys(struct mtps_scorer *scorer,
                                          const struct mtps_column *columns,
                                          const float *durations, size_t n_rows, float *scores,
                                          struct mtps_error *error);

/* What mtps_score makes of raw rows[n_rows][n_inputs], with expressions, splits and crosses:
 * fills columns[n_features] and, unless it is NULL, durations[n_rows, n_tasks], which
 * mtps_score_keys takes for the same scores, and which are the inputs of the graph that
 * `mtps export --to onnx` or `--to triton` writes (keys as int64). A level that is missing has
 * the key 0, which is none. What columns point to is the scorer's until its next call of this
 * function. Faults as of mtps_score. */
MTPS_API enum mtps_status mtps_make_keys(struct mtps_scorer *scorer, const struct mtps_value *rows,
                                         size_t n_rows, struct mtps_column *columns,
                                         float *durations, struct mtps_error *error);

/* ---- the values that a row's features have ---- */

struct mtps_shown {
    /* After side tables, counters and expressions, and before defaults and transforms. An id or
     * a level is a TEXT, of which at most 64 bytes are shown if an expression makes it. A number
     * is a REAL. A list, a vector and the two parts of a cross are a LIST. */
    struct mtps_value value;
    const float *weights; /* [value.n] of a weighted list; otherwise NULL */
    /* [value.n] of a list of ids: 1 for each that has no embedding row; otherwise NULL */
    const unsigned char *unknown_items;
    int is_missing; /* it has no value, its list is empty, or a part of its cross is missing */
    int is_unknown; /* it has an id without an embedding row, or a level that training has not kept */
};
/* Fills shown[n_features] with what mtps_score makes of one row. What they point to is the
 * scorer's until its next call of this function. Faults as of mtps_score. */
MTPS_API enum mtps_status mtps_show_features(struct mtps_scorer *scorer, const struct mtps_value *row,
                                             struct mtps_shown *shown, struct mtps_error *error);

/* ---- tables of the Python package ----
 *
 * These serve only the package mtps_infer of the same release, and may change in any other. */

enum mtps_batch_flags {
    MTPS_BATCH_RECORDS = 1,     /* its only column has a map from names to values for each row */
    MTPS_BATCH_EVENTS = 2,      /* its rows are events */
    MTPS_BATCH_PACKED = 4,      /* rows hold only the inputs for which some row has a value */
    MTPS_BATCH_SKIP_UNKNOWN = 8 /* a name that is no input is no error */
};
struct mtps_batch {
    const char *bytes; /* a record batch as the package encodes it, which the values point into */
    size_t n_bytes;
    unsigned flags;
    const char *noun; /* what messages call a row; empty if they name none */
    size_t first_row; /* the rows of its table that came before */
    /* [2][inputs of a wide row or of an event] The first grow by the rows that name the input, and the others by
     * those whose value is a float from 2^53 to 2^64, which has lost the last digits of an id. */
    uint64_t *given;
    /* The results. */
    const struct mtps_value *values; /* [n_rows][width] wide rows, unless they are events or packed */
    size_t n_rows, width;
    const size_t *inputs; /* [width] the places of packed values */
    void *memory;
    const char *warning; /* NULL, or mtps_side_tables_warning of the table so far */
};
/* Fills `values`, which last until mtps_free_batch. Call that also after a failure. */
MTPS_API enum mtps_status mtps_read_batch(struct mtps_scorer *scorer, struct mtps_batch *batch,
                                          struct mtps_error *error);
MTPS_API void mtps_free_batch(struct mtps_batch *batch);
/* mtps_score and mtps_combine with wide rows. `scores` and `named` are those of the whole table. */
MTPS_API enum mtps_status mtps_score_batch(struct mtps_scorer *scorer, struct mtps_batch *batch,
                                           const double *params, float *scores, float *named,
                                           struct mtps_error *error);

#ifdef __cplusplus
}
#endif

#endif
