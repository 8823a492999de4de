/* What reading a whole prepared file has told, kept beside it, so that the next job and the other
 * workers of this one need not read it for that again. A help alone: whoever finds nothing works
 * it out, with the same result, and a folder that cannot be written is no failure. */
#ifndef MTPS_DATA_PREPARED_CACHE_FINDINGS_H
#define MTPS_DATA_PREPARED_CACHE_FINDINGS_H

#include "common/base/dtype.h"
#include "data/prepared/file/prepare_file.h"
#include "data/raw/io/source_hash.h"

/* Named arrays, each at a multiple of 8 bytes of one block. */
struct findings {
    char *bytes;
    struct named_array *v;
    size_t n;
};

/* Findings of this kind ("rows") about p that follow from the same inputs, a hash of everything
 * but the file's contents. False: there are none, or they are damaged; out is then {0}. */
bool findings_open(const struct prepared *p, const char *kind,
                   const struct source_hash *inputs, struct findings *out) MUST_USE;
void findings_close(struct findings *f);
/* For struct fit_source: findings is a struct findings. NULL: not there. */
const struct named_array *findings_find(void *findings, const char *name);
void findings_keep(const struct prepared *p, const char *kind,
                   const struct source_hash *inputs, const struct named_array *v,
                   size_t n);

#endif
