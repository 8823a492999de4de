/* Opens the parts of a version. All files are opened before the first is read: a job may remove them while a large
 * one is loading, and an open file stays readable. */
#include "serve/infer/version_parts.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

static bool is_id(const struct node *n)
{
    return n->kind == NODE_SCALAR && strlen(n->text) == BUNDLE_ID - 1 &&
           strspn(n->text, "0123456789abcdef") == BUNDLE_ID - 1;
}

static enum status add_list(const struct bundle *version, const char *key, size_t most, struct part_ids *out,
                            struct error *err)
{
    const struct node *list = node_get(version->header, key);
    if (!list) return ST_OK;
    bool valid = list->kind == NODE_LIST && list->n <= most;
    for (size_t i = 0; valid && i < list->n; i++) {
        valid = is_id(list->items[i]);
        if (valid) out->v[out->n++] = list->items[i]->text;
    }
    if (valid) return ST_OK;
    return error_set(err, ST_DATA, "%s: header: %s: expected a list of at most %zu ids", version->path, key, most);
}

enum status version_parts_list(const struct bundle *version, struct part_ids *out, struct error *err)
{
    out->n = 0;
    TRY(add_list(version, PARTS_OF_ROWS, PARTS_MAX_OF_ROWS, out, err));
    out->n_of_rows = out->n;
    return add_list(version, PARTS_OF_SIDE_TABLES, PARTS_MAX_OF_SIDE_TABLES, out, err);
}

static enum status part_path(const struct bundle *version, const char *id, char path[PATH_MAX], struct error *err)
{
    const char *own = version->path, *slash = strrchr(own, '/');
    int n = snprintf(path, PATH_MAX, "%.*s/../" PARTS_FOLDER "/%s" PARTS_SUFFIX, slash ? (int)(slash - own) : 1,
                     slash ? own : ".", id);
    if (n > 0 && n < PATH_MAX) return ST_OK;
    return error_set(err, ST_NOINPUT, "%s: the path is too long", own);
}

static enum status open_file(const struct bundle *version, const char *id, int *fd, struct error *err)
{
    char path[PATH_MAX];
    TRY(part_path(version, id, path, err));
    enum status st = bundle_open_file(path, fd, err);
    if (st == ST_OK) return ST_OK;
    if (access(path, R_OK) != 0 && errno == EACCES) return error_hint(err, st, "ask its owner to make it readable");
    return error_hint(err, st,
                      "a published version needs the folder '" PARTS_FOLDER
                      "' next to it; copy that folder with the version");
}

static enum status read_buckets(const struct bundle *part, struct range *out, struct error *err)
{
    const struct node *list = node_get(part->header, PARTS_BUCKETS);
    uint64_t first = 0, end = N_BUCKETS;
    bool is_pair = !list || (list->kind == NODE_LIST && list->n == 2 && bundle_whole(list->items[0], &first) &&
                             bundle_whole(list->items[1], &end));
    *out = (struct range){first, end};
    if (is_pair && first < end && end <= N_BUCKETS) return ST_OK;
    return error_set(err, ST_DATA, "%s: header: " PARTS_BUCKETS ": expected a range within 0 to %d", part->path,
                     N_BUCKETS);
}

static enum status share_part(struct bundle *b, const char *id, struct shared_part **out, struct error *err)
{
    struct range buckets;
    if (strcmp(b->id, id) != 0)
        return error_set(err, ST_DATA,
                         "%s: the file has been replaced or renamed: it holds part %s, "
                         "not the one in its name",
                         b->path, b->id);
    TRY(read_buckets(b, &buckets, err));
    *out = mem_zeroed(1, sizeof **out);
    if (!*out) return mem_error(err, b->path, sizeof **out);
    atomic_init(&(*out)->holders, 1);
    (*out)->bundle = b;
    (*out)->buckets = buckets;
    return ST_OK;
}

static enum status read_part(const struct bundle *version, const char *id, int fd, unsigned flags,
                             struct shared_part **out, struct error *err)
{
    char path[PATH_MAX];
    struct bundle *b;
    TRY(part_path(version, id, path, err));
    TRY(bundle_read(path, fd, flags, version->threads, &b, err));
    enum status st = share_part(b, id, out, err);
    if (st != ST_OK) bundle_close(b);
    return st;
}

enum status version_parts_open(const struct bundle *version, unsigned flags, version_parts_finder *find,
                               const void *arg, struct version_parts *out, struct error *err)
{
    struct part_ids ids;
    int fds[PARTS_MAX];
    size_t n_fds = 0;
    TRY(version_parts_list(version, &ids, err));
    out->n_of_rows = ids.n_of_rows;
    enum status st = ST_OK;
    while (st == ST_OK && n_fds < ids.n) {
        st = open_file(version, ids.v[n_fds], &fds[n_fds], err);
        n_fds += st == ST_OK;
    }
    for (size_t i = 0; st == ST_OK && i < n_fds; i++) {
        out->v[i] = find(arg, ids.v[i]);
        out->is_new[i] = !out->v[i];
        if (out->v[i])
            atomic_fetch_add(&out->v[i]->holders, 1);
        else
            st = read_part(version, ids.v[i], fds[i], flags, &out->v[i], err);
        out->n += st == ST_OK;
    }
    for (size_t i = 0; i < n_fds; i++) close(fds[i]);
    return st;
}

void version_parts_close(struct version_parts *p)
{
    for (size_t i = 0; i < p->n; i++) {
        if (atomic_fetch_sub(&p->v[i]->holders, 1) != 1) continue;
        bundle_close(p->v[i]->bundle);
        mem_free(p->v[i]);
    }
    p->n = 0;
}

struct shared_part *version_parts_find(const struct version_parts *p, const char *id)
{
    for (size_t i = 0; i < p->n; i++)
        if (!strcmp(p->v[i]->bundle->id, id)) return p->v[i];
    return NULL;
}
