/* Aligns the list counters that one `sequence` block reads, if they count the same rows: element k of each list then
 * comes from one row (data/counters/arithmetic/state.h). */
#include <string.h>

#include "common/config/config.h"
#include "common/config/item_rule.h"
#include "common/config/presets/presets.h"

struct alignment {
    struct settings *s;
    bool *is_read;  /* [n_blocks] whether the block feeds the `sequence` block being aligned */
    size_t *groups; /* [n_counters] equal numbers mark list counters whose elements come from the same rows */
};

static bool is_kind(const struct block_cfg *b, const char *kind)
{
    return b->kind.key && !strcmp(b->kind.key, kind);
}

static bool block_reads(const struct block_cfg *b, const char *name)
{
    return settings_names_fit(&b->of, name) && !settings_names_fit(&b->except, name);
}

/* ---- the lists of a sequence ---- */

/* Marks in a->is_read a `sequence` block, and the `sequence` and `self_attention` blocks from which it gets its
 * input, directly or through others. A block without `of` reads the one before it. */
static void mark_sources(struct alignment *a, size_t sequence)
{
    const struct block_cfg *blocks = a->s->model.blocks;
    memset(a->is_read, 0, a->s->model.n_blocks * sizeof *a->is_read);
    a->is_read[sequence] = true;
    for (size_t i = sequence; i > 0; i--)
        for (size_t k = 0; a->is_read[i] && k < i; k++) {
            bool has_items = is_kind(&blocks[k], "sequence") || is_kind(&blocks[k], "self_attention");
            bool is_input = blocks[i].of.n ? block_reads(&blocks[i], blocks[k].name) : k + 1 == i;
            a->is_read[k] |= has_items && is_input;
        }
}

static bool sequence_reads(const struct alignment *a, const char *feature)
{
    for (size_t i = 0; i < a->s->model.n_blocks; i++)
        if (a->is_read[i] && block_reads(&a->s->model.blocks[i], feature)) return true;
    return false;
}

static bool entry_reads(const struct feature_cfg *f, const char *column)
{
    if (f->column) return !strcmp(f->column, column);
    return !f->expr.text && !f->cross.n && settings_names_fit(&f->names, column) &&
           !settings_names_fit(&f->except, column);
}

static bool sequence_has_list(const struct alignment *a, const struct counter_cfg *c)
{
    const struct settings *s = a->s;
    if (c->kind != COUNTER_LIST) return false;
    for (const struct feature_cfg *f = s->features; f < s->features + s->n_features; f++) {
        if (!entry_reads(f, c->name)) continue;
        if (!f->column && sequence_reads(a, c->name)) return true;
        if (f->column)
            for (size_t k = 0; k < f->names.n; k++)
                if (sequence_reads(a, f->names.v[k])) return true;
    }
    return false;
}

/* ---- which lists have the same rows ---- */

static const char *skip_blanks(const char *text)
{
    return text + strspn(text, " \t\n");
}

static bool is_same_expression(const char *a, const char *b)
{
    if (!a || !b) return a == b;
    bool is_quoted = strpbrk(a, "\"'`") != NULL;
    if (is_quoted) return !strcmp(a, b);
    for (;; a++, b++) {
        a = skip_blanks(a);
        b = skip_blanks(b);
        if (*a != *b || !*a) return *a == *b;
    }
}

static bool have_same_groups(const struct counter_cfg *a, const struct counter_cfg *b)
{
    if (a->of.n != b->of.n) return false;
    for (size_t k = 0; k < a->of.n; k++) {
        size_t i = 0;
        while (i < b->of.n && !is_same_expression(a->of.v[k], b->of.v[i])) i++;
        if (i == b->of.n) return false;
    }
    return true;
}

/* Returns the name of a setting that makes two list counters count different rows, or NULL. */
static const char *differing_key(const struct counter_cfg *a, const struct counter_cfg *b)
{
    if (!have_same_groups(a, b)) return "of";
    if (!is_same_expression(a->where.text, b->where.text)) return "where";
    if (!is_same_expression(a->time.text, b->time.text)) return "time";
    if (a->gap != b->gap) return "gap";
    return a->delay != b->delay ? "delay" : NULL;
}

