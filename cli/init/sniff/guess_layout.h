/* What the stages of guess_layout() share: how files are written is judged by their first
 * lines. Inside guess_layout.c, guess_lines.c, guess_title_lines.c, guess_json.c,
 * guess_sparse.c, guess_table.c and guess_joins.c only. */
#ifndef MTPS_CLI_INIT_SNIFF_GUESS_LAYOUT_H
#define MTPS_CLI_INIT_SNIFF_GUESS_LAYOUT_H

#include "cli/init/guess_impl.h"

/* The first lines of a file, ended by line ends, in one block. */
enum { MAX_LINES = 200 };
struct lines {
    char *text; /* freed by the caller */
    size_t n_bytes;
    struct text v[MAX_LINES]; /* without line ends */
    size_t number[MAX_LINES]; /* in the file, from 1: empty lines are left out */
    size_t n;
};

/* The lines as UTF-8, whatever they were; source->encoding says what. */
enum status guess_lines(const char *path, struct source_cfg *source, struct lines *l,
                        struct error *err) MUST_USE;

/* ST_DATA with what to do, when the lines are JSON that is no JSON Lines. */
enum status guess_refuse_json(const struct lines *l, const char *path,
                              struct error *err) MUST_USE;
/* Objects of JSON Lines that map ids to weights: source->features wants each as one column.
 * Changes the lines. */
enum status guess_mappings(struct guess *g, struct source_cfg *source, struct lines *l,
                           const struct guess_request *q, struct error *err) MUST_USE;

/* Lines whose values carry names: slot text and its kin. *taken false: they are no such. */
enum status guess_sparse(struct guess *g, struct source_cfg *source,
                         const struct lines *l, const struct guess_request *q,
                         const char *path, bool *taken, struct error *err) MUST_USE;

/* Takes lines above the header line away; source->skip_lines says how many the file has. */
void guess_above(struct lines *l, struct source_cfg *source);

/* csv and tsv. source->columns gets the names, listed in the draft or not; *clean: they are
 * those of the header line. */
enum status guess_table(struct guess *g, struct source_cfg *source, struct lines *l,
                        const struct guess_request *q, const char *path, bool *clean,
                        struct error *err) MUST_USE;

/* Look at the first file of the source. Its columns hold the names, listed or not. */
enum status guess_source(struct guess *g, struct source_cfg *source,
                         const struct guess_request *q, bool *clean,
                         struct error *err) MUST_USE;

/* Those of the request, into g->data.joins. */
enum status guess_joins(struct guess *g, const struct guess_request *q,
                        struct error *err) MUST_USE;
/* Copies: they outlive the request. */
enum status guess_copy_files(struct guess *g, const struct list_cfg *files,
                             struct list_cfg *out, struct error *err) MUST_USE;

#endif
