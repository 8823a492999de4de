#include <stdio.h>
#include <string.h>

#include "common/base/containers/array.h"
#include "common/base/hash.h"
#include "common/base/mem.h"
#include "common/base/os/file.h"
#include "data/prepared/cache/prepare_files.h"
#include "data/prepared/cache/prepare_taken_impl.h"

/* ---- finding ---- */

static bool same_file(const struct input_file *f, const struct file_list *l, size_t i)
{
    const uint64_t *numbers = l->numbers + i * FILE_NUMBERS;
    return !strcmp(f->path, l->names[i]) && f->bytes == numbers[FILE_BYTES] &&
           f->hash.a == numbers[FILE_HASH_A] && f->hash.b == numbers[FILE_HASH_B];
}

/* Place of a file in the list, which mostly has the same order: *next is where to look first. */
static size_t place_of(const struct file_list *l, const struct input_file *f,
                       size_t *next)
{
    for (size_t k = 0; !f->is_new && k < l->n; k++) {
        size_t i = (*next + k) % l->n;
        if (!same_file(f, l, i)) continue;
        *next = i + 1;
        return i;
    }
    return SIZE_MAX;
}

/* Bytes of text that the list has and t does not. */
static uint64_t bytes_in(const struct taken *t, const struct file_list *l,
                         const struct inputs *in)
{
    uint64_t bytes = 0;
    for (size_t i = 0, next = 0; i < in->n_main; i++)
        if (!t->files[i].from && place_of(l, &in->v[i], &next) != SIZE_MAX)
            bytes += in->v[i].bytes;
    return bytes;
}

/* What cannot be opened has none. */
static uint64_t look_at(const char *path, const struct taken *t, const struct inputs *in,
                        const char *rules)
{
    struct h5 *h5;
    struct file_list l;
    uint64_t bytes = 0;
    if (h5_open(path, &h5, NULL) != ST_OK) return 0;
    if (file_list_read(h5, &l, NULL) == ST_OK) {
        if (!strcmp(l.rules, rules)) bytes = bytes_in(t, &l, in);
        file_list_close(&l);
    }
    enum status closed = h5_close(h5, NULL);
    return closed == ST_OK ? bytes : 0;
}

/* path is empty when no file of the cache has more. */
static enum status find_best(const struct taken *t, const struct inputs *in,
                             const char *cache, const char *rules, const char *ending,
                             char path[4200], struct error *err)
{
    const char **names;
    char candidate[4200];
    size_t n, n_ending = strlen(ending);
    uint64_t most = 0;
    path[0] = '\0';
    TRY(file_list(cache, &names, &n, err));
    for (size_t i = 0; i < n; i++) {
        size_t length = strlen(names[i]);
        if (length < n_ending || strcmp(names[i] + length - n_ending, ending) != 0)
            continue;
        snprintf(candidate, sizeof candidate, "%s/%s", cache, names[i]);
        uint64_t bytes = look_at(candidate, t, in, rules);
        if (bytes <= most) continue;
        most = bytes;
        memcpy(path, candidate, sizeof candidate);
    }
    mem_free(names);
    return ST_OK;
}

/* ---- opening ---- */

static void place_files(struct taken *t, struct earlier *e, const struct inputs *in,
                        struct taken_file *all)
{
    struct taken_file at = {.from = e};
    for (size_t i = 0; i < e->list.n; i++) {
        const uint64_t *numbers = e->list.numbers + i * FILE_NUMBERS;
        at.n = numbers[FILE_ROWS];
        at.n_bad = numbers[FILE_BAD];
        at.n_ignored = numbers[FILE_IGNORED];
        at.n_shown = (size_t)numbers[FILE_SHOWN];
        all[i] = at;
        at.first += at.n;
        at.skipped += (size_t)at.n_bad;
        at.shown += at.n_shown;
    }
    e->is_first = e->list.n <= in->n_main;
    for (size_t i = 0, next = 0; i < in->n_main; i++) {
        size_t place = place_of(&e->list, &in->v[i], &next);
        if (place != SIZE_MAX && t->files[i].from) {
            e->is_first = false;
            continue;
        }
        e->is_first &= place == (i < e->list.n ? i : SIZE_MAX);
        if (place == SIZE_MAX) continue;
        t->files[i] = all[place];
        t->bytes += in->v[i].bytes;
    }
}

static bool adds_up(const struct earlier *e)
{
    uint64_t rows = 0, bad = 0;
    for (size_t i = 0; i < e->list.n; i++) {
        rows += e->list.numbers[i * FILE_NUMBERS + FILE_ROWS];
        bad += e->list.numbers[i * FILE_NUMBERS + FILE_BAD];
    }
    return rows == e->file->rows && bad == e->file->n_skipped;
}

