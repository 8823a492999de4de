/* The shorthands of `--load`, such as `embeddings+experts`, which hot_start.mode takes too. Each stands for a mode,
 * and perhaps for a pattern of parameters to include or exclude. A shorthand is expanded when the configuration is
 * loaded, so no other code and no stored configuration sees it. */
#ifndef MTPS_CONFIG_CHECK_HOT_WORDS_H
#define MTPS_CONFIG_CHECK_HOT_WORDS_H

#include "common/config/settings.h"

/* The values that hot_start.mode takes: the names of enum hot_mode, and then the shorthands of `--load`. It ends
 * with NULL. */
extern const char *const hot_words[];

/* The mode's own name for a word that only names a mode, such as "sparse" for "embeddings"; otherwise the word. */
const char *hot_words_plain(const char *word);

/* Returns the word of `--load` for what resolved settings load, which is how messages name a start. */
const char *hot_words_of(const struct settings *s);

/* Replaces a shorthand in hot_start.mode, such as `embeddings`, by its mode and patterns. Call it before any check
 * that reads the mode. */
enum status hot_words_resolve(struct settings *s, struct error *err) MUST_USE;

#endif
