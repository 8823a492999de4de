#include "data/prepared/cache/findings.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "common/base/log.h"
#include "common/base/mem.h"
#include "common/base/os/file.h"
#include "common/base/os/atomic_file.h"

/* A file: the head; per array its entry, its name with a 0, and its elements, the last two filled up
 * to 8 bytes. */
struct findings_head {
    char magic[8];
    uint64_t n, bytes;       /* arrays; of all that follows */
    struct source_hash hash; /* of n and all that follows */
};
struct findings_entry {
    uint64_t type, rows, cols, name_bytes;
};
static const char magic[sizeof((struct findings_head *)0)->magic] = "mtpsfnd";

static size_t padded(size_t n)
{
    return (n + 7) / 8 * 8;
}

static size_t array_bytes(uint64_t rows, uint64_t cols, enum dtype type)
{
    return (size_t)rows * (size_t)(cols ? cols : 1) * dtype_bytes(type);
}

static bool file_name(const struct prepared *p, const char *kind,
                      const struct source_hash *inputs, char *out, size_t size)
{
    const char *end = strrchr(p->path, '/');
    int folder = end ? (int)(end - p->path) + 1 : 0;
    int n = snprintf(out, size, "%.*s%s-%016" PRIx64 "%016" PRIx64 ".%s", folder, p->path,
                     p->key, inputs->a, inputs->b, kind);
    return n > 0 && (size_t)n < size;
}

static struct source_hash hash_of(const struct findings_head *head, const char *file)
{
    struct source_hash h = source_hash_contents();
    source_hash_add(&h, &head->n, sizeof head->n);
    source_hash_add(&h, file + sizeof *head, head->bytes);
    return h;
}

/* ---- reading ---- */

/* The bytes are those that were written: their hash fits. */
static bool list(struct findings *f, const struct findings_head *head)
{
    const char *at = f->bytes + sizeof *head;
    f->v = mem_zeroed(head->n, sizeof *f->v);
    if (!f->v) return false;
    for (f->n = 0; f->n < head->n; f->n++) {
        struct findings_entry e;
        memcpy(&e, at, sizeof e);
        const char *name = at + sizeof e;
        char *data = f->bytes + (name - f->bytes) + padded(e.name_bytes);
        f->v[f->n] =
            (struct named_array){name, (enum dtype)e.type, e.rows, e.cols, 0, data};
        at = data + padded(array_bytes(e.rows, e.cols, (enum dtype)e.type));
    }
    return true;
}

bool findings_open(const struct prepared *p, const char *kind,
                   const struct source_hash *inputs, struct findings *out)
{
    char path[4200];
    size_t n;
    *out = (struct findings){0};
    if (!file_name(p, kind, inputs, path, sizeof path) || !file_exists(path))
        return false;
    if (file_read_all(path, &out->bytes, &n, SIZE_MAX / 2, NULL) != ST_OK) return false;
    struct findings_head head = {0};
    if (n >= sizeof head) memcpy(&head, out->bytes, sizeof head);
    bool ok = !memcmp(head.magic, magic, sizeof magic) && head.bytes == n - sizeof head;
    if (ok) {
        struct source_hash h = hash_of(&head, out->bytes);
        ok = !memcmp(&h, &head.hash, sizeof h) && list(out, &head);
    }
    if (!ok) findings_close(out);
    return ok;
}

void findings_close(struct findings *f)
{
    mem_free(f->bytes);
    mem_free(f->v);
    *f = (struct findings){0};
}

const struct named_array *findings_find(void *findings, const char *name)
{
    const struct findings *f = findings;
    for (size_t i = 0; i < f->n; i++)
        if (!strcmp(f->v[i].name, name)) return &f->v[i];
    return NULL;
}

/* ---- writing ---- */

static char *pack(const struct named_array *v, size_t n, size_t *bytes)
{
    *bytes = sizeof(struct findings_head);
    for (size_t i = 0; i < n; i++)
        *bytes += sizeof(struct findings_entry) + padded(strlen(v[i].name) + 1) +
                  padded(array_bytes(v[i].rows, v[i].cols, v[i].type));
    char *all = mem_zeroed(*bytes, 1);
    if (!all) return NULL;
    char *at = all + sizeof(struct findings_head);
    for (size_t i = 0; i < n; i++) {
        size_t data = array_bytes(v[i].rows, v[i].cols, v[i].type);
        struct findings_entry e = {v[i].type, v[i].rows, v[i].cols,
                                   strlen(v[i].name) + 1};
        memcpy(at, &e, sizeof e);
        memcpy(at + sizeof e, v[i].name, e.name_bytes);
        at += sizeof e + padded(e.name_bytes);
        if (data) memcpy(at, v[i].data, data);
        at += padded(data);
    }
    struct findings_head head = {.n = n, .bytes = *bytes - sizeof head};
    memcpy(head.magic, magic, sizeof magic);
    head.hash = hash_of(&head, all);
    memcpy(all, &head, sizeof head);
    return all;
}

/* No sync: a file that a crash has cut short or emptied does not fit its hash. */
void findings_keep(const struct prepared *p, const char *kind,
                   const struct source_hash *inputs, const struct named_array *v,
                   size_t n)
{
    char path[4200];
    size_t bytes;
    if (!file_name(p, kind, inputs, path, sizeof path)) return;
    char *all = pack(v, n, &bytes);
    if (all && atomic_file_write(path, all, bytes, ATOMIC_SYNC_NONE, NULL) != ST_OK)
        log_line(LOG_DEBUG, "data", "cannot write the cache file %s", path);
    mem_free(all);
}
