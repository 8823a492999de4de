/* Places that every piece of work visits, each place in the order of the pieces. Threads that wait
 * for their own piece make visits of others: one long visit does not hold all of them up. */
#ifndef MTPS_DATA_PREPARED_WRITE_VISITS_H
#define MTPS_DATA_PREPARED_WRITE_VISITS_H

#include <stddef.h>
#include <stdint.h>

#include "common/base/status.h"

/* What is done at a place, by any thread. arg: the piece's. */
typedef enum status visit_place(void *arg, size_t place, struct error *err);

struct visits;
enum status visits_create(size_t n_places, size_t n_threads, visit_place *visit,
                          struct visits **out, struct error *err) MUST_USE;
void visits_destroy(struct visits *v);

/* Returns when all visits of the piece were made, or one of them failed, or an earlier piece did
 * (ST_OK). */
enum status visits_make(struct visits *v, size_t thread, uint64_t piece, void *arg,
                        struct error *err) MUST_USE;
/* The piece will not come, or not to its end; pieces before it go on. */
void visits_fail(struct visits *v, uint64_t piece);

#endif
