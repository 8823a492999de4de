/* JSON Lines: each line is an object whose members are the columns. A member of a
 * nested object is named "outer.inner", unless "outer" is itself a column, such as a
 * mapping from ids to weights. null is missing. */
#include <assert.h>
#include <stdio.h>
#include <string.h>

#include "common/base/containers/array.h"
#include "common/base/containers/buffer.h"
#include "common/base/mem.h"
#include "common/base/text/jsonin.h"
#include "common/base/text/raw_text.h"
#include "common/config/source_settings.h"
#include "data/raw/format/json_datum.h"
#include "data/raw/format/raw_cells.h"

enum { NAME_BYTES = 1024 };

struct raw_json {
    struct raw_cells cells;
    struct raw_names mappings; /* JSON objects that are one column of weighted ids, and not one per member */
    char *line;                /* a copy of the row, in which strings are decoded */
    size_t capacity;
    const char *record;       /* the row as it is written */
    struct buffer *rewritten; /* [columns] the texts of lists */
    bool has_value;           /* some member of the row is not null */
    bool misfit;              /* the row is valid JSON, but a value has the wrong shape */
    char name[NAME_BYTES];    /* dotted name of the current member */
};

/* Finds the columns from which a feature reads weighted ids. */
static enum status find_mappings(struct raw_json *j, const struct source_cfg *source, struct error *err)
{
    size_t index;
    for (size_t i = 0; values_normalized(source->values) && i < source->n_features; i++) {
        const struct feature_cfg *f = &source->features[i];
        if (f->weight_split)
            for (size_t k = 0; k < (f->column ? 1 : f->names.n); k++)
                TRY(raw_names_add(&j->mappings, raw_text_of(f->column ? f->column : f->names.v[k]), &index, err));
    }
    return ST_OK;
}

enum status raw_json_create(const struct raw_wanted *want, struct raw_json **out, struct error *err)
{
    struct raw_json *j = mem_zeroed(1, sizeof *j);
    if (!j) return mem_error(err, "JSON reader", sizeof *j);
    enum status st = raw_cells_init_typed(&j->cells, want, err);
    j->rewritten = mem_zeroed(want->n + 1, sizeof *j->rewritten);
    if (st == ST_OK && !j->rewritten) st = mem_error(err, "JSON reader", want->n);
    if (st == ST_OK && want->collect) st = find_mappings(j, want->source, err);
    if (st != ST_OK) {
        raw_json_destroy(j);
        return st;
    }
    *out = j;
    return ST_OK;
}

void raw_json_destroy(struct raw_json *j)
{
    if (!j) return;
    for (size_t i = 0; j->rewritten && i < j->cells.names.n; i++) buffer_close(&j->rewritten[i]);
    mem_free(j->rewritten);
    raw_cells_close(&j->cells);
    raw_names_close(&j->mappings);
    mem_free(j->line);
    mem_free(j);
}

static enum status read_members(struct raw_json *j, struct jsonin *r, size_t outer, struct error *err);

static bool is_column(const struct raw_json *j, struct text name)
{
    return raw_names_find(&j->cells.names, name) != SIZE_MAX ||
           (j->mappings.n && raw_names_find(&j->mappings, name) != SIZE_MAX);
}

/* Whether a feature or expression needs this array or object as a text, instead of typed items. Weighted ids never
 * do. */
static bool needs_text(struct raw_cells *c, size_t index, const struct datum *list)
{
    if (c->forms[c->first[index]].pair) return false;
    if (!c->want.source->values->typed) return true; /* as text, an escaped accent stays apart from its letter */
    for (uint32_t i = c->first[index]; i != RAW_NO_COLUMN; i = c->next[i])
        if (!field_takes_lists(&c->forms[i])) return true;
    return !datum_is_flat(list, false);
}

