/* The kind of a block in a tree of nodes, and its short form. */
#include "common/config/config.h"

size_t merge_find_kind(const struct option_group *group, const struct node *block)
{
    size_t i = 0;
    while (i < block->n && option_find(group, block->keys[i]->text)) i++;
    return i;
}

bool merge_expand_kind(struct arena *a, const struct option_group *group, struct node *block)
{
    size_t i = merge_find_kind(group, block);
    if (i == block->n || block->items[i]->kind == NODE_MAP) return true;
    struct node *inputs = block->items[i];
    if (!node_is_null(inputs) && node_given(block, "of")) return true; /* inputs given twice are reported later */
    block->items[i] = node_map(a, inputs->at);
    return block->items[i] && (node_is_null(inputs) || node_put(a, block, "of", inputs->at, inputs));
}