static enum status align_pair(struct alignment *a, const struct block_cfg *sequence, size_t first, size_t second,
                              struct error *err)
{
    const struct data_cfg *data = &a->s->data;
    const struct counter_cfg *x = &data->counters[first], *y = &data->counters[second];
    const char *key = differing_key(x, y);
    if (counter_is_untimed(x) || counter_is_untimed(y))
        return config_warn(a->s, err, sequence->at,
                           "block '%s': the lists %s and %s are not aligned, because a "
                           "list with `others` is a sample; give each its own sequence",
                           sequence->name, x->name, y->name);
    if (key)
        return config_warn(a->s, err, sequence->at,
                           "block '%s': the lists %s and %s are not aligned, because "
                           "their counters differ in `%s`; make it the same, or give each "
                           "list its own sequence",
                           sequence->name, x->name, y->name, key);
    size_t merged = a->groups[second];
    for (size_t i = 0; i < data->n_counters; i++)
        if (a->groups[i] == merged) a->groups[i] = a->groups[first];
    return ST_OK;
}

/* Aligns the list counters that one `sequence` block reads, so that element k of each list comes from the same log
 * row. Each list is aligned with the first earlier list that counts the same rows. If there is none, a warning names
 * a setting in which it differs from the block's first list. */
static enum status align_sequence(struct alignment *a, size_t block, size_t *lists, struct error *err)
{
    const struct data_cfg *data = &a->s->data;
    size_t n = 0;
    mark_sources(a, block);
    for (size_t i = 0; i < data->n_counters; i++)
        if (sequence_has_list(a, &data->counters[i])) lists[n++] = i;
    for (size_t i = 1; i < n; i++) {
        size_t k = 0;
        while (k < i && differing_key(&data->counters[lists[k]], &data->counters[lists[i]])) k++;
        TRY(align_pair(a, &a->s->model.blocks[block], lists[k < i ? k : 0], lists[i], err));
    }
    return ST_OK;
}

/* ---- what the counters are told ---- */

static const char *filler_of(const struct settings *s, const struct counter_cfg *c)
{
    for (const struct feature_cfg *f = s->features; f < s->features + s->n_features; f++)
        if (f->key == KEY_UINT64 && entry_reads(f, c->name)) return item_rule_filler(KEY_UINT64);
    return item_rule_filler(KEY_HASH);
}

static void insert_once(struct list_cfg *sorted, const char *text)
{
    size_t at = 0;
    while (at < sorted->n && strcmp(sorted->v[at], text) < 0) at++;
    if (at < sorted->n && !strcmp(sorted->v[at], text)) return;
    memmove(sorted->v + at + 1, sorted->v + at, (sorted->n++ - at) * sizeof *sorted->v);
    sorted->v[at] = text;
}

/* Sets up the padding of a list counter that is aligned with others, such as a user's items with their categories.
 * If a row has a value for only some of these lists, the rest get the id `filler`, so that all stay aligned.
 * `beside` gets the `value` expressions of all these lists. If those are all the same, no padding is needed, and
 * both members stay empty. */
static enum status fill_beside(struct alignment *a, size_t counter, struct error *err)
{
    struct data_cfg *data = &a->s->data;
    struct counter_cfg *c = &data->counters[counter];
    size_t n = 0;
    for (size_t i = 0; i < data->n_counters; i++) n += a->groups[i] == a->groups[counter];
    if (n == 1) return ST_OK;
    struct list_cfg values = {arena_take(a->s->arena, n, sizeof *values.v), 0, c->at};
    if (!values.v) return config_no_memory(err);
    for (size_t i = 0; i < data->n_counters; i++)
        if (a->groups[i] == a->groups[counter]) insert_once(&values, data->counters[i].value.text);
    if (values.n == 1) return ST_OK;
    c->beside = values;
    c->filler = filler_of(a->s, c);
    return ST_OK;
}

enum status check_sequences(struct settings *s, struct error *err)
{
    size_t n = s->data.n_counters, n_blocks = s->model.n_blocks;
    if (n < 2 || !n_blocks || !preset_reads_blocks(&s->model, s->tasks, s->n_tasks)) return ST_OK;
    struct alignment a = {s, arena_take(s->arena, n_blocks, sizeof *a.is_read),
                          arena_take(s->arena, n, sizeof *a.groups)};
    size_t *lists = arena_take(s->arena, n, sizeof *lists);
    if (!a.is_read || !a.groups || !lists) return config_no_memory(err);
    for (size_t i = 0; i < n; i++) a.groups[i] = i;
    for (size_t b = 0; b < n_blocks; b++) {
        const struct block_cfg *block = &s->model.blocks[b];
        if (is_kind(block, "sequence")) TRY(align_sequence(&a, b, lists, err));
    }
    for (size_t i = 0; i < n; i++) TRY(fill_beside(&a, i, err));
    return ST_OK;
}
