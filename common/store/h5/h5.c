/* Creates, opens and closes files, and finds the groups in them. A file that was opened
 * holds only plain groups and datasets, each under exactly one name. */
#include "common/base/os/held_files.h"
#include "common/store/h5/h5_internal.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include <hdf5.h>

#include "common/base/mem.h"
#include "common/base/os/file.h"
#include "common/base/os/memory_use.h"
#include "common/base/os/presence.h"
#include "common/base/os/shared_file.h"

/* ---- files ---- */

/* Makes the cache of metadata small. Most objects are used once, and each takes about twenty
 * times its stored size in memory, so the library's 2 to 32 MiB only cost memory and time. */
static bool limit_cache(hid_t access)
{
    H5AC_cache_config_t c = {.version = H5AC__CURR_CACHE_CONFIG_VERSION};
    if (H5Pget_mdc_config(access, &c) < 0) return false;
    c.set_initial_size = true;
    c.initial_size = c.min_size = 128 << 10;
    c.max_size = 512 << 10;
    return H5Pset_mdc_config(access, &c) >= 0;
}

static hid_t access_list(void)
{
    hid_t p = H5Pcreate(H5P_FILE_ACCESS);
    /* Locks fail on some network file systems; a run has its own lock (file.h)
     * and a new file is created exclusively. The sieve buffer would only copy arrays that are
     * written whole. */
    if (p >= 0 && (H5Pset_libver_bounds(p, H5F_LIBVER_V110, H5F_LIBVER_V110) < 0 ||
                   H5Pset_fapl_sec2(p) < 0 || H5Pset_sieve_buf_size(p, 0) < 0 ||
                   H5Pset_file_locking(p, 0, 1) < 0 || !limit_cache(p) ||
                   H5Pset_fclose_degree(p, H5F_CLOSE_STRONG) < 0)) {
        H5Pclose(p);
        return H5I_INVALID_HID;
    }
    return p;
}

static struct h5 *file_new(const char *path, bool writing)
{
    size_t n = strlen(path) + 1;
    struct h5 *f = mem_zeroed(1, sizeof *f + n);
    if (!f) return NULL;
    f->id = f->group = f->reading = f->contiguous = H5I_INVALID_HID;
    f->transfer = H5P_DEFAULT;
    f->writing = writing;
    memcpy(f->path, path, n);
    return f;
}

enum status h5_create(const char *path, struct h5 **out, struct error *err)
{
    if (!memory_use_can_map(H5_WORK_BYTES)) return mem_error(err, path, H5_WORK_BYTES);
    shared_file_refresh(path); /* another host may just have made the folder */
    h5_enter();
    struct h5 *f = file_new(path, true);
    if (!f) return h5_leave(mem_error(err, path, sizeof *f));
    hid_t access = access_list(), creation = h5_plain_creation_list(H5P_FILE_CREATE);
    if (access >= 0 && creation >= 0)
        f->id = H5Fcreate(path, H5F_ACC_EXCL, creation, access);
    enum status st =
        f->id < 0 ? h5_fail(f, ST_CANTCREATE, err, "cannot create the file") : ST_OK;
    H5Pclose(access);
    H5Pclose(creation);
    if (st != ST_OK)
        mem_free(f);
    else
        *out = f;
    return h5_leave(st);
}

enum status h5_check_hard(struct h5 *f, const char *name, int type, struct error *err)
{
    if (type == H5L_TYPE_HARD) return ST_OK;
    return h5_fail(f, ST_NOINPUT, err, "\"%s\" is not a hard link", name);
}

enum status h5_check_plain(struct h5 *f, const char *name, int type, unsigned n_links,
                           struct error *err)
{
    if ((type == H5O_TYPE_GROUP || type == H5O_TYPE_DATASET) && n_links == 1) return ST_OK;
    return h5_fail(f, ST_NOINPUT, err,
                   "\"%s\" is not a plain group or dataset with exactly one link", name);
}

struct link_check {
    struct h5 *file;
    struct error *err;
    enum status st;
};

