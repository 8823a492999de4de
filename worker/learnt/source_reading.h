/* Points the settings of a hot start's source at the rows of the new run, so that the source can score them. */
#ifndef MTPS_WORKER_LEARNT_SOURCE_READING_H
#define MTPS_WORKER_LEARNT_SOURCE_READING_H

#include "worker/session/session.h"

/* Makes the source's data settings `then` name the new run's test files, and with `has_training` its training and
 * validation files too. Values are still read as the source read them. `then` borrows from `now`. */
void source_reading_redirect(const struct data_cfg *now, bool has_training, struct data_cfg *then);

/* Collective. Gives NULL if the session's training files have all that the source reads, and else the reason why not,
 * which is in the settings' arena. */
enum status source_reading_obstacle(const struct session *s, const char **out, struct error *err) MUST_USE;

#endif