static enum status open_earlier(struct earlier *e, const char *path,
                                const struct schema *s, struct error *err)
{
    TRY(prepared_open(path, s, &e->file, err));
    TRY(prepared_check_whole(e->file, err));
    TRY(file_list_read(e->file->h5, &e->list, err));
    return adds_up(e) ? ST_OK
                      : error_set(err, ST_NOINPUT,
                                  "%s: the prepared file is damaged: the row counts of "
                                  "its input files do not add up",
                                  path);
}

static void close_earlier(struct earlier *e)
{
    if (!e) return;
    for (size_t i = 0; i < e->n_kept; i++) {
        kept_close(&e->kept[i]);
        mem_free(e->hashes[i]);
    }
    mem_free(e->kept);
    mem_free(e->hashes);
    file_list_close(&e->list);
    prepared_close(e->file);
    mem_free(e);
}

static enum status add_earlier(struct taken *t, const char *path, const struct inputs *in,
                               const struct schema *s, struct error *err)
{
    TRY(ARRAY_NEED(t->v, t->capacity, t->n + 1, "earlier rows", err));
    struct earlier *e = mem_zeroed(1, sizeof *e);
    if (!e) return mem_error(err, "earlier rows", sizeof *e);
    enum status st = open_earlier(e, path, s, err);
    struct taken_file *all = st == ST_OK ? mem_array(e->list.n, sizeof *all) : NULL;
    if (st == ST_OK && !all)
        st = mem_error(err, "files of rows", e->list.n * sizeof *all);
    if (st == ST_OK) {
        place_files(t, e, in, all);
        t->v[t->n++] = e;
    } else {
        close_earlier(e);
    }
    mem_free(all);
    return st;
}

static enum status add_all(struct taken *t, const struct inputs *in,
                           const struct schema *s, const char *rules, const char *ending,
                           struct error *err)
{
    char path[4200];
    t->n_files = in->n_main;
    t->files = mem_zeroed(t->n_files, sizeof *t->files);
    if (!t->files) return mem_error(err, "files of rows", t->n_files * sizeof *t->files);
    for (;;) {
        TRY(find_best(t, in, s->settings->data.cache, rules, ending, path, err));
        if (!path[0]) return ST_OK;
        enum status st = add_earlier(t, path, in, s, err);
        /* A damaged one is as good as none. */
        if (st != ST_OK) return st == ST_NOMEM ? st : ST_OK;
    }
}

enum status taken_find(const struct inputs *in, const struct schema *s, const char *rules,
                       const char *ending, struct taken **out, struct error *err)
{
    *out = NULL;
    struct taken *t = mem_zeroed(1, sizeof *t);
    if (!t) return mem_error(err, "earlier rows", sizeof *t);
    enum status st = add_all(t, in, s, rules, ending, err);
    if (st == ST_OK && t->n)
        *out = t;
    else
        taken_close(t);
    return st;
}

void taken_close(struct taken *t)
{
    if (!t) return;
    for (size_t i = 0; i < t->n; i++) close_earlier(t->v[i]);
    mem_free(t->v);
    text_page_close(&t->skipped.texts);
    mem_free(t->files);
    mem_free(t);
}

/* ---- beginning ---- */

static enum status hash_texts(const struct kept_reader *k, uint64_t **hashes,
                              struct error *err)
{
    *hashes = mem_array(k->texts.n, sizeof **hashes);
    if (!*hashes) return mem_error(err, k->column->name, k->texts.n * sizeof **hashes);
    for (size_t i = 0; i < k->texts.n; i++) {
        struct text text = kept_text(k, (uint32_t)i);
        (*hashes)[i] = hash_id(text.s, text.n);
    }
    return ST_OK;
}

/* The column's texts so far are those of the earlier file. */
static enum status put_texts(const struct kept_reader *k, const uint64_t *hashes,
                             struct aux_column *a, struct error *err)
{
    for (size_t i = 0; i < k->texts.n; i++) {
        struct text text = kept_text(k, (uint32_t)i);
        uint32_t code;
        if (!text_set_add_all(&a->texts, &(struct hashed_text){text.s, text.n, hashes[i]},
                              1, &code))
            return mem_error(err, a->name, a->texts.n_bytes);
    }
    a->all_numbers = k->column->all_numbers;
    return ST_OK;
}

/* The column has the last of the forms that it has in any of the files. */
static enum status begin_column(struct earlier *e, size_t i, struct aux_column *a,
                                struct error *err)
{
    if (a->owner >= 0) return ST_OK; /* from the side table */
    size_t place = prepared_kept(e->file, a->name);
    if (place == SIZE_MAX) {
        a->kind = AUX_DROPPED;
        return ST_OK;
    }
    TRY(kept_open(e->file, place, &e->kept[i], err));
    if (kept_has_pages(&e->kept[i])) return ST_OK;
    if (e->kept[i].column->kind != AUX_NUMBER)
        return hash_texts(&e->kept[i], &e->hashes[i], err);
    if (a->kind == AUX_TEXT) a->kind = AUX_NUMBER;
    a->changed = 0;
    return ST_OK;
}

