/* What this process knows of the objects and folders in stores. A listing costs requests, and
 * readers look at a file many times, so they all ask here, and only what is unknown is asked of
 * the store. The knowledge may be out of date. That is safe, because object_reader.h checks every
 * byte against the version that is known, and corrects it. Thread-safe.
 *
 * Errors are those of common/remote/remote.h. */
#ifndef MTPS_DATA_RAW_OBJECTS_OBJECT_TREE_H
#define MTPS_DATA_RAW_OBJECTS_OBJECT_TREE_H

#include "common/remote/remote.h"

struct object_version {
    struct remote_info info; /* info.tag is valid only if `has_tag` is set */
    uint32_t rewrites;       /* counts the overwrites seen that changed neither the object's size nor its time */
    bool has_tag;            /* the store was asked for the object's version tag, which may still be 0 */
};
bool object_version_equal(const struct object_version *a, const struct object_version *b);

enum object_kind { OBJECT_MISSING, OBJECT_FILE, OBJECT_FOLDER };
/* Finds whether an address is a file, a folder or missing. *version is set for a file. */
enum status object_tree_find(const char *address, enum object_kind *kind, struct object_version *version,
                             struct error *err) MUST_USE;

/* Gives the version (size, time and tag) of an object that is expected to exist. If this process's cached listing
 * lacks it, the store is asked, since another worker may have found it in a newer listing. ST_NOINPUT if the store
 * does not have it either. */
enum status object_tree_file(const char *address, struct object_version *out, struct error *err) MUST_USE;
/* Gives an object's version, as object_tree_file() does, and a hash of the checksum that the store has for that
 * version, or 0 if it has none (remote_checksum()). */
enum status object_tree_checksum(const char *address, struct object_version *version, uint64_t *checksum,
                                 struct error *err) MUST_USE;
/* Whether object_tree_find() can answer without asking the store. */
bool object_tree_knows(const char *address);
/* Records a folder as empty, because listing it is not allowed. */
void object_tree_rule_out(const char *folder);

/* object_tree_stat() and object_tree_list() always ask the store, and set *changed if the answer was news. */
/* Asks the store for an object's version. ST_NOINPUT if there is no such object. */
enum status object_tree_stat(const char *address, struct object_version *out, bool *changed,
                             struct error *err) MUST_USE;
/* Lists a folder in the store. With `deep` all that is below it is listed, at one request for REMOTE_PAGE objects. */
enum status object_tree_list(const char *folder, bool deep, bool *changed, struct error *err) MUST_USE;
/* Makes sure that an object, or the list of a folder, has been looked at since that time of
 * clock_seconds(). */
enum status object_tree_refresh(const char *address, bool deep, double since, struct error *err) MUST_USE;

/* ---- the tree itself ---- */

struct object_node {
    char *name;
    bool is_file, is_folder;       /* both false: the name was looked for, and does not exist */
    bool is_reported;              /* a warning has said that it is both file and folder */
    struct object_version version; /* set if the node is a file */
    double seen_at;                /* when the last request about the node began */
    struct object_folder {
        struct object_node *v; /* the children, sorted by strcmp() of their names */
        size_t n, capacity;
        double listed_at; /* when the folder was listed; 0: never, so other children may exist */
    } * folder;           /* the node's children, or NULL */
};
/* Locks the tree and gives a node, or NULL. No other object_tree function may be called before object_tree_unlock(). */
const struct object_node *object_tree_lock(const char *address);
void object_tree_unlock(void);

#endif
