/* Counts, packs and adds up the reports of parsing. The bad rows and the notes on misread values are large, so they
 * are packed only where there are some. */
#include "data/prepared/rows/report.h"

#include <math.h>
#include <stdio.h>

#include "common/base/read_warnings.h"

enum status parse_report_open(const struct schema *s, struct parse_report *out, struct error *err)
{
    *out = (struct parse_report){.schema = s, .bad.max = INFINITY};
    ARENA_ARRAY(&out->arena, out->filled, s->n_features);
    ARENA_ARRAY(&out->arena, out->joined, s->settings->data.n_joins);
    ARENA_ARRAY(&out->arena, out->longest, s->plan->n_multi);
    ARENA_ARRAY(&out->arena, out->notes, s->plan->n_columns);
    ARENA_ARRAY(&out->arena, out->events_start, s->settings->data.n_joins);
    for (size_t j = 0; out->events_start && j < s->settings->data.n_joins; j++) out->events_start[j] = NAN;
    return arena_status(&out->arena, "counts of rows", err);
}

void parse_report_close(struct parse_report *r)
{
    key_set_close(&r->ignored);
    arena_close(&r->arena);
}

/* ---- counting ---- */

/* Counts the cells whose value has this code. */
static size_t count_code(const struct column *c, size_t code)
{
    uint32_t n = 0;
    if (c->code_bytes == 1)
        for (size_t i = 0; i < c->n; i++) n += ((const uint8_t *)c->codes)[i] == (uint8_t)code;
    else
        for (size_t i = 0; i < c->n; i++) n += column_code(c, i) == code;
    return n;
}

static size_t count_other_keys(const struct column *c, uint64_t missing)
{
    size_t n = c->n;
    for (size_t v = 0; v < c->n_values; v++)
        if (c->keys[v] == missing) n -= c->code_bytes ? count_code(c, v) : 1;
    return n;
}

static size_t count_numbers(const struct column *c)
{
    size_t n = c->n;
    for (size_t v = 0; v < c->n_values; v++)
        if (isnan(c->numbers[v])) n -= c->code_bytes ? count_code(c, v) : 1;
    return n;
}

/* Counts the rows that have a vector: those in which any of its numbers is there. */
static size_t count_vectors(const struct column *c, size_t width)
{
    size_t n = 0;
    if (width == 1) return count_numbers(c);
    for (size_t i = 0; i < c->n; i++) {
        bool any = false;
        for (size_t j = 0; j < width && !any; j++) any = !isnan(column_number(c + j, i));
        n += any;
    }
    return n;
}

static size_t count_lists(struct parse_report *r, const struct page *p, size_t m)
{
    const uint32_t *starts = page_starts(p, m);
    size_t n = 0;
    for (size_t i = 0; i < p->n_rows; i++) {
        uint32_t length = starts[i + 1] - starts[i];
        if (length > r->longest[m]) r->longest[m] = length;
        n += length > 0;
    }
    return n;
}

void parse_report_count(struct parse_report *r, const struct page *p)
{
    const uint64_t missing = feature_missing_key();
    r->summary.rows += p->n_rows;
    r->summary.skipped += p->n_skipped;
    for (size_t f = 0; f < r->schema->n_features; f++) {
        const struct feature_plan *plan = &r->schema->plan->features[f];
        const struct column *c = &p->columns[layout_column(p->layout, f)];
        if (plan->store == STORE_MULTI)
            r->filled[f] += count_lists(r, p, plan->at);
        else if (plan->store == STORE_NUMBER)
            r->filled[f] += count_vectors(c, plan->width);
        else if (plan->store == STORE_SINGLE)
            r->filled[f] += count_other_keys(c, missing);
        else
            r->filled[f] += count_other_keys(c, LEVEL_MISSING);
    }
}

/* ---- packing ---- */

static void pack_bad_rows(const struct bad_rows *b, struct buffer *out)
{
    pack_text(out, b, b->n_bad ? sizeof *b : 0);
}

