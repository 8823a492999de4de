/* The functions of mtps.h that recommend. */
#include "serve/infer/recommend/recommender.h"
#include "serve/infer/recommend/sides.h"

static enum status check_query(const struct mtps_scorer *s, const struct mtps_query *q,
                               const struct mtps_recommendations *out, struct error *err)
{
    const char *null = !s                              ? "scorer"
                       : !q                            ? "query"
                       : !out                          ? "list"
                       : !q->excluded && q->n_excluded ? "query.excluded"
                       : !q->limits && q->n_limits     ? "query.limits"
                                                       : NULL;
    return null ? error_set(err, ST_USAGE, "mtps_recommend: %s is NULL", null) : ST_OK;
}

int mtps_can_recommend(const struct mtps_model *model)
{
    return model && loaded_catalogue_check(model, NULL) == ST_OK;
}

ptrdiff_t mtps_find_user_input(const struct mtps_model *model)
{
    return model ? mtps_find_input(model, model->settings->data.user.text) : -1;
}

enum mtps_status mtps_recommend(struct mtps_scorer *scorer,
                                const struct mtps_query *query,
                                struct mtps_recommendations *list,
                                struct mtps_error *error)
{
    struct error err;
    if (list) *list = (struct mtps_recommendations){0};
    enum status st = check_query(scorer, query, list, &err);
    if (st == ST_OK) st = recommender_run(scorer, query, list, &err);
    return st == ST_OK ? MTPS_OK : loaded_fail(st, &err, error);
}

size_t mtps_vector_width(const struct mtps_model *model)
{
    return model ? sides_width(model) : 0;
}

enum mtps_status mtps_user_vector(struct mtps_scorer *scorer,
                                  const struct mtps_value *user, float *vector,
                                  struct mtps_error *error)
{
    struct error err;
    enum status st = scorer && vector
                         ? recommender_user_vector(scorer, user, vector, &err)
                         : error_set(&err, ST_USAGE, "%s: %s is NULL", __func__,
                                     scorer ? "vector" : "scorer");
    return st == ST_OK ? MTPS_OK : loaded_fail(st, &err, error);
}
