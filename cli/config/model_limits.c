#include "cli/config/model_limits.h"

#include <string.h>

#include "common/base/log.h"
#include "common/math/scan/scan.h"
#include "common/net/wire.h"
#include "common/store/h5/h5_names.h"
#include "data/feature/schema.h"
#include "model/assemble/tables.h"
#include "model/model.h"
#include "serve/infer/bundle_layout.h"

#define SHORTER_NAMES "shorten the names of its features, tasks or blocks"

enum {
    LONGEST_NAME = H5_NAME_LIMIT - sizeof "tensor/",
    /* The longest tensor name that is always safe in a checkpoint. The optimiser's state and a hot start's learning
     * rates are stored under it with a prefix. */
    LONGEST_SAFE_NAME = H5_NAME_LIMIT - 32,
    MANY_TENSORS = 65536,
    /* Estimates for a bundle's header. They are generous, since its contents depend on the data and on the export's
     * options. */
    SECTIONS_OF_TABLE = 16,
    SECTIONS_OF_FEATURE = 4,
    OTHER_SECTIONS = 8192,
    SECTION_BYTES = 64, /* a section's bytes in the header, beside a tensor's name */
    OTHER_HEADER_BYTES = 32 << 20
};

static enum status check_names(const struct model_tensor *tensors, size_t n, struct error *err)
{
    const char *longest = "", *unfit = NULL;
    for (size_t i = 0; i < n; i++) {
        if (strlen(tensors[i].name) > strlen(longest)) longest = tensors[i].name;
        if (!unfit && !bundle_good_name(tensors[i].name)) unfit = tensors[i].name;
    }
    if (strlen(longest) > LONGEST_NAME) {
        error_set(err, ST_USAGE,
                  "model: the name of the tensor %.80s... has %zu bytes, "
                  "but a checkpoint is sure to store only %d",
                  longest, strlen(longest), LONGEST_SAFE_NAME);
        return error_hint(err, ST_USAGE, SHORTER_NAMES);
    }
    if (strlen(longest) > LONGEST_SAFE_NAME)
        log_line(LOG_WARN, "config",
                 "checkpoints may fail, because the name of the tensor %.80s... has over %d bytes; " SHORTER_NAMES,
                 longest, LONGEST_SAFE_NAME);
    else if (unfit)
        log_line(
            LOG_WARN, "config",
            "the model cannot be exported, because a bundle cannot store the name of the tensor %.80s...; " SHORTER_NAMES,
            unfit);
    return ST_OK;
}

static void warn_of_long_table_name(const struct model_tables *tables)
{
    size_t i = 0;
    while (i < tables->n && strlen(tables->name[i]) < WIRE_TABLE_NAME) i++;
    if (i < tables->n)
        log_line(LOG_WARN, "config",
                 "no hot start can load the table %.80s..., because its name has over %d bytes; shorten it",
                 tables->name[i], WIRE_TABLE_NAME - 1);
}

static void warn_of_counter_names(const struct data_cfg *data)
{
    for (size_t i = 0; i < data->n_counters; i++)
        if (!bundle_good_name(data->counters[i].name))
            log_line(LOG_WARN, "config",
                     "the counter '%.80s' cannot be exported, because a bundle cannot store its name; "
                     "give it a name of at most 255 bytes, without slashes",
                     data->counters[i].name);
}

static void warn_of_many_tensors(const struct model_tensor *tensors, size_t n, size_t n_other_sections)
{
    size_t bytes = OTHER_HEADER_BYTES + SECTION_BYTES * (n + n_other_sections);
    for (size_t i = 0; i < n; i++) bytes += strlen(tensors[i].name);
    const bool fits = n + n_other_sections <= BUNDLE_MAX_SECTIONS && bytes <= BUNDLE_MAX_HEADER;
    if (fits && n <= MANY_TENSORS) return;
    log_line(LOG_WARN, "config",
             "the model has %zu tensors, so its checkpoints are slow%s; "
             "a cross layer has a tensor for each pair of features unless you give it a rank, "
             "and each expert has one for each feature",
             n,
             fits                      ? ""
             : n > BUNDLE_MAX_SECTIONS ? ", and it is too large to be exported or published"
                                       : ", and it may be too large to be exported or published");
}

enum status model_limits_check(const struct model *model, const struct schema *schema,
                               const struct model_tables *tables, struct error *err)
{
    size_t n;
    const struct model_tensor *tensors = model_tensors(model, &n);
    TRY(check_names(tensors, n, err));
    warn_of_long_table_name(tables);
    warn_of_counter_names(&schema->settings->data);
    warn_of_many_tensors(tensors, n,
                         SECTIONS_OF_TABLE * tables->n + SECTIONS_OF_FEATURE * schema->n_features + OTHER_SECTIONS);
    if (model_retrieval_width(model) > SCAN_MAX_DIM)
        log_line(LOG_WARN, "config",
                 "the vectors of items have %zu numbers, but a bundle can recommend only with up to %d; "
                 "make the towers narrower",
                 model_retrieval_width(model), SCAN_MAX_DIM);
    return ST_OK;
}
