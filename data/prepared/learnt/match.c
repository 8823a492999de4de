#include "data/prepared/learnt/match.h"

#include <assert.h>

#include "common/base/hash.h"
#include "data/prepared/dataset_impl.h"
#include "data/prepared/learnt/changed.h"
#include "data/prepared/learnt/file_classes.h"
#include "data/raw/io/source_input.h"

struct matching {
    const struct learnt *record;
    const struct dataset *data;
    struct learnt_split split; /* the data set's own `where` and validation split */
    struct file_place *places;
    struct file_index index;
    bool *has_other_sides; /* for each earlier training's row filters: a side table that they read has changed */
    struct arena arena;
    /* A callback for each learnt file `e` that matches the data set's file number `file`. `relation` says whether
     * that file equals `e`, has grown from it, or only resembles it. */
    void (*compare)(struct matching *m, size_t file, const struct learnt_file *e, enum file_relation relation);
    struct buffer *spans;
    uint64_t best_rank; /* in find_number(): the priority of the best recorded match so far for the current file */
    bool is_uncertain, is_strict;
    bool *is_whole; /* for each file: an earlier training has read the whole of this very file */
    bool *is_kept;  /* [record->n_files] */
};

static enum status compare_sides(struct matching *m, struct error *err)
{
    ARENA_ARRAY(&m->arena, m->has_other_sides, m->record->n_splits);
    TRY(arena_status(&m->arena, "learnt files", err));
    for (size_t k = 0; k < m->record->n_splits; k++) {
        const struct learnt_split *then = &m->record->splits[k];
        m->has_other_sides[k] = then->sides && then->sides != learnt_hash_sides(m->data->spec.schema, then);
    }
    return ST_OK;
}

static bool validates_by_number(const struct learnt_split *s)
{
    return s->valid_fraction > 0 && !*s->valid_by;
}

/* Whether the model has learnt none of the rows that the data set takes from this file. That holds if the data set
 * takes only the file's validation rows, and the training recorded in `e` held out the very same rows. */
static bool was_held_out(const struct matching *m, const struct learnt_file *e, struct file_place place)
{
    const struct learnt_split *then = &m->record->splits[e->split];
    const struct dataset_spec *spec = &m->data->spec;
    if (spec->use == USE_TRAIN) return false;
    if (spec->source != &spec->schema->settings->data.train) return false;
    if (!learnt_validate_alike(then, &m->split)) return false;
    if (m->has_other_sides[e->split] && !validates_by_number(then)) return false;
    return !validates_by_number(then) || (e->number == place.split_number && e->end_row == place.n_rows);
}

/* Records a match for which it is unknown which rows of the file the training has read. All are taken as possibly
 * learnt, except those that the training's row filters reject. If the filters cannot be applied, the whole result is
 * marked uncertain. */
static void add_guess(struct matching *m, const struct learnt_file *e, struct file_place place)
{
    const struct learnt_span span = {
        .file_row = place.number, .end = place.n_rows, .split = e->split, .is_guess = true};
    if (m->data->spec.one_pass || m->has_other_sides[e->split])
        m->is_uncertain = true;
    else
        pack(m->spans, &span, sizeof span);
}

static void add_span(struct matching *m, const struct learnt_file *e, struct file_place place, bool is_same_size)
{
    bool is_all = e->is_whole && is_same_size;
    /* A random validation split picks rows by their numbers. The earlier training may have counted another number of
     * rows in this file, if it skipped other rows as bad or used data.one_pass. Its numbering, and so its validation
     * rows, are then unknown. */
    bool lacks_numbers = is_all && e->end_row != place.n_rows && validates_by_number(&m->record->splits[e->split]);
    bool lacks_end = !is_all && e->end_row == LEARNT_UNCOUNTED;
    bool lacks_split = m->data->spec.one_pass || m->has_other_sides[e->split];
    if (lacks_numbers || lacks_end || lacks_split) {
        add_guess(m, e, place);
        return;
    }
    const struct learnt_span span = {.file_row = place.number,
                                     .first = e->first_row,
                                     .end = is_all || e->end_row > place.n_rows ? place.n_rows : e->end_row,
                                     .number = e->number,
                                     .split = e->split,
                                     .is_earlier = e < m->record->files + m->record->n_earlier};
    pack(m->spans, &span, sizeof span);
}

