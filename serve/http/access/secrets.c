#include "serve/http/access/secrets.h"

#include <assert.h>
#include <string.h>

#include "common/base/background.h"
#include "common/base/clock.h"
#include "common/base/hash.h"
#include "common/base/log.h"
#include "common/base/mem.h"
#include "common/base/os/file.h"
#include "serve/http/access/tokens.h"

enum {
    MAX_FILE_BYTES = 1 << 20,
    READS_PER_S = 2,
    SETTLED_READS = 2,
    GRACE_S = 5, /* seconds that tokens outlive an unreadable, empty or bad file */
    GRACE_READS = SETTLED_READS + GRACE_S * READS_PER_S
};

/* Files that change together, as they were last read. */
struct watched {
    const char *paths[2]; /* the watched files; NULL if unused */
    struct text texts[2]; /* owned */
    uint64_t hash;        /* a hash of the files' texts; 0 if one could not be read */
    uint64_t n_reads;     /* the number of consecutive reads that gave this hash */
    bool is_in_use;       /* the server currently uses these texts */
};

struct secrets {
    struct background thread;
    /* The watched files. Only the thread uses them, apart from the paths, which never change. */
    struct watched token_file, tls_files;
    bool has_warned_of_expiry;
    /* Requests wait for this lock, so no file is read under it. */
    pthread_mutex_t lock;
    pthread_cond_t wake;
    bool must_stop, must_look;
    struct bearer_tokens *tokens;
    struct tls_certificate *certificate;
};

static void drop_texts(struct watched *w)
{
    for (size_t i = 0; i < 2; i++) {
        mem_free((void *)w->texts[i].s);
        w->texts[i] = (struct text){NULL, 0};
    }
}

/* Reads the files again, and notes whether they have changed. is_finished: they are known not to be half written. */
static enum status read_files(struct watched *w, bool is_finished, struct error *err)
{
    enum status st = ST_OK;
    uint64_t hash = 0;
    drop_texts(w);
    for (size_t i = 0; st == ST_OK && i < 2 && w->paths[i]; i++) {
        char *bytes = NULL;
        size_t n = 0;
        st = file_read_all(w->paths[i], &bytes, &n, MAX_FILE_BYTES, err);
        w->texts[i] = st == ST_OK ? (struct text){bytes, n} : (struct text){NULL, 0};
        hash = st == ST_OK ? hash_bytes(bytes, n, hash) : 0;
    }
    if (hash != w->hash) {
        w->hash = hash;
        w->n_reads = is_finished ? SETTLED_READS - 1 : 0;
        w->is_in_use = false;
    }
    w->n_reads++;
    return st;
}

static bool has_news(const struct watched *w)
{
    return !w->is_in_use && w->n_reads >= SETTLED_READS;
}

static enum status take_tokens(struct secrets *s, struct error *err)
{
    struct watched *w = &s->token_file;
    struct bearer_tokens *tokens = mem_alloc(sizeof *tokens), *unused = tokens;
    if (!tokens) return mem_error(err, "tokens", sizeof *tokens);
    const enum status st = tokens_parse(w->texts[0].s ? w->texts[0] : (struct text){"", 0}, w->paths[0], tokens, err);
    w->is_in_use = st == ST_OK || w->n_reads >= GRACE_READS;
    if (w->is_in_use) {
        if (st != ST_OK) tokens_intersect(tokens, s->tokens);
        pthread_mutex_lock(&s->lock);
        unused = s->tokens;
        s->tokens = tokens;
        pthread_mutex_unlock(&s->lock);
        log_line(st == ST_OK ? LOG_INFO : LOG_WARN, "serve", "%s: %zu %s valid now", w->paths[0], tokens->n,
                 tokens->n == 1 ? "token is" : "tokens are");
    }
    mem_free(unused);
    return st;
}

static enum status take_certificate(struct secrets *s, struct error *err)
{
    struct watched *w = &s->tls_files;
    struct tls_certificate *certificate = NULL, *earlier = s->certificate;
    const enum status st = tls_parse(w->texts[0], w->texts[1], &certificate, err);
    if (st != ST_OK) return error_wrap(err, st, "%s and %s", w->paths[0], w->paths[1]);
    pthread_mutex_lock(&s->lock);
    s->certificate = certificate;
    pthread_mutex_unlock(&s->lock);
    tls_release(earlier);
    w->is_in_use = true;
    s->has_warned_of_expiry = false;
    log_line(LOG_INFO, "serve", "%s: new connections get this certificate", w->paths[0]);
    return ST_OK;
}

