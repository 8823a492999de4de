#include "cli/job/new_data.h"

#include <string.h>

#include "cli/job/inherit.h"
#include "cli/job/own_files.h"
#include "cli/job/run_files.h"
#include "common/config/load/open_keys.h"
#include "common/config/load/retrieval_defaults.h"
#include "data/feature/column_kinds.h"
#include "data/prepared/dataset_impl.h"
#include "data/prepared/identity/copied_files.h"
#include "data/prepared/identity/eval_copies.h"
#include "data/prepared/learnt/file_classes.h"
#include "data/prepared/rows/report.h"
#include "data/raw/ambiguous_rows.h"
#include "data/raw/bad_row_paths.h"
#include "data/raw/raw_spelling.h"

/* ---- the decimal sign ---- */

/* Returns the sign that the file of this bad row proves, if that is one of the source's. */
static enum decimal_sign sign_in_source(const struct source_cfg *source, const char *row)
{
    const bool is_joined = strstr(row, BAD_ROW_JOINED_FROM) != NULL;
    enum decimal_sign sign = DECIMAL_OPEN;
    const char **files = NULL;
    size_t n = 0;
    if (!source->files.n || raw_expand(source, &files, &n, NULL) != ST_OK) return sign;
    for (size_t i = 0; i < n && sign == DECIMAL_OPEN; i++)
        if ((is_joined ? bad_row_is_joined_from : bad_row_is_in)(row, files[i]))
            sign = raw_spelling_proven_sign(source, files[i]);
    mem_free(files);
    return sign;
}

static enum decimal_sign proven_sign(const struct data_cfg *data, const char *row)
{
    enum decimal_sign sign = sign_in_source(&data->train, row);
    if (sign == DECIMAL_OPEN) sign = sign_in_source(&data->valid.source, row);
    if (sign == DECIMAL_OPEN) sign = sign_in_source(&data->eval, row);
    for (size_t j = 0; j < data->n_joins && sign == DECIMAL_OPEN; j++)
        sign = sign_in_source(&data->joins[j].source, row);
    return sign;
}

static enum status set_sign(struct settings *s, enum decimal_sign sign, struct error *err)
{
    const char *name = sign == DECIMAL_COMMA ? "comma" : "point";
    log_line(LOG_INFO, "config", "the rows have decimal %ss, so a new model gets data.decimal: %s", name, name);
    TRY(open_keys_note_decimal(s, sign, err));
    return settings_inherit(s, NULL, INHERIT_RUN, err);
}

/* Opens the data of a new model without skipping a row for its thousands separator. */
static enum status open_unambiguous(struct job *j, struct run_start *start, new_data_open_fn *open, struct error *err)
{
    struct settings *s = j->settings;
    const enum status st = open(j, start, SESSION_UNAMBIGUOUS, err);
    if (st != ST_DATA) return st;
    /* A pretraining and its run must read alike, so neither may choose a sign by itself. */
    const bool may_choose = !start->is_pretraining && !s->pretrain.settings && open_keys_has_decimal(s);
    const enum decimal_sign sign =
        j->leader && may_choose && bad_row_is_ambiguous(err->text) ? proven_sign(&s->data, err->text) : DECIMAL_OPEN;
    bool is_proven = sign != DECIMAL_OPEN;
    TRY(job_tell_flag(j, &is_proven, err));
    if (!is_proven) return st;
    session_close(j->session);
    j->session = NULL;
    TRY(job_agree(j, j->leader ? set_sign(s, sign, err) : ST_OK, "the configuration", err));
    TRY(inherit_share(j, NULL, err));
    return open(j, start, SESSION_UNAMBIGUOUS, err);
}

/* ---- words in columns of ids and numbers ---- */

static enum status find_id_numbers(const struct session *s, bool *out, struct arena *arena, struct error *err)
{
    const struct raw_columns columns = schema_columns(s->schema);
    struct column_kind *kinds;
    ARENA_ARRAY(arena, kinds, columns.n + 1);
    TRY(arena_status(arena, "columns", err));
    TRY(column_kinds(&s->spec.settings->data.train, columns.names, columns.n, kinds, err));
    for (size_t i = 0; i < columns.n; i++) *out |= kinds[i].id && kinds[i].number;
    return ST_OK;
}

/* Counts the unchanged training files that now give another number of rows than the record has. */
static enum status compare_rows(const struct session *s, const struct learnt *l, size_t *out, struct arena *arena,
                                struct error *err)
{
    const char **paths = NULL;
    struct file_place *places = NULL;
    struct file_classes c;
    const size_t n = s->train->inputs.n_files;
    ARENA_ARRAY(arena, paths, n + 1);
    TRY(arena_status(arena, "files", err));
    for (size_t i = 0; i < n; i++) paths[i] = s->train->inputs.files[i].path;
    enum status st = learnt_place_files(s->train, &places, err);
    if (st == ST_OK) st = file_classes_make((struct file_index){l->files, .n = l->n_files}, paths, n, arena, &c, err);
    for (size_t i = 0; st == ST_OK && i < n; i++) {
        if (c.files[i].match.relation != FILE_SAME || places[i].n_rows == LEARNT_UNCOUNTED) continue;
        const struct learnt_file *then = &l->files[c.files[i].match.entry];
        *out += then->is_whole && then->end_row != LEARNT_UNCOUNTED && then->end_row != places[i].n_rows;
    }
    mem_free(places);
    return st == ST_NOMEM ? st : ST_OK;
}

