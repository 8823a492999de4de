/* Log lines on stderr, and in a file of the rank when one is set:
 *
 *   12:04:31.207 I w03 trainer  step=1200 loss.click=0.4312 rows/s=48211
 *
 * time, level, role and rank, topic, text. Levels say how much may be printed:
 * E the run fails, W somebody should look, I a few lines per phase, D per step.
 * A terminal gets only the text, wrapped, unless details are shown.
 * Control characters are escaped (os/terminal.h). Thread-safe. Libraries
 * below ps/ and worker/ do not log above D; they return. */
#ifndef MTPS_BASE_LOG_H
#define MTPS_BASE_LOG_H

#include <stdbool.h>
#include <stdint.h>

#include "common/base/compiler.h"

enum log_level {
    LOG_ERROR,
    LOG_WARN,
    LOG_INFO,
    LOG_DEBUG,
    /* These are LOG_INFO for fewer readers. They are no values of log.level. */
    LOG_DETAIL, /* in the file, and on stderr if details are shown */
    LOG_PIPED,  /* a detail that scripts may wait for, so only a terminal leaves it out */
    LOG_BRIEF   /* it sums details up: on stderr alone, and only if they are not shown */
};

#define LOG_VERBOSE_VARIABLE "MTPS_VERBOSE"
/* True at LOG_DEBUG, which -v sets, and at LOG_INFO if that variable is neither empty nor 0. */
bool log_shows_details(void);

/* role: "w" worker, "s" server, "" a tool (then only level and text are
 * printed). level: lines above it are dropped. */
void log_setup(const char *role, int rank, enum log_level level);
/* Lines also go to this file (append); NULL closes. False when it cannot be opened. */
int log_file(const char *path);
/* If that file is larger than this, it becomes PATH.1, and a new one is begun. */
void log_rotate(uint64_t max_bytes);
/* When not the leader, INFO goes to the file only. */
void log_quiet_terminal(int quiet);
/* From now on a terminal gets the time of each line too, as a job without an end needs. */
void log_show_times(void);

void log_line(enum log_level level, const char *topic, const char *fmt, ...) PRINTF_LIKE(3, 4);
/* For a thread that must not wait for a disk: on stderr alone, whoever writes to the file. */
void log_apart(enum log_level level, const char *topic, const char *text);

/* A line of progress, INFO. Where stderr is a terminal the next one takes its place, and begins with
 * the time left ("12 min left", or "") and with what other lines have said already (or ""). Pipes and
 * the file get the text with the time left behind it. While time is left, any other log line takes its
 * place too, so that no outdated one stays on the screen. */
void log_progress(const char *topic, const char *left, const char *said, const char *text);
/* A line of progress between those that are logged: on a terminal alone. */
void log_progress_again(const char *left, const char *said, const char *text);
/* Call it before printing anything else, which the next log line would otherwise erase. */
void log_progress_end(void);
/* Whether progress stays in place. Under mpirun it does not: it could erase another rank's line. */
bool log_progress_is_in_place(void);

#endif
