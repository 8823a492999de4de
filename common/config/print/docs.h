/* What the option table says, for readers: one key, all keys, a schema. */
#ifndef MTPS_CONFIG_PRINT_DOCS_H
#define MTPS_CONFIG_PRINT_DOCS_H

#include "common/base/status.h"
#include "common/config/table/options.h"

/* `kinds` has a row for each kind of block, with its options as the group and an example as
 * def_text. */

/* Describe a key ("train.batch_size", "tasks.click.label"), or, for a mapping,
 * it and the keys inside; NULL or "" describes the top level. ST_USAGE with the
 * nearest key when there is none. Caller frees with mem_free. */
enum status docs_explain(const char *key, const struct option_group *kinds, char **out,
                         struct error *err) MUST_USE;

/* docs/reference/configuration.md. Caller frees with mem_free. */
enum status docs_markdown(char **out, struct error *err) MUST_USE;

/* docs/reference/training-kinds.md. Caller frees with mem_free. */
enum status docs_entries(char **out, struct error *err) MUST_USE;

/* docs/reference/block-kinds.md. Caller frees with mem_free. */
enum status docs_kinds(const struct option_group *kinds, char **out, struct error *err) MUST_USE;

/* JSON Schema (draft 2020-12) for editors. Caller frees with mem_free. */
enum status docs_schema(const struct option_group *kinds, char **out, struct error *err) MUST_USE;

/* A line for each key, also for those that the page lists only once: its path, its type and what it
 * shapes, separated by tabs. */
enum status docs_keys(char **out, struct error *err) MUST_USE;

#endif
