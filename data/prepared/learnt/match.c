/* The entries are indexed by their heads, so a file is compared only with those that begin like it. */
#include "data/prepared/learnt/match.h"

#include <assert.h>

#include "common/base/hash.h"
#include "data/prepared/dataset_impl.h"
#include "data/prepared/identity/log_file.h"
#include "data/prepared/learnt/changed.h"
#include "data/raw/io/source_input.h"

struct matching {
    const struct learnt *record;
    const struct dataset *data;
    struct learnt_split split; /* of the data set */
    struct file_place *places;
    /* Each key has a list of links. Entry i has the link i + 1, and 0 ends a list. */
    struct key_set keys;
    uint32_t *first, *next;
    bool *has_other_sides; /* by split: a side table that it reads has changed */
    struct arena arena;
    /* It gets the entries that begin like the file, the newest first for each length of the head. */
    enum status (*compare)(struct matching *m, size_t file, const struct learnt_file *e,
                           struct error *err);
    struct buffer *spans;
    uint64_t best_rank; /* among the current file's entries */
    bool is_uncertain, is_strict;
    bool *is_whole; /* by file */
};

static enum status make_index(struct matching *m, struct error *err)
{
    size_t n = m->record->n_files;
    ARENA_ARRAY(&m->arena, m->first, n);
    ARENA_ARRAY(&m->arena, m->next, n + 1);
    ARENA_ARRAY(&m->arena, m->has_other_sides, m->record->n_splits);
    TRY(arena_status(&m->arena, "learnt files", err));
    for (size_t k = 0; k < m->record->n_splits; k++) {
        const struct learnt_split *then = &m->record->splits[k];
        m->has_other_sides[k] =
            then->sides && then->sides != learnt_hash_sides(m->data->spec.schema, then);
    }
    for (uint32_t link = 1; link <= n; link++) {
        const struct learnt_file *e = &m->record->files[link - 1];
        uint32_t key = key_set_add(&m->keys, e->head);
        if (key == SET_NONE) return mem_error(err, "learnt files", n * sizeof(uint64_t));
        m->next[link] = m->first[key];
        m->first[key] = link;
    }
    return ST_OK;
}

static uint32_t first_link(const struct matching *m, uint64_t key)
{
    uint32_t index = key_set_find(&m->keys, key);
    return index == SET_NONE ? 0 : m->first[index];
}

static bool validates_by_number(const struct learnt_split *s)
{
    return s->valid_fraction > 0 && !*s->valid_by;
}

/* Whether the data set has only rows that were validation rows in that training too. */
static bool was_held_out(const struct matching *m, const struct learnt_file *e,
                         struct file_place place)
{
    const struct learnt_split *then = &m->record->splits[e->split];
    const struct dataset_spec *spec = &m->data->spec;
    if (spec->use == USE_TRAIN) return false;
    if (spec->source != &spec->schema->settings->data.train) return false;
    if (!learnt_validate_alike(then, &m->split)) return false;
    if (m->has_other_sides[e->split] && !validates_by_number(then)) return false;
    return !validates_by_number(then) ||
           (e->number == place.split_number && e->end_row == place.n_rows);
}

/* Only the training's conditions can show that it has none of the rows. */
static void add_guess(struct matching *m, const struct learnt_file *e,
                      struct file_place place)
{
    const struct learnt_span span = {.file_row = place.number,
                                     .end = place.n_rows,
                                     .split = e->split,
                                     .is_guess = true};
    if (m->data->spec.one_pass || m->has_other_sides[e->split])
        m->is_uncertain = true;
    else
        pack(m->spans, &span, sizeof span);
}

