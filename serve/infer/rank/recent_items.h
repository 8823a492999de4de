/* What a model was asked to rank lately: the inputs that the candidates had, and the ids of their
 * items. The next version is warmed up with them (warm_up.h).
 *
 * It is a log of a fixed size, whose oldest ids make room. A popular item is in it many times, so
 * the newest ids are also those most likely to be asked for again. */
#ifndef MTPS_SERVE_INFER_RANK_RECENT_ITEMS_H
#define MTPS_SERVE_INFER_RANK_RECENT_ITEMS_H

#include <pthread.h>
#include <stdbool.h>

#include "common/base/status.h"
#include "serve/infer/include/mtps.h"

struct recent_items {
    pthread_mutex_t lock;
    size_t *inputs, n_inputs; /* [n_wide] the inputs of the last request's candidates */
    size_t item_input;        /* the input that holds the ids; SIZE_MAX: there are none */
    char *log;                /* each id as its bytes, then one byte for their number and one for its kind */
    size_t n_bytes;
};

/* Fills m->recent. Close it also after a failure. */
enum status recent_items_open(struct mtps_model *m, struct error *err) MUST_USE;
void recent_items_close(struct recent_items *r);

/* Notes the item ids of a valid request to rank, which are in this column of its candidates; SIZE_MAX means none.
 * Any thread may call it. It never waits: a request that comes while another is noted is left out. */
void recent_items_note(struct recent_items *r, const struct mtps_request *q, size_t column);

/* Copies the recently ranked item ids of `earlier`, which may be in use, to a model that no thread uses yet. Inputs
 * are matched by name. */
void recent_items_inherit(struct mtps_model *m, struct mtps_model *earlier);

/* Steps through the recent item ids, the newest first, while no thread changes them. *end begins as r->n_bytes.
 * Returns false after the last id. A text points into r->log. */
bool recent_items_previous(const struct recent_items *r, size_t *end, struct mtps_value *id);

#endif
