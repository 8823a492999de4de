/* Reads a list counter's group and value from a prepared row, by passing the row's stored raw texts to the counter's
 * own reader. */
#include "data/prepared/rows/kept_counter.h"

#include <stdio.h>

#include "common/base/hash.h"

static enum status find_columns(struct kept_counter *c, const struct counter_cfg *cfg, bool needs_events,
                                struct error *err)
{
    const char *const *names = counter_reader_columns(c->reader, &c->n);
    ARENA_ARRAY(&c->arena, c->kept, c->n);
    ARENA_ARRAY(&c->arena, c->fields, c->n);
    ARENA_ARRAY(&c->arena, c->texts, c->n);
    TRY(arena_status(&c->arena, "counters", err));
    for (size_t i = 0; i < c->n; i++) {
        c->kept[i] = layout_kept(c->layout, names[i]);
        bool names_group = counter_reader_roles(c->reader, 0, i) & COUNTER_READS_OF;
        if (c->kept[i] == SIZE_MAX && (needs_events || names_group)) {
            char owner[sizeof err->text];
            snprintf(owner, sizeof owner, "data.counters, %s", cfg->name);
            return layout_absent_column(owner, names[i], err);
        }
    }
    return ST_OK;
}

enum status kept_counter_open(const struct layout *l, const struct counter_cfg *cfg, bool needs_events,
                              struct kept_counter *out, struct error *err)
{
    const struct data_cfg *data = &l->schema->settings->data;
    const struct raw_columns known = schema_columns(l->schema);
    const size_t which = (size_t)(cfg - data->counters);
    const struct counter_reader_spec spec = {
        .data = data, .which = &which, .n = 1, .known = &known, .events_optional = !needs_events, .ignores_time = true};
    *out = (struct kept_counter){.layout = l};
    TRY(counter_reader_create(&spec, &out->reader, err));
    TRY(counter_reading_create(out->reader, &out->reading, err));
    return find_columns(out, cfg, needs_events, err);
}

void kept_counter_close(struct kept_counter *c)
{
    counter_reading_destroy(c->reading);
    counter_reader_destroy(c->reader);
    arena_close(&c->arena);
    *c = (struct kept_counter){0};
}

enum status kept_counter_reference(struct kept_counter *c, const struct raw_field *fields, const size_t *kept_field,
                                   struct list_reference *out, struct error *err)
{
    struct text own;
    for (size_t i = 0; i < c->n; i++)
        if (c->kept[i] != SIZE_MAX) c->fields[i] = fields[kept_field[c->kept[i]]];
    counter_reading_begin(c->reading, c->fields, NULL);
    TRY(counter_read_key(c->reading, 0, &out->group, err));
    TRY(counter_read_id(c->reading, 0, &own, err));
    out->own = own.n ? hash_id(own.s, own.n) : 0;
    return ST_OK;
}

enum status kept_counter_read(struct kept_counter *c, const struct page *p, size_t row, struct counter_row *out,
                              struct error *err)
{
    for (size_t i = 0; i < c->n; i++) {
        if (c->kept[i] == SIZE_MAX) continue;
        const struct column *column = &p->columns[c->layout->texts + c->kept[i]];
        c->texts[i] = column_text(column, column_code(column, row));
        c->fields[i] = (struct raw_field){.v = &c->texts[i], .n = c->texts[i].s != NULL};
    }
    counter_reading_begin(c->reading, c->fields, NULL);
    enum status st = counter_read_query(c->reading, 0, out, err);
    if (st == ST_OK) st = counter_read_event(c->reading, 0, out, err);
    return st == ST_DATA ? ST_OK : st;
}