static void add_span(struct matching *m, const struct learnt_file *e,
                     struct file_place place, bool is_same_size)
{
    bool is_all = e->is_whole && is_same_size;
    /* Rows have other numbers if another configuration finds other rows bad, or in one pass. */
    bool lacks_numbers = is_all && e->end_row != place.n_rows &&
                         validates_by_number(&m->record->splits[e->split]);
    bool lacks_end = !is_all && e->end_row == LEARNT_UNCOUNTED;
    bool lacks_split = m->data->spec.one_pass || m->has_other_sides[e->split];
    if (lacks_numbers || lacks_end || lacks_split) {
        add_guess(m, e, place);
        return;
    }
    const struct learnt_span span = {
        .file_row = place.number,
        .first = e->first_row,
        .end = is_all || e->end_row > place.n_rows ? place.n_rows : e->end_row,
        .number = e->number,
        .split = e->split,
        .is_earlier = e < m->record->files + m->record->n_earlier};
    pack(m->spans, &span, sizeof span);
}

static enum status find_span(struct matching *m, size_t file, const struct learnt_file *e,
                             struct error *err)
{
    const struct input_file *input = &m->data->inputs.files[file];
    if (was_held_out(m, e, m->places[file])) return ST_OK;
    bool continues;
    TRY(learnt_file_continues(e, input->path, input->guard.bytes, &continues, err));
    if (continues)
        add_span(m, e, m->places[file], input->guard.bytes == e->bytes);
    else if ((e->text_bytes ? e->text_bytes : e->bytes) >= LEARNT_HEAD_BYTES)
        add_guess(m, e, m->places[file]); /* the file has been edited or shortened */
    return ST_OK;
}

static bool is_reliable(const struct matching *m, const struct learnt_file *e,
                        const struct input_file *f)
{
    const int64_t written = m->record->written_ns;
    const bool is_hashed = e->hash && e->bytes <= LOG_FILE_HASHED_BYTES;
    if (e->is_void) return false;
    if (!written || is_hashed) return true;
    if (m->record->needs_stamps) return e->stamp == learnt_stamp(f->path, &f->guard);
    return f->guard.modified_ns <= written && f->guard.changed_ns <= written;
}

static enum status match_file(struct matching *m, size_t file, struct error *err)
{
    const struct inputs *in = &m->data->inputs;
    uint64_t heads[LOG_FILE_HEADS];
    size_t n_heads;
    if (!in->files[file].guard.bytes || !m->places[file].n_rows) return ST_OK;
    TRY(dataset_check_stop(&m->data->spec, err));
    if (file + SOURCE_FILES_AHEAD < in->n_files)
        source_expect(in->files[file + SOURCE_FILES_AHEAD].path, 0, SOURCE_PEEK);
    TRY(log_file_heads(in->files[file].path, heads, &n_heads, err));
    m->best_rank = 0;
    for (size_t i = 0; i < n_heads; i++)
        for (uint32_t link = first_link(m, heads[i]); link; link = m->next[link]) {
            const struct learnt_file *e = &m->record->files[link - 1];
            if (m->is_strict && !is_reliable(m, e, &in->files[file])) continue;
            if (m->record->splits[e->split].command == m->split.command)
                TRY(m->compare(m, file, e, err));
        }
    return ST_OK;
}

/* The caller frees m->places. */
static enum status match_files(struct matching *m, struct error *err)
{
    const struct dataset *d = m->data;
    if (!m->record->n_files) return ST_OK;
    m->split = learnt_split_of(d->spec.schema->settings, d->spec.source);
    enum status st = make_index(m, err);
    if (st == ST_OK) st = learnt_place_files(d, &m->places, err);
    for (size_t i = 0; st == ST_OK && i < d->inputs.n_files; i++)
        st = match_file(m, i, err);
    key_set_close(&m->keys);
    arena_close(&m->arena);
    return st;
}

enum status learnt_match(const struct learnt *l, const struct dataset *d, bool is_strict,
                         struct buffer *out, bool *is_uncertain, struct error *err)
{
    struct matching m = {.record = l,
                         .data = d,
                         .compare = find_span,
                         .spans = out,
                         .is_strict = is_strict};
    enum status st = match_files(&m, err);
    *is_uncertain |= m.is_uncertain;
    mem_free(m.places);
    return st == ST_OK ? packed_status(out, "learnt files", err) : st;
}

