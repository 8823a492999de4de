/* Finds the query vector for a request for related items, by making up an *imagined user* who has had only the
 * request's items.
 *
 * If the user tower reads a history of items, the request's items become that history. The model has learnt which
 * items follow a history, and that predicts better than the similarity of item vectors. Without such a history, or
 * for an item that training never saw and that is known only by its features, the query vector points along the
 * items' own vectors instead. */
#ifndef MTPS_SERVE_INFER_RECOMMEND_RELATED_H
#define MTPS_SERVE_INFER_RECOMMEND_RELATED_H

#include "serve/infer/recommend/item_source.h"
#include "serve/infer/recommend/user.h"

/* A scorer's memory for lists of related items. A zeroed struct is ready. */
struct related_items {
    /* The result: a made-up user whose only history is the items of the last request. Its is_known is false if the
     * model knows nothing about any of them. */
    struct asking_user imagined;
    /* This member and those after it are private. */
    struct row_part item_side;
    struct mtps_value *row;     /* [n_wide] the input values of the item or user being parsed */
    float *vector, *sum;        /* [mtps_vector_width()] one item's vector; the sum of the items' unit vectors */
    uint32_t *trained;          /* [MTPS_MAX_RELATED] those of the request's items that occurred in training */
    struct history_list *lists; /* [n_lists] the user's history features; none unless one lists ids */
    size_t n_lists;
    struct arena arena;
};
void related_close(struct related_items *r);

struct related_request {
    const struct mtps_related *related;
    const struct mtps_value *user; /* the real user, whose context inputs the made-up one gets; or NULL */
    size_t width;                  /* the number of values in `user`, and in each item's row */
    struct item_source *vectors;
};

/* Prepares a request for related items: makes up a user whose history is the request's items (r->imagined), and
 * makes `rules` exclude those items from the result. The scorer's parser must be set to rows that include the
 * optional inputs. ST_USAGE if the request has no items or too many, and ST_DATA if one of its values is invalid. */
enum status related_read(struct related_items *r, struct mtps_scorer *s, const struct related_request *request,
                         struct item_rules *rules, struct error *err) MUST_USE;

#endif