static void find_span(struct matching *m, size_t file, const struct learnt_file *e, enum file_relation relation)
{
    if (was_held_out(m, e, m->places[file])) return;
    if (relation >= FILE_GROWN)
        add_span(m, e, m->places[file], relation == FILE_SAME);
    else if ((e->text_bytes ? e->text_bytes : e->bytes) >= LEARNT_HEAD_BYTES)
        add_guess(m, e, m->places[file]);
}

static enum status match_file(struct matching *m, size_t file, struct error *err)
{
    const struct inputs *in = &m->data->inputs;
    const struct input_file *f = &in->files[file];
    if (!f->guard.bytes || !m->places[file].n_rows) return ST_OK;
    TRY(dataset_check_stop(&m->data->spec, err));
    if (file + SOURCE_FILES_AHEAD < in->n_files) source_expect(f[SOURCE_FILES_AHEAD].path, 0, SOURCE_PEEK);
    TRY(file_index_find(&m->index, f->path, &f->guard, &m->arena, err));
    m->best_rank = 0;
    for (size_t i = 0; i < m->index.n_matches; i++) {
        const struct file_match match = m->index.matches[i];
        const struct learnt_file *e = &m->record->files[match.entry];
        if (m->is_strict && (e->is_void || (m->record->needs_stamps && !match.is_proven))) continue;
        if (m->record->splits[e->split].command == m->split.command) m->compare(m, file, e, match.relation);
    }
    return ST_OK;
}

/* Compares each file of the data set with the list of learnt files. The caller frees m->places. */
static enum status match_files(struct matching *m, struct error *err)
{
    const struct dataset *d = m->data;
    if (!m->record->n_files) return ST_OK;
    m->split = learnt_split_of(d->spec.schema->settings, d->spec.source);
    m->index = (struct file_index){.entries = m->record->files, .n = m->record->n_files};
    enum status st = compare_sides(m, err);
    if (st == ST_OK) st = learnt_place_files(d, &m->places, err);
    for (size_t i = 0; st == ST_OK && i < d->inputs.n_files; i++) st = match_file(m, i, err);
    key_set_close(&m->index.keys);
    arena_close(&m->arena);
    return st;
}

enum status learnt_match(const struct learnt *l, const struct dataset *d, bool is_strict, struct buffer *out,
                         bool *is_uncertain, struct error *err)
{
    struct matching m = {.record = l, .data = d, .compare = find_span, .spans = out, .is_strict = is_strict};
    enum status st = match_files(&m, err);
    *is_uncertain |= m.is_uncertain;
    mem_free(m.places);
    return st == ST_OK ? packed_status(out, "learnt files", err) : st;
}

static void find_whole(struct matching *m, size_t file, const struct learnt_file *e, enum file_relation relation)
{
    const struct learnt_split *then = &m->record->splits[e->split];
    m->is_whole[file] |= relation == FILE_SAME && e->is_whole && !m->has_other_sides[e->split] &&
                         !strcmp(then->where, m->split.where) && learnt_validate_alike(then, &m->split);
}

enum status learnt_match_whole(const struct learnt *l, const struct dataset *d, struct buffer *out, struct error *err)
{
    struct matching m = {.record = l, .data = d, .compare = find_whole, .is_strict = true};
    const size_t bytes = d->inputs.n_files * sizeof *m.is_whole;
    m.is_whole = pack_space(out, bytes);
    if (!m.is_whole) return mem_error(err, "learnt files", bytes);
    memset(m.is_whole, 0, bytes);
    enum status st = match_files(&m, err);
    mem_free(m.places);
    return st;
}

