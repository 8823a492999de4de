/* What a hot start takes of the earlier run's catalogue and histories (docs/spec/hot-start-rules.md). */
#ifndef MTPS_WORKER_RETRIEVAL_INHERITANCE_H
#define MTPS_WORKER_RETRIEVAL_INHERITANCE_H

#include "data/prepared/items/earlier_rows.h"
#include "worker/session/session.h"

/* What is kept of the earlier run while the session collects its rows. A zeroed struct is that of a cold start. */
struct inheritance {
    struct earlier_rows rows;   /* their catalogue is owned here, and NULL if none goes on */
    struct settings *settings;  /* the earlier run's settings */
    struct histories histories; /* the earlier run's seen items, if `rows` needs them */
};

/* Fills the session's catalogue and histories, which are empty, from s->hot, and s->inherited.
 * Close the result also after a failure. */
enum status inheritance_take(struct session *s, struct inheritance *out, struct error *err) MUST_USE;
void inheritance_close(struct inheritance *h);

/* Collective, before rows without times are collected. Asks the checkpoint's record which of them
 * come again. */
enum status inheritance_find_repeats(struct session *s, struct inheritance *h, struct error *err) MUST_USE;

/* Returns the earlier rows for struct collection, or NULL if no catalogue goes on. */
static inline struct earlier_rows *inheritance_rows(struct inheritance *h)
{
    return h->rows.catalogue ? &h->rows : NULL;
}

/* Collective, after the rows have been collected. Counts once those that both runs have read, and
 * gives the earlier items the columns that are new. */
enum status inheritance_settle(struct session *s, struct inheritance *h, struct error *err) MUST_USE;

#endif
