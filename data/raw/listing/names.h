/* What the name of a file or folder says about it, by the habits of the programs that write
 * and copy logs. docs/reference/values.md lists the names. */
#ifndef MTPS_DATA_RAW_LISTING_NAMES_H
#define MTPS_DATA_RAW_LISTING_NAMES_H

enum name_kind {
    NAME_DATA,
    NAME_AUXILIARY, /* a file that never holds rows that count: hidden files, markers, checksums */
    NAME_TEMPORARY  /* a file that gets another name when it is complete */
};

/* Tells by its name whether a file or folder is data, auxiliary or temporary. `pattern` is the component of the
 * user's glob that has matched the name, or NULL. If the glob spells out the special part of the name, as "*.part"
 * and "_*" do, the user wants such files, so they count as data. */
enum name_kind name_kind_of(const char *name, const char *pattern);

#endif
