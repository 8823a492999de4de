#include "cli/predict/score_file.h"

#include <assert.h>
#include <math.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/log.h"
#include "data/writer/row_file.h"

struct score_lines {
    _Alignas(64) const struct score_file *file;
    struct row_encoder encoder;
};

struct score_file {
    const struct score_file_spec *spec;
    const struct team *team;
    size_t n_fields, field_width; /* a row's scores or vectors, and the floats in each */
    size_t first_task;            /* the task of the first vector */
    struct row_column *columns;   /* the kept input columns, then those of the scores or vectors */
    struct row_table table;
    float *no_values;          /* [width] a row of NaN */
    struct score_lines *lines; /* [n_threads] each thread's rows that are not written yet */
    size_t n_threads;
    struct arena arena;
    struct row_file *output; /* only the leader has one */
    enum status written;     /* the first failure to write the output */
    struct error write_error;
};

/* ---- the names of columns ---- */

static size_t n_scores(const struct settings *s)
{
    return s->n_scores + s->ranking.scores.n;
}

static const char *score_name(const struct settings *s, size_t k)
{
    return k < s->n_scores ? s->scores[k].name : s->ranking.scores.key[k - s->n_scores];
}

static const char *field_name(const struct score_file *f, size_t k)
{
    const struct settings *s = f->spec->settings;
    return f->spec->vectors ? s->tasks[f->first_task + k].name : score_name(s, k);
}

/* Whether the name is that of a column of the task's vector, from TASK_0 up to its width. */
static bool is_column_of(const char *name, const char *task, size_t width)
{
    size_t n = strlen(task);
    if (strncmp(name, task, n) != 0 || name[n] != '_') return false;
    size_t digits = strspn(name + n + 1, "0123456789");
    return digits && !name[n + 1 + digits] && strtoul(name + n + 1, NULL, 10) < width;
}

static bool is_score_column(const struct score_file *f, const char *name)
{
    const struct settings *s = f->spec->settings;
    for (size_t k = 0; k < n_scores(s); k++)
        if (!strcmp(name, score_name(s, k))) return true;
    if (!f->spec->vectors) return false;
    for (size_t k = 0; k < f->n_fields; k++)
        if (is_column_of(name, field_name(f, k), f->field_width)) return true;
    return false;
}

static bool is_among(const char *name, const char *const *names, size_t n)
{
    for (size_t i = 0; i < n; i++)
        if (!strcmp(name, names[i])) return true;
    return false;
}

enum status score_file_check_kept(const struct score_file_spec *spec, struct error *err)
{
    for (size_t i = 0; i < spec->n_keep; i++)
        if (is_among(spec->keep[i], spec->keep, i))
            return error_set(err, ST_USAGE, "--keep: column \"%s\" is given twice", spec->keep[i]);
    return ST_OK;
}

/* Names the output's columns. Scores always have their own names, so a kept column with such a name, usually the
 * label, is the one that gets a suffix. */
static enum status name_columns(struct score_file *f, struct error *err)
{
    const struct score_file_spec *spec = f->spec;
    const char **keep_as;
    f->table = (struct row_table){spec->form, .n_columns = spec->n_keep + f->n_fields};
    ARENA_ARRAY(&f->arena, keep_as, spec->n_keep + 1);
    ARENA_ARRAY(&f->arena, f->columns, f->table.n_columns);
    TRY(arena_status(&f->arena, "columns", err));
    f->table.columns = f->columns;
    for (size_t k = 0; k < f->n_fields; k++)
        f->columns[spec->n_keep + k] =
            (struct row_column){field_name(f, k), spec->vectors ? ROW_VECTOR : ROW_FLOAT, .width = f->field_width};
    for (size_t i = 0; i < spec->n_keep; i++) {
        const char *name = spec->keep[i];
        for (bool taken = is_score_column(f, name); taken;) {
            name = arena_printf(&f->arena, "%s_input", name);
            if (!name) return mem_error(err, "--keep", strlen(spec->keep[i]));
            taken = is_score_column(f, name) || is_among(name, spec->keep, spec->n_keep) || is_among(name, keep_as, i);
        }
        f->columns[i] = (struct row_column){keep_as[i] = name, .type = row_form_kept_type(&spec->form)};
    }
    return ST_OK;
}

/* ---- lines ---- */

struct score_lines *score_file_lines(struct score_file *f, size_t thread)
{
    assert(thread < f->n_threads);
    return &f->lines[thread];
}

size_t score_file_width(const struct score_file *f)
{
    return f->n_fields * f->field_width;
}

void score_lines_put_kept(struct score_lines *l, struct text text)
{
    row_encoder_text(&l->encoder, text);
}

