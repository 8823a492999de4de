/* Tells which inputs each kind of request should have (mtps_input_needs()). */
#include "serve/infer/loaded.h"
#include "serve/infer/recommend/sides.h"
#include "serve/infer/sent_vectors.h"

/* Sets is_read[i] for each input i that a request of this kind must bring. */
static enum status find_read(const struct mtps_model *m, enum mtps_request_kind kind, bool *is_read, struct error *err)
{
    const struct loaded_catalogue *c = &m->catalogue;
    if (kind == MTPS_FOR_USER_VECTOR && model_check_vectors(m->model, NULL) == ST_OK) {
        TRY(sides_find_places(m, SIDE_USER, is_read, err));
    } else {
        for (size_t i = 0; i < m->inputs.n; i++)
            is_read[i] = kind != MTPS_TO_RECOMMEND || !c->is_item_input || !c->is_item_input[i];
    }
    for (size_t i = 0; i < c->n_lists; i++) {
        const size_t place = m->inputs.columns[c->lists[i].column].sent;
        if (c->lists[i].is_unscored && place < m->inputs.n) is_read[place] = false;
    }
    return ST_OK;
}

static enum mtps_need need_of(const struct mtps_model *m, size_t input)
{
    if (m->inputs.is_left_out[input]) return MTPS_REQUIRED;
    return mtps_is_time_input(m, input) || sent_vectors_is_stored(m, input) ? MTPS_NOT_NEEDED : MTPS_EXPECTED;
}

enum mtps_status mtps_input_needs(const struct mtps_model *model, enum mtps_request_kind kind, enum mtps_need *needs,
                                  struct mtps_error *error)
{
    struct error err = {0};
    if (!model || !needs)
        return loaded_fail(error_set(&err, ST_USAGE, "mtps_input_needs: an argument is NULL"), &err, error);
    bool *is_read = mem_zeroed(model->inputs.n_places + 1, sizeof *is_read);
    if (!is_read) return loaded_fail(mem_error(&err, "inputs", model->inputs.n_places), &err, error);
    const enum status st = find_read(model, kind, is_read, &err);
    for (size_t i = 0; i < model->inputs.n; i++) needs[i] = is_read[i] ? need_of(model, i) : MTPS_NOT_NEEDED;
    mem_free(is_read);
    return st == ST_OK ? MTPS_OK : loaded_fail(st, &err, error);
}
