#include "serve/http/access/tls.h"

#include <assert.h>
#include <gnutls/gnutls.h>
#include <gnutls/x509.h>
#include <limits.h>
#include <pthread.h>
#include <stdatomic.h>
#include <time.h>

#include "common/base/clock.h"
#include "common/base/mem.h"
#include "serve/http/access/tls_trial.h"

enum { CLOCK_SKEW_S = 300 }; /* seconds by which the issuer's clock may be ahead */
enum { TICKET_KEY_S = 3600 };

struct tls_certificate {
    _Atomic size_t holders;
    gnutls_certificate_credentials_t credentials;
    int64_t begins, ends;
    bool ends_with_issuer, is_for_servers;
    pthread_mutex_t ticket_lock;
    gnutls_datum_t ticket_key; /* encrypts session tickets; empty until the first session */
    double ticket_key_ends;
};

static gnutls_datum_t datum_of(struct text t)
{
    assert(t.n <= UINT_MAX);
    return (gnutls_datum_t){(unsigned char *)t.s, (unsigned)t.n};
}

static int64_t end_of(gnutls_x509_crt_t certificate)
{
    const time_t end = gnutls_x509_crt_get_expiration_time(certificate);
    return end == (time_t)-1 ? INT64_MAX : end;
}

/* Returns when the intermediate that signed the first certificate expires, or INT64_MAX. A root does not count:
 * clients have their own copy, and often another path to it. */
static int64_t end_of_issuer(const gnutls_x509_crt_t *list, unsigned n)
{
    int64_t latest = 0;
    for (unsigned i = 1; i < n; i++)
        if (gnutls_x509_crt_check_issuer(list[0], list[i]) && !gnutls_x509_crt_check_issuer(list[i], list[i]) &&
            end_of(list[i]) > latest)
            latest = end_of(list[i]);
    return latest ? latest : INT64_MAX;
}

/* Reads when and for what the certificate is valid. Returns a code of GnuTLS, which is negative after a failure. */
static int read_validity(struct tls_certificate *c, const gnutls_datum_t *chain)
{
    gnutls_x509_crt_t *list;
    unsigned n;
    const int code = gnutls_x509_crt_list_import2(&list, &n, chain, GNUTLS_X509_FMT_PEM, 0);
    if (code < 0) return code;
    assert(n > 0);
    c->begins = gnutls_x509_crt_get_activation_time(list[0]);
    const int64_t own_end = end_of(list[0]), issuer_end = end_of_issuer(list, n);
    c->ends_with_issuer = issuer_end < own_end;
    c->ends = c->ends_with_issuer ? issuer_end : own_end;
    c->is_for_servers = gnutls_x509_crt_check_key_purpose(list[0], GNUTLS_KP_TLS_WWW_SERVER, 0);
    for (unsigned i = 0; i < n; i++) gnutls_x509_crt_deinit(list[i]);
    gnutls_free((void *)list);
    return 0;
}

static enum status refuse_date(const char *what, time_t when, struct error *err)
{
    struct tm parts;
    char date[32] = "";
    if (gmtime_r(&when, &parts)) strftime(date, sizeof date, "%F %R", &parts);
    error_set(err, ST_USAGE, "the %s %s UTC", what, date);
    return error_hint(err, ST_USAGE, "renew it, or check the clock of this machine");
}

static enum status refuse_files(const char *what, int code, struct error *err)
{
    error_set(err, ST_USAGE, "%s (%s)", what, gnutls_strerror(code));
    return error_hint(err, ST_USAGE,
                      "--tls-cert takes PEM certificates with the server's own first, "
                      "and --tls-key its PEM key without a passphrase");
}

static enum status try_handshake(const struct tls_certificate *c, struct error *err)
{
    const int code = tls_trial(c->credentials);
    if (code >= 0) return ST_OK;
    error_set(err, ST_USAGE,
              "a trial handshake failed, so the certificate's key usage or type of key "
              "does not suit TLS (%s)",
              gnutls_strerror(code));
    return error_hint(err, ST_USAGE,
                      "issue one with the key usage digitalSignature, "
                      "for an ECDSA key on P-256 or an RSA key of 2,048 bits");
}

