/* Statistics of lists as a part of the model: training counts them for its checkpoints, and scoring
 * reads them from there in place of the files. Each join with `items` has one array of bytes
 * (data/raw/join/stored_stats.h). */
#ifndef MTPS_DATA_PREPARED_FIT_LISTS_H
#define MTPS_DATA_PREPARED_FIT_LISTS_H

#include "common/config/settings.h"
#include "common/store/ckpt/ckpt.h"
#include "data/feature/schema.h"

#define LISTS_PREFIX "fit/join/" /* begins an array's name; the join's number follows */

/* Gives the statistics of the lists in side table data->joins[join], from its present files, as an array in the
 * arena. They are counted once for the same rows and settings, and found in data.cache from then on. */
enum status lists_count(const struct data_cfg *data, size_t join, struct arena *arena, struct named_array *out,
                        struct error *err) MUST_USE;

/* Finds the byte arrays of a stored model by name. find() leaves out->s NULL if there is no such array. */
struct lists_source {
    enum status (*find)(void *arg, const char *name, struct text *out, struct error *err);
    void *arg;
    const char *build; /* the build that has trained the model, or NULL */
};
struct lists_source lists_of_ckpt(struct ckpt *ckpt);

/* Makes the joins with `items` in the settings `now` use the statistics that a trained model has stored for them, so
 * that their side tables need not be read. `trained` are that model's settings, and may be `now`.
 *
 * A join still reads its files, with a warning, if the model was trained without it or if --set names its files. If
 * the model stores no statistics at all, every join reads its files without a warning. The joins' key `replace` also
 * gets the meaning that it had in the release that trained the model. */
enum status lists_attach(const struct settings *trained, struct lists_source from, struct settings *now,
                         struct error *err) MUST_USE;

#endif
