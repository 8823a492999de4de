/* Names of tables and tensors taken apart, and patterns over them (docs/train/hot-start.md):
 * table/NAME, tower/TASK/layer0/w, expert/level0/{shared|TASK}/2/layer0/w/FEATURE.
 * Tensors of members after the first have member1/ and so on in front; patterns and renames
 * pass over that, unless they begin with "member" themselves.
 * Names alone say what a tensor is of; no type of model is known here. A feature's name may
 * contain slashes, so cross/layer0/w/FROM/TO is split with the help of `features`, the names of
 * the fields of the model's cross blocks and, for each such block, NAME/layer0/b/. It may be NULL
 * for the names of other tensors. */
#ifndef MTPS_WORKER_HOT_PLAN_HOT_NAMES_H
#define MTPS_WORKER_HOT_PLAN_HOT_NAMES_H

#include <stdbool.h>
#include <stddef.h>

#include "common/base/containers/sets.h"
#include "common/base/mem.h"
#include "common/config/settings.h"

enum { HOT_NAME = 1024 }; /* bytes of a name at most, with its end */

/* A stretch of a name; n = 0: there is none. */
struct hot_part {
    const char *at;
    size_t n;
};

/* "member2/" at the beginning of a name; the first member has none. */
struct hot_part hot_member(const char *name);
/* Its number, from 0. */
size_t hot_member_of(const char *name);
/* The component in a task's place: the second, or the third behind level0; "shared",
 * layer0 and the like when the tensor is no task's. */
struct hot_part hot_task(const char *name);
/* The features whose inputs or outputs the weights belong to, behind /w/, /v/, /u/ or /b/:
 * none, one, or two (cross/layer0/w/FROM/TO). Also that of vector/F and attention/F. */
enum { HOT_FEATURES = 2 };
size_t hot_features(const char *name, const struct text_set *features, struct hot_part out[HOT_FEATURES]);
/* Whether it is the bias of a layer, rather than the weights of a feature named "b". */
bool hot_is_bias(const char *name);
bool hot_part_is(struct hot_part p, const char *text);
/* The task of s that the name belongs to, or SIZE_MAX. */
size_t hot_task_of(const struct settings *s, const char *name);
/* Length of the unit's name: all before /layer0/... */
size_t hot_unit(const char *name);

/* A pattern with * and ? (which also stand for /) fits a name, or the components that
 * the name begins with; task/P fits what belongs to a task of s that P fits; feature/P
 * fits first-layer weights of features. */
bool hot_fits(const char *pattern, const char *name, const struct settings *s,
              const struct text_set *features);

/* counter/P fits the counters with times whose names P fits. No other pattern does. */
bool hot_fits_counter(const char *pattern, const struct counter_cfg *counter);

/* The name in the checkpoint of what is called `name` now. *by: the rename's place among
 * pairs, SIZE_MAX when none fits; *by2: another one that says otherwise, or SIZE_MAX.
 * NULL: out of memory. */
const char *hot_renamed(struct arena *a, const struct pairs_cfg *renames, const char *name,
                        const struct text_set *features, size_t *by, size_t *by2);
/* One side of a rename (NEW, or OLD) has to do with the name. */
bool hot_concerns(const char *side, const char *name, const struct text_set *features);

/* Whether the table or tensor belongs to a task's own embeddings. Patterns and renames of a shared
 * table apply to these tables of the same ids too. */
bool hot_is_own(const char *name);

#endif
