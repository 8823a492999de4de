/* The bearer tokens of a token file (RFC 6750).
 *
 * The file has one token on each line. Blank lines, lines that begin with '#', spaces around
 * a token, CR and byte order marks are ignored. No message quotes the file, because even a
 * bad line may be a secret. */
#ifndef MTPS_SERVE_HTTP_ACCESS_TOKENS_H
#define MTPS_SERVE_HTTP_ACCESS_TOKENS_H

#include <stdbool.h>

#include "common/base/status.h"
#include "common/base/text/text.h"

enum { TOKENS_MOST = 256, TOKENS_SHORTEST = 16, TOKENS_LONGEST = 2048 };

struct bearer_tokens {
    size_t n;
    size_t lengths[TOKENS_MOST];
    char texts[TOKENS_MOST][TOKENS_LONGEST]; /* the accepted tokens, padded with zeros */
};

/* Parses the text of a token file. ST_USAGE if a line is bad, or if there is no token. Even then, *out has the
 * tokens of all good lines. `path` is for the message. */
enum status tokens_parse(struct text file, const char *path, struct bearer_tokens *out, struct error *err) MUST_USE;

/* Removes the tokens that are not among the others. */
void tokens_intersect(struct bearer_tokens *tokens, const struct bearer_tokens *others);

/* Whether the value of an Authorization header has one of the tokens. The time depends on
 * the header and on the number of tokens, but not on their bytes or lengths. */
bool tokens_accept(const struct bearer_tokens *tokens, const char *authorization);

#endif
