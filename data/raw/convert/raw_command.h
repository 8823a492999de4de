/* Runs a program and reads its standard output to the end. No shell is involved. The
 * program inherits no open files, and its standard input is empty. */
#ifndef MTPS_DATA_RAW_CONVERT_RAW_COMMAND_H
#define MTPS_DATA_RAW_CONVERT_RAW_COMMAND_H

#include <stdbool.h>
#include <stddef.h>

#include "common/base/status.h"

/* Receives a text in chunks of any length. */
typedef enum status raw_sink(void *arg, const char *bytes, size_t n, struct error *err);

struct raw_command {
    const char *const *argv; /* ends with NULL; argv[0] is searched for in PATH */
    const char *what;        /* names the source in messages */
    raw_sink *sink;          /* receives the output */
    void *arg;
};

/* Runs the program, and passes its output to the sink. ST_NOINPUT if it cannot be started or fails; the message then
 * ends with its standard error. ST_STOPPED if this process was asked to stop. */
enum status raw_command_run(const struct raw_command *c, struct error *err) MUST_USE;

/* Sets the function that tells whether this process was asked to stop. Without one,
 * commands stay in our process group and receive its signals. */
void raw_command_stop_when(bool (*stopping)(void));

#endif
