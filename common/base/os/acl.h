/* Reads and writes POSIX access control lists, as Linux stores them in extended attributes. Rights are the bits of
 * S_IRWXO. The group bits of a file with an ACL are its mask, which limits all entries but the owner's and others'. */
#ifndef MTPS_BASE_OS_ACL_H
#define MTPS_BASE_OS_ACL_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

enum { ACL_MOST_ENTRIES = 8191 }; /* an attribute has at most 64 KiB */

struct acl_entry {
    uint16_t tag, rights;
    uint32_t id;
};

struct acl {
    size_t n;
    struct {
        uint32_t version;
        struct acl_entry entries[ACL_MOST_ENTRIES];
    } stored;
};

/* Reads the ACL of a file or folder. False if it has none. */
bool acl_read(const char *path, struct acl *out);
/* Sets an open file's ACL, and with it its permission bits. False sets errno. */
bool acl_write(int fd, const struct acl *acl);
void acl_remove(int fd);
/* Whether a folder has a default ACL, which its new files inherit in place of the umask. */
bool acl_has_default(const char *folder);

/* Returns the rights of the owning group's entry. */
mode_t acl_group_rights(const struct acl *acl);
/* Returns the rights that some named user or group has. */
mode_t acl_named_rights(const struct acl *acl);
/* Returns the rights that some named user or group lacks. */
mode_t acl_denied_rights(const struct acl *acl);
/* Takes all but these rights from the owning group. */
void acl_limit_group(struct acl *acl, mode_t rights);

/* Drops the entries that cannot be written, because their user or group has no number in the process's user namespace.
 * The result gives nobody any rights, until the file's mode is set. Returns the rights that all dropped entries gave.
 * Their users fall back on other entries, which must give no more. */
mode_t acl_keep_writable(struct acl *acl);

#endif
