/* Inside of the plan of a hot start: shared by hot_plan*.c alone. */
#ifndef MTPS_WORKER_HOT_PLAN_HOT_PLAN_IMPL_H
#define MTPS_WORKER_HOT_PLAN_HOT_PLAN_IMPL_H

#include "common/base/containers/name_index.h"
#include "common/config/same_meaning.h"
#include "worker/hot/plan/hot_blocks.h"
#include "worker/hot/plan/hot_names.h"
#include "worker/hot/plan/hot_plan.h"

/* Names of one side: "table/NAME" first, then tensors. */
struct hot_side {
    const char **names;
    size_t n, n_tables;
    const struct settings *settings;
    struct name_index index;   /* into names */
    struct text_set prefixes;  /* of the tensors' names, each up to and with a slash */
    struct text_set *features; /* of its cross layers, for hot_names.h */
    /* The side's model. A checkpoint has none if planning.changes is NULL. */
    struct hot_graph graph;
    const struct model_tensor **tensors; /* [n]; NULL for tables */
    struct hot_side_block {
        bool has_tensors;
        bool has_fields; /* some tensor says which field it belongs to */
        bool is_noted;
    } *blocks;                  /* [graph's blocks] */
    struct name_index by_task;  /* the tables of a linear block */
};

struct planning {
    struct hot_plan *p;
    const struct hot_start_cfg *h;
    struct ckpt *ckpt;       /* NULL: there is none */
    struct hot_side now, then;
    bool *taken;             /* [then.n] some target has this source */
    const struct hot_changes *changes; /* or NULL */
    bool *noted;             /* [features, then tasks] its change touches a target */
    struct text_set old_features; /* then.features */
    struct text_set loaded;  /* prefixes of the loaded tensors, once their changes are applied */
    struct name_index first_reader; /* a feature of each table, by the table's name ... */
    size_t *next_reader;     /* ... and [features] the next one of that table, or SIZE_MAX */
    bool one_key_kind;       /* the id features of both sides have the same `key` */
    bool restarted;          /* some target is */
    size_t most_notes;       /* that p->notes has room for */
    bool is_trial;           /* it only counts what fits, so a tensor of another shape is no error */
    struct error *err;
};

/* Whether the checkpoint is the result of `pretrain`. */
bool hot_is_pretrained(const struct hot_plan *p);

/* hot_plan_check.c: the patterns all fit something, renames do not contradict. */
enum status hot_check_patterns(struct planning *pl) MUST_USE;
/* No pattern freezes parts of a new task. */
enum status hot_check_frozen(struct planning *pl) MUST_USE;
/* Whether all id features of both sides have the same `key`. */
bool hot_has_one_key_kind(const struct planning *pl);
/* What a table needs besides a name: ids of one definition. */
enum status hot_check_table(struct planning *pl, const struct hot_target *t) MUST_USE;

/* hot_plan_state.c and hot_plan_pad.c: both need the actions and shapes of all targets. */
enum status hot_fit_states(struct planning *pl) MUST_USE;
enum status hot_plan_padding(struct planning *pl) MUST_USE;
bool hot_has_interactions(const struct settings *s);
/* hot_start.resize, whose default is pad in a hot start that adds model.interactions. */
enum hot_resize hot_resize_of(const struct planning *pl);

/* hot_plan_repeated.c: keys of hot_start that the checkpoint's configuration has too. The first
 * function replaces pl->h. The last two need the actions of all targets. */
enum status hot_drop_spent_renames(struct planning *pl) MUST_USE;
bool hot_was_excluded(const struct planning *pl, const char *pattern);
void hot_note_repeated(struct planning *pl);
void hot_drop_spent_wait(struct planning *pl);

/* hot_plan_freeze.c: it needs the tasks of all targets. */
void hot_apply_freeze(struct planning *pl, const struct hot_freeze *freeze);

