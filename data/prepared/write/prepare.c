#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "common/base/hash.h"
#include "common/base/log.h"
#include "common/base/mem.h"
#include "common/base/os/file.h"
#include "data/prepared/file/prepare_file.h"
#include "data/prepared/cache/prepare_taken.h"

enum { ENDING = 24 };

/* What one call of prepare() looks for, or makes. */
struct prepare_job {
    const struct schema *schema;
    const struct source_cfg *source;
    const struct prepare_options *opt;
    struct aux *aux;
    struct bad_rows *bad;
    struct inputs in;
    struct taken *taken; /* from an earlier file; NULL: nothing */
};

/* ---- the cache ---- */

/* A file of this key: KEY-COLUMNS.h5; COLUMNS tells which columns it was asked to keep.
 */
static void file_ending(const struct aux *a, char out[ENDING])
{
    uint64_t h = 0;
    for (size_t i = 0; i < a->n; i++) {
        h = hash_bytes(a->v[i].name, strlen(a->v[i].name), h);
        h = hash_mix(h + (uint64_t)a->v[i].as_number + 2 * (uint64_t)a->v[i].as_text);
    }
    snprintf(out, ENDING, "-%016" PRIx64 ".h5", h);
}

static char *file_path(const char *cache, const char *key, const struct aux *a)
{
    char ending[ENDING];
    file_ending(a, ending);
    size_t n = strlen(cache) + strlen(key) + sizeof ending + 1;
    char *path = mem_alloc(n);
    if (path) snprintf(path, n, "%s/%s%s", cache, key, ending);
    return path;
}

static bool covers(const struct prepared *p, const struct aux *a)
{
    for (size_t i = 0; i < a->n; i++) {
        const struct aux_column *need = &a->v[i];
        if (!need->as_number && !need->as_text) continue;
        size_t j = prepared_kept(p, need->name);
        if (j == SIZE_MAX || !aux_covers(need, p->kept[j].kind, p->kept[j].all_numbers))
            return false;
    }
    return true;
}

/* *fits: the file at path can be used; its ledger is then in bad. A damaged one
 * is removed. */
static enum status try_file(const char *path, const struct schema *s, const struct aux *a,
                            const char *key, struct bad_rows *bad, bool *fits,
                            struct error *err)
{
    struct prepared *p = NULL;
    struct error why;
    *fits = false;
    enum status st = prepared_open(path, s, &p, &why);
    if (st == ST_OK) st = prepared_check_whole(p, &why);
    if (st != ST_OK) prepared_close(p);
    if (st == ST_NOMEM || st == ST_IO) { /* not the file's fault */
        if (err) *err = why;
        return st;
    }
    if (st != ST_OK) {
        log_line(LOG_WARN, "prepare", "%s; preparing the data again", why.text);
        unlink(path);
        return ST_OK;
    }
    if (!strcmp(p->key, key) && covers(p, a)) {
        st = prepared_ledger(p, bad, err);
        *fits = st == ST_OK && (!bad->n_bad || p->skipped);
    }
    prepared_close(p);
    return st;
}

static enum status find_file(const struct schema *s, const struct aux *a, const char *key,
                             struct bad_rows *bad, char **path, struct error *err)
{
    const char *cache = s->settings->data.cache;
    const char **names;
    size_t n;
    *path = NULL;
    TRY(file_list(cache, &names, &n, err));
    enum status st = ST_OK;
    for (size_t i = 0; i < n && st == ST_OK && !*path; i++) {
        size_t length = strlen(names[i]);
        if (strncmp(names[i], key, PREPARE_KEY_HEX - 1) || length < 3 ||
            strcmp(names[i] + length - 3, ".h5"))
            continue;
        size_t size = strlen(cache) + length + 2;
        char *candidate = mem_alloc(size);
        if (!candidate) {
            st = mem_error(err, "path", size);
            break;
        }
        snprintf(candidate, size, "%s/%s", cache, names[i]);
        bool fits;
        st = try_file(candidate, s, a, key, bad, &fits, err);
        if (st == ST_OK && fits)
            *path = candidate;
        else
            mem_free(candidate);
    }
    mem_free(names);
    return st;
}

/* ---- making ---- */

