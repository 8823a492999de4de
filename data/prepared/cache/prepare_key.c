#include "data/prepared/cache/prepare_key.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "common/base/containers/array.h"
#include "common/base/hash.h"
#include "common/base/os/input.h"
#include "common/base/mem.h"
#include "data/prepared/cache/contents.h"
#include "data/raw/raw.h"
#include "data/raw/join/stored_stats.h"
#include "data/raw/convert/raw_convert.h"

/* Files that are hashed, as their reader sees it. */
struct hashing {
    const struct prepare_options *opt;
    bool verify;
    uint64_t done; /* bytes */
    double told;
};

static enum status cannot_read(const char *path, const char *why, struct error *err)
{
    return error_set(err, ST_NOINPUT, "%s: cannot be read: %s", path, why);
}

static enum status hash_contents(struct hashing *h, const char *path, struct source_hash *m,
                                 struct error *err)
{
    const char *why;
    int fd = input_open(path, &why);
    if (fd < 0) return cannot_read(path, why, err);
    char *buf = mem_alloc(SOURCE_HASH_CHUNK);
    enum status st = buf ? ST_OK : mem_error(err, "reading a file", SOURCE_HASH_CHUNK);
    *m = source_hash_contents();
    while (st == ST_OK) {
        size_t n = 0;
        ssize_t got = 1;
        while (n < SOURCE_HASH_CHUNK && (got = read(fd, buf + n, SOURCE_HASH_CHUNK - n)) > 0)
            n += (size_t)got;
        if (got < 0) st = cannot_read(path, strerror(errno), err);
        if (st != ST_OK || !n) break;
        source_hash_add(m, buf, n);
        h->done += n;
        st = prepare_tell(h->opt, &h->told, h->done, 0, 0, "hashing", err);
    }
    mem_free(buf);
    close(fd);
    return st;
}

static enum status contents(struct hashing *h, const char *cache, struct input_file *f,
                            bool may_leave, struct error *err)
{
    struct stat s;
    if (stat(f->path, &s)) return cannot_read(f->path, strerror(errno), err);
    f->bytes = (uint64_t)s.st_size;
    /* The sample of a small one is all of it. */
    if (f->bytes <= SOURCE_SAMPLE) return hash_contents(h, f->path, &f->hash, err);
    enum contents found = contents_recall(cache, f->path, &f->hash);
    f->is_new = found == CONTENTS_NEW && may_leave;
    if (f->is_new || (found == CONTENTS_KNOWN && !h->verify)) return ST_OK;
    TRY(hash_contents(h, f->path, &f->hash, err));
    contents_remember(cache, f->path, &s, &f->hash);
    return ST_OK;
}

/* ---- the files ---- */

static enum status look_at(struct hashing *h, const char *cache, const struct raw_form *form,
                           bool may_leave, struct input_file *f, struct error *err)
{
    const struct raw_converted *made;
    TRY(raw_convert_find(form, f->path, &made, err));
    if (!made) return contents(h, cache, f, may_leave, err);
    f->is_made = true;
    f->hash = made->hash;
    f->bytes = made->bytes;
    return ST_OK;
}

static enum status add_files(struct hashing *h, const char *cache, const struct source_cfg *source,
                             bool may_leave, struct inputs *in, struct error *err)
{
    const char **files;
    size_t n;
    TRY(raw_expand(source, &files, &n, err));
    in->paths[in->n_lists++] = files;
    TRY(ARRAY_NEED(in->v, in->capacity, in->n + n, "input files", err));
    struct raw_form form;
    TRY(raw_convert_form(source, files, n, &form, err));
    for (size_t i = 0; i < n; i++) {
        struct input_file *f = &in->v[in->n++];
        *f = (struct input_file){.path = files[i]};
        TRY(look_at(h, cache, &form, may_leave, f, err));
        in->n_new += f->is_new;
    }
    return ST_OK;
}

/* The files as they were when the table was counted. */
static enum status add_kept(const struct join_cfg *join, struct inputs *in, struct error *err)
{
    struct stored_stats kept;
    TRY(stored_stats_open(join, &kept, err));
    TRY(ARRAY_NEED(in->v, in->capacity, in->n + kept.n_files, "input files", err));
    for (size_t i = 0; i < kept.n_files; i++) {
        struct raw_converted made = stored_stats_file(&kept);
        in->v[in->n++] = (struct input_file){
            .path = made.path, .bytes = made.bytes, .hash = made.hash, .is_made = true};
    }
    return ST_OK;
}

