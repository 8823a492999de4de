/* Counts the work of one request, so that a server can refuse it before it takes too long.
 *
 * The unit is a *step*, which takes at most about a nanosecond. Steps follow from the request
 * and the model alone. No clock is read, and work that a cache has spared counts all the same,
 * so a request is either always answered or always refused. tests/bench/worst_requests.py
 * compares steps with processor time.
 *
 * A meter is a part of a row parser. It counts nothing until it gets a limit. */
#ifndef MTPS_SERVE_INFER_METER_H
#define MTPS_SERVE_INFER_METER_H

#include "serve/infer/chunk.h"

/* What a request's work is spent on. A refusal names the largest share. */
enum meter_part { METER_VALUES, METER_MODEL, METER_SEARCH, METER_FILTER, METER_PARTS };

/* The work for one key of an id feature, in steps of about a nanosecond. */
struct key_steps {
    uint64_t in_row;        /* the cost of hashing one id in a row, and of pooling its embedding */
    uint64_t per_candidate; /* the work of attending to one list item, for each candidate */
    uint64_t if_unknown;    /* the work of making an embedding row that the bundle lacks */
};

/* The work that features and expressions do on the texts of one column. */
struct column_steps {
    uint32_t per_byte;
    uint32_t n_splits; /* the number of features and expressions that split the column */
    char separator;    /* the first byte of the separator at which the column's lists are split */
};

struct meter {
    uint64_t limit; /* the most steps of work for a request; 0: nothing is counted */
    uint64_t total, parts[METER_PARTS];
    /* The following members are the model's costs, in steps of about a nanosecond. */
    uint64_t per_row;             /* the work of the forward pass for one row */
    struct column_steps *columns; /* [columns of the schema] */
    struct key_steps *keys;       /* [n_ids] the work for one key of each id feature */
};

/* Computes the model's costs. The arrays are taken from the arena. */
enum status meter_open(struct meter *m, const struct mtps_model *model, struct arena *arena,
                       struct error *err) MUST_USE;
/* Begins counting the work of a request, or stops counting with a limit of 0. */
void meter_start(struct meter *m, uint64_t limit);

static inline bool meter_is_over(const struct meter *m)
{
    return m->limit && m->total > m->limit;
}

static inline uint64_t meter_left(const struct meter *m)
{
    if (!m->limit) return UINT64_MAX;
    return meter_is_over(m) ? 0 : m->limit - m->total;
}

/* Says that the request needs too much work, and what for. It returns ST_DATA. */
enum status meter_refuse(const struct meter *m, struct error *err);

/* Counts work where failing is awkward. The next meter_add function notices if it has exceeded the limit. */
static inline void meter_note(struct meter *m, enum meter_part part, uint64_t steps)
{
    if (!m->limit) return;
    m->parts[part] += steps;
    m->total += steps;
}

/* Counts a request's work, in steps of about a nanosecond. Like all meter_add functions, it fails like
 * meter_refuse() once the total is over the limit. */
static inline MUST_USE enum status meter_add(struct meter *m, enum meter_part part, uint64_t steps, struct error *err)
{
    meter_note(m, part, steps);
    return meter_is_over(m) ? meter_refuse(m, err) : ST_OK;
}

/* Counts the work that features will do on these columns[n] of a row's fields. */
enum status meter_add_fields(struct meter *m, const struct raw_field *fields, const size_t *columns, size_t n,
                             struct error *err) MUST_USE;
/* Adds the cost of hashing and pooling the ids of the row being added to the chunk to the request's total. Fails
 * once that total exceeds the limit. */
enum status meter_add_keys(struct meter *m, const struct chunk *c, struct error *err) MUST_USE;
/* Counts the work of looking up the keys of the chunk's last row, as if the bundle had none of them. */
enum status meter_add_unknown_keys(struct meter *m, const struct chunk *c, struct error *err) MUST_USE;
/* Counts the work of ranking n candidates, assuming that nothing of them is cached. The chunk `user` has one row,
 * the user's. */
enum status meter_add_candidates(struct meter *m, const struct chunk *user, size_t n, struct error *err) MUST_USE;

#endif
