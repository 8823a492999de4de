/* Pieces of YAML as text: scalars, lists that wrap, comments that wrap. Inside
 * cli/init. */
#ifndef MTPS_CLI_INIT_WRITE_GUESS_TEXT_H
#define MTPS_CLI_INIT_WRITE_GUESS_TEXT_H

#include "common/base/containers/buffer.h"
#include "common/config/settings.h"

enum { TEXT_WIDTH = 88 };

/* A scalar, quoted when it has to be. */
void text_scalar(struct buffer *b, const char *text);
/* The same between two pieces of YAML, such as "  key: " and "\n". */
void text_entry(struct buffer *b, const char *before, const char *text,
                const char *after);
/* "[a, b, c]" between two pieces of YAML. A long list wraps, indented so many columns. */
void text_list(struct buffer *b, const char *before, const struct list_cfg *list,
               size_t indent, const char *after);
/* "# words", in as many lines as it takes, each indented. */
void text_comment(struct buffer *b, size_t indent, const char *fmt, ...)
    PRINTF_LIKE(3, 4);
/* The text as it may stand in a comment: what is not printable or not UTF-8 is '?'. */
void text_clean(struct buffer *b, const char *text);
/* Columns of the last line so far. */
size_t text_column(const struct buffer *b);

#endif
