/* Rows of the option table for tasks.TASK.retrieve. */
#include "common/config/table/option_rows.h"

#include "common/config/needs/need.h"

#define SERVING .shapes = SHAPES_METRICS, .flags = OPTION_RESUMABLE

static const struct option user_rows[] = {
    {"of", OPTION_STRINGS, AT(mlp_cfg, of), .flags = OPTION_NOT_EMPTY,
     .def_text = "the features that read data.user or a list counter of it",
     .help = "Inputs of the user's vector: features, patterns and entries of model.blocks. "
             "They must not depend on the row's item."},
};
static const struct option_group user_side = {ROWS(user_rows), .shared = &option_stack};

static const struct option item_rows[] = {
    {"of", OPTION_STRINGS, AT(mlp_cfg, of), .flags = OPTION_NOT_EMPTY, .def_text = "the feature `item`",
     .help = "Inputs of the item's vector: features, patterns and entries of model.blocks. "
             "They may read only the item's id and columns that belong to the item."},
};
static const struct option_group item_side = {ROWS(item_rows), .shared = &option_stack};

static const struct option popularity_rows[] = {
    {"of", OPTION_STRINGS, AT(popularity_cfg, of), .flags = OPTION_REQUIRED | OPTION_NOT_EMPTY,
     .help = "The features or entries of model.blocks that hold the item's content. They "
             "are concatenated and normalised, and the regression does not train them."},
    {"weight", OPTION_REAL, .def = "1", .min = 0, .max = 100, .flags = OPTION_ABOVE_MIN, AT(popularity_cfg, weight),
     .help = "What the prediction is multiplied by in the score."},
};
static const struct option_group popularity = {ROWS(popularity_rows)};

static const struct option rows[] = {
    {"item", OPTION_TEXT, AT(retrieve_cfg, item), .flags = OPTION_REQUIRED, .shapes = SHAPES_DATA | SHAPES_MODEL,
     .help = "The id feature that names a row's item. It reads one column. Only the first "
             "retrieval task needs this key."},
    {"catalogue", OPTION_ENUM, .def = "log", AT(retrieve_cfg, catalogue),
     .names = (const char *const[]){"log", "table", "both", NULL}, .shapes = SHAPES_DATA | SHAPES_MODEL,
     .help = "Which items can be found. log: those of the training rows. table: those of "
             "the side table whose key is the item's column, even if they have no row yet. "
             "both: those of that table, and any other item with a positive training row."},
    {"columns", OPTION_STRINGS, AT(retrieve_cfg, columns), .def_text = "only those that item_side reads",
     .shapes = SHAPES_DATA | SHAPES_MODEL,
     .help = "Further columns of the log that belong to the item, such as its author. The "
             "catalogue keeps them, so that recommendations can be ranked, filtered and "
             "limited by them."},
    {"user_side", OPTION_GROUP, .group = &user_side, AT(retrieve_cfg, side[SIDE_USER]),
     .help = "The user's vector. Without `layers` it is the sum of the inputs. With "
             "`layers` they are read side by side, and the last layer is linear."},
    {"item_side", OPTION_GROUP, .group = &item_side, AT(retrieve_cfg, side[SIDE_ITEM]),
     .help = "The item's vector, made in the same way. It must be as wide as the user's."},
    {"negatives", OPTION_COUNT, .def = "512", .min = 1, .max = 1 << 20, .unit = "items", AT(retrieve_cfg, negatives),
     FLAG(retrieve_cfg, all_negatives), .word = "all", .shapes = SHAPES_TRAINING,
     .help = "Items drawn in each step, as negatives for all its rows. all: the softmax "
             "is over the whole catalogue."},
    {"sampling", OPTION_REAL, .def = "0.5", .min = 0, .max = 1, AT(retrieve_cfg, sampling), .shapes = SHAPES_TRAINING,
     .needs = {NEED_DRAWN_NEGATIVES},
     .help = "Negatives are drawn in proportion to this power of their number of positive "
             "rows, so 0 draws all items alike. The loss is corrected for the sampling."},
    {"temperature", OPTION_REAL, .def = "0.1", .min = 0, .max = 1e3, .flags = OPTION_ABOVE_MIN,
     AT(retrieve_cfg, temperature),
     .help = "What the dot product of the two vectors is divided by. Without `normalize`, "
             "1 is usual."},
    {"normalize", OPTION_BOOL, .def = "true", AT(retrieve_cfg, normalize),
     .help = "Scales both vectors to length 1, so that their dot product is a cosine."},
    {"bias", OPTION_BOOL, .def = "true", AT(retrieve_cfg, bias), .shapes = SHAPES_DATA | SHAPES_MODEL,
     .help = "Adds a learned number for each item to its score. For the feature ITEM, these "
             "are the table ITEM_bias, which learns as ITEM's table does unless `tables` "
             "or a default of retrieval has an entry for it. A later retrieval task adds the "
             "table ITEM_bias_TASK. The biases also learn the items' trends."},
    {"popularity", OPTION_GROUP, .group = &popularity, AT(retrieve_cfg, popularity),
     FLAG(retrieve_cfg, popularity.given), .def_text = "no prediction",
     .help = "Predicts the logarithm of an item's number of positive rows from its "
             "content, by a ridge regression, and adds that to its bias. A new item thus "
             "starts with the popularity of similar items (docs/serve/new-videos.md)."},
    {"seen", OPTION_TEXT, AT(retrieve_cfg, seen), .shapes = SHAPES_DATA | SHAPES_MODEL,
     .def_text = "the items of all rows of data.user",
     .help = "The list counter with the items that evaluation and recommendations leave out "
             "for a user, or `none`. By default mtps adds the list seen_items, which does "
             "not depend on the rows that training selects (docs/serve/retrieval.md)."},
    {"keep_seen", OPTION_BOOL, .def = "false", AT(retrieve_cfg, keep_seen), SERVING,
     .help = "Lets lists repeat the items that the user has seen. A request can still ask "
             "for new items alone, with drop_seen. If this key and `seen` are left out, a new model "
             "turns it on where a tenth of the positive rows are repeats."},
    {"candidates", OPTION_STRINGS, AT(retrieve_cfg, candidates), SERVING, .def_text = "only those that the model finds",
     .help = "Counters that add to the candidates which a named score ranks. A list of the "
             "user's items adds its latest items, and a counter of the item adds the items "
             "with the largest values (docs/serve/recommend.md)."},
    {"draw_new", OPTION_ENUM, .def = "evenly", AT(retrieve_cfg, draw_new),
     .names = (const char *const[]){"evenly", "by_score", NULL}, .shapes = SHAPES_METRICS, .flags = OPTION_RESUMABLE,
     .help = "How an explored list fills the places that it reserves for new items. evenly: "
             "all new items are equally likely. by_score: by a softmax of this task's "
             "scores, so each user gets the new items that suit them "
             "(docs/serve/new-videos.md)."},
};
const struct option_group option_retrieve = {ROWS(rows)};
