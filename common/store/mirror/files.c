#include "common/store/mirror/files.h"

#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "common/base/containers/array.h"
#include "common/base/hash.h"
#include "common/base/search.h"
#include "common/store/ckpt/manifest.h"
#include "common/store/run_dir.h"

const char *const MIRROR_FOLDERS[] = {RUN_CHECKPOINTS,           RUN_JOURNAL, RUN_PASSES, RUN_JOINS,
                                      (RUN_EARLY "/" RUN_JOINS), NULL};

enum status mirror_files_add(struct mirror_files *l, struct mirror_file file, struct error *err)
{
    file.path = arena_strdup(&l->arena, file.path);
    if (file.sha256) file.sha256 = arena_strdup(&l->arena, file.sha256);
    if (file.object) file.object = arena_strdup(&l->arena, file.object);
    TRY(arena_status(&l->arena, "the files of the mirror", err));
    TRY(ARRAY_NEED(l->v, l->capacity, l->n + 1, "the files of the mirror", err));
    l->v[l->n++] = file;
    return ST_OK;
}

static int compare_files(const void *left, const void *right)
{
    const struct mirror_file *a = left, *b = right;
    int order = strcmp(a->path, b->path);
    return order ? order : (a->offset > b->offset) - (a->offset < b->offset);
}

void mirror_files_sort(struct mirror_files *l)
{
    if (l->n) qsort(l->v, l->n, sizeof *l->v, compare_files);
}

void mirror_files_close(struct mirror_files *l)
{
    mem_free(l->v);
    arena_close(&l->arena);
    *l = (struct mirror_files){0};
}

/* Returns the first file of a sorted list that does not come before `key`, or NULL. */
static struct mirror_file *seek(const struct mirror_files *l, struct mirror_file key)
{
    const size_t low = search_count_before(l->v, l->n, sizeof *l->v, &key, compare_files);
    return low < l->n ? &l->v[low] : NULL;
}

struct mirror_file *mirror_files_find(const struct mirror_files *l, const char *path, uint64_t offset)
{
    const struct mirror_file key = {.path = path, .offset = offset};
    struct mirror_file *f = seek(l, key);
    return f && !compare_files(f, &key) ? f : NULL;
}

struct mirror_file *mirror_files_under(const struct mirror_files *l, const char *prefix)
{
    struct mirror_file *f = seek(l, (struct mirror_file){.path = prefix});
    return f && mirror_file_is_under(f, prefix) ? f : NULL;
}

bool mirror_file_is_under(const struct mirror_file *f, const char *prefix)
{
    return !strncmp(f->path, prefix, strlen(prefix));
}

bool mirror_file_has_counters(const struct mirror_file *f)
{
    return *mirror_file_checkpoint(f).text && manifest_role(strrchr(f->path, '/') + 1) == ROLE_ATTACHED;
}

bool mirror_file_is_piece(const struct mirror_file *f)
{
    return f->sha256 && mirror_file_is_under(f, RUN_JOURNAL "/");
}

struct checkpoint_name mirror_file_checkpoint(const struct mirror_file *f)
{
    struct checkpoint_name name = {""};
    if (!mirror_file_is_under(f, MIRROR_CHECKPOINTS "step-")) return name;
    const char *folder = f->path + strlen(MIRROR_CHECKPOINTS);
    size_t n = strcspn(folder, "/");
    if (folder[n] && n < sizeof name.text) memcpy(name.text, folder, n);
    return name;
}

uint64_t mirror_stamp(const char *path, uint64_t *bytes)
{
    struct stat s;
    if (stat(path, &s) || !S_ISREG(s.st_mode)) return 0;
    const uint64_t facts[] = {s.st_ino, (uint64_t)s.st_size, (uint64_t)s.st_mtim.tv_sec, (uint64_t)s.st_mtim.tv_nsec};
    *bytes = (uint64_t)s.st_size;
    return hash_bytes(facts, sizeof facts, 0) | 1;
}
