/* Certificates for the TLS sessions of libmicrohttpd. That library would keep one
 * certificate for life, so each session gets the current one through GnuTLS.
 *
 * A `session` is a gnutls_session_t. Any thread may hold and release a certificate. */
#ifndef MTPS_SERVE_HTTP_ACCESS_TLS_H
#define MTPS_SERVE_HTTP_ACCESS_TLS_H

#include <stdbool.h>
#include <stdint.h>

#include "common/base/status.h"
#include "common/base/text/text.h"

/* The versions and ciphers that the server offers. RSA key exchange is left out, since a key that leaks later would
 * reveal the tokens in recorded traffic. */
#define TLS_PRIORITIES "NORMAL:-VERS-TLS1.0:-VERS-TLS1.1:-RSA:-AES-128-CBC:-AES-256-CBC"

struct tls_certificate;

/* Makes a certificate from two PEM texts. ST_USAGE if they are malformed or do not match, if the certificate is not
 * valid for a server now, if a trial handshake fails, or if this build has no TLS. The caller holds *out. */
enum status tls_parse(struct text chain, struct text key, struct tls_certificate **out, struct error *err) MUST_USE;
void tls_hold(struct tls_certificate *c);
void tls_release(struct tls_certificate *c); /* NULL is fine */
bool tls_has_expired(const struct tls_certificate *c);
/* Returns the certificate's end in Unix seconds. It ends no later than the intermediate one that signed it. */
int64_t tls_expiry(const struct tls_certificate *c);

/* Gives a session its certificate, before the handshake. The certificate must be held until the session has ended.
 * The session takes tickets that were issued with this certificate, and no others. */
void tls_present(struct tls_certificate *c, void *session);
/* Makes one attempt to send the bytes over a TLS session. Whatever the socket does not accept at once is dropped. */
void tls_send(void *session, struct text bytes);

#endif
