/* A request for scores, decoded: rows of raw values and how the answer is to look. The
 * two forms of requests (kserve.h, rows_json.h) fill it from the bytes of a body, without
 * sockets, and write the answer. Everything lies in the request's memory or in its body. */
#ifndef MTPS_SERVE_HTTP_PROTOCOL_ASK_H
#define MTPS_SERVE_HTTP_PROTOCOL_ASK_H

#include <math.h>
#include <stdbool.h>

#include "common/base/text/jsonin.h"
#include "serve/http/protocol/jsonout.h"
#include "serve/infer/names.h"

struct ask_limits {
    size_t rows; /* of a request */
    size_t ids;  /* values of all inputs on all rows */
};

struct ask {
    const struct names *names;
    const struct ask_limits *limits;
    struct pad *pad;
    size_t n_rows, n_values;
    bool is_wide;              /* it has an optional input */
    struct mtps_value *values; /* [n_rows, ask_width()] */
    float *scores;             /* [n_rows, names_n_outputs()] */
    double *params;            /* [n_params] of named scores; NULL: those of the bundle */
    bool *param_given;         /* [n_params] */
    struct ask_rank *rank;     /* of a request to rank (rank_json.h), or NULL */
    struct ask_recommend *recommend; /* of one to recommend (recommend_json.h), or NULL */
    struct mtps_value *events;       /* [n_events, mtps_n_event_inputs] */
    size_t n_events;
    struct ask_column *logged; /* [n_logged] the members of "log" (log_json.h) */
    size_t n_logged;
    size_t *given; /* [n_inputs] how many rows name each input, or NULL for none (absent.h) */
    /* of the answer */
    const char **absent; /* [n_absent] names of inputs */
    size_t n_absent;
    const char *request_id; /* NULL unless its list is logged */
    bool with_features;
    struct text *features; /* JSON for each row, or each ranked candidate (features_json.h) */
    bool has_id;
    struct text id;      /* KServe: comes back */
    size_t *outputs;     /* [n_outputs] in the order asked for */
    signed char *binary; /* [n_outputs] 1: as bytes behind the JSON */
    size_t n_outputs;
    bool columns;        /* predict: "inputs", not "instances" */
    bool plain;          /* predict: the scores of a single task without its name */
};

/* A body: bytes[n] is 0 and may be changed. */
struct ask_body {
    char *bytes;
    size_t n;
    size_t json; /* the first bytes, which are JSON; n unless tensors follow */
};

/* Outcome of decoding: a status of HTTP. */
enum ask_status {
    ASK_OK = 200,
    ASK_BAD = 400,      /* error says what and where */
    ASK_TOO_LARGE = 413,
    ASK_NO_MEMORY = 503 /* the limit of all requests together */
};

/* Each sets *err unless it gives ASK_OK. */
enum ask_status ask_bad(struct error *err, const char *fmt, ...) PRINTF_LIKE(2, 3);
enum ask_status ask_too_many(struct error *err, const char *what, size_t most);
enum ask_status ask_no_memory(struct error *err);
/* Of r->why: where in the JSON. */
enum ask_status ask_not_json(const struct jsonin *r, struct error *err);
/* For a member of an object that has no meaning here. known: the members that have one. */
enum ask_status ask_unknown_member(struct text key, const char *object, const char *known, struct error *err);
/* Gives st; what is bad is bad in this row. */
enum ask_status ask_at_row(enum ask_status st, size_t row, struct error *err);

/* Values of n_rows rows, all missing, and room for their scores. */
enum ask_status ask_make_rows(struct ask *a, size_t n_rows, struct error *err) MUST_USE;
/* Counts n values more. */
enum ask_status ask_count(struct ask *a, size_t n, struct error *err) MUST_USE;

/* Makes the rows wide if this input is an optional one. They move then. */
enum ask_status ask_make_place(struct ask *a, size_t input, struct error *err) MUST_USE;
/* A wide row of missing values beside the rows; NULL without memory. */
struct mtps_value *ask_extra_row(struct ask *a);

/* Events are read like rows, into a request of their own that counts toward a's limits. The first
 * function makes it, or says why the model takes no events. The second gives its rows to a, and
 * returns st. */
enum ask_status ask_begin_events(const struct ask *a, struct ask *events, struct error *err) MUST_USE;
enum ask_status ask_end_events(struct ask *a, const struct ask *events, enum ask_status st,
                               struct error *err) MUST_USE;

static inline size_t ask_width(const struct ask *a)
{
    return a->is_wide ? a->names->n_wide : a->names->n_inputs;
}

static inline struct mtps_value *ask_value(const struct ask *a, size_t row, size_t input)
{
    return &a->values[row * ask_width(a) + input];
}

/* Can its rows be scored in one call with those of other requests? */
static inline bool ask_is_plain(const struct ask *a)
{
    return !a->rank && !a->recommend && !a->is_wide && !a->n_events && !a->with_features;
}

/* A number; one that is not finite is missing. */
static inline struct mtps_value ask_real(double v)
{
    return isfinite(v) ? mtps_real(v) : (struct mtps_value){.kind = MTPS_MISSING};
}

/* Does {"b64": TEXT} come next, the bytes of a text in base64? */
bool ask_is_coded(const struct jsonin *r);
/* The next scalar of a JSON text, null as missing; false (r->why) when it is none. */
bool ask_scalar(struct jsonin *r, struct mtps_value *out);

#define ASK_TRY(expr)                               \
    do {                                            \
        enum ask_status ask_st_ = (expr);           \
        if (ask_st_ != ASK_OK) return ask_st_;      \
    } while (0)

#endif
