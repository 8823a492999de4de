/* What a prepared file is made from: what is computed (schema), from what (names, sizes and
 * contents of raw files), by which rules (versions). All of it is in its key. */
#ifndef MTPS_DATA_PREPARED_CACHE_PREPARE_KEY_H
#define MTPS_DATA_PREPARED_CACHE_PREPARE_KEY_H

#include "data/prepared/write/prepare.h"
#include "data/raw/io/source_hash.h"

enum { PREPARE_KEY_HEX = 33 }; /* with the final 0 */

struct input_file {
    const char *path;
    uint64_t bytes; /* of the file, or of the text that is made of it */
    struct source_hash hash;
    bool is_made; /* its text is (raw_convert.h) */
    bool is_new; /* never read: the hash is not known */
};

struct inputs {
    struct input_file *v; /* [n] the source's files, then those of side tables */
    size_t n_main, n, n_new, capacity;
    const char ***paths; /* [n_lists] hold the names */
    size_t n_lists;
};

/* Files that were read before are recognised (contents.h), unless data.verify asks to read them;
 * others are read for their hash. The source's own files that were never read are left to whoever
 * reads their rows. ST_STOPPED when opt asks for it. */
enum status inputs_list(const struct schema *s, const struct source_cfg *source,
                        const struct prepare_options *opt, struct inputs *out,
                        struct error *err) MUST_USE;
/* Only the paths of the source's own files. in: {0}, to be closed also after a failure. */
enum status inputs_names(const struct source_cfg *source, struct inputs *in, struct error *err) MUST_USE;
void inputs_close(struct inputs *in);
/* None of the files is new. */
void inputs_key(const struct inputs *in, const struct schema *s, const struct source_cfg *source,
                char key[PREPARE_KEY_HEX]);
/* What a checkpoint keeps of a key. In format 1 that leaves out the side tables' `where`,
 * which a resume compares as a setting. */
void inputs_digest(const char *key, const struct data_cfg *data, char digest[PREPARE_KEY_HEX]);
/* Hash of what shapes a row beside the source's own files: schema, reading, side tables. */
void inputs_rules(const struct inputs *in, const struct schema *s, const struct source_cfg *source,
                  const struct prepare_options *opt, char rules[PREPARE_KEY_HEX]);

#endif
