/* The state for comparing a hot start's features and tasks with the checkpoint's, which hot_changes.c and
 * hot_changes_tasks.c share. */
#ifndef MTPS_WORKER_HOT_PLAN_HOT_CHANGES_IMPL_H
#define MTPS_WORKER_HOT_PLAN_HOT_CHANGES_IMPL_H

#include "worker/hot/plan/hot_blocks.h"
#include "worker/hot/plan/hot_changes.h"

struct comparing {
    struct hot_changes *c;
    const struct settings *settings;
    struct ckpt *ckpt;
    struct fit *fit, *old_fit;
    struct graph *graph; /* the new model's graph, without the sizes of one-hot features */
    struct hot_graph blocks, old_blocks;
    struct text_set old_names; /* the names of the checkpoint's features, in order */
    const char *other_reading; /* a changed setting of how the data's values are read, or NULL */
    struct error *err;
};

/* Returns the name that a feature, table or task had in the checkpoint, if hot_start.rename declares one; otherwise
 * NULL. `kind` says which of the three it is. */
const char *hot_declared_name(const struct comparing *g, const char *kind, const char *name);
/* Returns advice on how to declare, in hot_start.rename, that the note's feature or task still means the same. */
const char *hot_rename_hint(struct comparing *g, const struct hot_note *note);

/* Fills in one line of the report on what a hot start does with each feature or task: the `action`, a reason
 * formatted as by printf, and whether it is a warning. A failed allocation is recorded in the arena, for the caller
 * to check later. */
PRINTF_LIKE(5, 6)
void hot_say(struct comparing *g, struct hot_note *note, const char *action, bool warns, const char *format, ...);
void hot_say_other_source(struct comparing *g, struct hot_note *note, const char *key);

/* Compares each task with the checkpoint's, and sets g->c->tasks and g->c->dominant_task. */
enum status hot_compare_tasks(struct comparing *g) MUST_USE;

#endif
