/* A handshake in memory, with a client that offers all that GnuTLS does by default. It finds the
 * certificates that can be read but not used, such as one that may not sign. */
#ifndef MTPS_SERVE_HTTP_ACCESS_TLS_TRIAL_H
#define MTPS_SERVE_HTTP_ACCESS_TLS_TRIAL_H

#include <gnutls/gnutls.h>

/* Tries a handshake with these credentials, and returns a code of GnuTLS, which is negative after a failure. The
 * client does not ask who issued the certificate. */
int tls_trial(gnutls_certificate_credentials_t server_credentials);

#endif