/* Gives the leader the number of files whose rows such words may have shifted since the source has learnt them. */
static enum status count_shifted(struct job *j, struct ckpt *source, size_t *out, struct error *err)
{
    struct arena arena = {0};
    struct learnt *l = NULL;
    bool has_id_numbers = false;
    *out = 0;
    enum status st = j->leader && source ? find_id_numbers(j->session, &has_id_numbers, &arena, err) : ST_OK;
    if (st == ST_OK && has_id_numbers) st = learnt_create(&l, err);
    if (st == ST_OK && l) st = learnt_read(l, source, LEARNT_ARRAY, err);
    if (st == ST_OK && l && l->n_files) st = compare_rows(j->session, l, out, &arena, err);
    learnt_destroy(l);
    arena_close(&arena);
    return job_agree(j, st, "opening the checkpoint", err);
}

/* Opens the data again with such words as bad rows, if the source of a hot start has skipped them in files that come
 * again. Its record of learnt rows would not fit otherwise. */
static enum status keep_source_rows(struct job *j, struct run_start *start, new_data_open_fn *open, struct error *err)
{
    size_t before, after;
    if (!j->settings->hot_start.from) return ST_OK;
    TRY(count_shifted(j, start->hot.ckpt, &before, err));
    bool refuses = before > 0;
    TRY(job_tell_flag(j, &refuses, err));
    if (!refuses) return ST_OK;
    const enum status st = open(j, start, SESSION_REFUSES_ID_WORDS, err);
    if (st != ST_OK && st != ST_DATA) return st;
    after = before;
    if (st == ST_OK) TRY(count_shifted(j, start->hot.ckpt, &after, err));
    refuses = after < before;
    TRY(job_tell_flag(j, &refuses, err));
    if (refuses) return ST_OK;
    *err = (struct error){0};
    return open(j, start, 0, err);
}

/* ---- copies ---- */

enum status new_data_skip_eval_copies(struct job *j, const struct run_start *start, const struct source_cfg *source,
                                      struct error *err)
{
    const struct eval_copies_spec spec = {j->settings, source, .warns = true};
    if (start->skips_test_files || !eval_copies_has_own_files(j->settings, source)) return ST_OK;
    TRY(job_agree(j, j->leader ? eval_copies_leave_out(&spec, NULL, err) : ST_OK, "listing the files", err));
    return own_files_share(j, err);
}

static enum status leave_out_copies(const struct job *j, bool *has_any, struct error *err)
{
    struct copied_files copies;
    enum status st = copied_files_of(j->session->train, &copies, err);
    if (st == ST_OK) st = copied_files_leave_out(j->settings, &copies, err);
    if (st == ST_OK) copied_files_warn(settings_train_key(j->settings), &copies);
    *has_any = copies.n > 0;
    mem_free(copies.v);
    return st;
}

static enum status open_without_copies(struct job *j, struct run_start *start, new_data_open_fn *open,
                                       struct error *err)
{
    const struct settings *s = j->settings;
    const bool is_new_model = !s->hot_start.from || s->pretrain.settings;
    bool has_copies = false;
    TRY(new_data_skip_eval_copies(j, start, &s->data.valid.source, err));
    TRY(is_new_model ? open_unambiguous(j, start, open, err) : open(j, start, 0, err));
    TRY(job_agree(j, j->leader ? leave_out_copies(j, &has_copies, err) : ST_OK, "listing the files", err));
    TRY(job_tell_flag(j, &has_copies, err));
    if (!has_copies) return ST_OK;
    TRY(own_files_share(j, err));
    return open(j, start, is_new_model ? SESSION_UNAMBIGUOUS : 0, err);
}

enum status new_data_open(struct job *j, struct run_start *start, new_data_open_fn *open, struct error *err)
{
    /* The first training of data.holdout has the files and the decimal sign of its run. */
    TRY(start->run ? open(j, start, 0, err) : open_without_copies(j, start, open, err));
    return keep_source_rows(j, start, open, err);
}

enum status new_data_keep_rows(struct job *j, struct run_start *start, new_data_open_fn *open, struct error *err)
{
    uint64_t rows = 0;
    if (!start->resume) return ST_OK;
    TRY(job_agree(j, j->leader ? run_files_recorded_rows(start->ckpt, &rows, err) : ST_OK, "opening the checkpoint",
                  err));
    bool has_more = rows && rows < dataset_report(j->session->train)->summary.rows;
    TRY(job_tell_flag(j, &has_more, err));
    return has_more ? open(j, start, SESSION_REFUSES_ID_WORDS, err) : ST_OK;
}