static void say_taken(const struct prepare_job *j)
{
    uint64_t bytes;
    if (!j->taken) return;
    size_t n = taken_files(j->taken, &bytes);
    log_line(LOG_INFO, "prepare",
             "reusing %zu of %zu files from the cache; %.1f MB of text need not be "
             "parsed again",
             n, j->in.n_main, (double)bytes / 1e6);
}

/* The key is known when all files have been read. */
static enum status write_file(const struct prepare_job *j, struct prep *p, char **path,
                              struct error *err)
{
    char key[PREPARE_KEY_HEX];
    const char *cache = j->schema->settings->data.cache;
    inputs_key(&j->in, j->schema, j->source, key);
    *path = file_path(cache, key, &p->aux);
    return *path ? prepare_write(p, *path, key, err) : mem_error(err, "path", strlen(cache));
}

static enum status make(struct prepare_job *j, char **path, struct error *err)
{
    struct prep p = {.schema = j->schema,
                     .source = j->source,
                     .opt = j->opt,
                     .bad = j->bad,
                     .aux = *j->aux,
                     .inputs = &j->in,
                     .taken = j->taken};
    pthread_mutex_init(&p.telling, NULL);
    enum status st = prepare_read(&p, err);
    if (st == ST_OK) st = write_file(j, &p, path, err);
    prepare_close(&p);
    pthread_mutex_destroy(&p.telling);
    *j->aux = p.aux;
    return st;
}

/* ---- both ---- */

static enum status look_up(struct prepare_job *j, char **path, struct error *err)
{
    char key[PREPARE_KEY_HEX];
    if (j->opt->force || j->in.n_new) return ST_OK;
    inputs_key(&j->in, j->schema, j->source, key);
    return find_file(j->schema, j->aux, key, j->bad, path, err);
}

static enum status look_for_rows(struct prepare_job *j, struct error *err)
{
    char rules[PREPARE_KEY_HEX], ending[ENDING];
    if (j->opt->force) return ST_OK;
    /* A counter depends on the rows of all files. */
    if (j->schema->settings->data.n_counters) return ST_OK;
    inputs_rules(&j->in, j->schema, j->source, j->opt, rules);
    file_ending(j->aux, ending);
    return taken_find(&j->in, j->schema, rules, ending, &j->taken, err);
}

static enum status find_or_make(struct prepare_job *j, char **path, struct error *err)
{
    TRY(file_mkdirs(j->schema->settings->data.cache, err));
    TRY(inputs_list(j->schema, j->source, j->opt, &j->in, err));
    TRY(look_up(j, path, err));
    if (*path) return bad_rows_check(j->bad, true, err);
    TRY(look_for_rows(j, err));
    say_taken(j);
    return make(j, path, err);
}

static enum status try_once(const struct schema *schema, const struct source_cfg *source,
                            const struct prepare_options *opt, char **path, struct bad_rows *bad,
                            bool *taken, struct error *err)
{
    struct aux aux;
    *path = NULL;
    TRY(aux_collect(schema, source, opt, &aux, err));
    struct prepare_job j = {
        .schema = schema, .source = source, .opt = opt, .aux = &aux, .bad = bad};
    enum status st = find_or_make(&j, path, err);
    *taken = j.taken != NULL;
    taken_close(j.taken);
    inputs_close(&j.in);
    aux_close(&aux);
    if (st == ST_OK) return ST_OK;
    mem_free(*path);
    *path = NULL;
    return st;
}

enum status prepare(const struct schema *schema, const struct source_cfg *source,
                    const struct prepare_options *opt, char **path, struct bad_rows *bad,
                    struct error *err)
{
    const struct bad_rows before = *bad;
    struct error why;
    bool taken = false;
    enum status st = try_once(schema, source, opt, path, bad, &taken, &why);
    if (st == ST_NOINPUT && taken) {
        struct prepare_options again = *opt;
        again.force = true;
        *bad = before;
        log_line(LOG_WARN, "prepare",
                 "%s; parsing all input files instead of reusing the cache", why.text);
        st = try_once(schema, source, &again, path, bad, &taken, &why);
    }
    if (st != ST_OK && err) *err = why;
    return st;
}
