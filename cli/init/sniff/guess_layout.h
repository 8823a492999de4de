/* The parts of guess_layout(), which detects how files are written from their first
 * lines. Private to cli/init/sniff. */
#ifndef MTPS_CLI_INIT_SNIFF_GUESS_LAYOUT_H
#define MTPS_CLI_INIT_SNIFF_GUESS_LAYOUT_H

#include "cli/init/guess_impl.h"
#include "common/base/containers/buffer.h"
#include "data/raw/format/raw_split.h"

enum { MAX_LINES = 200 };
/* The first lines of a file that have more than separators. They are consecutive in one
 * buffer, each followed by a newline, so a quoted value that spans lines is one piece of text. */
struct first_lines {
    struct buffer text;       /* holds the lines' text; the caller closes it */
    struct text v[MAX_LINES]; /* [n] the lines, without their newline */
    size_t number[MAX_LINES]; /* [n] line numbers in the file, from 1 */
    size_t n;
    size_t skipped; /* lines dropped from the start of a long comment at the file's top, or 0 */
    /* Lines that contain \", for testing whether a backslash escapes quotes. They come from `v` and from later in
     * the file, and each ends with a newline. The caller closes the buffer. */
    struct buffer escaped;
};

static inline size_t guess_count_char(struct text t, char c)
{
    size_t n = 0;
    for (size_t i = 0; i < t.n; i++) n += t.s[i] == c;
    return n;
}

/* Reads a file's first lines, converted to UTF-8, and sets source->encoding to `other` unless the text shows that it
 * is UTF-8. ST_DATA if the text is not UTF-8, and `other` is UTF-8. `path` has the text of the file that the user
 * knows as `name`. There may be no lines. */
enum status guess_lines(const char *path, const char *name, enum encoding other, struct source_cfg *source,
                        struct first_lines *l, struct error *err) MUST_USE;

/* Gives ST_DATA with a hint when the file is JSON but not JSON Lines. */
enum status guess_refuse_json(const struct first_lines *l, const char *path, struct error *err) MUST_USE;
/* Finds the JSON objects that map ids to weights, and lists them in source->features so
 * that each is read as one column. Overwrites the lines. */
enum status guess_mappings(struct guess *g, struct source_cfg *source, struct first_lines *l,
                           const struct guess_request *q, struct error *err) MUST_USE;

/* Detects the formats whose values carry names, such as slot text and libsvm. *taken is
 * false when the lines are in none of them. */
enum status guess_sparse(struct guess *g, struct source_cfg *source, const struct first_lines *l,
                         const struct guess_request *q, const char *path, bool *taken, struct error *err) MUST_USE;

/* Remove the lines above a table, or the comments above JSON Lines, and set
 * source->skip_lines. At least one line stays. */
void guess_title_lines(struct first_lines *l, const struct guess_request *q, struct source_cfg *source);
void guess_json_comments(struct first_lines *l, struct source_cfg *source);

/* The delimiters that are tried, in this order. */
enum { N_DELIMITERS = 7 };
extern const char *const guess_delimiters[N_DELIMITERS];
/* Splits the record that begins at line *i, and moves *i past it. A record spans several
 * lines when a quoted value does. Returns false if it is malformed. */
bool guess_next_record(struct raw_split *s, const struct first_lines *l, size_t *i, struct text *record);
/* Whether --label, --ids, --user or --item names this column. */
bool guess_request_names(const struct guess_request *q, struct text name);

/* Detects CSV and TSV. source->columns gets the column names. *clean is true when they
 * are exactly those of the header line, so that the draft need not list them. */
enum status guess_table(struct guess *g, struct source_cfg *source, struct first_lines *l,
                        const struct guess_request *q, const char *path, bool *clean, struct error *err) MUST_USE;

/* Detects the format of the source from its first file with rows. source->columns and *clean are as
 * for guess_table(). */
enum status guess_source(struct guess *g, struct source_cfg *source, const struct guess_request *q, bool *clean,
                         struct error *err) MUST_USE;

/* Gives g->data.train and g->data.eval the files and the command from the options `q`. A source keeps its files if
 * they name none. */
enum status guess_take_files(struct guess *g, const struct guess_request *q, struct error *err) MUST_USE;

/* Fills g->data.joins with the side tables of --join, or with those that a known data set keeps next to its main
 * file. */
enum status guess_joins(struct guess *g, const struct guess_request *q, struct error *err) MUST_USE;

#endif
