/* The columns that a file may lack. A label is often added to a log on some day, so a file needs
 * only the label of one task. The other columns of tasks are then missing in all its rows.
 * The same goes for a column that only features read. */
#ifndef MTPS_DATA_FEATURE_TASK_COLUMNS_H
#define MTPS_DATA_FEATURE_TASK_COLUMNS_H

#include "data/feature/schema.h"

/* The first task that reads the column in its label, `present`, `row_weight` or `duration`.
 * It is NULL if there is none, and also if a feature, a filter, a join, data.time or data.group
 * names the column, because then no file may lack it. */
const struct task_cfg *task_columns_reader(const struct settings *s, const char *column);
/* Whether a file may lack the column because only features read it, and no task, filter, join, data.time or
 * data.group. It is always false in a followed job, which skips a file that lacks a feature's column until the file
 * is repaired. */
bool task_columns_only_features_read(const struct settings *s, const char *column);
/* Whether the column is read only to recognise rows that an earlier run's counters include, because that run has
 * hashed it into each row's fingerprint (data.counter_past). The log may no longer have the column, so any file may
 * lack it without a warning. */
bool task_columns_is_retired(const struct source_cfg *source, const char *column);

/* Whether the task's label, `present` or `duration` reads the column. */
bool task_columns_label_reads(const struct task_cfg *t, const char *column);

/* A value for hot_start.new_task.only_new that is larger than any run, so that the loaded weights stay frozen to its
 * end. */
#define TASK_COLUMNS_WHOLE_RUN 1000000000000ULL

/* Whether the files may lack this column of a label without a warning. Three conditions must hold. The run is a hot
 * start that loads weights. The column is in data.optional_columns, where --from puts the old tasks' labels. And
 * either that key was set on the command line, or the loaded weights are frozen for the whole run. `s` may be NULL. */
bool task_columns_expects_absent(const struct settings *s, const char *column);
/* Whether a file may lack the column without a warning. In a hot start, the older files lack the label of an added
 * task, but they have some other label. `absent` has all the wanted columns that the file lacks. */
bool task_columns_may_come_later(const struct settings *s, const char *column, const struct list_cfg *absent);
/* Whether the task's label reads a column that the files may lack without a warning, according to
 * task_columns_expects_absent(). */
bool task_columns_expects_no_label(const struct settings *s, const struct task_cfg *t);

/* Whether these columns suffice for the label of at least one task. */
bool task_columns_have_a_label(const struct settings *s, const char *const *columns, size_t n);
/* Whether columns[n] suffice for everything that the tasks read. */
bool task_columns_are_complete(const struct settings *s, const char *const *columns, size_t n);
/* Whether columns[n] suffice for everything that the features read. */
bool task_columns_cover_features(const struct settings *s, const char *const *columns, size_t n);

/* Whether the header of the schema's first file lacked a column of the task's label. */
bool task_columns_came_later(const struct schema *s, size_t task);

#endif
