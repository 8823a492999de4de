/* Turns the rows of a log into requests for recommendations and into users' events, from which list_recall.h
 * measures the recall of served lists. Internal to serve/score. */
#ifndef MTPS_SERVE_SCORE_LIST_REQUESTS_H
#define MTPS_SERVE_SCORE_LIST_REQUESTS_H

#include "common/base/mem.h"
#include "common/base/text/text.h"
#include "serve/score/list_recall.h"

struct logged_row {
    /* A hash of the user's id. For a row without a user id, it is a hash of the row's request without its time, so
     * that rows with otherwise equal requests count as one user. */
    uint64_t user;
    double time;                    /* the row's time; INFINITY: it has none, and is no event */
    uint64_t number;                /* the row's number in the files */
    const struct mtps_value *event; /* [mtps_n_event_inputs] the row as an event, or NULL if it is none */
    uint64_t item;                  /* list_item_key() of the item's id, or 0 */
    /* The row's label for spec.task is positive. It is set even if the row's user is not in the measured sample. */
    bool is_positive;
    /* Bit i is set if the row's item is a positive that task spec.task + i should retrieve. If a query has several
     * rows with the same item, the last row gets the bits of all and the others none, so that the item counts once. */
    uint64_t tasks;
    const struct mtps_value *request; /* [n_wide] the row as a request, or NULL if it is in no query */
    uint64_t request_hash;
};

struct list_requests {
    struct logged_row *v; /* [n] the rows, sorted by user and time, with equal requests together */
    size_t n, capacity;
    struct arena arena; /* owns the values */
};

/* Reads the rows of spec->source. Close the result also after a failure. */
enum status list_requests_read(const struct list_recall_spec *spec, struct list_requests *out,
                               struct error *err) MUST_USE;
void list_requests_close(struct list_requests *r);

/* Return the column that identifies the user, and the expression for the time of events. Either may be NULL. */
const char *list_user_column(const struct mtps_model *m);
const struct text_cfg *list_clock(const struct mtps_model *m);

bool list_is_same_query(const struct logged_row *a, const struct logged_row *b);

/* Returns an id's key in the model's item_index, which is the same for all spellings of the id. */
uint64_t list_item_key(const struct mtps_model *m, struct text id);

#endif
