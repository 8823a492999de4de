/* Marks the dates that a draft leaves out, but offers as features in a comment. */
#ifndef MTPS_CLI_INIT_LOG_OFFERED_DATE_H
#define MTPS_CLI_INIT_LOG_OFFERED_DATE_H

/* The reason (guess_column.why) of every such column, which log_settle_time() sets. */
extern const char log_offered_date[];

#endif