/* Reads the value of a wanted column. Without data.typed_values, single values keep their spelling. */
static void read_value(struct raw_json *j, struct jsonin *r, size_t index)
{
    struct raw_cells *c = &j->cells;
    const struct values_cfg *values = c->want.source->values;
    const struct json_reading how = {values, &c->row, raw_cells_readers(c, index) & READ_AS_IDS};
    const enum jsonin_kind kind = jsonin_peek(r);
    const size_t from = r->at + (kind == JSONIN_STRING);
    struct datum d = json_datum(&how, r);
    if (d.kind == DATUM_MISSING) return;
    const struct text written = {j->record + from, r->at - from};
    const bool normalized = values_normalized(values);
    if (d.kind == DATUM_NUMERAL && normalized && !values->typed) {
        const struct text t = values_typed_number(values, written, c->rooms[c->first[index]].digits);
        d = (struct datum){DATUM_TEXT, t.n, .s = t.s};
    }
    if (!normalized && datum_is_list(&d) && (kind == JSONIN_OBJECT || !c->forms[c->first[index]].split))
        d = datum_of_text(values, written, &c->row);
    const char *misfit = raw_cells_fit(c, index, &d);
    if (misfit) {
        j->misfit = true;
        r->at = from;
        jsonin_fault(r, misfit);
        return;
    }
    if (normalized && datum_is_list(&d) && needs_text(c, index, &d)) {
        d = json_datum_as_written(&how, written, &j->rewritten[index]);
        c->no_memory |= j->rewritten[index].failed;
    }
    raw_cells_put_datum(c, index, &d, from);
}

/* Reads the member whose name is j->name[0 .. n). */
static enum status read_member(struct raw_json *j, struct jsonin *r, size_t n, struct error *err)
{
    assert(n <= NAME_BYTES);
    const struct text name = {j->name, n};
    const enum jsonin_kind kind = jsonin_peek(r);
    size_t index;
    j->has_value |= kind != JSONIN_NULL;
    if (kind == JSONIN_OBJECT && !is_column(j, name)) return read_members(j, r, n, err);
    TRY(raw_cells_find(&j->cells, name, &index, err));
    if (index == SIZE_MAX)
        jsonin_skip(r);
    else
        read_value(j, r, index);
    return ST_OK;
}

/* Reads the members of an object. `outer` is the length of that object's name; 0 for the row itself. */
static enum status read_members(struct raw_json *j, struct jsonin *r, size_t outer, struct error *err)
{
    struct text key;
    jsonin_object(r);
    while (jsonin_key(r, &key)) {
        size_t from = outer ? outer + 1 : 0;
        if (from + key.n > NAME_BYTES) {
            jsonin_fault(r, "a column's name is longer than 1 KiB");
            break;
        }
        if (outer) j->name[outer] = '.';
        memcpy(j->name + from, key.s, key.n);
        TRY(read_member(j, r, from + key.n, err));
    }
    return ST_OK;
}

static enum status copy_line(struct raw_json *j, struct text record, struct error *err)
{
    TRY(ARRAY_NEED(j->line, j->capacity, record.n + 1, "JSON line", err));
    memcpy(j->line, record.s, record.n);
    j->line[record.n] = '\0';
    return ST_OK;
}

enum status raw_json_parse(struct raw_json *j, struct text record, enum raw_parsed *parsed, struct raw_fault *fault,
                           struct error *err)
{
    struct jsonin r;
    *parsed = PARSED_BLANK;
    if (raw_text_trim(record).n == 0) return ST_OK;
    TRY(copy_line(j, record, err));
    raw_cells_clear(&j->cells);
    raw_cells_next_row(&j->cells);
    j->record = record.s;
    j->misfit = j->has_value = false;
    jsonin_open(&r, j->line, record.n);
    if (jsonin_peek(&r) == JSONIN_OBJECT)
        TRY(read_members(j, &r, 0, err));
    else
        jsonin_fault(&r, "expected an object, which starts with {");
    jsonin_end(&r);
    TRY(raw_cells_status(&j->cells, err));
    if (j->has_value || !source_skips_null_rows(j->cells.want.source)) *parsed = PARSED_ROW;
    if (!r.why) return ST_OK;
    *parsed = PARSED_BAD;
    snprintf(fault->why, sizeof fault->why, "%s%s", j->misfit ? "" : "invalid JSON: ", r.why);
    fault->offset = r.at < record.n ? r.at : record.n - 1;
    fault->excerpt = (struct text){record.s + fault->offset, record.n - fault->offset};
    return ST_OK;
}

const struct raw_field *raw_json_fields(const struct raw_json *j)
{
    return j->cells.fields;
}

size_t raw_json_offset(const struct raw_json *j, size_t column)
{
    return j->cells.offset[column];
}
