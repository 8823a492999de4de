/* An open model of the inference library. Inside serve/: mtps.h is what others see. */
#ifndef MTPS_SERVE_LOADED_H
#define MTPS_SERVE_LOADED_H

#include <locale.h>
#include <stdatomic.h>

#include "data/feature/fit_impl.h"
#include "model/model.h"
#include "serve/infer/counter_states.h"
#include "serve/infer/include/mtps.h"
#include "serve/infer/loaded_history.h"
#include "serve/infer/loaded_inputs.h"
#include "serve/infer/loaded_outputs.h"
#include "serve/infer/loaded_tables.h"
#include "serve/infer/lookup.h"
#include "serve/infer/rank/recent_items.h"
#include "serve/infer/rank/small_tables.h"
#include "serve/infer/recommend/loaded_catalogue.h"
#include "serve/infer/version_parts.h"

enum { LOADED_MAX_FEATURES = BUNDLE_MAX_SECTIONS }; /* and columns */

/* A key and its place among a one_hot feature's levels. */
struct loaded_level {
    uint64_t key;
    uint32_t level;
};

enum { LOADED_MOST_BASES = 16 }; /* below a delta: a key may be looked up in each */

/* The features of `export --shared` (rank/shared.h). Both are NULL if it names none. */
struct loaded_shared {
    bool *features;            /* [n_features] */
    struct infer_split *split; /* of these from the others */
};

/* Only `holders`, `recent` and catalogue.items change once the model has a scorer, so any number of
 * threads may read it. */
struct mtps_model {
    _Atomic size_t holders; /* the caller, and every scorer */
    /* The files. */
    struct bundle *bundle;
    struct mtps_model *base; /* of a delta: holds the other rows; or NULL */
    size_t above;            /* deltas that it was opened for, one on the other */
    struct version_parts parts; /* of a published version */
    /* The network, made of the bundle as training makes it of a configuration. */
    struct settings *settings;
    struct schema *schema;
    struct fit *fit;
    struct calibration *calibration; /* or NULL */
    struct factors *factors;         /* of amounts */
    struct model *model;
    struct infer *infer;
    struct model_tables *kinds;   /* the model's tables */
    struct loaded_level **levels; /* [n_one_hot] in order of keys */
    struct mtps_feature *features; /* [n_features] as callers see them */
    double learnt_until; /* the time of the last row that the model has learnt, or NaN */
    bool has_durations; /* some score is a share of a duration */
    bool reads_requests_as_csv; /* even if it was trained on JSON Lines */
    /* Its parts, each of which is filled by one step of opening. */
    struct loaded_inputs inputs;
    struct loaded_tables tables;
    struct loaded_counters counters;
    struct loaded_history history;
    struct loaded_outputs outputs;
    struct loaded_named named;
    struct loaded_shared shared;
    struct small_tables small;
    struct loaded_catalogue catalogue;
    struct recent_items recent;
    struct warm_items *warm; /* NULL unless it was warmed up (rank/warm_up.h) */
    struct arena *arena; /* owns all arrays, also those of the parts */
    struct mtps_info info;
    const char *warning; /* of mtps_model_warning(), or NULL */
    locale_t plain; /* numbers have a point, whatever the program around says */
};

/* flags: enum bundle_flags, which also apply to the bases of a delta. */
enum status loaded_open(const char *path, unsigned flags, struct mtps_model **out, struct error *err) MUST_USE;
/* Open flags beside those of mtps.h. */
enum {
    LOADED_ALL_TASKS = 1 << 16,  /* withheld tasks are outputs too */
    LOADED_CHECK_WHOLE = 1 << 17 /* the large tables of a mapped bundle are checked now, not as they are used */
};
/* What a server brings to the loading of a version. */
struct loaded_server {
    /* [n_open] The version shares its base and its parts with these instead of loading them again. They must
     * have been opened with the same flags. */
    struct mtps_model *const *open;
    size_t n_open;
    struct lent_threads threads; /* that read and check large files */
};
/* mtps_open with the errors of this program. server may be NULL. */
enum status loaded_open_to_score(const char *path, unsigned open_flags, const struct loaded_server *server,
                                 struct mtps_model **out, struct error *err) MUST_USE;
/* Opens a model with other named scores than its own. `ranking` is borrowed for as long as the model
 * is used. */
enum status loaded_open_ranked(const char *path, unsigned open_flags, const struct ranking_cfg *ranking,
                               struct mtps_model **out, struct error *err) MUST_USE;
void loaded_release(struct mtps_model *m);
/* The file that has this section of a side table: the model's own, a part or a base. If none has
 * it, the model's own. *is_new (or NULL): no other model has checked that file. */
const struct bundle *loaded_side_file(const struct mtps_model *m, const char *section, bool *is_new);
/* The dense parameters as the model lays them out (mem_free). */
enum status loaded_params(struct mtps_model *m, float **out, struct error *err) MUST_USE;

/* The most floats that one feature has, and at least 1. */
size_t loaded_widest_feature(const struct mtps_model *m);

/* Copies what fits. */
enum mtps_status loaded_fail(enum status st, const struct error *err, struct mtps_error *out);

#endif
