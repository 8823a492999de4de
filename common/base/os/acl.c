#include "common/base/os/acl.h"

#include <sys/stat.h>
#include <sys/xattr.h>

#define ACCESS_ATTRIBUTE "system.posix_acl_access"
#define DEFAULT_ATTRIBUTE "system.posix_acl_default"

enum { TAG_USER = 2, TAG_OWNING_GROUP = 4, TAG_GROUP = 8, TAG_MASK = 16 };
enum { GROUP_CLASS = TAG_USER | TAG_OWNING_GROUP | TAG_GROUP }; /* the entries that the mask limits */
/* The id under which a user namespace shows every user and group that has no number in it. */
static const uint32_t UNMAPPED = UINT32_MAX;

bool acl_read(const char *path, struct acl *out)
{
    const ssize_t bytes = getxattr(path, ACCESS_ATTRIBUTE, &out->stored, sizeof out->stored);
    out->n = bytes > 0 ? (size_t)bytes / sizeof *out->stored.entries : 0; /* the version is shorter than an entry */
    return out->n > 0;
}

bool acl_write(int fd, const struct acl *acl)
{
    const size_t bytes = sizeof acl->stored.version + acl->n * sizeof *acl->stored.entries;
    return fsetxattr(fd, ACCESS_ATTRIBUTE, &acl->stored, bytes, 0) == 0;
}

void acl_remove(int fd)
{
    (void)fremovexattr(fd, ACCESS_ATTRIBUTE);
}

bool acl_has_default(const char *folder)
{
    return getxattr(folder, DEFAULT_ATTRIBUTE, NULL, 0) > 0;
}

static mode_t rights_of(const struct acl *acl, unsigned tags)
{
    mode_t rights = 0;
    for (size_t i = 0; i < acl->n; i++)
        if (acl->stored.entries[i].tag & tags) rights |= acl->stored.entries[i].rights;
    return rights;
}

mode_t acl_group_rights(const struct acl *acl)
{
    return rights_of(acl, TAG_OWNING_GROUP);
}

mode_t acl_named_rights(const struct acl *acl)
{
    return rights_of(acl, TAG_USER | TAG_GROUP);
}

mode_t acl_denied_rights(const struct acl *acl)
{
    mode_t rights = S_IRWXO;
    for (size_t i = 0; i < acl->n; i++)
        if (acl->stored.entries[i].tag & (TAG_USER | TAG_GROUP)) rights &= acl->stored.entries[i].rights;
    return ~rights & S_IRWXO;
}

void acl_limit_group(struct acl *acl, mode_t rights)
{
    for (size_t i = 0; i < acl->n; i++)
        if (acl->stored.entries[i].tag == TAG_OWNING_GROUP) acl->stored.entries[i].rights &= (uint16_t)rights;
}

mode_t acl_keep_writable(struct acl *acl)
{
    const mode_t mask = rights_of(acl, TAG_MASK);
    mode_t safe_rights = S_IRWXO;
    size_t n = 0;
    for (size_t i = 0; i < acl->n; i++) {
        struct acl_entry e = acl->stored.entries[i];
        if (!(e.tag & GROUP_CLASS)) e.rights = 0;
        if (e.id != UNMAPPED || !(e.tag & (TAG_USER | TAG_GROUP)))
            acl->stored.entries[n++] = e;
        else
            safe_rights &= e.rights & mask;
    }
    acl->n = n;
    return safe_rights;
}
