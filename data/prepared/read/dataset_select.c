#include <string.h>

#include "common/base/hash.h"
#include "common/base/mem.h"
#include "common/base/rng.h"
#include "data/prepared/read/dataset_rule.h"
#include "data/prepared/cache/findings.h"

/* Of what selections come to: another number when the same rules select other rows. */
enum { SELECTION_VERSION = 1 };

/* ---- which rows ---- */

struct selection {
    struct dataset *d;
    struct rule where, valid, by;
    bool has_where, has_valid, has_by;
    double fraction;
    struct rng rng;
    bool want_valid; /* USE_VALID: only the validation part; else: all but it */
};

static enum status is_valid(struct selection *s, const struct block *b, size_t i,
                            uint64_t row, bool *valid, struct error *err)
{
    if (s->has_valid) return rule_truth(&s->valid, b, i, valid, err);
    uint64_t index = row;
    if (s->has_by) {
        struct text t;
        TRY(rule_text(&s->by, b, i, &t, err));
        index = hash_id(t.s, t.n);
    }
    *valid = rng_uniform(&s->rng, index, 0) < s->fraction;
    return ST_OK;
}

static enum status is_selected(struct selection *s, const struct block *b, size_t i,
                               uint64_t row, bool *out, struct error *err)
{
    *out = true;
    if (s->has_where) TRY(rule_truth(&s->where, b, i, out, err));
    if (!*out || (!s->has_valid && s->fraction <= 0)) return ST_OK;
    bool valid;
    TRY(is_valid(s, b, i, row, &valid, err));
    *out = valid == s->want_valid;
    return ST_OK;
}

/* What is asked for; open_rules() makes it ready. */
static struct selection selection_of(struct dataset *d)
{
    const struct settings *settings = d->schema->settings;
    const struct valid_cfg *v = &settings->data.valid;
    bool part =
        (d->use == USE_TRAIN || d->use == USE_VALID) && v->given && !v->source.files.n;
    struct selection s = {.d = d,
                          .has_where = d->source->where.text != NULL,
                          .has_valid = part && v->where.text,
                          .want_valid = d->use == USE_VALID,
                          .rng = rng_make(settings->seed, RNG_VALID, 0)};
    if (!part || s.has_valid) return s;
    s.fraction = v->fraction;
    s.has_by = v->by.text != NULL;
    return s;
}

static enum status open_rules(const struct dataset *d, struct selection *s, struct error *err)
{
    const struct valid_cfg *v = &d->schema->settings->data.valid;
    if (s->has_where) TRY(rule_open(d, &d->source->where, "where", &s->where, err));
    if (s->has_valid) TRY(rule_open(d, &v->where, "valid.where", &s->valid, err));
    return s->has_by ? rule_open(d, &v->by, "valid.by", &s->by, err) : ST_OK;
}

/* Whether the selection asks for what stands in the rows. */
static bool reads_rows(const struct selection *s)
{
    return s->has_where || s->has_valid || s->has_by;
}

enum status selection_add(struct selection *s, const struct block *rows, uint64_t first,
                          struct error *err)
{
    for (size_t i = 0; i < rows->n; i++) {
        uint64_t row = first + i;
        bool selected;
        TRY(is_selected(s, rows, i, row, &selected, err));
        if (selected) s->d->selected[row / 64] |= UINT64_C(1) << row % 64;
    }
    return ST_OK;
}

/* ---- what was selected before ---- */

static void add_text(struct source_hash *h, const struct text_cfg *t)
{
    source_hash_text(h, t->text ? "given" : "none");
    source_hash_text(h, t->text ? t->text : "");
}

static struct source_hash inputs_of(const struct dataset *d, const struct selection *s)
{
    const struct settings *settings = d->schema->settings;
    const struct valid_cfg *v = &settings->data.valid;
    static const struct text_cfg none = {0};
    struct source_hash h = {SELECTION_VERSION, s->want_valid};
    add_text(&h, &d->source->where);
    add_text(&h, s->has_valid ? &v->where : &none);
    add_text(&h, s->has_by ? &v->by : &none);
    source_hash_add(&h, &s->fraction, sizeof s->fraction);
    if (s->fraction > 0) source_hash_add(&h, &settings->seed, sizeof settings->seed);
    return h;
}

static size_t count_words(const struct dataset *d)
{
    return d->file->n_blocks * (BLOCK_ROWS / 64);
}

static bool recall(const struct selection *s)
{
    struct findings f;
    struct dataset *d = s->d;
    const struct source_hash inputs = inputs_of(d, s);
    if (!reads_rows(s) || !findings_open(d->file, "rows", &inputs, &f)) return false;
    const struct named_array *a = findings_find(&f, "selected");
    bool ok = a && a->type == DTYPE_U64 && a->rows == count_words(d) && !a->cols;
    if (ok && a->rows) memcpy(d->selected, a->data, a->rows * sizeof *d->selected);
    if (ok) dataset_count_blocks(d);
    findings_close(&f);
    return ok;
}

/* Not kept where a rule warns of a value: it is to do so every time. */
void selection_finish(struct selection *s)
{
    const struct named_array a = {"selected", DTYPE_U64, count_words(s->d), 0, 0, s->d->selected};
    const struct source_hash inputs = inputs_of(s->d, s);
    dataset_count_blocks(s->d);
    if (reads_rows(s) && !s->where.told && !s->valid.told && !s->by.told)
        findings_keep(s->d->file, "rows", &inputs, &a, 1);
}

/* ---- the whole ---- */

static enum status create(struct dataset *d, struct selection **out, struct error *err)
{
    const struct selection s = selection_of(d);
    *out = NULL;
    if (!reads_rows(&s) && s.fraction <= 0) return ST_OK; /* all */
    d->selected = mem_zeroed(count_words(d), sizeof *d->selected);
    if (d->selected) *out = mem_alloc(sizeof s);
    if (!*out) return mem_error(err, "selection of rows", count_words(d) * sizeof *d->selected);
    **out = s;
    return ST_OK;
}

enum status selection_open(struct dataset *d, struct selection **out, struct error *err)
{
    TRY(create(d, out, err));
    struct selection *s = *out;
    if (!s) return ST_OK;
    TRY(open_rules(d, s, err));
    s->where.quiet = s->valid.quiet = s->by.quiet = true;
    return ST_OK;
}

void selection_close(struct selection *s)
{
    if (!s) return;
    rule_close(&s->where);
    rule_close(&s->valid);
    rule_close(&s->by);
    mem_free(s);
}

static enum status select_rows(struct selection *s, struct error *err)
{
    const struct prepared *file = s->d->file;
    struct block *b;
    TRY(open_rules(s->d, s, err));
    TRY(reads_rows(s) ? kept_block(file, &b, err) : block_create(&(struct block_shape){0}, &b, err));
    enum status st = ST_OK;
    for (uint64_t i = 0; i < file->n_blocks && st == ST_OK; i++) {
        st = prepared_read(file, i, b, err);
        if (st == ST_OK) st = selection_add(s, b, i * BLOCK_ROWS, err);
    }
    if (st == ST_OK) selection_finish(s);
    block_destroy(b);
    return st;
}

enum status dataset_select(struct dataset *d, struct error *err)
{
    struct selection *s;
    TRY(create(d, &s, err));
    enum status st = !s || recall(s) ? ST_OK : select_rows(s, err);
    selection_close(s);
    return st;
}
