/* Tells who has written a value of a configuration. */
#ifndef MTPS_CONFIG_NEEDS_WRITERS_H
#define MTPS_CONFIG_NEEDS_WRITERS_H

#include "common/config/config.h"

/* Where a value of the configuration comes from. The later a source is in this list, the more likely the user meant
 * its value to affect this very run. */
enum writer {
    WRITER_NOBODY,  /* nobody has set the value, or it was set to its default */
    WRITER_PRINTED, /* mtps wrote the value, in a file such as a run's config.yaml */
    WRITER_IN_FILE, /* the user wrote the value in a file */
    WRITER_TYPED    /* the user typed the value on the command line */
};

/* Whether the command line gives the value, or a key inside it. The value may be NULL. */
bool value_is_typed(const struct node *value);
/* Whether no file or option gives the value, so that loading has filled it in. */
bool value_is_left_out(const struct node *value);

struct writers {
    struct arena *arena; /* borrowed; remembers a failed allocation */
    size_t version;
    const char *printed_file; /* the configuration file that mtps has printed, or NULL */
};

struct writers writers_open(struct arena *a, const struct settings *s);

/* Returns where a value of the effective configuration comes from, such as a file or the command line. For a
 * mapping, it is the most deliberate source (the highest enum writer) of any key inside. */
enum writer writers_of(const struct writers *w, const struct option *o, const struct node *value);
/* Returns where the value of the key at this path comes from, such as a file or the command line. For a mapping, it
 * is the most deliberate source (the highest enum writer) of any key inside. */
enum writer writers_of_key(const struct settings *s, const char *path);

#endif
