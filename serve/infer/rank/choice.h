/* Chooses the score to rank by, for the library and the server. */
#ifndef MTPS_SERVE_INFER_RANK_CHOICE_H
#define MTPS_SERVE_INFER_RANK_CHOICE_H

#include "common/base/status.h"
#include "common/base/text/text.h"
#include "serve/infer/include/mtps.h"

/* Finds the index of the score to rank by, as mtps_choose_score() does, but fails with ST_USAGE. A name whose s is
 * NULL means the default. */
enum status choice_of_score(const struct mtps_model *m, struct text name, size_t *by, struct error *err) MUST_USE;

#endif
