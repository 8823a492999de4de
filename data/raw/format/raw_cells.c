#include "data/raw/format/raw_cells.h"

#include "common/base/mem.h"
#include "common/base/text/raw_text.h"
#include "data/feature/values/values.h"

enum status raw_cells_init(struct raw_cells *c, const struct raw_wanted *want,
                           struct error *err)
{
    size_t n = want->n + 1;
    *c = (struct raw_cells){.want = *want};
    ARENA_ARRAY(&c->arena, c->first, n);
    ARENA_ARRAY(&c->arena, c->next, n);
    ARENA_ARRAY(&c->arena, c->texts, n);
    ARENA_ARRAY(&c->arena, c->fields, n);
    ARENA_ARRAY(&c->arena, c->offset, n);
    TRY(arena_status(&c->arena, "columns", err));
    for (size_t i = want->n; i-- > 0;) {
        size_t known = c->names.n, place;
        TRY(raw_names_add(&c->names, raw_text_of(want->names[i]), &place, err));
        c->next[i] = place < known ? c->first[place] : RAW_NO_COLUMN;
        c->first[place] = (uint32_t)i;
    }
    return ST_OK;
}

void raw_cells_close(struct raw_cells *c)
{
    raw_names_close(&c->names);
    arena_close(&c->arena);
}

void raw_cells_clear(struct raw_cells *c)
{
    for (size_t i = 0; i < c->want.n; i++) c->fields[i] = (struct raw_field){0};
}

enum status raw_cells_find(struct raw_cells *c, struct text name, size_t *place,
                           struct error *err)
{
    if (c->want.collect) TRY(raw_names_add(c->want.collect, name, place, err));
    *place = raw_names_find(&c->names, name);
    return ST_OK;
}

void raw_cells_put(struct raw_cells *c, size_t place, struct text value, size_t offset)
{
    const struct source_cfg *source = c->want.source;
    if (values_normalized(source->values) && values_is_loose(value))
        value.n = values_compose((char *)value.s, value.n);
    for (uint32_t i = c->first[place]; i != RAW_NO_COLUMN; i = c->next[i]) {
        const struct list_cfg *missing = c->want.missing ? c->want.missing[i] : NULL;
        c->texts[i] = value;
        bool there = values_take(source->values, missing ? missing : &source->missing,
                                 missing, &c->texts[i]);
        c->fields[i] = (struct raw_field){&c->texts[i], there};
        c->offset[i] = offset;
    }
}
