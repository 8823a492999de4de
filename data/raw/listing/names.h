/* What the name of a file or folder says about it, by the habits of the programs that write
 * and copy logs. docs/reference/values.md lists the names. */
#ifndef MTPS_DATA_RAW_LISTING_NAMES_H
#define MTPS_DATA_RAW_LISTING_NAMES_H

enum name_kind {
    NAME_DATA,
    NAME_AUXILIARY, /* a file that never holds rows that count: hidden files, markers, checksums */
    NAME_TEMPORARY  /* a file that gets another name when it is complete */
};

/* Classifies the name of a file or folder. `pattern` is the part of a pattern that has matched it, or NULL. One that
 * spells out what makes a name special, as "*.part" and "_*" do, asks for such files as data. */
enum name_kind name_kind_of(const char *name, const char *pattern);

#endif
