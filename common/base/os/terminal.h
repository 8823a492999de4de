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

#endif