void score_lines_put_values(struct score_lines *l, const float *values)
{
    const struct score_file *f = l->file;
    if (!values) values = f->no_values;
    for (size_t k = 0; k < f->n_fields; k++) row_encoder_floats(&l->encoder, values + k * f->field_width);
}

void score_lines_end_block(struct score_lines *l)
{
    row_encoder_end_block(&l->encoder);
}

/* ---- the file ---- */

static void write_bytes(struct score_file *f, struct text bytes)
{
    if (f->written == ST_OK) f->written = row_file_write(f->output, bytes, &f->write_error);
}

/* Makes all scoring processes agree on one status. Collective. */
static enum status agree(struct score_file *f, enum status mine, struct error *err)
{
    for (size_t i = 0; mine == ST_OK && i < f->n_threads; i++)
        if (f->lines[i].encoder.bytes.failed) mine = mem_error(err, "scores", f->lines[i].encoder.bytes.n);
    if (mine == ST_OK && f->written != ST_OK) {
        *err = f->write_error;
        mine = f->written;
    }
    return team_agree(f->team, mine, err);
}

static struct text bytes_of(const struct score_lines *l)
{
    return (struct text){l->encoder.bytes.text, l->encoder.bytes.n};
}

/* Moves all threads' output to the first thread, because each process sends the leader one message. */
static void join_threads(struct score_file *f)
{
    for (size_t i = 1; i < f->n_threads; i++) {
        const struct text more = bytes_of(&f->lines[i]);
        if (more.n) buffer_add(&f->lines->encoder.bytes, more.s, more.n);
    }
}

/* The other processes go on while the leader writes, and hear of a failure at the next call. */
enum status score_file_write(struct score_file *f, enum status mine, struct error *err)
{
    const struct team *team = f->team;
    if (!f->output) join_threads(f);
    TRY(agree(f, mine, err));
    if (!f->output) TRY(team->send(team->link, 0, bytes_of(f->lines), err));
    for (size_t i = 0; i < f->n_threads; i++) {
        if (f->output) write_bytes(f, bytes_of(&f->lines[i]));
        buffer_clear(&f->lines[i].encoder.bytes);
    }
    for (size_t member = 1; f->output && member < team_size(team); member++) {
        struct text bytes;
        TRY(team->receive(team->link, member, &bytes, err));
        write_bytes(f, bytes);
    }
    return ST_OK;
}

static void add_not_utf8(void *arg, void *state)
{
    const struct score_file *f = arg;
    for (size_t i = 0; i < f->n_threads; i++) *(bool *)state |= f->lines[i].encoder.not_utf8;
}

static enum status warn_not_utf8(struct score_file *f, struct error *err)
{
    bool not_utf8 = false;
    TRY(team_fold(f->team, &not_utf8, sizeof not_utf8, add_not_utf8, f, err));
    if (not_utf8 && f->output)
        log_line(LOG_WARN, "predict",
                 "some --keep values are not valid UTF-8, so their invalid bytes were "
                 "replaced by U+FFFD; csv and tsv output keep them unchanged");
    return ST_OK;
}

static enum status open_file(struct score_file *f, size_t n_threads, struct error *err)
{
    size_t width = score_file_width(f);
    ARENA_ARRAY(&f->arena, f->no_values, width);
    ARENA_ARRAY(&f->arena, f->lines, n_threads);
    TRY(arena_status(&f->arena, "scores", err));
    while (f->n_threads < n_threads)
        f->lines[f->n_threads++] = (struct score_lines){.file = f, .encoder.table = &f->table};
    TRY(name_columns(f, err));
    for (size_t i = 0; i < width; i++) f->no_values[i] = NAN;
    if (team_self(f->team) != 0) return ST_OK;
    return row_file_open(&f->table, &f->output, err);
}

enum status score_file_make(const struct score_file_spec *spec, const struct score_source *source, struct error *err)
{
    const struct model_vectors vectors = model_vectors(source->model);
    struct score_file f = {.spec = spec,
                           .team = source->team,
                           .n_fields = spec->vectors ? vectors.n_tasks : n_scores(spec->settings),
                           .field_width = spec->vectors ? vectors.width : 1,
                           .first_task = vectors.first_task};
    enum status st = team_agree(f.team, open_file(&f, source->n_threads, err), err);
    if (st == ST_OK) st = source->give_rows(source->arg, &f, err);
    if (st == ST_OK) st = agree(&f, ST_OK, err);
    if (st == ST_OK) st = warn_not_utf8(&f, err);
    if (f.output) st = row_file_close(f.output, st, err);
    for (size_t i = 0; i < f.n_threads; i++) row_encoder_close(&f.lines[i].encoder);
    arena_close(&f.arena);
    return st;
}
