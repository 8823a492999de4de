/* The server's tokens and certificate, which follow their files.
 *
 * A thread reads the files by path twice a second and compares their bytes, so it does not
 * matter how they are replaced; Kubernetes swaps a link to their folder. A change counts
 * once two reads agree, because the first may have met a half-written file.
 *
 * A certificate that is unreadable or bad changes nothing. But a token file that stays
 * unreadable or empty, or keeps a bad line, withdraws the tokens that it lacks after five
 * seconds. Otherwise a deletion or a typing error would keep them valid. It adds none, because
 * it may be another file altogether, such as the certificate, whose lines are public.
 *
 * Any thread may call the functions between start and stop. */
#ifndef MTPS_SERVE_HTTP_ACCESS_SECRETS_H
#define MTPS_SERVE_HTTP_ACCESS_SECRETS_H

#include "serve/http/access/tls.h"

/* The files of the server's secrets. The paths are borrowed. */
struct secrets_paths {
    const char *tokens;            /* the file of tokens; NULL: requests need no token */
    const char *certificate, *key; /* the files for TLS; both NULL: there is no TLS */
};

struct secrets;
/* Reads the files, and starts the thread that follows them. Fails unless every named file is sound. */
enum status secrets_start(const struct secrets_paths *paths, struct secrets **out, struct error *err) MUST_USE;
void secrets_stop(struct secrets *s); /* NULL is fine */
/* Asks the thread to read the token and certificate files now. A valid change is then taken at once, without the
 * second read that usually confirms it. */
void secrets_look(struct secrets *s);

/* Whether requests need a token, and whether the server has TLS. Neither answer ever changes, whatever happens to
 * the files. */
bool secrets_need_token(const struct secrets *s);
bool secrets_have_tls(const struct secrets *s);

/* Whether the value of an Authorization header has a token that is valid now. */
bool secrets_accept(struct secrets *s, const char *authorization);
/* Gives the current certificate, which the caller releases. */
struct tls_certificate *secrets_hold_certificate(struct secrets *s);

#endif
