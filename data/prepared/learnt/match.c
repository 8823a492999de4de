/* The entries are indexed by their heads, so a file is compared only with those that begin like it. */
#include "data/prepared/learnt/match.h"

#include "data/prepared/dataset_impl.h"
#include "data/prepared/follow/log_file.h"
#include "data/raw/io/source_input.h"

struct matching {
    const struct learnt *record;
    const struct dataset *data;
    struct learnt_split split; /* of the data set */
    struct file_place *places;
    struct key_set heads;
    uint32_t *first,
        *next; /* a list of entries for each head; index + 1, and 0 at its end */
    struct buffer *spans;
    bool is_uncertain;
};

static enum status index_heads(struct matching *m, struct error *err)
{
    size_t n = m->record->n_files;
    m->first = mem_zeroed(2 * n, sizeof *m->first);
    if (!m->first) return mem_error(err, "learnt files", 2 * n * sizeof *m->first);
    m->next = m->first + n;
    for (uint32_t i = 0; i < n; i++) {
        uint32_t head = key_set_add(&m->heads, m->record->files[i].head);
        if (head == SET_NONE) return mem_error(err, "learnt files", n * sizeof(uint64_t));
        m->next[i] = m->first[head];
        m->first[head] = i + 1;
    }
    return ST_OK;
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
    if (spec->source != &spec->schema->settings->data.train) return false;
    if (!learnt_validate_alike(then, &m->split)) return false;
    return !validates_by_number(then) ||
           (e->number == place.number && e->end_row == place.n_rows);
}

static void add_span(struct matching *m, const struct learnt_file *e,
                     struct file_place place, bool is_same_size)
{
    bool is_all = e->is_whole && is_same_size;
    /* Rows have other numbers if another configuration finds other rows bad, or in one pass. */
    bool lacks_numbers = is_all && e->end_row != place.n_rows &&
                         validates_by_number(&m->record->splits[e->split]);
    bool lacks_end = !is_all && e->end_row == LEARNT_UNCOUNTED;
    if (lacks_numbers || lacks_end || m->data->spec.one_pass) {
        m->is_uncertain = true;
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

static enum status compare(struct matching *m, size_t file, const struct learnt_file *e,
                           struct error *err)
{
    const struct input_file *input = &m->data->inputs.files[file];
    const struct log_file now = {.path = input->path, .bytes = input->guard.bytes};
    const struct log_file then = {.bytes = e->bytes,
                                  .hash = e->hash,
                                  .text_bytes = e->text_bytes,
                                  .text_hash = e->text_hash};
    if (m->record->splits[e->split].command != m->split.command) return ST_OK;
    if (was_held_out(m, e, m->places[file])) return ST_OK;
    bool continues = now.bytes == then.bytes;
    if (then.hash) TRY(log_file_continues(&now, &then, &continues, err));
    if (continues)
        add_span(m, e, m->places[file], now.bytes == then.bytes);
    else if (log_file_text_bytes(&then) >= LEARNT_HEAD_BYTES)
        m->is_uncertain = true; /* the file has been edited or shortened */
    return ST_OK;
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
    for (size_t i = 0; i < n_heads; i++) {
        uint32_t head = key_set_find(&m->heads, heads[i]);
        if (head == SET_NONE) continue;
        for (uint32_t link = m->first[head]; link; link = m->next[link - 1])
            TRY(compare(m, file, &m->record->files[link - 1], err));
    }
    return ST_OK;
}

enum status learnt_match(const struct learnt *l, const struct dataset *d,
                         struct buffer *out, bool *is_uncertain, struct error *err)
{
    struct matching m = {.record = l,
                         .data = d,
                         .split =
                             learnt_split_of(d->spec.schema->settings, d->spec.source),
                         .spans = out};
    if (!l->n_files) return ST_OK;
    enum status st = index_heads(&m, err);
    if (st == ST_OK) st = learnt_place_files(d, &m.places, err);
    for (size_t i = 0; st == ST_OK && i < d->inputs.n_files; i++)
        st = match_file(&m, i, err);
    *is_uncertain |= m.is_uncertain;
    key_set_close(&m.heads);
    mem_free(m.first);
    mem_free(m.places);
    return st == ST_OK ? packed_status(out, "learnt files", err) : st;
}
