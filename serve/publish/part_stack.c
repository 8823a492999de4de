/* Writes and reads the parts that hold one side table, the catalogue or the dense parameters. A part is named after
 * its contents, so one that is written again keeps its file. */
#include "serve/publish/part_stack.h"

#include <assert.h>
#include <string.h>

enum status part_stack_put(struct part_stack *s, size_t n_kept, struct contents part,
                           const struct version_folder *folder, struct error *err)
{
    char temp[PATH_MAX];
    struct stored_part stored;
    assert(n_kept <= s->n && n_kept < PART_STACK_MAX);
    part.shares = true;
    TRY(contents_write(&part, version_folder_temp(folder, temp), &stored, err));
    TRY(version_folder_add_part(folder, temp, stored.id, err));
    s->v[n_kept] = stored;
    s->n = n_kept + 1;
    return ST_OK;
}

enum status part_stack_open(const struct part_stack *s, size_t i, const struct version_folder *folder,
                            struct bundle **out, struct error *err)
{
    char path[PATH_MAX];
    return bundle_open(version_folder_part(folder, s->v[i].id, path), BUNDLE_CHECK_ALL, out, err);
}

void part_stack_adopt(struct part_stack *s, const struct mtps_model *m, const char *section)
{
    if (s->n) return;
    for (size_t i = m->parts.n_of_rows; i < m->parts.n && s->n < PART_STACK_MAX; i++) {
        const struct bundle *part = m->parts.v[i]->bundle;
        if (!bundle_find(part, section)) continue;
        memcpy(s->v[s->n].id, part->id, BUNDLE_ID);
        s->v[s->n++].bytes = part->bytes;
    }
}