/* hot_plan_scale.c: it needs to know what is frozen. */
enum status hot_scale_imported(struct planning *pl, const struct hot_keys *used) MUST_USE;

/* hot_plan_idle.c: warns of keys for which this checkpoint leaves nothing to do. It needs the actions of all targets. */
void hot_note_idle_keys(struct planning *pl);

/* hot_plan_sampled.c: warns if other tasks have changed the default of data.negatives.tasks. */
void hot_note_sampled(struct planning *pl);

/* hot_plan_changes.c: a target that would be loaded is restarted, mapped or shifted. */
enum status hot_begin_changes(struct planning *pl) MUST_USE;
/* Returns the place among the checkpoint's names from which a table is loaded. That is `by_name`, unless the table's
 * features have all read other tables so far. SIZE_MAX stands for none. */
size_t hot_table_source(struct planning *pl, const struct hot_target *t, size_t by_name);
void hot_change_table(struct planning *pl, struct hot_target *t);
void hot_change_tensors(struct planning *pl);
/* Makes a target that would be loaded start from initial values instead. */
void hot_restart(struct planning *pl, struct hot_target *t, const char *reason);
/* The same, with one warning for all tensors of its block. */
void hot_restart_block(struct planning *pl, struct hot_target *t, const char *reason);
/* Whether the task's column in tables with one per task is restarted. */
bool hot_change_column(struct planning *pl, size_t task);
void hot_list_notes(struct planning *pl);

/* hot_plan_funnel.c */
void hot_note_funnel(struct planning *pl);
/* Adds a note, unless the plan has one with the same name and action. */
void hot_note_once(struct planning *pl, struct hot_note note);

/* hot_plan_fields.c: the place of a tensor's source among the checkpoint's names, or SIZE_MAX.
 * `by_name` is the place that its name alone gives. */
size_t hot_field_source(struct planning *pl, const struct hot_target *t, size_t by_name);
/* Maps the rows and columns of a tensor that would be loaded, or restarts it. */
void hot_follow_fields(struct planning *pl, struct hot_target *t);

/* Whether no later layer of the tensor's unit exists on this side. */
bool hot_is_last_layer(const struct hot_side *side, const char *name);
/* hot_plan_gate.c: columns of loaded gates, by the experts that they stand for. */
bool hot_is_gate(const struct hot_target *t);
/* The gate is of a new task and copies that of new_task.gate: the source's name; NULL
 * with the error set when out of memory. */
const char *hot_gate_copied(struct planning *pl, const char *name);
/* There is no such source: the error. */
enum status hot_no_gate(struct planning *pl, const struct hot_target *t, const char *copy);
/* Fills t->columns when both sides' columns are known to be experts; *known says so. */
enum status hot_gate_columns(struct planning *pl, struct hot_target *t, bool *known) MUST_USE;

/* Is this a table of a linear block, or of a wide part? */
bool hot_is_by_task(const struct hot_side *side, const char *name);
/* Rows of those have a column per task: they follow the tasks' names. Fills
 * t->columns unless all are in their places. */
enum status hot_task_columns(struct planning *pl, struct hot_target *t) MUST_USE;

/* Adds each beginning of the name that ends with a slash. False when memory is short. */
bool hot_add_prefixes(struct text_set *prefixes, const char *name);
/* Fills the index and the sets of a side from its names. */
enum status hot_side_index(struct planning *pl, struct hot_side *side) MUST_USE;
void hot_side_close(struct hot_side *side);
/* Place of a name on a side, or SIZE_MAX. */
size_t hot_side_find(const struct hot_side *side, const char *name);
enum status hot_no_memory(struct planning *pl);
/* A text, and the checkpoint's name for a tensor or block. They are "" if the plan's arena has
 * failed, which the plan then reports. */
const char *hot_text(struct planning *pl, const char *format, ...) PRINTF_LIKE(2, 3);
const char *hot_old_name(struct planning *pl, const char *name);

#endif