/* Only hard links to groups and datasets, each object reached by one name. */
static herr_t check_link(hid_t group, const char *name, const H5L_info_t *info, void *arg)
{
    struct link_check *c = arg;
    c->st = h5_check_hard(c->file, name, info->type, c->err);
    if (c->st != ST_OK) return -1;
    H5O_info_t object;
    if (H5Oget_info_by_name2(group, name, &object, H5O_INFO_BASIC, H5P_DEFAULT) < 0) {
        c->st = h5_fail(c->file, ST_NOINPUT, c->err, "\"%s\" cannot be read", name);
        return -1;
    }
    c->st = h5_check_plain(c->file, name, object.type, object.rc, c->err);
    if (c->st != ST_OK) return -1;
    if (object.type == H5O_TYPE_DATASET && !h5_names_add(&c->file->names, "", name)) {
        c->st = mem_error(c->err, c->file->path, c->file->names.n);
        return -1;
    }
    return 0;
}

/* Sets f->id and f->fd, or leaves them negative. The default driver refuses the alias of a held file that has lost its
 * name, because it resolves links. The driver for stdio does not. */
static void open_for_reading(struct h5 *f)
{
    char held[HELD_ALIAS_BYTES];
    void *handle;
    hid_t access = access_list();
    if (access >= 0) f->id = H5Fopen(f->path, H5F_ACC_RDONLY, access);
    f->fd = f->id >= 0 && H5Fget_vfd_handle(f->id, H5P_DEFAULT, &handle) >= 0 ? *(int *)handle : -1;
    if (access >= 0 && held_files_differ_from_open(f->path, f->fd, held)) {
        if (f->id >= 0) H5Fclose(f->id);
        f->id = H5Pset_fapl_stdio(access) >= 0 ? H5Fopen(held, H5F_ACC_RDONLY, access) : H5I_INVALID_HID;
        f->fd = f->id >= 0 && H5Fget_vfd_handle(f->id, H5P_DEFAULT, &handle) >= 0 ? fileno(*(FILE **)handle) : -1;
    }
    h5_done_with(access);
}

static enum status open_checked(struct h5 *f, bool lists, struct error *err)
{
    struct stat s;
    const bool is_found = shared_file_stat(f->path, &s) == 0;
    if (!is_found && !presence_is_absent(errno)) return file_error(ST_NOINPUT, err, "cannot read it", f->path);
    if (!is_found || !S_ISREG(s.st_mode))
        return error_set(err, ST_NOINPUT, "%s: no such file", f->path);
    f->bytes = (uint64_t)s.st_size;
    open_for_reading(f);
    if (f->id < 0) return h5_fail(f, ST_NOINPUT, err, "not a complete HDF5 file");
    struct link_check check = {f, err, ST_OK};
    if (f->fd >= 0 &&
        (!lists || H5Lvisit(f->id, H5_INDEX_NAME, H5_ITER_NATIVE, check_link, &check) >= 0)) {
        h5_names_sort(&f->names);
        return ST_OK;
    }
    if (check.st == ST_OK)
        check.st = h5_fail(f, ST_NOINPUT, err, "cannot list the contents");
    H5Fclose(f->id);
    h5_names_free(&f->names);
    return check.st;
}

static enum status open_file(const char *path, bool lists, struct h5 **out, struct error *err)
{
    if (!memory_use_can_map(H5_WORK_BYTES)) return mem_error(err, path, H5_WORK_BYTES);
    h5_enter();
    struct h5 *f = file_new(path, false);
    if (!f) return h5_leave(mem_error(err, path, sizeof *f));
    enum status st = open_checked(f, lists, err);
    if (st != ST_OK)
        mem_free(f);
    else
        *out = f;
    return h5_leave(st);
}

enum status h5_open(const char *path, struct h5 **out, struct error *err)
{
    return open_file(path, true, out, err);
}

enum status h5_open_unlisted(const char *path, struct h5 **out, struct error *err)
{
    return open_file(path, false, out, err);
}

void h5_trust(struct h5 *f)
{
    h5_enter();
    hid_t p = H5Pcreate(H5P_DATASET_XFER);
    if (p >= 0 && H5Pset_edc_check(p, H5Z_DISABLE_EDC) < 0) H5Pclose(p);
    else if (p >= 0) f->transfer = p;
    h5_leave(ST_OK);
}

void h5_forget_made(struct h5 *f)
{
    if (!f->made.rank) return;
    H5Pclose(f->made.creation);
    H5Pclose(f->made.access);
    f->made.rank = 0;
}

static void leave_group(struct h5 *f)
{
    if (f->group >= 0) H5Gclose(f->group);
    f->group = H5I_INVALID_HID;
}

