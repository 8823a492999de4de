/* The columns that a configuration names. They show which line of a file is its header, and how
 * a name is spelt that the file has in other capitals. Here, `User Id` is `user_id` in other capitals (nearest_compare()). */
#ifndef MTPS_DATA_RAW_FORMAT_NAMED_COLUMNS_H
#define MTPS_DATA_RAW_FORMAT_NAMED_COLUMNS_H

#include "common/config/settings.h"
#include "data/raw/raw_names.h"

/* Borrowed names, sorted so that those which differ only in their capitals are neighbours. */
struct caseless_names {
    struct text *v;
    size_t n;
};

/* The columns and patterns that a configuration names for one source. A zeroed struct names nothing. */
struct named_columns {
    const struct settings *settings;
    const struct source_cfg *source;
    struct raw_names names;         /* the named columns, without those that mtps makes */
    struct raw_names patterns;      /* the name patterns of groups of features */
    struct caseless_names caseless; /* `names`, sorted for a search in any capitals */
};

/* Collects the columns that the configuration names for a source, which is borrowed. Call named_columns_close() even
 * if this fails. */
enum status named_columns_open(struct named_columns *c, const struct source_cfg *source, struct error *err) MUST_USE;
void named_columns_close(struct named_columns *c);

bool named_columns_has(const struct named_columns *c, struct text name);
bool named_columns_has_in_any_case(const struct named_columns *c, struct text name);
bool named_columns_has_pattern(const struct named_columns *c, struct text name);

/* Rewrites in place those of the header's n names that differ from a configured name only in their capitals, unless
 * that could turn two different columns into one. `wanted` are further names, which a reader has from the patterns. */
enum status named_columns_respell(const struct named_columns *c, const char *path, const struct list_cfg *wanted,
                                  const struct text *header, size_t n, struct error *err) MUST_USE;

#endif
