/* Refuses a task whose inputs hold every column of its label. It would copy them, and seem perfect. */
#ifndef MTPS_MODEL_ASSEMBLE_OWN_LABEL_H
#define MTPS_MODEL_ASSEMBLE_OWN_LABEL_H

#include "data/feature/schema.h"
#include "model/blocks/graph.h"

/* Returns the status `refusal` if the inputs of task k hold every column of its label. */
enum status own_label_check(const struct schema *schema, const struct graph *graph, size_t k, enum status refusal,
                            struct error *err) MUST_USE;
/* Refuses a task of a new model if its label is a plain column that is also among its inputs. Labels that are
 * expressions are not checked, since learning a formula of the features may be intended. */
enum status own_label_check_columns(const struct schema *schema, const struct graph *graph, struct error *err) MUST_USE;

#endif
