/* What a hot start takes of the earlier run's catalogue and histories (docs/spec/hot-start-rules.md). */
#ifndef MTPS_WORKER_RETRIEVAL_INHERITANCE_H
#define MTPS_WORKER_RETRIEVAL_INHERITANCE_H

#include "data/prepared/items/earlier_rows.h"
#include "worker/session/session.h"

/* What a hot start keeps of the earlier run's catalogue and histories while it collects its own from the new rows. A
 * zeroed struct stands for a run from scratch. */
struct inheritance {
    struct earlier_rows rows;   /* what the earlier run has counted; owns its catalogue, which may be NULL */
    struct settings *settings;  /* the earlier run's settings */
    struct histories histories; /* the earlier run's seen items, if needed to recognise its rows */
};

/* Fills the session's empty catalogue and histories from the checkpoint of its hot start (s->hot), and sets
 * s->inherited. Close the result also after a failure. */
enum status inheritance_take(struct session *s, struct inheritance *out, struct error *err) MUST_USE;
void inheritance_close(struct inheritance *h);

/* Collective. In a log without times, finds the training rows that the earlier run has read too, so that the
 * catalogue does not count them twice. It uses the checkpoint's record of learnt rows. Call it before the catalogue
 * collects the rows. */
enum status inheritance_find_repeats(struct session *s, struct inheritance *h, struct error *err) MUST_USE;

/* Returns what the collecting of the catalogue (struct collection) must know of the earlier run's rows, or NULL if
 * no catalogue is inherited. */
static inline struct earlier_rows *inheritance_rows(struct inheritance *h)
{
    return h->rows.catalogue ? &h->rows : NULL;
}

/* Collective, after the catalogue has collected the rows. Makes the rows that both the earlier run and this one have
 * read count once, and gives the inherited items the columns that are new. */
enum status inheritance_settle(struct session *s, struct inheritance *h, struct error *err) MUST_USE;

#endif
