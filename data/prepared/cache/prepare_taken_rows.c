/* The rows of a piece that stands for text: from the earlier file to columns as reading makes them. */
#include <stdio.h>
#include <string.h>

#include "data/prepared/cache/prepare_taken_impl.h"

enum { SOME_KEYS = 256 };

static const struct earlier *from_of(const struct prep_thread *t)
{
    return t->p->taken->files[t->piece.file].from;
}

static enum status damaged(struct error *err)
{
    return error_set(err, ST_NOINPUT,
                     "prepared data is damaged: an id is missing from its dictionary");
}

/* codes: those of the earlier file, NULL: it has keys. */
static enum status add_ids(struct prep_thread *t, size_t f, const uint64_t *keys,
                           const uint32_t *codes, const float *weights, size_t n,
                           struct error *err)
{
    struct id_column *c = &t->rows.ids[f];
    size_t at = c->n;
    TRY(id_column_add(c, keys, weights, n, err));
    if (codes && n) memcpy(c->codes + at, codes, n * sizeof *codes);
    return ST_OK;
}

static enum status take_singles(struct prep_thread *t, size_t first, size_t n,
                                struct error *err)
{
    const struct schema *s = t->p->schema;
    const struct prepared *file = from_of(t)->file;
    const struct block *b = t->taken;
    uint64_t keys[BLOCK_ROWS];
    uint32_t codes[BLOCK_ROWS];
    for (size_t k = 0; k < s->plan->n_single; k++) {
        size_t f = s->plan->single[k], table = s->features[f].table;
        enum block_column column = file->keyed[table] ? COL_KEYS : COL_CODES;
        size_t width = b->shape.width[column], at = first * width + file->place[f];
        for (size_t i = 0; i < n; i++, at += width) {
            if (column == COL_KEYS) {
                keys[i] = block_u64(b, column)[at];
                continue;
            }
            codes[i] = block_u32(b, column)[at];
            if (codes[i] >= file->n_keys[table]) return damaged(err);
            keys[i] = file->keys[table][codes[i]];
        }
        TRY(add_ids(t, f, keys, column == COL_CODES ? codes : NULL, NULL, n, err));
    }
    return ST_OK;
}

static enum status take_levels(struct prep_thread *t, size_t first, size_t n,
                               struct error *err)
{
    const struct schema_plan *plan = t->p->schema->plan;
    const struct prepared *file = from_of(t)->file;
    uint64_t keys[BLOCK_ROWS];
    uint32_t codes[BLOCK_ROWS];
    for (size_t o = 0; o < plan->n_one_hot; o++) {
        const uint32_t *code =
            block_u32(t->taken, COL_ONE_HOT) + first * plan->n_one_hot + o;
        size_t m = 0;
        for (size_t i = 0; i < n; i++, code += plan->n_one_hot) {
            if (*code == ONE_HOT_NONE) continue;
            if (!prepared_level(file, t->taken, first + i, o, &keys[m]))
                return damaged(err);
            codes[m++] = *code;
        }
        TRY(add_ids(t, plan->one_hot[o], keys, codes, NULL, m, err));
    }
    return ST_OK;
}

/* n values of a list from place at[] on. */
static enum status take_list(struct prep_thread *t, size_t f, size_t n,
                             const size_t at[N_VALUES], struct error *err)
{
    const struct prepared *file = from_of(t)->file;
    size_t table = t->p->schema->features[f].table;
    const struct block_values *v = t->taken->values;
    const float *weights = t->p->schema->features[f].weighted
                               ? (const float *)v[BLOCK_WEIGHTS].v + at[BLOCK_WEIGHTS]
                               : NULL;
    if (file->keyed[table])
        return add_ids(t, f, (const uint64_t *)v[BLOCK_KEYS].v + at[BLOCK_KEYS], NULL,
                       weights, n, err);
    const uint32_t *codes = (const uint32_t *)v[BLOCK_CODES].v + at[BLOCK_CODES];
    uint64_t keys[SOME_KEYS];
    for (size_t done = 0; done < n;) {
        size_t some = n - done < SOME_KEYS ? n - done : SOME_KEYS;
        for (size_t i = 0; i < some; i++) {
            if (codes[done + i] >= file->n_keys[table]) return damaged(err);
            keys[i] = file->keys[table][codes[done + i]];
        }
        TRY(add_ids(t, f, keys, codes + done, weights ? weights + done : NULL, some,
                    err));
        done += some;
    }
    return ST_OK;
}