static enum status list(const struct schema *s, const struct source_cfg *source,
                        const struct prepare_options *opt, struct inputs *in,
                        struct error *err)
{
    const struct data_cfg *data = &s->settings->data;
    struct hashing h = {.opt = opt, .verify = data->verify};
    in->paths = mem_zeroed(1 + data->n_joins, sizeof *in->paths);
    if (!in->paths) return mem_error(err, "input files", data->n_joins * sizeof *in->paths);
    TRY(add_files(&h, data->cache, source, true, in, err));
    in->n_main = in->n;
    for (size_t j = 0; j < data->n_joins; j++)
        TRY(data->joins[j].kept ? add_kept(&data->joins[j], in, err)
                                : add_files(&h, data->cache, &data->joins[j].source, false, in, err));
    return ST_OK;
}

enum status inputs_list(const struct schema *s, const struct source_cfg *source,
                        const struct prepare_options *opt, struct inputs *out,
                        struct error *err)
{
    *out = (struct inputs){0};
    enum status st = list(s, source, opt, out, err);
    if (st != ST_OK) inputs_close(out);
    return st;
}

enum status inputs_names(const struct source_cfg *source, struct inputs *in, struct error *err)
{
    size_t n;
    in->paths = mem_zeroed(1, sizeof *in->paths);
    if (!in->paths) return mem_error(err, "input files", sizeof *in->paths);
    TRY(raw_expand(source, in->paths, &n, err));
    in->n_lists = 1;
    in->v = mem_zeroed(n, sizeof *in->v);
    if (!in->v) return mem_error(err, "input files", n * sizeof *in->v);
    in->n = in->n_main = n;
    for (size_t i = 0; i < n; i++) in->v[i].path = in->paths[0][i];
    return ST_OK;
}

void inputs_close(struct inputs *in)
{
    for (size_t i = 0; i < in->n_lists; i++) mem_free(in->paths[i]);
    mem_free(in->paths);
    mem_free(in->v);
    *in = (struct inputs){0};
}

/* ---- the key ---- */

static void add_source(struct source_hash *m, const struct source_cfg *s)
{
    char text[256];
    snprintf(text, sizeof text, "source %d %d %zu %d %d", (int)s->format, s->header,
             s->skip_lines, s->trim, (int)s->encoding);
    source_hash_text(m, text);
    if (s->quotes != QUOTES_DOUBLE) source_hash_text(m, "no quotes");
    if (s->backslash) source_hash_text(m, "backslash");
    if (s->short_rows) source_hash_text(m, "short rows");
    source_hash_text(m, s->delimiter ? s->delimiter : "");
    for (size_t i = 0; i < s->columns.n; i++) source_hash_text(m, s->columns.v[i]);
    source_hash_text(m, "missing");
    for (size_t i = 0; i < s->missing.n; i++) source_hash_text(m, s->missing.v[i]);
}

static void add_contents(struct source_hash *m, const struct input_file *f, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        source_hash_text(m, f[i].path);
        source_hash_add(m, &f[i].bytes, sizeof f[i].bytes);
        source_hash_add(m, &f[i].hash, sizeof f[i].hash);
    }
}

/* Hash of the side tables' `where`; 0 when none has one. */
static uint64_t filters(const struct data_cfg *data)
{
    struct source_hash m = {0, 0};
    for (size_t j = 0; j < data->n_joins; j++) {
        if (!data->joins[j].source.where.text) continue;
        source_hash_add(&m, &j, sizeof j);
        source_hash_text(&m, data->joins[j].source.where.text);
    }
    return m.a;
}

void inputs_digest(const char *key, const struct data_cfg *data, char digest[PREPARE_KEY_HEX])
{
    uint64_t second = strtoull(key + PREPARE_KEY_HEX / 2, NULL, 16);
    snprintf(digest, PREPARE_KEY_HEX, "%.16s%016" PRIx64, key, second ^ filters(data));
}

static void put_key(const struct source_hash *m, const struct schema *s, char key[PREPARE_KEY_HEX])
{
    snprintf(key, PREPARE_KEY_HEX, "%016" PRIx64 "%016" PRIx64, m->a, m->b ^ filters(&s->settings->data));
}

void inputs_key(const struct inputs *in, const struct schema *s, const struct source_cfg *source,
                char key[PREPARE_KEY_HEX])
{
    struct source_hash m = {PREPARED_KEY, HASH_VERSION};
    source_hash_text(&m, s->plan->text);
    add_source(&m, source);
    add_contents(&m, in->v, in->n);
    put_key(&m, s, key);
}

void inputs_rules(const struct inputs *in, const struct schema *s, const struct source_cfg *source,
                  const struct prepare_options *opt, char rules[PREPARE_KEY_HEX])
{
    struct source_hash m = {PREPARED_VERSION, HASH_VERSION};
    const uint64_t limits[] = {s->settings->data.join_memory, opt->kept_texts};
    source_hash_text(&m, s->plan->text);
    add_source(&m, source);
    source_hash_add(&m, limits, sizeof limits);
    add_contents(&m, in->v + in->n_main, in->n - in->n_main);
    put_key(&m, s, rules);
}
