/* Keeps control characters away from the terminal. Column names, values, paths and
 * configurations may contain escape sequences that would clear the screen, hide an error or
 * set the clipboard.
 *
 * Tabs and line ends pass. Other ASCII control characters become \xHH. DEL, U+0080 to U+009F
 * and the bidirectional embeddings, overrides and isolates, which reorder the text after them,
 * become \uHHHH, which also keeps JSON and YAML valid. The bytes 0x80 to 0x9f become \xHH
 * unless they are part of a UTF-8 character. */
#ifndef MTPS_BASE_OS_TERMINAL_H
#define MTPS_BASE_OS_TERMINAL_H

#include <stdbool.h>
#include <stddef.h>

#include "common/base/status.h"

/* Copies the escaped text to `out`, truncated to size - 1 bytes. */
void terminal_escape(const char *text, char *out, size_t size);

/* Replaces stdout and stderr by streams that escape, even if they are pipes: a pager or
 * mpirun may pass them on. Call it before the first output and the first thread. */
void terminal_protect(void);
/* While `data` is true, stdout carries rows for another program. They are written
 * unchanged, unless stdout is a terminal. */
void terminal_carry_data(bool data);

/* Writes an escape sequence of mtps itself to STDOUT_FILENO or STDERR_FILENO. */
void terminal_control(int fd, const char *sequence);

/* Makes an error of the errno of a failed write to stdout, and gives ST_IO. */
enum status terminal_not_written(struct error *err) MUST_USE;

/* ---- who reads ---- */

/* The columns of the terminal that shows STDOUT_FILENO or STDERR_FILENO; 0 if a file or a program
 * gets the stream. For a rank, it is the terminal of `mtps launch`, or of an mpirun on its host. */
size_t terminal_columns(int fd);
/* Whether a person reads the stream, so that it need not keep the form that programs expect. */
bool terminal_is_watched(int fd);

enum { TERMINAL_TEXT_COLUMNS = 100 };
/* Returns the width for tables and sentences: TERMINAL_TEXT_COLUMNS, or less on a narrower terminal. */
size_t terminal_text_columns(int fd);

#define TERMINAL_VARIABLES "MTPS_COLUMNS_OF_"
/* Sets variables with the prefix TERMINAL_VARIABLES, which describe this process's terminal to the ranks that it
 * starts. */
void terminal_tell_ranks(void);

/* Copies a line of text, broken between words so that it fits the columns. Later lines are
 * indented. A longer word, and a `command` that may be copied, stay whole. */
void terminal_wrap(const char *text, size_t columns, char *out, size_t size);
/* Prints a sentence and a line end on stdout, wrapped if a person reads it. */
void terminal_say(const char *fmt, ...) PRINTF_LIKE(1, 2);

#endif