enum status h5_reserve_end(struct h5 *f, uint64_t bytes, uint64_t *offset, struct error *err)
{
    hsize_t end = 0;
    h5_enter();
    /* The flush gives all metadata its place first. */
    if (H5Fflush(f->id, H5F_SCOPE_LOCAL) < 0 || H5Fincrement_filesize(f->id, bytes) < 0 ||
        H5Fget_filesize(f->id, &end) < 0)
        return h5_leave(h5_fail(f, ST_IO, err, "cannot write the file"));
    *offset = end - bytes;
    return h5_leave(ST_OK);
}

enum status h5_close(struct h5 *f, struct error *err)
{
    if (!f) return ST_OK;
    h5_enter();
    enum status st = ST_OK;
    leave_group(f);
    h5_names_free(&f->names);
    h5_forget_made(f);
    if (f->reading >= 0) H5Pclose(f->reading);
    if (f->contiguous >= 0) H5Pclose(f->contiguous);
    if (f->transfer != H5P_DEFAULT) H5Pclose(f->transfer);
    if (f->writing && H5Fflush(f->id, H5F_SCOPE_LOCAL) < 0)
        st = h5_fail(f, ST_IO, err, "cannot write the file");
    if (H5Fclose(f->id) < 0 && f->writing && st == ST_OK)
        st = h5_fail(f, ST_IO, err, "cannot close the file");
    if (f->why[0] && st == ST_OK) st = ST_IO;
    if (st != ST_OK && f->why[0]) {
        error_set(err, st, "%s: %s", f->path, f->why);
        file_hint(err, st, f->why_system);
    }
    H5Eclear2(H5E_DEFAULT);
    mem_free(f->chunk);
    mem_free(f);
    return h5_leave(st);
}

/* ---- names ---- */

bool h5_has_link(hid_t group, const char *name)
{
    hid_t kept = H5Eget_current_stack();
    bool found = H5Lexists(group, name, H5P_DEFAULT) > 0;
    H5Eset_current_stack(kept);
    return found;
}

bool h5_name_exists(const struct h5 *f, const char *name)
{
    return h5_name_ok(name) && h5_has_link(f->id, name);
}

enum status h5_make_group(struct h5 *f, const char *name, struct error *err)
{
    if (h5_name_exists(f, name)) return ST_OK;
    TRY(h5_make_parents(f, name, err));
    hid_t creation = h5_plain_creation_list(H5P_GROUP_CREATE);
    hid_t group = H5Gcreate2(f->id, name, H5P_DEFAULT, creation, H5P_DEFAULT);
    h5_done_with(creation);
    if (group < 0) return h5_fail(f, ST_IO, err, "cannot create group %s", name);
    leave_group(f);
    f->group = group;
    memcpy(f->group_name, name, strlen(name) + 1);
    return ST_OK;
}

enum status h5_make_parents(struct h5 *f, const char *name, struct error *err)
{
    char part[H5_NAME_LIMIT];
    if (!h5_name_ok(name))
        return error_set(err, ST_IO, "%s: \"%s\" is not a usable name", f->path, name);
    const char *slash = strrchr(name, '/');
    if (!slash) return ST_OK;
    *(char *)mempcpy(part, name, (size_t)(slash - name)) = '\0';
    return h5_make_group(f, part, err);
}

const char *h5_go_to(struct h5 *f, const char *name, hid_t *group)
{
    const char *slash = strrchr(name, '/');
    size_t n = slash ? (size_t)(slash - name) : 0;
    *group = f->id;
    if (!slash) return name;
    if (f->group < 0 || strlen(f->group_name) != n || memcmp(f->group_name, name, n) != 0) {
        leave_group(f);
        memcpy(f->group_name, name, n);
        f->group_name[n] = '\0';
        if (h5_name_exists(f, f->group_name))
            f->group = H5Gopen2(f->id, f->group_name, H5P_DEFAULT);
    }
    *group = f->group;
    return slash + 1;
}

enum status h5_visit(struct h5 *f, const char *group,
                     enum status (*visit)(void *arg, const char *name, struct error *err),
                     void *arg, struct error *err)
{
    size_t n = strlen(group);
    enum status st = ST_OK;
    for (size_t i = 0; i < f->names.n && st == ST_OK; i++) {
        const char *name = f->names.v[i];
        if (!n || (!strncmp(name, group, n) && name[n] == '/')) st = visit(arg, name, err);
    }
    return st;
}
