/* What a hot start takes of the earlier run's catalogue and histories (docs/spec/hot-start-rules.md). */
#ifndef MTPS_WORKER_RETRIEVAL_INHERITANCE_H
#define MTPS_WORKER_RETRIEVAL_INHERITANCE_H

#include "data/prepared/items/earlier_rows.h"
#include "worker/session/session.h"

/* What is kept of the earlier run while the session collects its rows. A zeroed struct is that of a cold start. */
struct inheritance {
    struct earlier_rows rows;   /* the earlier run's rows; their catalogue is owned here, and NULL if not inherited */
    struct settings *settings;  /* the earlier run's settings */
    struct histories histories; /* the earlier run's seen items, if `rows` needs them */
};

/* Fills the session's empty catalogue and histories from the checkpoint of its hot start (s->hot), and sets
 * s->inherited. Close the result also after a failure. */
enum status inheritance_take(struct session *s, struct inheritance *out, struct error *err) MUST_USE;
void inheritance_close(struct inheritance *h);

/* Collective, before the catalogue collects rows without times. Finds in the checkpoint's record of learnt rows
 * which of them the earlier run has read too. */
enum status inheritance_find_repeats(struct session *s, struct inheritance *h, struct error *err) MUST_USE;

/* Returns the earlier run's rows for struct collection, or NULL if no catalogue is inherited. */
static inline struct earlier_rows *inheritance_rows(struct inheritance *h)
{
    return h->rows.catalogue ? &h->rows : NULL;
}

/* Collective, after the catalogue has collected the rows. Makes the rows that both the earlier run and this one have
 * read count once, and gives the inherited items the columns that are new. */
enum status inheritance_settle(struct session *s, struct inheritance *h, struct error *err) MUST_USE;

#endif
