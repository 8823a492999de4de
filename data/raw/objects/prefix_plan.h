/* Decides which request looks for new objects below a followed prefix next. It only reads
 * object_tree.h and makes no request, and its caller gives the time.
 *
 * While nothing changes, at most 120 requests fall into any minute, beside a rare full listing.
 * A small prefix is listed whole each time. In a large one, most requests go to where new objects
 * are likely: the last folders by name, those with the newest objects, and the folders above
 * them. The other folders take turns. In a folder that is too large to list that often, the next
 * names are guessed (name_guess.h). */
#ifndef MTPS_DATA_RAW_OBJECTS_PREFIX_PLAN_H
#define MTPS_DATA_RAW_OBJECTS_PREFIX_PLAN_H

#include <limits.h>

#include "data/raw/objects/object_tree.h"

struct prefix_step {
    enum { STEP_STAT, STEP_LIST, STEP_LIST_DEEP } what;
    char address[PATH_MAX];
    double pause; /* seconds until the next step, unless this one finds something */
};

struct prefix_plan;
/* Makes the plan for a prefix that has just been listed in full. NULL when memory is short. */
struct prefix_plan *prefix_plan_create(const char *prefix, double now);
void prefix_plan_destroy(struct prefix_plan *p);

/* Chooses the next request to the object store in the search for new objects. `changed` says whether the previous
 * request found any. */
void prefix_plan_next(struct prefix_plan *p, bool changed, double now, struct prefix_step *out);

#endif