static void find_kept(struct matching *m, UNUSED size_t file, const struct learnt_file *e, enum file_relation relation)
{
    m->is_kept[e - m->record->files] |= relation >= FILE_GROWN;
}

enum status learnt_match_all(const struct learnt *l, const struct dataset *d, bool *out, struct error *err)
{
    *out = l->n_files && !l->is_incomplete;
    if (!*out) return ST_OK;
    struct matching m = {.record = l, .data = d, .compare = find_kept, .is_kept = mem_zeroed(l->n_files, sizeof(bool))};
    if (!m.is_kept) return mem_error(err, "learnt files", l->n_files);
    enum status st = match_files(&m, err);
    for (size_t i = 0; i < l->n_files; i++) *out &= m.is_kept[i] || l->files[i].first_row == l->files[i].end_row;
    mem_free(m.places);
    mem_free(m.is_kept);
    return st;
}

/* ---- the validation split ---- */

/* Gives a file's first row the number that it had in an earlier training, so that data.valid.fraction holds out the
 * same rows. It is called for each recorded file `e` that matches, and the newest record wins. But on a resume, the
 * run's own record of this very file wins, even over its records of identical copies. */
static void find_number(struct matching *m, size_t file, const struct learnt_file *e, enum file_relation relation)
{
    struct file_place *place = &m->places[file];
    uint64_t rank = (uint64_t)(e - m->record->files) + 1;
    if (rank > m->record->n_earlier && relation == FILE_SAME)
        rank += m->record->n_files * (e->number == place->number ? 2 : 1);
    if (relation < FILE_GROWN || rank < m->best_rank || e->end_row == LEARNT_UNCOUNTED ||
        !learnt_validate_alike(&m->record->splits[e->split], &m->split))
        return;
    m->best_rank = rank;
    place->split_number = e->number;
}

static enum status pack_starts(const struct learnt *l, const struct dataset *d, struct buffer *out, struct error *err)
{
    struct matching m = {.record = l, .data = d, .compare = find_number};
    enum status st = match_files(&m, err);
    for (size_t i = 0; m.places && i < d->inputs.n_files; i++) {
        const struct split_start start = {m.places[i].number, m.places[i].split_number};
        if (m.places[i].n_rows && (out->n || start.row != start.number)) pack(out, &start, sizeof start);
    }
    mem_free(m.places);
    return st;
}

enum status learnt_keep_split(const struct learnt *l, struct dataset *d, struct error *err)
{
    const struct learnt_split split = learnt_split_of(d->spec.schema->settings, d->spec.source);
    const struct team *team = d->spec.team;
    struct row_overrides *o = &d->overrides;
    struct buffer starts = {0};
    if (d->spec.one_pass || !validates_by_number(&split)) return ST_OK;
    assert(!o->starts && !o->excluded);
    enum status st = team_agree(team, team_self(team) ? ST_OK : pack_starts(l, d, &starts, err), err);
    if (st == ST_OK) st = team_tell(team, &starts, err);
    o->starts = (void *)starts.text;
    if (st != ST_OK || !starts.n) return st;
    o->n_starts = starts.n / sizeof *o->starts;
    o->hash = hash_bytes(starts.text, starts.n, 0);
    TRY(dataset_select(d, err));
    if (dataset_rows(d)) return ST_OK;
    error_set(err, ST_DATA, "data.valid: the earlier run's split of these files leaves no row to %s",
              d->spec.use == USE_TRAIN ? "train on" : "validate on");
    return error_hint(err, ST_DATA, "add files, or set data.valid=null");
}

enum status learnt_drop_split(struct dataset *train, struct error *err)
{
    assert(train->spec.use == USE_TRAIN && !train->spec.one_pass);
    struct row_overrides *o = &train->overrides;
    mem_free(o->excluded);
    mem_free(o->starts);
    *o = (struct row_overrides){.is_unsplit = true, .hash = 1, .tested = o->tested, .tested_hash = o->tested_hash};
    return dataset_select(train, err);
}
