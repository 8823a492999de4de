/* The rows of raw files as the requests and events of list_recall.h. Inside serve/score. */
#ifndef MTPS_SERVE_SCORE_LIST_REQUESTS_H
#define MTPS_SERVE_SCORE_LIST_REQUESTS_H

#include "common/base/mem.h"
#include "common/base/text/text.h"
#include "serve/score/list_recall.h"

struct logged_row {
    uint64_t user;   /* a hash; of a row without a user, that of its request */
    double time;     /* INFINITY: it has none, and is no event */
    uint64_t number; /* in the files */
    const struct mtps_value *event; /* [mtps_n_event_inputs], or NULL if it is no event */
    /* Of a positive row; otherwise `request` is NULL. */
    const struct mtps_value *request; /* [n_wide] */
    uint64_t request_hash, item;      /* the item is list_item_key() of its id */
};

struct list_requests {
    struct logged_row *v; /* [n] by user and time, and then equal requests together */
    size_t n, capacity;
    struct arena arena; /* owns the values */
};

/* Close the result also after a failure. */
enum status list_requests_read(const struct list_recall_spec *spec,
                               struct list_requests *out, struct error *err) MUST_USE;
void list_requests_close(struct list_requests *r);

/* It is the same for all spellings of an id. */
uint64_t list_item_key(const struct mtps_model *m, struct text id);

#endif
