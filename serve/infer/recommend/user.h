/* Reads the user of a request: the vector, whether the model knows the user, and which items
 * the user has seen. It is a part of a scorer, whose parser and chunk it uses. */
#ifndef MTPS_SERVE_INFER_RECOMMEND_USER_H
#define MTPS_SERVE_INFER_RECOMMEND_USER_H

#include "serve/infer/recommend/rules.h"
#include "serve/infer/row_parser.h"

/* The user of a request for a list. A zeroed struct is ready. */
struct asking_user {
    /* `row` and the other public members below describe the user that user_read() has read last. */
    struct mtps_value *row; /* [n_wide] the user's value for each input, optional ones included */
    float *vector;          /* the user's vector for each retrieval task, mtps_vector_width() floats each */
    /* Whether the model knows the user, as data/feature/list_rules.h defines it. */
    bool is_known;
    uint64_t identity; /* a hash that differs between users, even if their vectors are equal */
    /* [n_lists] the items in each of the user's histories (catalogue.lists), the latest first, with repeats. Only
     * the histories from which this request takes candidates are filled. */
    struct item_numbers *own;
    size_t n_lists;
    /* This member and those after it are private. */
    struct row_part part;
    bool is_imagined;                /* the user is made up, to find related items; set by the caller */
    struct mtps_value *id_row;       /* [n_wide] a scratch row in which only an item's id is ever set */
    float *stored_row, *initial_row; /* scratch to compare an id's trained embedding with its initial one */
    char *unquoted;
    size_t max_unquoted;
    struct arena arena;
};
void user_close(struct asking_user *u);

/* The functions below need the scorer's parser set to rows of inputs.n_wide values, which are the model's required
 * inputs and its optional ones. */

/* Reads the user from values[n_values], which may be NULL. ST_DATA says what does not fit. */
enum status user_read(struct asking_user *u, struct mtps_scorer *s, const struct mtps_value *values, size_t n_values,
                      struct error *err) MUST_USE;
/* Excludes the user's seen items in `rules`, as the query asks, and fills u->own with the candidates from the user's
 * lists. It must come before the parser reads another row. ST_USAGE if the query asks for unseen items and the model
 * cannot know which they are. */
enum status user_read_lists(struct asking_user *u, const struct mtps_scorer *s, const struct mtps_query *query,
                            struct item_rules *rules, struct error *err) MUST_USE;
/* Finds the item whose id is in `row`, which includes the optional inputs, or gives SET_NONE. */
enum status user_find_item(struct mtps_scorer *s, const struct item_index *items, const struct mtps_value *row,
                           uint32_t *item, struct error *err) MUST_USE;
/* Excludes in `rules` the items whose ids the query lists. The ids are read like those of any request. */
enum status user_drop_ids(struct asking_user *u, struct mtps_scorer *s, const struct mtps_query *query,
                          struct item_rules *rules, struct error *err) MUST_USE;

#endif
