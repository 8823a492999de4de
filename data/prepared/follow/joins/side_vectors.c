/* Checks a side table's new vectors, and compares them with the old vectors of the same keys to notice a change of
 * encoder. A key appears only once in a table, so its old vector can only be in a file that the table has lost. With
 * `replace`, a key may be in several files, so all earlier files are compared. */
#include "data/prepared/follow/joins/side_vectors.h"

#include "common/base/containers/array.h"
#include "common/base/text/raw_text.h"
#include "data/raw/vectors/vector_changes.h"

struct comparison {
    size_t dim;
    struct key_set keys;            /* of the files that the side table no longer has */
    struct vector_sketch *sketches; /* [keys.n] */
    size_t max_sketches;
    struct vector_counts counts;
};

static enum status note_old(void *arg, const struct vector_batch *b, struct error *err)
{
    struct comparison *c = arg;
    TRY(ARRAY_NEED(c->sketches, c->max_sketches, c->keys.n + b->n, "ids of vectors", err));
    for (size_t i = 0; i < b->n; i++) {
        const uint32_t at = key_set_add(&c->keys, b->keys[i]);
        if (at == SET_NONE) return mem_error(err, "ids of vectors", c->keys.n * sizeof *b->keys);
        c->sketches[at] = vector_sketch_of(b->rows + i * c->dim, c->dim);
    }
    return ST_OK;
}

static enum status count_new(void *arg, const struct vector_batch *b, UNUSED struct error *err)
{
    struct comparison *c = arg;
    for (size_t i = 0; i < b->n; i++) {
        const uint32_t at = key_set_find(&c->keys, b->keys[i]);
        if (at != SET_NONE)
            vector_counts_note(&c->counts, c->sketches[at], vector_sketch_of(b->rows + i * c->dim, c->dim));
    }
    return ST_OK;
}

/* Makes `out` a join that reads only those files of one version of a side table, `copy`, that the version `other`
 * lacks. */
static enum status list_own_files(const struct side_trial *spec, struct copy copy, struct copy other,
                                  struct arena *arena, struct join_cfg *out, struct error *err)
{
    struct text_set shared = {0};
    const bool has_memory = !other.hash || copies_add_hashes(other, &shared);
    *out = spec->data->joins[spec->join];
    out->source.as_listed = true;
    out->source.files.n = 0;
    struct list_cfg *files = &out->source.files;
    copies_list(spec->folder, copy, arena, files);
    const size_t n = files->n;
    files->n = 0;
    for (size_t i = 0; i < n; i++)
        if (text_set_find(&shared, raw_text_of(copies_folder(copy, i).hash)) == SET_NONE)
            files->v[files->n++] = files->v[i];
    text_set_close(&shared);
    return has_memory ? arena_status(arena, "side table", err) : mem_error(err, "side table", n);
}

/* Reads the vectors of a side table's new files, and returns ST_DATA if too many differ from those of the same keys
 * in `left`, the files that they replace. Replaced files that no longer fit the configuration are not compared. */
static enum status compare(struct vector_source source, const struct join_cfg *left, bool is_whole,
                           struct comparison *c, struct error *err)
{
    struct vector_source old = source;
    old.files = left;
    enum status st = left->source.files.n ? vector_read(&old, note_old, c, err) : ST_OK;
    if (st != ST_OK && st != ST_DATA && st != ST_USAGE) return st;
    TRY(vector_read(&source, c->keys.n ? count_new : NULL, c, err));
    if (vector_counts_check(&c->counts, &source, is_whole, err) == ST_OK) return ST_OK;
    const struct error why = *err;
    return error_set(err, ST_DATA,
                     "%s; restore the old vectors, or put the new ones into another folder "
                     "and hot-start the job with a table of a new name",
                     why.text);
}

enum status side_vectors_check(const struct side_trial *spec, struct copy before, struct error *err)
{
    const struct schema *s = spec->schema;
    struct arena arena = {0};
    struct join_cfg added, left;
    if (!s || !vector_tables_use_join(s, spec->join)) return ST_OK;
    enum status st = list_own_files(spec, spec->copy, before, &arena, &added, err);
    const bool replaces = added.replaces;
    const bool is_whole = !replaces && added.source.files.n == spec->copy.files.n;
    if (st == ST_OK) st = list_own_files(spec, before, replaces ? (struct copy){0} : spec->copy, &arena, &left, err);
    for (size_t t = 0; st == ST_OK && added.source.files.n && t < s->n_tables; t++) {
        if (vector_table_join(s, t) != spec->join) continue;
        struct comparison c = {.dim = s->tables[t]->dim};
        const struct vector_source source = {.schema = s, .table = t, .files = &added};
        st = compare(source, &left, is_whole, &c, err);
        key_set_close(&c.keys);
        mem_free(c.sketches);
    }
    if (st != ST_OK) copies_name_originals(spec->folder, spec->copy, err);
    arena_close(&arena);
    return st;
}
