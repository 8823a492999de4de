/* Where rows were left out because they cannot be read, with the texts of their kept columns
 * as far as these could be: predictions have a line for every row of the input. */
#include <string.h>

#include "common/base/mem.h"
#include "data/prepared/write/prepare.h"

void skipped_close(struct skipped *s)
{
    mem_free(s->at);
    mem_free(s->texts);
    arena_destroy(s->arena);
    *s = (struct skipped){0};
}

static enum status make_room(struct skipped *s, size_t n_texts, struct error *err)
{
    if (!s->arena) TRY(arena_create(&s->arena, err));
    if (s->n < s->max) return ST_OK;
    size_t max = 2 * s->max + 16;
    uint64_t *at = mem_resize(s->at, max, sizeof *at);
    if (at) s->at = at;
    const char **texts = mem_resize(s->texts, max * (n_texts + 1), sizeof *texts);
    if (texts) s->texts = texts;
    if (!at || !texts) return mem_error(err, "rows left out", max * sizeof *at);
    s->max = max;
    return ST_OK;
}

enum status skipped_add(struct skipped *s, const struct prep *p, uint64_t rows,
                        uint64_t n, const struct raw_row *row, struct error *err)
{
    for (uint64_t k = 0; k < n; k++) {
        TRY(make_room(s, p->aux.n, err));
        const char **texts = s->texts + s->n * p->aux.n;
        for (size_t i = 0; i < p->aux.n; i++) {
            const struct raw_field *f = row ? &row->fields[p->aux.v[i].field] : NULL;
            texts[i] = f && f->n ? arena_strndup(s->arena, f->v[0].s, f->v[0].n) : "";
            if (!texts[i]) return mem_error(err, "rows left out", 0);
        }
        s->at[s->n++] = rows;
    }
    return ST_OK;
}

enum status skipped_join(struct prep *p, const struct skipped *piece, struct error *err)
{
    const char *dir = p->schema->settings->data.cache;
    for (size_t k = 0; k < piece->n; k++) {
        uint64_t at = p->rows + piece->at[k];
        TRY(spill_add(&p->skipped_at, dir, &at, sizeof at, err));
    }
    for (size_t i = 0; i < piece->n * p->aux.n; i++) {
        const struct text t = {piece->texts[i], strlen(piece->texts[i])};
        TRY(text_spill_add(&p->skipped_texts, dir, t, err));
    }
    return ST_OK;
}

enum status skipped_write(struct prep *p, struct h5 *h5, struct error *err)
{
    if (!p->bad->n_bad) return ST_OK;
    TRY(spill_write(&p->skipped_at, h5, "skipped/at", DTYPE_U64, err));
    TRY(text_spill_write(&p->skipped_texts, p->schema->settings->data.cache, h5,
                         "skipped/texts", err));
    const char **names = mem_array(p->aux.n + 1, sizeof *names);
    if (!names) return mem_error(err, "rows left out", p->aux.n * sizeof *names);
    for (size_t i = 0; i < p->aux.n; i++) names[i] = p->aux.v[i].name;
    enum status st = h5_write_texts(h5, "skipped/names", names, p->aux.n, err);
    mem_free(names);
    return st;
}