static enum status look_at_tokens(struct secrets *s, bool is_finished, struct error *err)
{
    if (!secrets_need_token(s)) return ST_OK;
    const enum status st = read_files(&s->token_file, is_finished, err);
    /* Update the tokens even if reading has failed. An unreadable file counts as empty, so its tokens are withdrawn
     * after the grace period. */
    const enum status taken = has_news(&s->token_file) ? take_tokens(s, st == ST_OK ? err : NULL) : ST_OK;
    return st == ST_OK ? taken : error_hint(err, st, "--token-file takes a readable file with one token on each line");
}

static enum status look_at_certificate(struct secrets *s, bool is_finished, struct error *err)
{
    if (!secrets_have_tls(s)) return ST_OK;
    const enum status st = read_files(&s->tls_files, is_finished, err);
    if (st != ST_OK) return error_hint(err, st, "--tls-cert and --tls-key take readable PEM files");
    return has_news(&s->tls_files) ? take_certificate(s, err) : ST_OK;
}

/* Checks the tokens and the certificate for changes. A bad file is tried every time, but reported once. */
static void look_and_warn(struct secrets *s, bool is_finished)
{
    struct error err;
    enum status st = look_at_tokens(s, is_finished, &err);
    if (st != ST_OK && s->token_file.n_reads == SETTLED_READS)
        log_line(LOG_WARN, "serve", "%s; the earlier tokens stay valid for %d s", err.text, GRACE_S);
    st = look_at_certificate(s, is_finished, &err);
    if (st != ST_OK && s->tls_files.n_reads == SETTLED_READS)
        log_line(LOG_WARN, "serve", "%s; the earlier certificate stays in use", err.text);
    if (s->certificate && !s->has_warned_of_expiry && tls_has_expired(s->certificate)) {
        s->has_warned_of_expiry = true;
        log_line(LOG_WARN, "serve", "%s: the certificate in use has expired; renew it", s->tls_files.paths[0]);
    }
}

static void *watch(void *arg)
{
    struct secrets *s = arg;
    for (;;) {
        const double due = clock_seconds() + 1.0 / READS_PER_S;
        pthread_mutex_lock(&s->lock);
        while (!s->must_stop && !s->must_look && clock_seconds() < due) background_wait_until(&s->wake, &s->lock, due);
        const bool must_stop = s->must_stop, was_asked = s->must_look;
        s->must_look = false;
        pthread_mutex_unlock(&s->lock);
        if (must_stop) return NULL;
        look_and_warn(s, was_asked);
    }
}

static enum status start(struct secrets *s, struct error *err)
{
    TRY(look_at_tokens(s, true, err));
    TRY(look_at_certificate(s, true, err));
    if (!s->tokens && !s->certificate) return ST_OK;
    return background_start(&s->thread, "secrets", "the thread that reads tokens and certificates", watch, s, err);
}

enum status secrets_start(const struct secrets_paths *paths, struct secrets **out, struct error *err)
{
    assert(!paths->certificate == !paths->key);
    struct secrets *s = mem_zeroed(1, sizeof *s);
    if (!s) return mem_error(err, "secrets", sizeof *s);
    s->token_file = (struct watched){.paths = {paths->tokens}};
    s->tls_files = (struct watched){.paths = {paths->certificate, paths->key}};
    pthread_mutex_init(&s->lock, NULL);
    background_condition_init(&s->wake);
    const enum status st = start(s, err);
    if (st == ST_OK)
        *out = s;
    else
        secrets_stop(s);
    return st;
}

static void tell_thread(struct secrets *s, bool *flag)
{
    pthread_mutex_lock(&s->lock);
    *flag = true;
    pthread_cond_signal(&s->wake);
    pthread_mutex_unlock(&s->lock);
}

void secrets_stop(struct secrets *s)
{
    if (!s) return;
    tell_thread(s, &s->must_stop);
    background_join(&s->thread);
    drop_texts(&s->token_file);
    drop_texts(&s->tls_files);
    tls_release(s->certificate);
    mem_free(s->tokens);
    pthread_cond_destroy(&s->wake);
    pthread_mutex_destroy(&s->lock);
    mem_free(s);
}

void secrets_look(struct secrets *s)
{
    tell_thread(s, &s->must_look);
}

bool secrets_need_token(const struct secrets *s)
{
    return s->token_file.paths[0] != NULL;
}

bool secrets_have_tls(const struct secrets *s)
{
    return s->tls_files.paths[0] != NULL;
}

bool secrets_accept(struct secrets *s, const char *authorization)
{
    assert(secrets_need_token(s));
    pthread_mutex_lock(&s->lock);
    const bool is_valid = tokens_accept(s->tokens, authorization);
    pthread_mutex_unlock(&s->lock);
    return is_valid;
}

struct tls_certificate *secrets_hold_certificate(struct secrets *s)
{
    assert(secrets_have_tls(s));
    pthread_mutex_lock(&s->lock);
    struct tls_certificate *certificate = s->certificate;
    tls_hold(certificate);
    pthread_mutex_unlock(&s->lock);
    return certificate;
}
