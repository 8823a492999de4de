/* Writes scalars of YAML, with quotes where they need them. */
#ifndef MTPS_CONFIG_TREE_YAML_QUOTE_H
#define MTPS_CONFIG_TREE_YAML_QUOTE_H

#include "common/base/containers/buffer.h"
#include "common/config/tree/node.h"

/* Where a scalar is written, which decides whether ${NAME} in it would be read as a variable. It would in the values
 * of a configuration file, but not in its keys. */
enum yaml_place { YAML_LITERAL, YAML_WITH_VARIABLES };

/* Writes a scalar node so that it reads back as the same node. flow_parse() reads the result too. */
void yaml_put_node(struct buffer *out, const struct node *scalar, enum yaml_place place);

/* Writes a text for people to edit. Only a single word that means nothing else in YAML goes without quotes. */
void yaml_put_text(struct buffer *out, const char *text, enum yaml_place place);

#endif
