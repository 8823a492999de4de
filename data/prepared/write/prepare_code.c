/* Dictionaries. Each sees the keys and texts of all rows in the order of the rows; while one does,
 * other threads are at the others (visits.h). */
#include <math.h>
#include <string.h>

#include "common/base/containers/array.h"
#include "common/base/hash.h"
#include "common/base/mem.h"
#include "data/prepared/cache/prepare_taken.h"

/* Of a column that no selection needs yet. Columns of ids have more: looking each of their texts up
 * takes longer than all else, and selections mostly compare them as numbers. */
enum { KEPT_TEXTS = 1 << 17, KEPT_BYTES = 64 << 20 };

/* ---- making ---- */

/* Keys that training may need though no row has them: those of buckets. */
static enum status seed_dictionaries(struct prep *p, struct error *err)
{
    const struct schema *s = p->schema;
    for (size_t i = 0; i < s->n_features; i++) {
        const struct feature_cfg *c = s->features[i].cfg;
        if (s->features[i].kind != FEATURE_ID || !c->bucketize) continue;
        struct key_set *set = &p->tables[s->features[i].table].set;
        bool ok = key_set_add(set, feature_missing_key()) != SET_NONE;
        for (size_t b = 0; ok && b < c->bucketize; b++)
            ok = key_set_add(set, feature_bucket_key(b)) != SET_NONE;
        if (!ok) return mem_error(err, "dictionary", c->bucketize * sizeof(uint64_t));
    }
    return ST_OK;
}

struct dictionary *dictionary_of(const struct prep *p, size_t feature)
{
    const struct feature_plan *f = &p->schema->plan->features[feature];
    if (f->store == STORE_ONE_HOT) return &p->levels[f->at];
    return f->store == STORE_NUMBER ? NULL
                                    : &p->tables[p->schema->features[feature].table];
}

static void limit_table(const struct prep *p, struct dictionary *d, uint64_t next)
{
    if (d->set.n <= p->schema->settings->data.dictionary_limit) return;
    d->keyed = true;
    d->changed = next;
    key_set_freeze(&d->set);
}

enum status dictionaries_create(struct prep *p, struct error *err)
{
    const struct schema *s = p->schema;
    p->tables = mem_zeroed(s->n_tables, sizeof *p->tables);
    p->levels = mem_zeroed(s->n_one_hot, sizeof *p->levels);
    if (!p->tables || !p->levels)
        return mem_error(err, "dictionaries", s->n_tables * sizeof *p->tables);
    for (size_t t = 0; t < s->n_tables; t++) p->tables[t].changed = UINT64_MAX;
    for (size_t i = 0; i < s->n_one_hot; i++) p->levels[i].changed = UINT64_MAX;
    for (size_t i = 0; i < s->n_features; i++) {
        struct dictionary *d = dictionary_of(p, i);
        if (!d) continue;
        TRY(ARRAY_NEED(d->features, d->max_features, d->n_features + 1, "dictionaries",
                       err));
        d->features[d->n_features++] = i;
    }
    for (size_t i = 0; i < p->aux.n; i++) p->aux.v[i].changed = UINT64_MAX;
    TRY(seed_dictionaries(p, err));
    for (size_t t = 0; t < s->n_tables; t++) limit_table(p, &p->tables[t], 0);
    return ST_OK;
}

static void close_all(struct dictionary *d, size_t n)
{
    for (size_t i = 0; d && i < n; i++) {
        key_set_close(&d[i].set);
        mem_free(d[i].features);
    }
    mem_free(d);
}

void dictionaries_close(struct prep *p)
{
    close_all(p->tables, p->schema->n_tables);
    close_all(p->levels, p->schema->n_one_hot);
    p->tables = p->levels = NULL;
}

/* ---- ids ---- */

/* Rows of an earlier file that come with their codes. */
static bool has_codes(const struct prep_thread *t)
{
    return t->piece.placeholder && taken_has_codes(t->p->taken, t->piece.file);
}

static enum status code_ids(struct prep_thread *t, struct dictionary *d,
                            struct error *err)
{
    if (t->p->for_leader || d->keyed || has_codes(t)) return ST_OK;
    for (size_t i = 0; i < d->n_features; i++) {
        struct id_column *c = &t->rows.ids[d->features[i]];
        if (!key_set_add_all(&d->set, c->keys, c->n, c->codes))
            return mem_error(err, "dictionary", d->set.n * sizeof(uint64_t));
    }
    limit_table(t->p, d, t->piece.index + 1);
    return ST_OK;
}

/* ---- columns kept for selections ---- */

static void drop(struct aux_column *a)
{
    a->kind = AUX_DROPPED;
    text_set_close(&a->texts);
    mem_free(a->numbers);
    a->numbers = NULL;
}

/* Too many texts: numbers from the next piece on, and for the codes so far a number each. */
static enum status limit_texts(const struct prep *p, struct aux_column *a, uint64_t next,
                               struct error *err)
{
    size_t most = p->opt->kept_texts ? p->opt->kept_texts : KEPT_TEXTS;
    bool over = a->texts.n > most || a->texts.n_bytes > KEPT_BYTES;
    if (!over || aux_page(a, p->schema) != SIZE_MAX) return ST_OK;
    if (!a->all_numbers) {
        drop(a);
        return ST_OK;
    }
    a->numbers = mem_array(a->texts.n, sizeof *a->numbers);
    if (!a->numbers) return mem_error(err, a->name, a->texts.n * sizeof *a->numbers);
    for (size_t i = 0; i < a->texts.n; i++) {
        a->numbers[i] = NAN;
        if (!aux_number(p, text_set_get(&a->texts, i), &a->numbers[i]))
            a->numbers[i] = NAN;
    }
    a->n_numbers = a->texts.n;
    a->changed = next;
    a->kind = AUX_NUMBER;
    text_set_close(&a->texts);
    return ST_OK;
}

