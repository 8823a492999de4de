/* The maps that calibrate a model's probabilities (docs/serve/ranking.md), as checkpoints and
 * bundles store them and as scoring applies them. worker/calibrate fits them.
 *
 * A *map* adds a shift to a logit z. It has one shift for each whole z from -16 to 16,
 * interpolates linearly between them, and keeps the outermost ones beyond. The calibrated
 * logit rises with z, so a map keeps the order of its rows.
 *
 * A calibrated task has a map for all rows, and one for each *segment*: a key of the
 * feature `by`. Afterwards each step of a funnel is capped at the step before it.
 *
 * A calibration is read-only once it is filled, and any thread may use it. */
#ifndef MTPS_MODEL_ASSEMBLE_CALIBRATION_H
#define MTPS_MODEL_ASSEMBLE_CALIBRATION_H

#include "common/base/mem.h"
#include "data/feature/fit.h"

#define CALIBRATION_PREFIX "calibration/" /* begins the names of the stored arrays */
/* The warning about a checkpoint, %s, that lacks the calibration which its configuration asks for. */
#define CALIBRATION_MISSING "%s has no calibration, so its scores are not calibrated; `mtps calibrate` adds one"

enum {
    CALIBRATION_REACH = 16, /* the outermost knots are at plus and minus this logit */
    CALIBRATION_KNOTS = 2 * CALIBRATION_REACH + 1,
    CALIBRATION_MOST_SEGMENTS = 1024
};

struct calibration_map {
    float shift[CALIBRATION_KNOTS];
};

/* Why a training may keep a task's maps from its source (worker/calibrate/applied/kept_calibration.h). Plain data,
 * which checkpoints store. */
struct calibration_hold {
    uint64_t is_intact;      /* the task starts with the source's scores, ... */
    uint64_t n_frozen_steps; /* ... and they stay for so many steps */
    uint64_t is_taught;      /* it learns the source's scores, and no label */
};

struct calibration {
    const struct schema *schema; /* borrowed */
    size_t by;                   /* the index of the feature whose values each get their own map; SIZE_MAX: none */
    uint64_t *segments;          /* [n_segments] the keys of feature `by` that have a map, ascending */
    size_t n_segments;
    /* [n_tasks][1 + n_segments] Each task's maps. The first is for rows whose segment has no map of its own. NULL
     * for a task that is not calibrated. */
    struct calibration_map **maps;
    struct calibration_hold *holds; /* [n_tasks] zeroed, except for maps that a training has inherited */
    struct named_array *arrays;     /* [n_arrays] views of the segments and maps, to be stored */
    size_t n_arrays;
    struct arena arena;
};

/* Whether the configuration asks for the task to be calibrated. */
bool calibration_covers(const struct settings *s, size_t task);
/* Returns why calibration.by cannot name this feature, or NULL if it can. */
const char *calibration_obstacle(const struct schema_feature *f);
/* The feature that calibration.by names, or SIZE_MAX without that key. ST_USAGE if there
 * is no such feature, or if it does not give each scored row one key. */
enum status calibration_feature(const struct schema *schema, size_t *by, struct error *err) MUST_USE;

/* Makes the maps that the schema's settings ask for, with all shifts 0. The caller fills
 * in the segments and the shifts. */
enum status calibration_create(const struct schema *schema, size_t n_segments, struct calibration **out,
                               struct error *err) MUST_USE;
/* The same for the segments of the feature `by`, and without any task. */
enum status calibration_create_empty(const struct schema *schema, size_t by, size_t n_segments,
                                     struct calibration **out, struct error *err) MUST_USE;
/* Gives a task without maps some with all shifts 0. */
enum status calibration_add_task(struct calibration *c, size_t task, struct error *err) MUST_USE;
/* Draws the task's maps towards a constant shift. They keep `share`, from 0 to 1, of their distance from it. */
void calibration_blend(struct calibration *c, size_t task, float share, float shift);
void calibration_destroy(struct calibration *c);

/* Reads a calibration from the arrays of a checkpoint or bundle, which alone say which tasks are calibrated. *out is
 * NULL if there are none. ST_MISMATCH if they are malformed or do not fit the schema. */
enum status calibration_read(const struct schema *schema, const struct fit_source *from, struct calibration **out,
                             struct error *err) MUST_USE;

/* Returns the key under which a one_hot feature's level has its calibration map. A value without a level counts as
 * missing. */
uint64_t calibration_level_key(const struct fit *fit, size_t one_hot, uint32_t level);
/* Returns the index in maps[task] for `segment`, a key of the feature calibration.by; 0 if that key has no map of
 * its own. */
size_t calibration_find(const struct calibration *c, uint64_t segment);
/* Returns the calibrated logit for the logit z. */
double calibration_map_value(const struct calibration_map *map, double z);
/* Calibrates logits[n_tasks] of one row in place. `segment` is the row's key of the feature calibration.by, and is
 * ignored without that setting. */
void calibration_apply(const struct calibration *c, uint64_t segment, float *logits);

#endif