static enum status begin_columns(struct earlier *e, struct aux *aux, struct error *err)
{
    e->kept = mem_zeroed(aux->n, sizeof *e->kept);
    e->hashes = mem_zeroed(aux->n, sizeof *e->hashes);
    if (!e->kept || !e->hashes)
        return mem_error(err, "kept columns", aux->n * sizeof *e->kept);
    e->n_kept = aux->n;
    for (size_t i = 0; i < aux->n; i++) TRY(begin_column(e, i, &aux->v[i], err));
    return ST_OK;
}

/* The dictionary so far is that of the earlier file, with the same codes. keys NULL: it has none. */
static enum status put_keys(struct dictionary *d, const uint64_t *keys, size_t n,
                            struct error *err)
{
    if (!keys) {
        d->keyed = true;
        d->changed = 0;
        key_set_freeze(&d->set);
        return ST_OK;
    }
    uint32_t *codes = mem_array(n, sizeof *codes);
    key_set_clear(&d->set);
    bool ok = codes && key_set_add_all(&d->set, keys, n, codes);
    mem_free(codes);
    return ok ? ST_OK : mem_error(err, "dictionary", n * sizeof *keys);
}

static enum status begin_dictionaries(struct prep *p, const struct prepared *file,
                                      struct error *err)
{
    for (size_t t = 0; t < p->schema->n_tables; t++)
        TRY(put_keys(&p->tables[t], file->keys[t], file->n_keys[t], err));
    for (size_t i = 0; i < p->schema->n_one_hot; i++)
        TRY(put_keys(&p->levels[i], file->levels[i], file->n_levels[i], err));
    return ST_OK;
}

/* Another version, or another use of a column, may have kept it in another form. */
static enum status check_pages(const struct prep *p, const struct earlier *e,
                               struct error *err)
{
    for (size_t i = 0; i < p->aux.n; i++) {
        const struct aux_column *a = &p->aux.v[i];
        size_t page = a->kind == AUX_TEXT ? aux_page(a, p->schema) : SIZE_MAX;
        if (kept_has_pages(&e->kept[i]) != (e->kept[i].texts.n >= page))
            return error_set(
                err, ST_NOINPUT,
                "%s: this prepared file stores column %s in a form that cannot be reused",
                e->file->path, a->name);
    }
    return ST_OK;
}

enum status taken_begin(struct prep *p, struct error *err)
{
    struct taken *t = p->taken;
    for (size_t k = 0; k < t->n; k++) TRY(begin_columns(t->v[k], &p->aux, err));
    for (size_t k = 0; k < t->n; k++) {
        const struct earlier *e = t->v[k];
        TRY(check_pages(p, e, err));
        if (!e->is_first) continue;
        TRY(begin_dictionaries(p, e->file, err));
        for (size_t i = 0; i < p->aux.n; i++)
            if (e->hashes[i] && p->aux.v[i].kind == AUX_TEXT)
                TRY(put_texts(&e->kept[i], e->hashes[i], &p->aux.v[i], err));
    }
    return ST_OK;
}

bool taken_has_codes(const struct taken *t, size_t file)
{
    return t->files[file].from->is_first;
}

/* ---- pieces ---- */

size_t taken_pieces(const struct taken *t, size_t file)
{
    const struct taken_file *f = &t->files[file];
    if (!f->from) return 0;
    return f->n ? (size_t)((f->first + f->n - 1) / PIECE_ROWS - f->first / PIECE_ROWS) + 1
                : 1;
}

size_t taken_files(const struct taken *t, uint64_t *bytes)
{
    size_t n = 0;
    *bytes = t->bytes;
    for (size_t i = 0; i < t->n_files; i++) n += t->files[i].from != NULL;
    return n;
}

uint64_t taken_ignored(const struct taken *t, size_t file)
{
    return t->files[file].n_ignored;
}

static enum status ignore(const struct earlier *e, uint64_t values, struct raw *raw,
                          struct error *err)
{
    enum dtype type;
    size_t n, cols;
    uint64_t *hashes;
    if (h5_describe(e->file->h5, "files/ignored", &type, &n, &cols, NULL) != ST_OK)
        return ST_OK;
    TRY(h5_read(e->file->h5, "files/ignored", DTYPE_U64, &n, &cols, (void **)&hashes,
                err));
    enum status st = raw_ignore(raw, hashes, n, values, err);
    mem_free(hashes);
    return st;
}

enum status taken_ignore(const struct taken *t, struct raw *raw, struct error *err)
{
    for (size_t k = 0; k < t->n; k++) {
        uint64_t values = 0;
        for (size_t i = 0; i < t->n_files; i++)
            if (t->files[i].from == t->v[k]) values += t->files[i].n_ignored;
        TRY(ignore(t->v[k], values, raw, err));
    }
    return ST_OK;
}
