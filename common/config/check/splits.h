/* Handles the three conditions that split the rows: the `where` of data.train, data.eval and data.valid.
 *
 * A condition may call newest() to select the latest rows. That is *resolved* on the data into a fixed condition
 * (data/prepared/read/newest.h), so that a checkpoint or a bundle selects the same rows after the log has grown. The
 * effective configuration then has both, as "WRITTEN #= RESOLVED". Rows are selected by the resolved text, and
 * configurations are compared by the written one. */
#ifndef MTPS_CONFIG_CHECK_SPLITS_H
#define MTPS_CONFIG_CHECK_SPLITS_H

#include "common/base/text/text.h"
#include "common/config/settings.h"

/* The text of any expression of these settings, as the user wrote it. */
struct text splits_written(const struct settings *s, const struct text_cfg *expression);

/* Gives the `where` of data.train, data.eval or data.valid its text with newest() resolved on the data. The text is
 * copied. */
enum status splits_resolve(struct settings *s, struct text_cfg *where, const char *resolved,
                           struct error *err) MUST_USE;

/* For settings read from a stored configuration: makes each `where` that calls newest() select rows by the condition
 * that it was resolved to in that run, which is stored beside it. */
void splits_adopt(struct settings *s);

#endif
