/* The table of kinds, made from kinds.def. */
#include <string.h>

#include "model/blocks/block.h"

const struct block_kind *const block_kinds[] = {
#define BLOCK_KIND(name) &block_##name,
#include "model/blocks/kinds.def"
#undef BLOCK_KIND
    NULL};

const struct block_kind *block_kind_find(const char *name)
{
    const struct block_kind *const *kind = block_kinds;
    while (*kind && strcmp((*kind)->name, name) != 0) kind++;
    return *kind;
}
