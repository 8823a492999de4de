/* Reads the kind of an entry of model.blocks, and its options by the table that the kind declares. */
#include <stdio.h>
#include <string.h>

#include "common/base/text/nearest.h"
#include "model/blocks/build.h"

enum { MOST_KINDS = 256 };

static enum status unknown_kind(const struct block_cfg *entry, struct error *err)
{
    const char *known[MOST_KINDS];
    size_t n = 0;
    for (; n < MOST_KINDS && block_kinds[n]; n++) known[n] = block_kinds[n]->name;
    config_fail(err, entry->kind.at, "block '%s': there is no kind '%.60s'", entry->name, entry->kind.key);
    const char *nearest = nearest_word(entry->kind.key, known, n);
    if (nearest) return error_hint(err, ST_USAGE, "did you mean '%s'?", nearest);
    return error_hint(err, ST_USAGE, "'mtps config explain model.blocks' lists the kinds");
}

enum status block_read_options(struct arena *a, const struct block_cfg *entry, const struct block_kind **kind,
                               void **options, struct node **effective, struct error *err)
{
    const struct node *written = entry->kind.value;
    *kind = block_kind_find(entry->kind.key);
    if (!*kind) return unknown_kind(entry, err);
    static const struct option_group none = {0};
    const struct option_group *rows = (*kind)->options ? (*kind)->options : &none;
    if (written->n && rows == &none)
        return config_fail(err, written->keys[0]->at,
                           "block '%s' (%s): this kind has no options, "
                           "but '%.60s' is given",
                           entry->name, (*kind)->name, written->keys[0]->text);
    char path[256];
    snprintf(path, sizeof path, "model.blocks.%s.%s", entry->name, (*kind)->name);
    *options = arena_take(a, 1, rows->size + 1);
    if (!*options) return config_no_memory(err);
    return bind_options(a, rows, written, path, *options, effective, err);
}
