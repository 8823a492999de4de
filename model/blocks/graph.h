/* A model as a checked graph of blocks. It is made from model.blocks or from the preset of
 * model.type, and is the only description of an architecture that other code reads.
 *
 * Every block comes after its inputs, has a shape, and leads to some task's output. The bias tower
 * is not part of the graph, and neither are the features for training only that it reads.
 *
 * A graph owns all its memory, and any thread may read it. */
#ifndef MTPS_MODEL_BLOCKS_GRAPH_H
#define MTPS_MODEL_BLOCKS_GRAPH_H

#include "model/blocks/block.h"

struct graph_feature {
    const char *name;
    enum feature_kind kind;
    size_t width; /* an id's dim per ensemble member, or how many levels or numbers; 0: not known yet */
    bool is_list;
    size_t max_len;         /* the most items of a list; 0: no limit */
    const char *target;     /* the target of pool: attention; else NULL */
    struct mlp_cfg network; /* the hidden layers of the list's attention */
    bool is_cross;
    bool is_item_bias; /* the feature is an item's retrieval bias; a wildcard in a block's inputs never selects it */
    const char *table; /* an id's embedding table, for hints; may be NULL */
    struct origin at;  /* where the configuration defines the feature; may be empty */
};

/* The input of graph_build(). Everything is borrowed while the graph is built. */
struct graph_spec {
    const struct model_cfg *model;
    const struct task_cfg *tasks; /* the tasks' settings; only name, tower, gate, own, output and retrieve are used */
    size_t n_tasks;
    const struct graph_feature *features; /* in config order, without those for training only */
    size_t n_features;
    size_t default_dim; /* the default width of an embedding */
    size_t most_blocks; /* more blocks give ST_DATA, for untrusted settings; 0: the usual limit */
};

/* Flags for how the model reads a feature. An unread feature has none. */
enum feature_use {
    USE_VALUE = 1,        /* a block reads the feature's embedding, levels or numbers */
    USE_WIDE_WEIGHTS = 2, /* a wide block reads the feature's linear weights, from the table wide/NAME */
    USE_OWN_WEIGHTS = 4,  /* a linear block reads its table as weights, so none may read it as embeddings */
};

struct graph_task {
    const char *name;
    struct block_list output; /* blocks of width 1, whose sum is the task's logit */
};

/* The blocks that give a retrieval task's score, <vector[SIDE_USER], vector[SIDE_ITEM]> + bias. All retrieval tasks
 * share the item's vector. */
struct graph_retrieval {
    const struct block *vector[N_SIDES];
    const struct block *bias; /* the item's bias, or NULL */
};

struct graph {
    struct graph_feature *features; /* the model's input features, copied from graph_spec.features */
    unsigned *uses;                 /* [n_features] how each feature is read, as flags of enum feature_use */
    size_t n_features;
    const struct block **blocks; /* the features, then the other blocks in written order */
    size_t n_blocks;
    /* [n_outputs] the ranking tasks, and then the retrieval tasks. Only the first
     * n_tasks have blocks of their own, and only they are what `for: tasks` means. */
    struct graph_task *tasks;
    size_t n_tasks, n_outputs;
    struct graph_retrieval *retrieval; /* [n_outputs - n_tasks] */
    const struct block *popularity;    /* the regression of retrieve.popularity, or NULL */
    /* For the user tower and for the item tower: [n_blocks] whether the tower's vector is computed from each block.
     * NULL if the model has no such vectors. */
    bool *side_reads[N_SIDES];
    struct sizes_cfg steps; /* the indices of the tasks in model.funnel, in order */
    size_t default_dim;
    /* Weight of the penalty on a funnel step that is likelier than the step before it. */
    double funnel_constraint;
    bool *is_entry_used; /* for each entry of model.blocks, whether any of its blocks leads to an output */
    /* A block that was dropped because no task's output depends on it, so that a warning can name it; NULL if there
     * is none. A mere concat is not reported. If several entries of model.blocks were dropped, the block is from the
     * last of them. */
    const struct block *left_out;
    size_t n_links; /* the inputs and fields of all blocks, at most GRAPH_MOST_LINKS */
    struct arena *arena;
};
enum { GRAPH_MOST_LINKS = 1 << 22 };

/* Builds and checks the graph. If it is wrong, ST_USAGE names the position in the configuration, the block and the
 * shapes. A pattern among a block's inputs gives its features in order of name, so the order of `features` never
 * matters. */
enum status graph_build(const struct graph_spec *spec, struct graph **out, struct error *err) MUST_USE;
void graph_destroy(struct graph *g);

/* ---- queries ---- */

/* The first block of a kind, or NULL. */
const struct block *graph_first(const struct graph *g, const struct block_kind *kind);
/* Returns the block that a tensor belongs to: the one with the longest name that, followed by '/', begins the
 * tensor's name. NULL if there is none. */
const struct block *graph_owner(const struct graph *g, const char *tensor);
/* reached[g->n_blocks]: marks, in place, everything that the marked blocks are computed from. */
void graph_mark_sources(const struct graph *g, bool *reached);
/* Whether the task's logit is a product along the funnel, so that its own blocks give a
 * conditional probability. */
bool graph_is_conditional(const struct graph *g, size_t task);
/* Marks in is_term[g->n_blocks] the blocks that are terms of a task's output: only sums, products and activations
 * lie between them and that output. */
void graph_mark_terms(const struct graph *g, bool *is_term);
/* Whether the user's blocks assume that the task's output is in the label's own unit, such as seconds. They do if
 * they add a feature to it, bound it with an activation, or use another task's output. Such an output must not be
 * rescaled. */
bool graph_fixes_unit(const struct graph *g, size_t task);
/* Whether every logit is the match of a user's and an item's vector, and nothing else. */
bool graph_has_vectors(const struct graph *g);
/* The hidden layers of an mlp; NULL for other kinds. */
const struct mlp_cfg *graph_hidden_layers(const struct block *b);
/* Whether the block is an mlp whose value is 0 before training. */
bool graph_starts_at_zero(const struct block *b);
/* Whether the block is an mlp with `init: sum`. */
bool graph_starts_as_sum(const struct block *b);
/* Whether the block is a sequence whose lists begin with their newest item. */
bool graph_newest_is_first(const struct block *b);

#endif
