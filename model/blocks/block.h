/* A block of a model, the shape of its value, and what a kind of block provides.
 *
 * A kind is one file in model/blocks/kinds/, which defines `const struct block_kind
 * block_KIND`, and one line in kinds.def. The file holds the kind's options, its shape function
 * and its plan function. CONTRIBUTING.md has the recipe.
 *
 * Everything here belongs to a graph (graph.h) and is read-only once the graph is built. */
#ifndef MTPS_MODEL_BLOCKS_BLOCK_H
#define MTPS_MODEL_BLOCKS_BLOCK_H

#include "common/config/table/option_rows.h"

#define BLOCK_NONE ((size_t)-1) /* the index that means no task, or no feature */

/* ---- shapes ---- */

/* A named run of columns. The name is that of a feature or of a block. */
struct shape_field {
    const char *name;
    size_t width;
    size_t feature; /* the index in graph.features of the feature in these columns, or BLOCK_NONE */
    bool is_open;   /* `width` is only a lower bound, until the one-hot levels are known */
};

/* A vector of `width` floats, which its fields cover in order. A sequence is up to max_len such
 * vectors, one for each item of a list feature. */
struct shape {
    size_t width;
    /* True while the width is not final, because it includes one-hot features whose numbers of levels are not known
     * until the data is read. `width` is then a lower bound. It is never true in the graph of a built model. */
    bool is_open;
    const struct shape_field *fields;
    size_t n_fields;
    bool is_sequence;
    size_t max_len; /* the most items of a sequence; 0: no limit */
    size_t list;    /* the list feature that gives a sequence its length in each row */
};

/* ---- blocks ---- */

/* Inputs of a block, with patterns and repeated blocks expanded. */
struct block_list {
    struct list_cfg written; /* the names as configured; must be the first member, for INPUTS_AT() */
    const struct block *const *v;
    size_t n;
};

/* A width that is written as a number or as `like NAME`. */
struct block_width {
    const char *written; /* as configured, or NULL with n = 0; must be the first member, for WIDTH_AT() */
    size_t n;
    bool is_open;
    const struct block *like; /* the block named in `like NAME`, which is not an input; NULL for a number */
};

/* Declare a block's option of type struct block_list or struct block_width: {"out", WIDTH_AT(mlp_options, out),
 * .help = ...}. Such options must be in the kind's own table of options or the one that it shares, not in a nested
 * mapping. */
#define INPUTS_AT(type, field) OPTION_STRINGS, AT(type, field), .role = OPTION_ROLE_INPUTS
#define WIDTH_AT(type, field) OPTION_STRING, AT(type, field), .role = OPTION_ROLE_WIDTH

/* A node of the model's graph. One entry of model.blocks expands to several blocks if it has `for` (one for each
 * task) or `count`. Each feature is a block too, with a NULL `kind` and a single field. A feature has no input,
 * except for the target of its attention if it has one. */
struct block {
    const char *name;              /* NAME[/TASK][/NUMBER], the prefix of its tensors */
    const char *stem;              /* NAME, without the task and the number */
    const struct block_kind *kind; /* NULL if the block is a feature */
    size_t index;                  /* the index in graph.blocks, and for a feature also in graph.features */
    size_t task;                   /* the block's task; BLOCK_NONE unless its entry of model.blocks has `for` */
    const void *options;           /* the kind's struct, with this block's inputs and widths */
    struct block_list of;
    struct block_list reads; /* all inputs: those in `of`, then those in the block's options */
    struct shape in;         /* if the kind has BLOCK_JOINS: the shape of the inputs in `of`, side by side */
    struct shape shape;      /* the shape of the block's output */
    /* The task whose base rate initialises the block's last bias, or BLOCK_NONE. */
    size_t base_task;
    size_t n_readers; /* the blocks and task outputs that read this block */
    /* [n_tasks] The blocks that the same entry of model.blocks gives each task, if the kind has BLOCK_ALL_TASKS. */
    const struct block *const *siblings;
    struct origin at;
};

/* ---- kinds ---- */

