/* Applies the model's calibration to the logits of a chunk. */
#include "model/assemble/calibration.h"
#include "serve/infer/chunk.h"

static uint64_t segment_of(const struct mtps_scorer *s, size_t row)
{
    const struct mtps_model *m = s->model;
    if (m->calibration->by == SIZE_MAX) return 0;
    const struct schema_feature *f = &m->schema->features[m->calibration->by];
    if (f->kind == FEATURE_ID) return s->ids[f->place].keys[row];
    return calibration_level_key(m->fit, f->place, s->one_hot[f->place][row]);
}

void chunk_calibrate(const struct mtps_scorer *s)
{
    const struct calibration *c = s->model->calibration;
    for (size_t row = 0; c && row < s->n_rows; row++)
        calibration_apply(c, segment_of(s, row),
                          s->logits + row * s->model->settings->n_tasks);
}
