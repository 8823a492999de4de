/* What the steps of graph_build() share: build.c makes the blocks of each entry, scope.c finds
 * what their inputs name, and outputs.c finishes the graph from the tasks' outputs backwards. */
#ifndef MTPS_MODEL_BLOCKS_BUILD_H
#define MTPS_MODEL_BLOCKS_BUILD_H

#include "common/base/containers/name_index.h"
#include "common/config/presets/presets.h"
#include "model/blocks/graph.h"

/* A *run*: the consecutive blocks that one entry of model.blocks makes for one task, or for all tasks to share. An
 * entry with `count: 4` has runs of four blocks. */
struct block_run {
    size_t task;
    size_t first, n; /* these blocks' range in builder.blocks */
    size_t next;     /* the index in `runs` of the same entry's blocks for the next task, or BLOCK_NONE */
};

struct builder {
    const struct graph_spec *spec;
    struct graph *graph;
    struct arena *scratch;
    struct definition definition;
    struct block **blocks; /* the array graph.blocks, writable while the graph is built */
    size_t *entry_end;     /* [definition.n_blocks] where the blocks of each entry of model.blocks end in `blocks` */
    struct block_run *runs;
    size_t n_runs, run_capacity;
    struct name_index stems;    /* name in model.blocks -> its first index in `runs` */
    struct name_index names;    /* finds a block by its full name, which includes its task and number */
    struct name_index features; /* name -> feature */
    size_t *by_name;            /* [n_features] features in order of name */
    size_t *taken; /* [n_features] the number of the last input list to take each feature; avoids repeats */
    size_t n_lists, n_comparisons, n_visits;
    struct error *err;
};

/* The block or task output whose list of inputs is being resolved. */
struct reader {
    const char *what; /* for messages: "block 'gate' (mlp)" */
    size_t task;
    const struct list_cfg *except; /* the names to leave out; may be NULL */
    bool depends_on_task;          /* set if the input names could mean other blocks for another task */
};

/* Describes the features in `spec` in the form that the presets of model.type need to write their blocks. Defined in
 * build.c. */
enum status graph_preset_features(struct arena *a, const struct graph_spec *spec, struct preset_features *out,
                                  struct error *err) MUST_USE;

/* scope.c: sets up and frees the indexes in which the names of inputs are looked up. */
enum status scope_open(struct builder *b) MUST_USE;
void scope_close(struct builder *b);
/* Makes the blocks from `first` on, which all come from one entry of model.blocks, available as inputs to later
 * entries. */
enum status scope_publish(struct builder *b, size_t first) MUST_USE;
/* Resolves the input names and patterns in list->written, and fills the list with the blocks and features that they
 * mean. */
enum status scope_resolve(struct builder *b, struct reader *reader, struct block_list *list) MUST_USE;

/* outputs.c: resolves the tasks' outputs, and drops the blocks that lead to none. */
enum status outputs_finish(struct builder *b) MUST_USE;

/* retrieval.c: fills graph.retrieval and graph.side_reads of a finished graph. */
enum status retrieval_finish(struct builder *b) MUST_USE;

/* options.c: reads the kind of an entry of model.blocks, and decodes its options into that kind's struct. *effective
 * gets the options with their defaults. The struct borrows texts from the entry. */
enum status block_read_options(struct arena *a, const struct block_cfg *entry, const struct block_kind **kind,
                               void **options, struct node **effective, struct error *err) MUST_USE;

#endif