enum block_flags {
    BLOCK_JOINS = 1,     /* the block concatenates its inputs; block.in is the resulting shape */
    BLOCK_SEQUENCES = 2, /* the kind's inputs may be sequences */
    /* The kind must be configured with `for: tasks`, and the blocks of all tasks are computed together. */
    BLOCK_ALL_TASKS = 4,
    BLOCK_OUTPUT_ONLY = 8, /* only a task's output can read the block */
    /* The block has no bias of its own. So if it gives a task's logit, the bias that is initialised to the task's
     * base rate is the last one of its first input. */
    BLOCK_PASSES_BASE = 16,
    /* The next two flags mark linear blocks. Their inputs are features, and for an id they read one weight for each
     * task instead of an embedding. WIDE reads those from the table wide/NAME, and OWN from the feature's own table. */
    BLOCK_WIDE_WEIGHTS = 32,
    BLOCK_OWN_WEIGHTS = 64,
    BLOCK_COUPLES_TASKS = 128, /* one task's loss sends gradients to other tasks' blocks through it */
};

/* The arguments of a block kind's shape(), which checks a block and sets the shape of its output. */
struct shaping {
    struct graph *graph; /* the features, the tasks and the blocks before this one */
    struct block *block;
    void *options;       /* the block's options; shape() may store computed values in them */
    struct arena *arena; /* the graph's arena */
    struct error *err;
};

struct plan;

struct block_kind {
    const char *name;
    const char *help;                   /* whole sentences, with the formula and the names of the kind's tensors */
    const char *example;                /* an entry of model.blocks, in flow style */
    const struct option_group *options; /* the kind's options, with .size set; NULL if it has none */
    size_t min_inputs, max_inputs;      /* limits on the entries of `of`; max_inputs 0: any number */
    unsigned flags;                     /* enum block_flags */
    /* Checks the inputs and the options, and sets s->block->shape. With BLOCK_ALL_TASKS, the blocks of all tasks
     * have their inputs by then. */
    enum status (*shape)(struct shaping *s);
    /* Compiles the block into the nodes that a step runs (model/plan/plan.h). */
    enum status (*plan)(struct plan *p, const struct block *b);
};

#define BLOCK_KIND(name) extern const struct block_kind block_##name;
#include "model/blocks/kinds.def"
#undef BLOCK_KIND

/* All kinds, in the order of the reference; ends with NULL. */
extern const struct block_kind *const block_kinds[];
/* Returns the kind with this name, or NULL. */
const struct block_kind *block_kind_find(const char *name);

/* ---- for shape functions (shape.c) ---- */

/* Fails with ST_USAGE, and puts "FILE:LINE:COLUMN: block 'NAME' (KIND): " in front of the text. */
enum status shape_fail(const struct shaping *s, const char *fmt, ...) PRINTF_LIKE(2, 3);

/* A shape as text for messages: "[64]", "[48 in 3 fields]", "[at least 20]", "[50 x 16]". The result lives until the
 * end of the statement: shape_fail(s, "... %s", shape_text(&x->shape).text). */
struct shape_text {
    char text[80];
};
struct shape_text shape_text(const struct shape *shape);

/* Sets the block's output to a vector with one field, named after the block. With is_open, `width` is only a lower
 * bound. */
enum status shape_set_vector(struct shaping *s, size_t width, bool is_open) MUST_USE;
/* Sets the block's shape to one field of this width or, for a width `like NAME`, to the fields of NAME. */
enum status shape_set_width(struct shaping *s, const struct block_width *width) MUST_USE;
/* Counts n new fields (named runs of columns) against the graph's size limit; call it before making them. ST_USAGE
 * once the graph has too many. */
enum status shape_spend(struct shaping *s, size_t n) MUST_USE;
/* Computes the shape of a list's vectors side by side. A field whose name is already in use becomes INPUT/FIELD. */
enum status shape_join(struct shaping *s, const struct block_list *list, struct shape *out) MUST_USE;
/* Gives the shape of an input that is read as a sequence. The input must be a sequence, or a list feature, which is
 * then not pooled. */
enum status shape_as_sequence(struct shaping *s, const struct block *input, struct shape *out) MUST_USE;

/* Whether two widths are equal, or can still turn out to be once the numbers of one-hot levels are known. */
bool shape_widths_fit(const struct shape *a, const struct shape *b);
/* Fails with ST_USAGE, naming both blocks and their shapes, unless their widths fit. */
enum status shape_need_same_width(const struct shaping *s, const struct block *a, const struct block *b) MUST_USE;
/* Fails with ST_USAGE unless the input has this width. */
enum status shape_need_width(const struct shaping *s, const struct block *input, size_t width) MUST_USE;

#endif
