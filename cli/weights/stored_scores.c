#include "cli/weights/stored_scores.h"

#include <string.h>

#include "common/base/hash.h"
#include "common/base/os/atomic_file.h"
#include "common/base/os/file.h"
#include "common/base/smaller.h"
#include "common/config/print/flat.h"
#include "worker/eval/named_scores.h"

/* The version of the file's records, which enters its checksum. Raise it when they change, or when stored ones may
 * be wrong. */
enum { FORMAT = 2 };

static size_t record_bytes(const struct stored_scores *s)
{
    size_t n_floats = 3 * s->n_scores;
    return sizeof(uint64_t) + s->n_terms * sizeof(double) + (n_floats + n_floats % 2) * sizeof(float);
}

static struct stored_row row_at(const struct stored_scores *s, char *records, size_t row)
{
    struct stored_row r = {.group = (void *)(records + row * record_bytes(s))};
    r.terms = (void *)(r.group + 1);
    r.scores = (void *)(r.terms + s->n_terms);
    r.labels = r.scores + s->n_scores;
    r.weights = r.labels + s->n_scores;
    return r;
}

struct stored_row stored_scores_row(const struct stored_scores *s, size_t row)
{
    return row_at(s, s->records, row);
}

/* ---- the key ---- */

static uint64_t hash_text(uint64_t key, const char *text)
{
    return hash_bytes(text, strlen(text), key);
}

static bool begins(const char *text, const char *start)
{
    return !strncmp(text, start, strlen(start));
}

static bool shapes_records(const struct ranking *r, const char *key)
{
    if (begins(key, "ranking.")) return r->n_terms && begins(key, "ranking.scores");
    return !begins(key, "metrics.") && !begins(key, "log.") && !begins(key, "cluster.");
}

enum status stored_scores_open(const struct ranking *r, const struct dataset *data, const char *ckpt_sha256,
                               struct stored_scores *out, struct error *err)
{
    struct arena arena = {0};
    struct flat flat = {0};
    uint64_t key = hash_text(hash_text(FORMAT, ckpt_sha256), dataset_digest(data));
    enum status st = flat_make(&arena, r->settings, &flat, err);
    for (size_t i = 0; st == ST_OK && i < flat.n; i++)
        if (shapes_records(r, flat.lines[i].key))
            key = hash_text(hash_text(key, flat.lines[i].key), flat.lines[i].value);
    for (size_t i = 0; i < r->n_columns; i++) key = hash_text(key, r->columns[i]);
    arena_close(&arena);
    *out = (struct stored_scores){
        .n_rows = dataset_rows(data), .n_terms = r->n_terms, .n_scores = r->settings->n_scores, .key = key};
    return st;
}

void stored_scores_close(struct stored_scores *s)
{
    mem_free(s->records);
    s->records = NULL;
}

/* ---- the file ---- */

bool stored_scores_read(struct stored_scores *s, const char *path)
{
    size_t bytes = s->n_rows * record_bytes(s), found;
    uint64_t sum;
    char *file;
    if (file_read_all(path, &file, &found, bytes + sizeof sum, NULL) != ST_OK) return false;
    sum = found == bytes + sizeof sum ? hash_bytes(file, bytes, s->key) : 0;
    if (found != bytes + sizeof sum || memcmp(file + bytes, &sum, sizeof sum) != 0) {
        mem_free(file);
        return false;
    }
    s->records = file;
    return true;
}

enum status stored_scores_write(const struct stored_scores *s, const char *path, struct error *err)
{
    size_t bytes = s->n_rows * record_bytes(s);
    uint64_t sum = hash_bytes(s->records, bytes, s->key);
    struct atomic_file file;
    atomic_file_sweep_beside(path);
    TRY(atomic_file_open(path, 0666, &file, err));
    enum status st = file_write_all(file.fd, path, s->records, bytes, err);
    if (st == ST_OK) st = file_write_all(file.fd, path, &sum, sizeof sum, err);
    return atomic_file_close(&file, st, ATOMIC_SYNC_NONE, err);
}

/* ---- scoring ---- */

struct scoring {
    struct stored_scores *stored;
    const struct scorer_spec *spec;
    struct named_scores named;
    bool has_warned;
    size_t first_block;
    struct buffer own; /* the records of this worker */
    size_t n_gathered; /* bytes of records that the leader has gathered */
    double *terms;     /* [SCORE_BLOCK, n_terms] the terms of the named scores */
    float *logits;     /* [n_scores] scratch */
    struct arena arena;
};

static enum status keep_block(void *arg, uint64_t block, const struct batch *b, const float *z, struct error *err)
{
    struct scoring *c = arg;
    const struct session *session = c->spec->session;
    size_t first = (size_t)(block - c->first_block) * SCORE_BLOCK;
    size_t n_terms = c->stored->n_terms;
    TRY(named_scores_terms(&c->named, b->row, b->n_rows, c->terms, err));
    named_scores_warn(&c->named, &c->has_warned);
    for (size_t i = 0; i < b->n_rows; i++) {
        struct stored_row r = row_at(c->stored, c->own.text, first + i);
        *r.group = b->group[i];
        memcpy(r.terms, c->terms + i * n_terms, n_terms * sizeof *r.terms);
        scorer_scores(session, b, i, z + i * b->n_tasks, r.scores, c->logits);
        scorer_labels(session->spec.settings, b->labels + i * b->n_tasks, r.labels);
        scorer_weights(session->spec.settings, b->weights + i * b->n_tasks, r.weights);
    }
    return ST_OK;
}

static enum status score_share(struct scoring *c, struct error *err)
{
    const struct stored_scores *s = c->stored;
    const struct crew *crew = c->spec->crew;
    struct range blocks = partition_part(scorer_n_blocks(c->spec->data), crew->worker, crew->n_workers);
    size_t n_rows = smaller(blocks.end * SCORE_BLOCK, s->n_rows) - smaller(blocks.first * SCORE_BLOCK, s->n_rows);
    size_t bytes = n_rows * record_bytes(s);
    c->first_block = blocks.first;
    ARENA_ARRAY(&c->arena, c->terms, SCORE_BLOCK * s->n_terms);
    ARENA_ARRAY(&c->arena, c->logits, s->n_scores);
    TRY(arena_status(&c->arena, "scores", err));
    if (!buffer_extend(&c->own, bytes)) return mem_error(err, "scores", bytes);
    memset(c->own.text, 0, bytes); /* the padding of records is written, too */
    TRY(named_scores_open(c->spec->data, &c->named, err));
    return scorer_run(c->spec, keep_block, c, err);
}

static enum status take_share(void *arg, UNUSED size_t from, struct text share, struct error *err)
{
    struct scoring *c = arg;
    struct stored_scores *s = c->stored;
    if (!s->records) s->records = mem_array(s->n_rows, record_bytes(s));
    if (!s->records) return mem_error(err, "scores", s->n_rows * record_bytes(s));
    if (share.n) memcpy(s->records + c->n_gathered, share.s, share.n);
    c->n_gathered += share.n;
    return ST_OK;
}

enum status stored_scores_compute(struct stored_scores *s, const struct scorer_spec *spec, struct error *err)
{
    const struct team team = crew_team(spec->crew);
    struct scoring c = {.stored = s, .spec = spec};
    enum status st = team_agree(&team, score_share(&c, err), err);
    if (st == ST_OK) st = team_gather(&team, &c.own, take_share, &c, err);
    named_scores_close(&c.named);
    buffer_close(&c.own);
    arena_close(&c.arena);
    return st;
}
