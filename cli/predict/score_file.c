#include "cli/predict/score_file.h"

#include <assert.h>
#include <math.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/log.h"
#include "common/store/output.h"

struct score_lines {
    _Alignas(64) const struct score_file *file;
    struct score_text text;
    size_t n_kept; /* of the current row, so far */
};

struct score_file {
    const struct score_file_spec *spec;
    const struct team *team;
    size_t n_fields, field_width; /* a field is a score, or a task's vector */
    size_t first_task;            /* of the vectors */
    const char **keep_as;         /* the names of the kept columns in the file */
    float *no_values;             /* [width] NaN */
    struct score_lines *lines;    /* [n_threads] */
    size_t n_threads;
    struct arena arena;
    struct output *output; /* only the leader has one */
    enum status written;   /* the first failure of its writes */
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

/* TASK_0 up to its vector's width. */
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

/* Scores always have their own names, so a kept column with such a name, usually the label, is
 * the one that gets a suffix. */
static enum status name_kept(struct score_file *f, struct error *err)
{
    const struct score_file_spec *spec = f->spec;
    for (size_t i = 0; i < spec->n_keep; i++) {
        const char *name = spec->keep[i];
        for (bool taken = is_score_column(f, name); taken;) {
            name = arena_printf(&f->arena, "%s_input", name);
            if (!name) return mem_error(err, "--keep", strlen(spec->keep[i]));
            taken =
                is_score_column(f, name) || is_among(name, spec->keep, spec->n_keep) || is_among(name, f->keep_as, i);
        }
        f->keep_as[i] = name;
    }
    return ST_OK;
}

/* ---- lines ---- */

struct score_lines *score_file_lines(struct score_file *f, size_t thread)
{
    assert(thread < f->n_threads);
    return &f->lines[thread];
}

void score_lines_put_header(struct score_lines *l)
{
    const struct score_file *f = l->file;
    for (size_t i = 0; i < f->spec->n_keep; i++) score_text_name(&l->text, f->keep_as[i]);
    for (size_t k = 0; k < f->n_fields; k++) {
        if (f->spec->vectors)
            score_text_vector_name(&l->text, field_name(f, k), f->field_width);
        else
            score_text_name(&l->text, field_name(f, k));
    }
    score_text_end(&l->text);
}

size_t score_file_width(const struct score_file *f)
{
    return f->n_fields * f->field_width;
}

void score_lines_put_kept(struct score_lines *l, struct text text)
{
    const struct score_file *f = l->file;
    assert(l->n_kept < f->spec->n_keep);
    score_text_field(&l->text, f->keep_as[l->n_kept++], text);
}

void score_lines_put_values(struct score_lines *l, const float *values)
{
    const struct score_file *f = l->file;
    assert(l->n_kept == f->spec->n_keep);
    if (!values) values = f->no_values;
    for (size_t k = 0; k < f->n_fields; k++, values += f->field_width) {
        if (f->spec->vectors)
            score_text_vector(&l->text, field_name(f, k), values, f->field_width);
        else
            score_text_value(&l->text, field_name(f, k), *values);
    }
    score_text_end(&l->text);
    l->n_kept = 0;
}

void score_lines_end_block(struct score_lines *l)
{
    score_text_flush(&l->text);
}

/* ---- the file ---- */

static void write_bytes(struct score_file *f, struct text bytes)
{
    if (f->written != ST_OK || !bytes.n) return;
    fwrite(bytes.s, 1, bytes.n, output_stream(f->output));
    f->written = output_status(f->output, &f->write_error);
}

/* Collective. */
static enum status agree(struct score_file *f, enum status mine, struct error *err)
{
    for (size_t i = 0; mine == ST_OK && i < f->n_threads; i++)
        if (f->lines[i].text.bytes.failed) mine = mem_error(err, "scores", f->lines[i].text.bytes.n);
    if (mine == ST_OK && f->written != ST_OK) {
        *err = f->write_error;
        mine = f->written;
    }
    return team_agree(f->team, mine, err);
}

static struct text bytes_of(const struct score_lines *l)
{
    return (struct text){l->text.bytes.text, l->text.bytes.n};
}

/* A member sends one message, so the first thread gets the bytes of all. */
static void join_threads(struct score_file *f)
{
    for (size_t i = 1; i < f->n_threads; i++) {
        const struct text more = bytes_of(&f->lines[i]);
        if (more.n) buffer_add(&f->lines->text.bytes, more.s, more.n);
    }
}

/* The other members go on while the leader writes, and hear of a failure the next time. */
enum status score_file_write(struct score_file *f, enum status mine, struct error *err)
{
    const struct team *team = f->team;
    if (!f->output) join_threads(f);
    TRY(agree(f, mine, err));
    if (!f->output) TRY(team->send(team->link, 0, bytes_of(f->lines), err));
    for (size_t i = 0; i < f->n_threads; i++) {
        if (f->output) write_bytes(f, bytes_of(&f->lines[i]));
        buffer_clear(&f->lines[i].text.bytes);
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
    for (size_t i = 0; i < f->n_threads; i++) *(bool *)state |= f->lines[i].text.not_utf8;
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
    const struct score_text empty = score_text_for(f->spec->path, f->spec->format, f->spec->quoting);
    size_t width = score_file_width(f);
    ARENA_ARRAY(&f->arena, f->no_values, width);
    ARENA_ARRAY(&f->arena, f->keep_as, f->spec->n_keep + 1);
    ARENA_ARRAY(&f->arena, f->lines, n_threads);
    TRY(arena_status(&f->arena, "scores", err));
    while (f->n_threads < n_threads) f->lines[f->n_threads++] = (struct score_lines){.file = f, .text = empty};
    TRY(name_kept(f, err));
    for (size_t i = 0; i < width; i++) f->no_values[i] = NAN;
    if (team_self(f->team) != 0) return ST_OK;
    return output_open(f->spec->path, &f->output, err);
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
    if (f.output) st = output_close(f.output, st, err);
    for (size_t i = 0; i < f.n_threads; i++) score_text_close(&f.lines[i].text);
    arena_close(&f.arena);
    return st;
}
