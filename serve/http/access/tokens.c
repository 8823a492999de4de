#include "serve/http/access/tokens.h"

#include <assert.h>
#include <openssl/crypto.h>
#include <strings.h>

#include "common/base/text/raw_text.h"

/* Removes the first line from *rest. Files that were joined have a byte order mark on
 * later lines too. */
static struct text next_line(struct text *rest)
{
    const char *end = memchr(rest->s, '\n', rest->n);
    struct text line = {rest->s, end ? (size_t)(end - rest->s) : rest->n};
    const size_t used = line.n + (end != NULL);
    *rest = (struct text){rest->s + used, rest->n - used};
    if (line.n >= 3 && !memcmp(line.s, "\xEF\xBB\xBF", 3)) line = (struct text){line.s + 3, line.n - 3};
    if (line.n && line.s[line.n - 1] == '\r') line.n--;
    return raw_text_trim(line);
}

/* Whether a line is in brackets or quotes. It is then an unfilled template or an error in JSON, which anybody can
 * guess, or it has quotes that no client sends. */
static bool is_enclosed(struct text line)
{
    assert(line.n >= TOKENS_SHORTEST);
    const char first = line.s[line.s[0] == '$'], last = line.s[line.n - 1];
    for (const char *pair = "{}()[]<>\"\"''"; *pair; pair += 2)
        if (first == pair[0] && last == pair[1]) return true;
    return false;
}

static enum status add(struct bearer_tokens *tokens, struct text line, struct error *err)
{
    for (size_t i = 0; i < line.n; i++)
        if (line.s[i] <= ' ' || line.s[i] > '~')
            return error_set(err, ST_USAGE, "a token must be printable ASCII without spaces");
    if (line.n < TOKENS_SHORTEST || line.n > TOKENS_LONGEST)
        return error_set(err, ST_USAGE, "a token must have %d to %d characters", TOKENS_SHORTEST, TOKENS_LONGEST);
    if (is_enclosed(line)) return error_set(err, ST_USAGE, "a token must not be in brackets or quotes");
    if (tokens->n == TOKENS_MOST) return error_set(err, ST_USAGE, "the file has more than %d tokens", TOKENS_MOST);
    memset(tokens->texts[tokens->n], 0, TOKENS_LONGEST);
    memcpy(tokens->texts[tokens->n], line.s, line.n);
    tokens->lengths[tokens->n++] = line.n;
    return ST_OK;
}

enum status tokens_parse(struct text file, const char *path, struct bearer_tokens *out, struct error *err)
{
    enum status st = ST_OK;
    out->n = 0;
    for (size_t number = 1; file.n; number++) {
        const struct text line = next_line(&file);
        struct error why;
        if (!line.n || line.s[0] == '#') continue;
        if (add(out, line, &why) != ST_OK && st == ST_OK)
            st = error_set(err, ST_USAGE, "%s:%zu: %s", path, number, why.text);
    }
    if (st == ST_OK && !out->n) st = error_set(err, ST_USAGE, "%s: the file has no token", path);
    if (st == ST_OK) return ST_OK;
    return error_hint(err, st, "write one token on each line; 'openssl rand -hex 32' makes one");
}

static bool contains(const struct bearer_tokens *tokens, struct text token)
{
    assert(tokens->n <= TOKENS_MOST && token.n <= TOKENS_LONGEST);
    unsigned matches = 0;
    for (size_t i = 0; i < tokens->n; i++) {
        const size_t bytes_differ = (size_t)CRYPTO_memcmp(tokens->texts[i], token.s, token.n);
        matches += (bytes_differ | (tokens->lengths[i] ^ token.n)) == 0;
    }
    return matches > 0;
}

void tokens_intersect(struct bearer_tokens *tokens, const struct bearer_tokens *others)
{
    size_t n = 0;
    for (size_t i = 0; i < tokens->n; i++) {
        if (!contains(others, (struct text){tokens->texts[i], tokens->lengths[i]})) continue;
        memmove(tokens->texts[n], tokens->texts[i], TOKENS_LONGEST);
        tokens->lengths[n++] = tokens->lengths[i];
    }
    tokens->n = n;
}

bool tokens_accept(const struct bearer_tokens *tokens, const char *authorization)
{
    static const char scheme[] = "Bearer ";
    if (strncasecmp(authorization, scheme, sizeof scheme - 1) != 0) return false;
    const struct text sent = raw_text_trim(raw_text_of(authorization + sizeof scheme - 1));
    return sent.n <= TOKENS_LONGEST && contains(tokens, sent);
}