/* New texts may end that a column holds nothing but numbers. */
static void look_at_texts(const struct prep *p, struct aux_column *a, size_t first)
{
    double number;
    for (size_t i = first; a->all_numbers && i < a->texts.n; i++)
        a->all_numbers = aux_number(p, text_set_get(&a->texts, i), &number);
}

static enum status too_many_texts(const struct aux_column *a, struct error *err)
{
    error_set(err, ST_DATA,
              "column %s: has more than 2^32 distinct values, too many to store",
              a->name);
    return error_hint(err, ST_DATA,
                      "raise data.dictionary_limit, or use a column with fewer values");
}

/* Of rows [first, end). A page ends at the row that fills it, wherever pieces end. */
static enum status code_texts(struct prep_thread *t, size_t column, size_t first,
                              size_t end, struct error *err)
{
    const struct prep *p = t->p;
    struct aux_column *a = &p->aux.v[column];
    struct kept_rows *k = &t->rows.kept[column];
    size_t page = aux_page(a, p->schema);
    if (p->for_leader && page != SIZE_MAX) return ST_OK;
    for (size_t n; first < end; first += n) {
        size_t before = a->texts.n;
        n = end - first < page - before ? end - first : page - before;
        if (!text_set_add_all(&a->texts, k->texts + first, n, k->codes + first))
            return mem_error(err, a->name, a->texts.n_bytes);
        if (a->pages.n + a->texts.n >= TEXT_MISSING) return too_many_texts(a, err);
        look_at_texts(p, a, before);
        for (size_t i = first; a->pages.n && i < first + n; i++)
            if (k->codes[i] != TEXT_MISSING) k->codes[i] += (uint32_t)a->pages.n;
        if (a->texts.n == page) TRY(aux_spill(a, p->schema->settings->data.cache, err));
    }
    return ST_OK;
}

static enum status code_pages(struct prep_thread *t, size_t column, struct error *err)
{
    for (size_t first = 0, end = 0; first < t->rows.fixed->n; first = end) {
        TRY(taken_page(t, column, first, &end, err));
        TRY(code_texts(t, column, first, end, err));
    }
    return ST_OK;
}

/* Other workers need no codes, but learn here when a column has too many texts. By then it has so
 * at the leader, which has seen the same ones and more. */
static enum status code_kept(struct prep_thread *t, size_t column, struct error *err)
{
    struct aux_column *a = &t->p->aux.v[column];
    struct kept_rows *k = &t->rows.kept[column];
    size_t n = t->rows.fixed->n;
    if (!n || a->kind == AUX_DROPPED) return ST_OK;
    if (taken_has_pages(t, column)) return code_pages(t, column, err);
    if (a->kind == AUX_TEXT && has_codes(t)) return ST_OK;
    if (a->kind == AUX_TEXT) {
        TRY(code_texts(t, column, 0, n, err));
        return limit_texts(t->p, a, t->piece.index + 1, err);
    }
    if (!k->as_numbers) {
        /* The column has changed since these rows were read. */
        k->all_numbers = true;
        for (size_t i = 0; i < n; i++) {
            struct text text = {k->texts[i].s, k->texts[i].n};
            k->numbers[i] = NAN;
            if (text.s && !aux_number(t->p, text, &k->numbers[i])) k->all_numbers = false;
        }
    }
    if (!k->all_numbers) drop(a);
    return ST_OK;
}

/* Of a join: once per side row, when the first row comes that has it. */
static enum status code_side(struct prep_thread *t, struct prep_part *part,
                             struct error *err)
{
    struct prep *p = t->p;
    size_t width = p->n_parts - 1;
    const uint32_t *side = block_u32(t->rows.fixed, COL_SIDE) + part->owner;
    for (size_t i = 0; i < t->rows.fixed->n; i++, side += width) {
        size_t r = *side == RAW_NO_MATCH ? part->rows - 1 : *side;
        if (part->coded[r]) continue;
        part->coded[r] = true;
        const struct raw_field *fields =
            raw_side_fields(t->raw, (size_t)part->owner, *side);
        for (size_t k = 0; k < part->n_aux; k++) {
            struct aux_column *a = &p->aux.v[part->aux[k]];
            const struct raw_field *f = &fields[a->field];
            struct hashed_text text = {0};
            size_t before = a->texts.n;
            if (f->n)
                text = (struct hashed_text){f->v[0].s, f->v[0].n,
                                            hash_id(f->v[0].s, f->v[0].n)};
            if (!text_set_add_all(&a->texts, &text, 1,
                                  &part->aux_codes[r * part->n_aux + k]))
                return mem_error(err, a->name, a->texts.n_bytes);
            look_at_texts(t->p, a, before);
        }
    }
    return ST_OK;
}

/* ---- all of them ---- */

size_t dictionaries_places(const struct prep *p)
{
    return p->schema->n_tables + p->schema->n_one_hot + p->parts[0].n_aux + p->n_parts -
           1;
}

enum status dictionaries_code(void *thread, size_t i, struct error *err)
{
    struct prep_thread *t = thread;
    struct prep *p = t->p;
    size_t n_tables = p->schema->n_tables, n_levels = p->schema->n_one_hot;
    if (i < n_tables) return code_ids(t, &p->tables[i], err);
    i -= n_tables;
    if (i < n_levels) return code_ids(t, &p->levels[i], err);
    i -= n_levels;
    if (i < p->parts[0].n_aux) return code_kept(t, p->parts[0].aux[i], err);
    struct prep_part *part = &p->parts[1 + i - p->parts[0].n_aux];
    return part->n_aux && !p->for_leader ? code_side(t, part, err) : ST_OK;
}