void parse_report_pack(const struct parse_report *r, const struct bad_rows *side, struct buffer *out)
{
    const struct schema *s = r->schema;
    pack(out, &r->summary, sizeof r->summary);
    pack_bad_rows(side, out);
    pack_bad_rows(&r->bad, out);
    pack(out, r->filled, s->n_features * sizeof *r->filled);
    pack(out, r->joined, s->settings->data.n_joins * sizeof *r->joined);
    pack(out, r->longest, s->plan->n_multi * sizeof *r->longest);
    pack_string(out, r->hex_note);
    pack_u64(out, r->ignored.n);
    pack(out, r->ignored.keys, r->ignored.n * sizeof *r->ignored.keys);
    for (size_t c = 0; c < s->plan->n_columns; c++) {
        if (!r->notes[c].text[0]) continue;
        pack_u64(out, c);
        pack(out, &r->notes[c], sizeof r->notes[c]);
    }
    for (size_t j = 0; j < s->settings->data.n_joins; j++) {
        if (isnan(r->events_start[j])) continue;
        pack_u64(out, s->plan->n_columns + j); /* the joins are numbered after the columns */
        pack(out, &r->events_start[j], sizeof r->events_start[j]);
    }
}

/* ---- adding up ---- */

static const struct bad_rows *unpack_bad_rows(struct unpacker *u)
{
    struct text t = unpack_text(u);
    return t.n == sizeof(struct bad_rows) ? (const void *)t.s : NULL;
}

struct bad_rows *parse_report_bad_rows(struct buffer *packed, bool of_side_tables)
{
    struct unpacker u = unpacker_of(packed);
    unpack(&u, 1, sizeof(struct report_summary));
    if (!of_side_tables) unpack_bad_rows(&u);
    const char *at = (const char *)unpack_bad_rows(&u);
    return at ? (void *)(packed->text + (at - packed->text)) : NULL;
}

static enum status add_counts(struct parse_report *r, struct unpacker *u, struct error *err)
{
    const struct schema *s = r->schema;
    for (size_t f = 0; f < s->n_features; f++) r->filled[f] += unpack_u64(u);
    for (size_t j = 0; j < s->settings->data.n_joins; j++) {
        uint64_t n = unpack_u64(u);
        r->joined[j] = n == JOIN_UNREAD ? n : r->joined[j] + n;
    }
    for (size_t m = 0; m < s->plan->n_multi; m++) {
        uint64_t n = unpack_u64(u);
        if (n > r->longest[m]) r->longest[m] = n;
    }
    const char *hex_note = unpack_string(u);
    if (!r->hex_note[0]) snprintf(r->hex_note, sizeof r->hex_note, "%s", hex_note);
    for (uint64_t n = unpack_u64(u); n && !u->bad; n--)
        if (key_set_add(&r->ignored, unpack_u64(u)) == SET_NONE)
            return mem_error(err, "unused names", r->ignored.n * sizeof(uint64_t));
    while (u->left && !u->bad) {
        const uint64_t c = unpack_u64(u), j = c - s->plan->n_columns;
        if (j < s->settings->data.n_joins) {
            const double *start = unpack(u, 1, sizeof *start);
            if (start) r->events_start[j] = *start;
            continue;
        }
        const struct feature_note *note = unpack(u, 1, sizeof *note);
        if (note && c < s->plan->n_columns && !r->notes[c].text[0]) r->notes[c] = *note;
    }
    return ST_OK;
}

enum status parse_report_add(struct parse_report *total, struct text packed, uint64_t first_line, struct error *err)
{
    struct unpacker u = {packed.s, packed.n, false};
    const struct report_summary *summary = unpack(&u, 1, sizeof *summary);
    const struct bad_rows *side = unpack_bad_rows(&u), *own = unpack_bad_rows(&u);
    TRY(add_counts(total, &u, err));
    if (u.bad) return error_set(err, ST_INTERNAL, "the counts of a segment are truncated");
    total->summary.rows += summary->rows;
    total->summary.skipped += summary->skipped;
    total->summary.ignored_values += summary->ignored_values;
    if (side && !total->has_side_rows) {
        total->has_side_rows = true;
        TRY(bad_rows_join(&total->bad, side, err));
    }
    if (!own) {
        total->bad.n_good += summary->rows;
        return ST_OK;
    }
    struct bad_rows placed = *own;
    bad_rows_place(&placed, first_line);
    return bad_rows_join(&total->bad, &placed, err);
}

static void log_note(UNUSED void *arg, const char *line)
{
    read_warn((struct read_warning){.subject = line}, "%s", line);
}

void parse_report_log_notes(const struct parse_report *r)
{
    struct feature_scratch found = {.notes = r->notes};
    memcpy(found.hex_note, r->hex_note, sizeof found.hex_note);
    feature_tell(r->schema, &found, log_note, NULL);
}
