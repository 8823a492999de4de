/* The state and the notes of a comparison, which hot_changes.c and hot_changes_tasks.c share. */
#ifndef MTPS_WORKER_HOT_PLAN_HOT_CHANGES_IMPL_H
#define MTPS_WORKER_HOT_PLAN_HOT_CHANGES_IMPL_H

#include "worker/hot/plan/hot_blocks.h"
#include "worker/hot/plan/hot_changes.h"

struct comparing {
    struct hot_changes *c;
    const struct settings *settings;
    struct ckpt *ckpt;
    struct fit *fit, *old_fit;
    struct graph *graph; /* the new model's graph, without the numbers of levels */
    struct hot_graph blocks, old_blocks;
    struct text_set old_names; /* the names of the checkpoint's features, in order */
    const char *other_reading; /* a changed key of how values are read, or NULL */
    struct error *err;
};

/* The checkpoint's name for a feature, table or task by hot_start.rename, or NULL. */
const char *hot_declared_name(const struct comparing *g, const char *kind, const char *name);
/* Advice on how to declare that the note's subject still means the same. */
const char *hot_rename_hint(struct comparing *g, const struct hot_note *note);

/* Fills in the note. A failed allocation shows in the arena. */
PRINTF_LIKE(5, 6)
void hot_say(struct comparing *g, struct hot_note *note, const char *action, bool warns, const char *format, ...);
void hot_say_other_source(struct comparing *g, struct hot_note *note, const char *key);

/* Sets g->c->tasks and g->c->dominant_task. */
enum status hot_compare_tasks(struct comparing *g) MUST_USE;

#endif
