/* Makes one user's list of recommendations. It works in rounds, each of which
 *
 *   1. retrieves the best candidates that the request allows, or recently popular items for an unknown user,
 *   2. scores them, and
 *   3. adds them to the list by falling score, skipping those beyond a `max_per` limit, such as two per author.
 *
 * Seen and filtered items never become candidates, so one round is enough unless step 3 skips too many. The next
 * round then retrieves only items that the limits still allow. It goes on where the last search has stopped, so a
 * request searches only a few times.
 *
 * Unless the list is ordered by the retrieval score, the first round also takes candidates from counters (counted.h).
 *
 * With exploration, step 3 samples the items at random (sampler.h), and one more search looks for new items. For a
 * list of related items, the search uses a made-up user who has had only the given items (related.h). */
#ifndef MTPS_SERVE_INFER_RECOMMEND_RECOMMENDER_H
#define MTPS_SERVE_INFER_RECOMMEND_RECOMMENDER_H

#include "serve/infer/loaded.h"

/* A scorer's state for making recommendations. It is created by the first request for a list. */
struct recommender;
void recommender_destroy(struct recommender *r);

/* Turns a row of a log, row[n_wide], into a user's row, by setting the item's columns to missing. */
void recommender_clear_item(const struct mtps_model *m, struct mtps_value *row);

/* The arguments of a request for a list of recommendations. All its pointers are valid. */
struct list_order {
    const struct mtps_query *query;
    struct mtps_page_options page;
    const struct mtps_related *related; /* the items to find related ones for, or NULL */
    bool lists_candidates;              /* lists all candidates, as recommender_candidates() does */
};
enum status recommender_list(struct mtps_scorer *s, const struct list_order *order, struct mtps_recommendations *out,
                             struct error *err) MUST_USE;
/* Makes the first page of a query's list, without exploration. */
enum status recommender_run(struct mtps_scorer *s, const struct mtps_query *query, struct mtps_recommendations *out,
                            struct error *err) MUST_USE;
/* Lists all candidates that a query retrieves at first, with their scores, best first. The query must have no
 * `max_per` limits. */
enum status recommender_candidates(struct mtps_scorer *s, const struct mtps_query *query,
                                   struct mtps_recommendations *out, struct error *err) MUST_USE;
/* Returns the paging information of the last request for recommendations, or zeros if that has failed. `r` may be
 * NULL. */
struct mtps_page recommender_last_page(const struct recommender *r);
/* Turns the list that the scorer has just recommended into a ranking request for the same user and items. Its rows
 * include the model's optional inputs. It is valid as long as that list and its query. */
enum status recommender_last_list(struct mtps_scorer *s, struct mtps_request *out, struct error *err) MUST_USE;
/* Computes a user's vector[mtps_vector_width()]. */
enum status recommender_user_vector(struct mtps_scorer *s, const struct mtps_value *user, float *vector,
                                    struct error *err) MUST_USE;

#endif
