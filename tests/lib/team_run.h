/* Runs one function as every member of a team. The members are threads that talk through
 * crew_team() and the loopback transport, with seeded delays. */
#ifndef MTPS_TESTS_LIB_TEAM_RUN_H
#define MTPS_TESTS_LIB_TEAM_RUN_H

#include "common/base/team.h"

enum { TEAM_RUN_MOST = 8 };

struct team_outcome {
    enum status status;
    struct error error;
};

/* The body must not use cmocka's assertions, which are not thread-safe. */
typedef enum status team_body(const struct team *team, void *arg, struct error *err);

/* Sets out[size]. */
void team_run(size_t size, team_body *body, void *arg, struct team_outcome *out);
/* Fails the test unless every member returns ST_OK. */
void team_run_ok(size_t size, team_body *body, void *arg);

#endif