/* Lists of all features stand together, row by row. */
static enum status take_lists(struct prep_thread *t, size_t first, size_t n,
                              struct error *err)
{
    const struct schema *s = t->p->schema;
    const struct schema_plan *plan = s->plan;
    const struct prepared *file = from_of(t)->file;
    const uint32_t *length = block_u32(t->taken, COL_LENGTHS);
    size_t at[N_VALUES] = {0};
    for (size_t i = 0; plan->n_multi && i < first + n; i++)
        for (size_t m = 0; m < plan->n_multi; m++, length++) {
            size_t f = plan->multi[m];
            enum block_value kind =
                file->keyed[s->features[f].table] ? BLOCK_KEYS : BLOCK_CODES;
            bool weighted = s->features[f].weighted;
            if (at[kind] + *length > t->taken->values[kind].n ||
                (weighted &&
                 at[BLOCK_WEIGHTS] + *length > t->taken->values[BLOCK_WEIGHTS].n))
                return damaged(err);
            if (i >= first && *length) TRY(take_list(t, f, *length, at, err));
            at[kind] += *length;
            if (weighted) at[BLOCK_WEIGHTS] += *length;
        }
    return ST_OK;
}

/* What was read as text stays one until the column changes its form; see code_kept(). */
static void take_kept(struct prep_thread *t, size_t first, size_t n)
{
    const struct prep_part *main = &t->p->parts[0];
    const struct earlier *earlier = from_of(t);
    size_t to = t->rows.fixed->n;
    for (size_t k = 0; k < main->n_aux; k++) {
        const struct kept_reader *from = &earlier->kept[main->aux[k]];
        struct kept_rows *rows = &t->rows.kept[main->aux[k]];
        rows->as_numbers = !from->file || from->column->kind == AUX_NUMBER;
        rows->all_numbers = from->file != NULL;
        for (size_t i = 0; from->file && i < n; i++) {
            if (rows->as_numbers) {
                rows->numbers[to + i] = kept_number(from, t->taken, first + i);
                continue;
            }
            if (kept_has_pages(from)) {
                rows->codes[to + i] = kept_stored(from, t->taken, first + i);
                continue;
            }
            uint32_t code = kept_code(from, t->taken, first + i);
            rows->codes[to + i] = code; /* KEPT_MISSING is TEXT_MISSING */
            /* A column that has numbers from the start gets them from the text. */
            if (earlier->is_first && t->p->aux.v[main->aux[k]].kind == AUX_TEXT) continue;
            struct hashed_text *text = &rows->texts[to + i];
            *text = (struct hashed_text){0};
            if (code == KEPT_MISSING) continue;
            struct text s = kept_text(from, code);
            *text = (struct hashed_text){s.s, s.n, earlier->hashes[main->aux[k]][code]};
        }
    }
}

bool taken_has_pages(const struct prep_thread *t, size_t column)
{
    return t->piece.placeholder && kept_has_pages(&from_of(t)->kept[column]);
}

enum status taken_page(struct prep_thread *t, size_t column, size_t first, size_t *end,
                       struct error *err)
{
    struct kept_reader *from = &from_of(t)->kept[column];
    struct kept_rows *rows = &t->rows.kept[column];
    TRY(kept_seek(from, rows->codes[first], err));
    for (*end = first; *end < t->rows.fixed->n; ++*end) {
        size_t at = rows->codes[*end] - from->texts.first;
        rows->texts[*end] = (struct hashed_text){0};
        if (rows->codes[*end] == KEPT_MISSING) continue;
        if (at >= from->texts.n) break;
        struct text s = text_page_get(&from->texts, at);
        rows->texts[*end] = (struct hashed_text){s.s, s.n, hash_id(s.s, s.n)};
    }
    return *end > first ? ST_OK : damaged(err);
}

