/* Divides the conversion of a source's files among several processes. */
#include <assert.h>
#include <sys/stat.h>

#include "common/base/mem.h"
#include "data/raw/raw.h"
#include "data/raw/convert/raw_convert.h"

static size_t smallest_part(const uint64_t *bytes, size_t n)
{
    size_t part = 0;
    for (size_t i = 1; i < n; i++)
        if (bytes[i] < bytes[part]) part = i;
    return part;
}

/* Every process assigns all files, so all of them arrive at the same parts. */
static enum status convert_part(const struct raw_form *form, const char *const *files,
                                size_t n, size_t part, uint64_t *bytes, size_t n_parts,
                                struct error *err)
{
    for (size_t i = 0; i < n; i++) {
        struct stat s;
        const struct raw_converted *converted;
        size_t owner = smallest_part(bytes, n_parts);
        bytes[owner] += 1 + (stat(files[i], &s) ? 0 : (uint64_t)s.st_size);
        if (owner == part && raw_convert_is_cached(form, files[i]))
            TRY(raw_convert_find(form, files[i], &converted, err));
    }
    return ST_OK;
}

enum status raw_convert_part(const struct source_cfg *source, size_t part, size_t n_parts,
                             struct error *err)
{
    assert(part < n_parts);
    const char **files;
    size_t n;
    struct raw_form form;
    TRY(raw_expand(source, &files, &n, err));
    uint64_t *bytes = mem_zeroed(n_parts, sizeof *bytes);
    enum status st = bytes ? raw_convert_form(source, files, n, &form, err)
                           : mem_error(err, "parts of files", n_parts * sizeof *bytes);
    if (st == ST_OK) st = convert_part(&form, files, n, part, bytes, n_parts, err);
    mem_free(bytes);
    mem_free(files);
    return st;
}