static enum status fill(struct tls_certificate *c, gnutls_datum_t chain, gnutls_datum_t key, struct error *err)
{
    int code = read_validity(c, &chain);
    if (code < 0) return refuse_files("the certificate cannot be read", code, err);
    if (gnutls_certificate_allocate_credentials(&c->credentials) < 0) {
        c->credentials = NULL;
        return mem_error(err, "certificate", chain.size);
    }
    code = gnutls_certificate_set_x509_key_mem(c->credentials, &chain, &key, GNUTLS_X509_FMT_PEM);
    if (code < 0) return refuse_files("the key cannot be used", code, err);
    if (tls_has_expired(c))
        return refuse_date(c->ends_with_issuer ? "intermediate certificate expired on" : "certificate expired on",
                           c->ends, err);
    if (c->begins > (time_t)clock_unix_seconds() + CLOCK_SKEW_S)
        return refuse_date("certificate is not valid before", c->begins, err);
    if (c->is_for_servers) return try_handshake(c, err);
    error_set(err, ST_USAGE, "the certificate is not meant for a server");
    return error_hint(err, ST_USAGE, "issue one with the extended key usage serverAuth");
}

enum status tls_parse(struct text chain, struct text key, struct tls_certificate **out, struct error *err)
{
    struct tls_certificate *c = mem_zeroed(1, sizeof *c);
    if (!c) return mem_error(err, "certificate", sizeof *c);
    atomic_init(&c->holders, 1);
    pthread_mutex_init(&c->ticket_lock, NULL);
    const enum status st = fill(c, datum_of(chain), datum_of(key), err);
    if (st == ST_OK)
        *out = c;
    else
        tls_release(c);
    return st;
}

void tls_hold(struct tls_certificate *c)
{
    atomic_fetch_add(&c->holders, 1);
}

static void erase_ticket_key(struct tls_certificate *c)
{
    if (!c->ticket_key.data) return;
    gnutls_memset(c->ticket_key.data, 0, c->ticket_key.size);
    gnutls_free(c->ticket_key.data);
    c->ticket_key = (gnutls_datum_t){0};
}

void tls_release(struct tls_certificate *c)
{
    if (!c || atomic_fetch_sub(&c->holders, 1) > 1) return;
    if (c->credentials) gnutls_certificate_free_credentials(c->credentials);
    erase_ticket_key(c);
    pthread_mutex_destroy(&c->ticket_lock);
    mem_free(c);
}

bool tls_has_expired(const struct tls_certificate *c)
{
    return c->ends < (time_t)clock_unix_seconds();
}

int64_t tls_expiry(const struct tls_certificate *c)
{
    return c->ends;
}

/* Turns on session tickets. Their key would decrypt recorded sessions of TLS 1.2, so it is replaced often. After any
 * failure here, the session only does without tickets. */
static void allow_tickets(struct tls_certificate *c, gnutls_session_t session)
{
    pthread_mutex_lock(&c->ticket_lock);
    if (clock_seconds() >= c->ticket_key_ends) erase_ticket_key(c);
    gnutls_datum_t key;
    if (!c->ticket_key.data && gnutls_session_ticket_key_generate(&key) >= 0) {
        c->ticket_key = key;
        c->ticket_key_ends = clock_seconds() + TICKET_KEY_S;
    }
    if (c->ticket_key.data) gnutls_session_ticket_enable_server(session, &c->ticket_key);
    pthread_mutex_unlock(&c->ticket_lock);
}

void tls_present(struct tls_certificate *c, void *session)
{
    /* If this fails, the session has no certificate, and so its handshake fails. */
    gnutls_credentials_set(session, GNUTLS_CRD_CERTIFICATE, c->credentials);
    allow_tickets(c, session);
}

void tls_send(void *session, struct text bytes)
{
    gnutls_record_send(session, bytes.s, bytes.n);
}