static enum status find_whole(struct matching *m, size_t file,
                              const struct learnt_file *e, struct error *err)
{
    const struct input_file *input = &m->data->inputs.files[file];
    const struct learnt_split *then = &m->record->splits[e->split];
    if (m->is_whole[file] || !e->is_whole || e->bytes != input->guard.bytes) return ST_OK;
    if (m->has_other_sides[e->split] || strcmp(then->where, m->split.where) != 0)
        return ST_OK;
    if (!learnt_validate_alike(then, &m->split)) return ST_OK;
    return learnt_file_continues(e, input->path, e->bytes, &m->is_whole[file], err);
}

enum status learnt_match_whole(const struct learnt *l, const struct dataset *d,
                               struct buffer *out, struct error *err)
{
    struct matching m = {
        .record = l, .data = d, .compare = find_whole, .is_strict = true};
    const size_t bytes = d->inputs.n_files * sizeof *m.is_whole;
    m.is_whole = pack_space(out, bytes);
    if (!m.is_whole) return mem_error(err, "learnt files", bytes);
    memset(m.is_whole, 0, bytes);
    enum status st = match_files(&m, err);
    mem_free(m.places);
    return st;
}

/* ---- the validation split ---- */

/* The newest entry decides. But a resume must find the file's own entry, also among equal files. */
static enum status find_number(struct matching *m, size_t file,
                               const struct learnt_file *e, struct error *err)
{
    const struct input_file *input = &m->data->inputs.files[file];
    struct file_place *place = &m->places[file];
    uint64_t rank = (uint64_t)(e - m->record->files) + 1;
    if (rank > m->record->n_earlier && e->bytes == input->guard.bytes)
        rank += m->record->n_files * (e->number == place->number ? 2 : 1);
    if (rank < m->best_rank || e->end_row == LEARNT_UNCOUNTED) return ST_OK;
    if (!learnt_validate_alike(&m->record->splits[e->split], &m->split)) return ST_OK;
    bool continues;
    TRY(learnt_file_continues(e, input->path, input->guard.bytes, &continues, err));
    if (!continues) return ST_OK;
    m->best_rank = rank;
    place->split_number = e->number;
    return ST_OK;
}

static enum status pack_starts(const struct learnt *l, const struct dataset *d,
                               struct buffer *out, struct error *err)
{
    struct matching m = {.record = l, .data = d, .compare = find_number};
    enum status st = match_files(&m, err);
    for (size_t i = 0; m.places && i < d->inputs.n_files; i++) {
        const struct split_start start = {m.places[i].number, m.places[i].split_number};
        if (m.places[i].n_rows && (out->n || start.row != start.number))
            pack(out, &start, sizeof start);
    }
    mem_free(m.places);
    return st;
}

enum status learnt_keep_split(const struct learnt *l, struct dataset *d,
                              struct error *err)
{
    const struct learnt_split split =
        learnt_split_of(d->spec.schema->settings, d->spec.source);
    const struct team *team = d->spec.team;
    struct row_overrides *o = &d->overrides;
    struct buffer starts = {0};
    if (d->spec.one_pass || !validates_by_number(&split)) return ST_OK;
    assert(!o->starts && !o->excluded);
    enum status st =
        team_agree(team, team_self(team) ? ST_OK : pack_starts(l, d, &starts, err), err);
    if (st == ST_OK) st = team_tell(team, &starts, err);
    o->starts = (void *)starts.text;
    if (st != ST_OK || !starts.n) return st;
    o->n_starts = starts.n / sizeof *o->starts;
    o->hash = hash_bytes(starts.text, starts.n, 0);
    TRY(dataset_select(d, err));
    if (dataset_rows(d)) return ST_OK;
    error_set(err, ST_DATA,
              "data.valid: the earlier run's split of these files leaves no row to %s",
              d->spec.use == USE_TRAIN ? "train on" : "validate on");
    return error_hint(err, ST_DATA, "add files, or set data.valid=null");
}

enum status learnt_drop_split(struct dataset *train, struct error *err)
{
    assert(train->spec.use == USE_TRAIN && !train->spec.one_pass);
    mem_free(train->overrides.excluded);
    mem_free(train->overrides.starts);
    train->overrides = (struct row_overrides){.is_unsplit = true, .hash = 1};
    return dataset_select(train, err);
}
