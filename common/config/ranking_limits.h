/* The limit of `ranking.scores`, which the checks and the metrics share. */
#ifndef MTPS_CONFIG_RANKING_LIMITS_H
#define MTPS_CONFIG_RANKING_LIMITS_H

enum { MOST_NAMED_SCORES = 16 };

#endif
