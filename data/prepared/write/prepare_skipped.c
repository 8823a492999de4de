/* Where rows were left out because they cannot be read, with the texts of their kept columns
 * as far as these could be: predictions have a line for every row of the input. */
#include <string.h>

#include "common/base/containers/array.h"
#include "common/base/mem.h"
#include "data/prepared/write/prepare.h"

void skipped_close(struct skipped *s)
{
    mem_free(s->at);
    mem_free(s->texts);
    arena_close(&s->arena);
    *s = (struct skipped){0};
}

enum status skipped_add(struct skipped *s, const struct prep *p, uint64_t rows,
                        uint64_t n, const struct raw_row *row, struct error *err)
{
    for (uint64_t k = 0; k < n; k++) {
        TRY(ARRAY_NEED(s->at, s->max, s->n + 1, "skipped rows", err));
        TRY(ARRAY_NEED(s->texts, s->max_texts, (s->n + 1) * p->aux.n + 1, "skipped rows",
                       err));
        const char **texts = s->texts + s->n * p->aux.n;
        for (size_t i = 0; i < p->aux.n; i++) {
            const struct raw_field *f = row ? &row->fields[p->aux.v[i].field] : NULL;
            texts[i] = f && f->n ? arena_strndup(&s->arena, f->v[0].s, f->v[0].n) : "";
            if (!texts[i]) return mem_error(err, "skipped rows", 0);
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
    if (!names) return mem_error(err, "skipped rows", p->aux.n * sizeof *names);
    for (size_t i = 0; i < p->aux.n; i++) names[i] = p->aux.v[i].name;
    enum status st = h5_write_texts(h5, "skipped/names", names, p->aux.n, err);
    mem_free(names);
    return st;
}
