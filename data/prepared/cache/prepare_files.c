#include "data/prepared/cache/prepare_files.h"

#include <string.h>

#include "common/base/mem.h"
#include "data/prepared/cache/contents.h"
#include "data/prepared/cache/prepare_taken.h"

/* ---- while rows are read ---- */

/* Files may come and go between two looks into a folder. */
static enum status check_files(const struct prep *p, struct error *err)
{
    const struct inputs *in = p->inputs;
    const char *const *paths;
    bool same = raw_chunks_files(p->pieces, &paths) == in->n_main;
    for (size_t i = 0; same && i < in->n_main; i++)
        same = !strcmp(paths[i], in->v[i].path);
    if (same) return ST_OK;
    error_set(err, ST_NOINPUT,
              "the list of input files changed while the data was being prepared");
    return error_hint(err, ST_NOINPUT, "run the same command again");
}

enum status files_begin(struct prep *p, struct error *err)
{
    TRY(check_files(p, err));
    p->files = mem_zeroed(p->inputs->n_main, sizeof *p->files);
    if (!p->files)
        return mem_error(err, "files of rows", p->inputs->n_main * sizeof *p->files);
    for (size_t i = 0; i < p->inputs->n_main; i++) {
        if (p->inputs->v[i].is_new) raw_chunks_hash(p->pieces, i);
        if (p->taken) raw_chunks_leave_out(p->pieces, i, taken_pieces(p->taken, i));
    }
    return ST_OK;
}

void files_close(struct prep *p)
{
    for (size_t i = 0; p->files && i < p->inputs->n_main; i++)
        for (size_t k = 0; k < p->files[i].n_shown; k++) mem_free(p->files[i].shown[k]);
    mem_free(p->files);
    mem_free(p->ignored);
}

enum status files_count(struct prep_thread *t, struct error *err)
{
    struct file_rows *f = &t->p->files[t->piece.file];
    uint64_t ignored = raw_ignored_values(t->raw);
    f->n += t->rows.fixed->n;
    f->n_bad += t->bad.n_bad;
    f->n_ignored += ignored - t->n_ignored;
    t->n_ignored = ignored;
    if (t->p->taken && t->piece.placeholder == 1)
        f->n_ignored += taken_ignored(t->p->taken, t->piece.file);
    for (size_t i = 0; i < t->bad.n_shown && f->n_shown < BAD_ROWS_SHOWN; i++) {
        char *copy = mem_strdup(t->bad.shown[i]);
        if (!copy) return mem_error(err, "bad rows", strlen(t->bad.shown[i]));
        f->shown[f->n_shown++] = copy;
    }
    return ST_OK;
}

enum status files_end(struct prep *p, struct error *err)
{
    for (size_t i = 0; i < p->inputs->n_main; i++) {
        struct input_file *f = &p->inputs->v[i];
        struct stat before;
        if (!f->is_new) continue;
        raw_chunks_hashed(p->pieces, i, &f->hash, &f->bytes, &before);
        f->is_new = false;
        contents_remember(p->schema->settings->data.cache, f->path, &before, &f->hash);
    }
    if (p->taken) TRY(taken_ignore(p->taken, p->raw, err));
    return raw_ignored(p->raw, &p->ignored, &p->n_ignored, err);
}

/* ---- in the prepared file ---- */

static void put_numbers(const struct input_file *in, const struct file_rows *f,
                        uint64_t *to)
{
    to[FILE_HASH_A] = in->hash.a;
    to[FILE_HASH_B] = in->hash.b;
    to[FILE_BYTES] = in->bytes;
    to[FILE_ROWS] = f->n;
    to[FILE_BAD] = f->n_bad;
    to[FILE_IGNORED] = f->n_ignored;
    to[FILE_SHOWN] = f->n_shown;
}

enum status files_write(const struct prep *p, struct h5 *h5, struct error *err)
{
    size_t n = p->inputs->n_main, n_shown = 0;
    char rules[PREPARE_KEY_HEX];
    inputs_rules(p->inputs, p->schema, p->source, p->opt, rules);
    const char **names = mem_array(n, sizeof *names);
    const char **shown = mem_array(n * BAD_ROWS_SHOWN, sizeof *shown);
    uint64_t *numbers = mem_array(n, FILE_NUMBERS * sizeof *numbers);
    enum status st =
        names && shown && numbers ? ST_OK : mem_error(err, "files of rows", n * 64);
    for (size_t i = 0; st == ST_OK && i < n; i++) {
        const struct file_rows *f = &p->files[i];
        names[i] = p->inputs->v[i].path;
        put_numbers(&p->inputs->v[i], f, numbers + i * FILE_NUMBERS);
        for (size_t k = 0; k < f->n_shown; k++) shown[n_shown++] = f->shown[k];
    }
    if (st == ST_OK) st = h5_set_text(h5, "", "rules", rules, err);
    if (st == ST_OK) st = h5_write_texts(h5, "files/names", names, n, err);
    if (st == ST_OK)
        st = h5_write(h5, "files/numbers", DTYPE_U64, n, FILE_NUMBERS, numbers, err);
    if (st == ST_OK && n_shown)
        st = h5_write_texts(h5, "files/shown", shown, n_shown, err);
    if (st == ST_OK && p->n_ignored)
        st = h5_write(h5, "files/ignored", DTYPE_U64, p->n_ignored, 0, p->ignored, err);
    mem_free(names);
    mem_free(shown);
    mem_free(numbers);
    return st;
}

static enum status read_list(struct h5 *h5, struct file_list *l, struct error *err)
{
    size_t rows, cols, n_shown = 0, expected = 0;
    TRY(h5_get_text(h5, "", "rules", &l->rules, err));
    TRY(h5_read_texts(h5, "files/names", &l->names, &l->n, err));
    TRY(h5_read(h5, "files/numbers", DTYPE_U64, &rows, &cols, (void **)&l->numbers, err));
    bool ok = rows == l->n && cols == FILE_NUMBERS;
    for (size_t i = 0; ok && i < l->n; i++) {
        uint64_t shown = l->numbers[i * FILE_NUMBERS + FILE_SHOWN];
        ok = shown <= BAD_ROWS_SHOWN;
        expected += (size_t)shown;
    }
    if (ok && expected) TRY(h5_read_texts(h5, "files/shown", &l->shown, &n_shown, err));
    return ok && n_shown == expected
               ? ST_OK
               : error_set(
                     err, ST_NOINPUT,
                     "prepared data is damaged: its list of input files is inconsistent");
}

enum status file_list_read(struct h5 *h5, struct file_list *out, struct error *err)
{
    *out = (struct file_list){0};
    enum status st = read_list(h5, out, err);
    if (st != ST_OK) file_list_close(out);
    return st;
}

void file_list_close(struct file_list *l)
{
    mem_free(l->rules);
    mem_free(l->names);
    mem_free(l->shown);
    mem_free(l->numbers);
    *l = (struct file_list){0};
}
