/* Pieces of work that several threads do at once, with a part that each piece does in the order of
 * the pieces: what is done there comes out as if one thread had done everything. */
#ifndef MTPS_DATA_PREPARED_WRITE_TURNS_H
#define MTPS_DATA_PREPARED_WRITE_TURNS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/base/status.h"

struct turns;
enum status turns_create(struct turns **out, struct error *err) MUST_USE;
void turns_destroy(struct turns *t);

/* Wait until piece - 1 has left. Then it is this piece's turn, until turns_leave(). False: a piece
 * before this one has failed, so that this one will not be needed. */
bool turns_enter(struct turns *t, uint64_t piece) MUST_USE;
void turns_leave(struct turns *t);

/* The piece cannot be finished; pieces before it go on. */
void turns_fail(struct turns *t, uint64_t piece, enum status st, const struct error *why);
bool turns_failed(const struct turns *t);
/* Once all threads have ended: how the first piece that failed did so. */
enum status turns_result(const struct turns *t, struct error *err) MUST_USE;

#endif