/* Rows [first, first + n) of the block that was read. */
static enum status take_rows(struct prep_thread *t, size_t first, size_t n,
                             struct error *err)
{
    struct block *to = t->rows.fixed;
    TRY(rows_reserve_all(&t->rows, n, err));
    for (int c = 0; c < N_COLUMNS; c++) {
        size_t bytes = block_row_bytes(&to->shape, c);
        if (bytes)
            memcpy((char *)to->col[c] + to->n * bytes,
                   (const char *)t->taken->col[c] + first * bytes, n * bytes);
    }
    TRY(take_singles(t, first, n, err));
    TRY(take_levels(t, first, n, err));
    TRY(take_lists(t, first, n, err));
    take_kept(t, first, n);
    to->n += n;
    return ST_OK;
}

/* A file's first piece brings all of them. */
enum status taken_skipped(struct prep_thread *t, struct error *err)
{
    struct prep *p = t->p;
    const struct taken_file *f = &p->taken->files[t->piece.file];
    const char *dir = p->schema->settings->data.cache;
    struct skipped_page *page = &p->taken->skipped;
    if (t->piece.placeholder != 1 || !f->n_bad) return ST_OK;
    if (f->from->file->n_skipped_names != p->aux.n) return damaged(err);
    page->n = 0; /* it may be of another file */
    for (size_t i = f->skipped; i < f->skipped + f->n_bad; i++) {
        TRY(prepared_skipped(f->from->file, i, page, err));
        size_t row = i - page->first;
        uint64_t before = page->at[row] - f->first, at = p->rows + before;
        if (i == f->skipped) t->bad.n_before = before;
        TRY(spill_add(&p->skipped_at, dir, &at, sizeof at, err));
        for (size_t k = row * p->aux.n; k < (row + 1) * p->aux.n; k++)
            TRY(text_spill_add(&p->skipped_texts, dir, text_page_get(&page->texts, k),
                               err));
    }
    return ST_OK;
}

/* The first piece of a file has its ledger. */
static void take_ledger(struct prep_thread *t, const struct taken_file *f)
{
    const struct earlier *from = f->from;
    t->bad.n_good = f->n;
    t->bad.n_bad = f->n_bad;
    t->bad.n_shown = f->n_shown;
    for (size_t i = 0; i < f->n_shown; i++)
        snprintf(t->bad.shown[i], sizeof t->bad.shown[i], "%s",
                 from->list.shown[f->shown + i]);
}

/* Files have columns of different forms. */
static enum status make_block(struct prep_thread *t, const struct earlier *from,
                              struct error *err)
{
    if (t->taken && t->taken_from == from) return ST_OK;
    block_destroy(t->taken);
    t->taken = NULL;
    t->taken_from = from;
    return block_create(&from->file->shape, &t->taken, err);
}

enum status taken_read(struct prep_thread *t, struct error *err)
{
    const struct taken_file *f = &t->p->taken->files[t->piece.file];
    uint64_t from = (f->first / PIECE_ROWS + t->piece.placeholder - 1) * PIECE_ROWS;
    uint64_t end = from + PIECE_ROWS;
    if (from < f->first) from = f->first;
    if (end > f->first + f->n) end = f->first + f->n;
    rows_clear(&t->rows);
    t->bad = (struct bad_rows){0};
    TRY(make_block(t, f->from, err));
    if (t->piece.placeholder == 1) take_ledger(t, f);
    for (uint64_t row = from; row < end;) {
        size_t first = row % BLOCK_ROWS, n = BLOCK_ROWS - first;
        if (n > end - row) n = (size_t)(end - row);
        TRY(prepared_read(f->from->file, row / BLOCK_ROWS, t->taken, err));
        TRY(take_rows(t, first, n, err));
        row += n;
    }
    return ST_OK;
}
