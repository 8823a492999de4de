/* A program whose standard output is read to its end. No shell is involved; its standard
 * input is a file or empty, and it inherits no open file but these. */
#ifndef MTPS_DATA_RAW_CONVERT_RAW_COMMAND_H
#define MTPS_DATA_RAW_CONVERT_RAW_COMMAND_H

#include <stdbool.h>
#include <stddef.h>

#include "common/base/status.h"

struct raw_command {
    const char *const *argv; /* ends with NULL; argv[0] is searched for in PATH */
    const char *input;       /* path of its standard input; NULL: nothing */
    const char *what;        /* of the source, for messages */
    /* Gets all output, piece by piece. */
    enum status (*take)(void *arg, const char *bytes, size_t n, struct error *err);
    void *arg;
};

/* ST_NOINPUT when it cannot be started or ends with another exit code than 0, which *code then
 * is (-1: no exit code): the text ends with what it wrote to standard error. ST_STOPPED when the
 * process was asked to stop. */
enum status raw_command_run(const struct raw_command *c, int *code,
                            struct error *err) MUST_USE;

/* How a command that runs learns that the process shall stop; else signals do what they do. */
void raw_command_stop_when(bool (*stopping)(void));

#endif
