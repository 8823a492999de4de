/* Releases before 0.16.0 made a bad row of a word in a column that is read both as an id and as a number. */
#ifndef MTPS_UPGRADE_ID_WORDS_H
#define MTPS_UPGRADE_ID_WORDS_H

#include "common/upgrade/release.h"

/* Gives schema_plan.refuses_id_words for scoring with a model that this build has trained. The build may be NULL. */
static inline bool upgrade_refuses_id_words(const char *build)
{
    return release_is_before(build, 16);
}

#endif
