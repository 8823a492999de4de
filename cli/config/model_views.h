/* What `mtps config` says about a model's blocks. These functions read no rows, and read the
 * header lines of the data only if `features` has patterns. */
#ifndef MTPS_CLI_CONFIG_MODEL_VIEWS_H
#define MTPS_CLI_CONFIG_MODEL_VIEWS_H

#include "common/base/mem.h"
#include "common/config/table/options.h"
#include "common/config/settings.h"

/* Prints each block with its inputs, its shape and its number of parameters. */
enum status model_view_blocks(const struct settings *s, bool json, struct error *err) MUST_USE;
/* The model as YAML in the language of blocks. Caller frees with mem_free. */
enum status model_view_definition(const struct settings *s, char **out, struct error *err) MUST_USE;
/* Gives ST_USAGE, with the reason, if the trained model could not be exported to ONNX. */
enum status model_view_onnx(const struct settings *s, struct error *err) MUST_USE;

/* Lists the kinds of blocks in the form of an option table, which common/config/print/docs.h prints as
 * documentation. The table is allocated in the arena. */
enum status model_view_kinds(struct arena *a, struct option_group *out, struct error *err) MUST_USE;

#endif
