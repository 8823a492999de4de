/* Keeps the list of the data files that a run skips. The list is a text with 16 hexadecimal digits for each file,
 * which are a hash of the file's path and its source's name, such as data.train. */
#include "data/raw/listing/left_out.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/containers/sets.h"
#include "common/base/hash.h"
#include "common/base/mem.h"

enum { DIGITS = 16 };

static char *current;
static struct key_set entries;

uint64_t left_out_entry(const struct source_cfg *source, const char *path)
{
    const char *key = source->key ? source->key : "";
    /* Files that a command is given have their own entries, although their source has the name of a configured one. */
    return hash_bytes(path, strlen(path), hash_bytes(key, strlen(key), source->named.given));
}

void left_out_append(struct buffer *list, const struct source_cfg *source, const char *path)
{
    buffer_printf(list, "%016" PRIx64, left_out_entry(source, path));
}

enum status left_out_set(const char *list, struct error *err)
{
    const size_t n = list ? strlen(list) : 0;
    char *copy = n ? mem_strdup(list) : NULL;
    if (n && !copy) return mem_error(err, "new files", n);
    mem_free(current);
    key_set_close(&entries);
    entries = (struct key_set){0};
    current = copy;
    for (size_t at = 0; at + DIGITS <= n; at += DIGITS) {
        char digits[DIGITS + 1] = "";
        memcpy(digits, current + at, DIGITS);
        if (key_set_add(&entries, strtoull(digits, NULL, 16)) == SET_NONE) return mem_error(err, "new files", n);
    }
    return ST_OK;
}

const char *left_out_list(void)
{
    return current ? current : "";
}

size_t left_out_count(void)
{
    return entries.n;
}

bool left_out_has(const struct source_cfg *source, const char *path)
{
    return current && key_set_find(&entries, left_out_entry(source, path)) != SET_NONE;
}
