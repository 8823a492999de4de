/* Reads all datasets below a group in one pass. Each object is opened by its address and
 * checked then, so the library loads it once and looks up no name. */
#include "common/store/h5/h5_internal.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <hdf5.h>

#include "common/base/containers/array.h"
#include "common/base/mem.h"

struct h5_walk {
    struct h5 *file;
    h5_data_take *take;
    void *arg;
};

struct h5_link {
    char *name; /* the link's path from the file's root */
    H5L_info_t info;
};

struct h5_links {
    const char *group;
    struct h5_link *v;
    size_t n, capacity;
    bool lacks_memory;
};

static herr_t add_link(UNUSED hid_t group, const char *name, const H5L_info_t *info, void *h5_links)
{
    struct h5_links *l = h5_links;
    const size_t size = strlen(l->group) + strlen(name) + 2;
    char *full = ARRAY_RESERVE(l->v, l->capacity, l->n + 1) ? mem_alloc(size) : NULL;
    l->lacks_memory = !full;
    if (!full) return -1;
    snprintf(full, size, "%s/%s", l->group, name);
    l->v[l->n++] = (struct h5_link){full, *info};
    return 0;
}

static int by_address(const void *a, const void *b)
{
    const haddr_t x = ((const struct h5_link *)a)->info.u.address;
    const haddr_t y = ((const struct h5_link *)b)->info.u.address;
    return (x > y) - (x < y);
}

/* Lists the links of a group in the order of the file, which a disk reads fastest. */
static enum status list_links(struct h5 *f, hid_t group, struct h5_links *l, struct error *err)
{
    if (H5Literate(group, H5_INDEX_NAME, H5_ITER_NATIVE, NULL, add_link, l) < 0)
        return l->lacks_memory ? mem_error(err, f->path, l->n * sizeof *l->v)
                               : h5_fail(f, ST_NOINPUT, err, "cannot list the contents");
    if (l->n) qsort(l->v, l->n, sizeof *l->v, by_address);
    return ST_OK;
}

/* Opens the dataset behind a link, or lists the group behind it. */
static enum status open_link(struct h5 *f, const char *name, const H5L_info_t *link, struct h5_data **data,
                             struct h5_links *links, struct error *err)
{
    TRY(h5_check_hard(f, name, link->type, err));
    /* The limit on names also limits the depth of the walk. */
    if (!h5_name_ok(name)) return h5_fail(f, ST_NOINPUT, err, "\"%.80s\" is not a usable name", name);
    H5O_info_t object = {0};
    const hid_t id = H5Oopen_by_addr(f->id, link->u.address);
    enum status st = id < 0 || H5Oget_info2(id, &object, H5O_INFO_BASIC) < 0
                         ? h5_fail(f, ST_NOINPUT, err, "\"%s\" cannot be read", name)
                         : h5_check_plain(f, name, object.type, object.rc, err);
    if (st == ST_OK && object.type == H5O_TYPE_DATASET) return h5_data_adopt(f, id, name, data, err);
    if (st == ST_OK) st = list_links(f, id, links, err);
    if (id >= 0) H5Oclose(id);
    return st;
}

static enum status walk_link(const struct h5_walk *w, const char *name, const H5L_info_t *link, struct error *err)
{
    struct h5_data *data = NULL;
    struct h5_links links = {.group = name};
    h5_enter();
    enum status st = h5_leave(open_link(w->file, name, link, &data, &links, err));
    /* Only datasets inside the group that is being walked are passed to the callback. A name without a slash is that
     * group's own, so a dataset of that name is skipped. */
    if (data && strchr(name, '/')) st = w->take(w->arg, name, data->type, data, err);
    h5_data_close(data);
    for (size_t i = 0; i < links.n; i++) {
        if (st == ST_OK) st = walk_link(w, links.v[i].name, &links.v[i].info, err);
        mem_free(links.v[i].name);
    }
    mem_free(links.v);
    return st;
}

enum status h5_walk(struct h5 *f, const char *group, h5_data_take *take, void *arg, struct error *err)
{
    H5L_info_t link;
    h5_enter();
    const htri_t exists = H5Lexists(f->id, group, H5P_DEFAULT);
    if (!exists) return h5_leave(ST_OK);
    if (exists < 0 || H5Lget_info(f->id, group, &link, H5P_DEFAULT) < 0)
        return h5_leave(h5_fail(f, ST_NOINPUT, err, "cannot list the contents"));
    h5_leave(ST_OK);
    return walk_link(&(struct h5_walk){f, take, arg}, group, &link, err);
}
