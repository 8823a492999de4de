/* Writes the output file of `mtps recommend`. Each input row is a user with a context, and gets one line for each
 * recommended item, best first. A line has the input columns that are copied (`keep`), the item's id, its rank from
 * 1, its scores and, with exploration, the probability of its draw. With `is_similar`, an input row is an item,
 * perhaps with a user, and gets similar items. The file's bytes do not depend on the number of threads. */
#ifndef MTPS_CLI_RECOMMEND_LIST_FILE_H
#define MTPS_CLI_RECOMMEND_LIST_FILE_H

#include "data/writer/row_form.h"
#include "serve/infer/loaded.h"

struct list_file_spec {
    struct mtps_model *model;
    const struct settings *settings; /* how the files are read */
    const struct source_cfg *users;
    const char *const *keep; /* columns of the users' files to copy to the output */
    size_t n_keep;
    struct mtps_query query;                /* the query for every user, with the user left unset */
    const struct mtps_exploration *explore; /* how recommendations are randomized for exploration, or NULL */
    bool is_similar;
    struct row_form form;
};

struct list_counts {
    uint64_t users, items;
    uint64_t unknown_users; /* users that the model does not know, who got popular items */
    uint64_t short_lists;
};

/* Writes the lists of all users. After a failure, an earlier file of this name is left as it was. */
enum status list_file_write(const struct list_file_spec *spec, struct list_counts *counts, struct error *err) MUST_USE;

#endif
