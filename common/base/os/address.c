/* An address begins with a scheme (RFC 3986) and "://". For the schemes of storage one slash is
 * enough, since Hadoop writes hdfs:/logs, and so do libraries that tidy paths. */
#include "common/base/os/address.h"

#include <assert.h>
#include <string.h>

#define LETTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"
#define DIGITS "0123456789"

enum { NO_STORE = -1 };

static const struct scheme {
    const char *name;
    int store;        /* enum address_store, or NO_STORE */
    bool has_port;    /* A:B in the address is a host and port, not a user and password */
    bool has_account; /* A@B in the address is a container and account, not a token and host */
} schemes[] = {{"s3", ADDRESS_S3, false, false},     {"s3a", ADDRESS_S3, false, false},
               {"s3n", ADDRESS_S3, false, false},    {"gs", ADDRESS_GCS, false, false},
               {"oss", ADDRESS_OSS, false, false},   {"az", ADDRESS_AZURE, false, false},
               {"abfs", ADDRESS_AZURE, false, true}, {"abfss", ADDRESS_AZURE, false, true},
               {"wasb", ADDRESS_AZURE, false, true}, {"wasbs", ADDRESS_AZURE, false, true},
               {"hdfs", ADDRESS_HDFS, true, false},  {"rclone", ADDRESS_RCLONE, false, false},
               {"afs", NO_STORE, true, false},       {"dbfs", NO_STORE, false, false},
               {"file", NO_STORE, false, false},     {"http", NO_STORE, true, false},
               {"https", NO_STORE, true, false},     {"viewfs", NO_STORE, true, false}};

static const struct scheme *scheme_named(const char *name, size_t n)
{
    for (size_t i = 0; i < sizeof schemes / sizeof *schemes; i++)
        if (strlen(schemes[i].name) == n && !strncmp(name, schemes[i].name, n)) return &schemes[i];
    return NULL;
}

/* The length of the scheme; 0 if the path is no address. */
static size_t scheme_length(const char *path)
{
    size_t n = strspn(path, LETTERS) ? strspn(path, LETTERS DIGITS "+-.") : 0;
    if (!strncmp(path + n, "://", 3)) return n;
    return scheme_named(path, n) && !strncmp(path + n, ":/", 2) ? n : 0;
}

bool address_is(const char *text)
{
    return text && scheme_length(text);
}

/* ---- secrets ---- */

/* Finds a password, key or signed query in the n bytes that follow "://" in an address. `scheme` may be NULL. */
static struct text find_secret(const struct scheme *scheme, const char *s, size_t n)
{
    const char *slash = memchr(s, '/', n);
    const size_t root = slash ? (size_t)(slash - s) : n;
    const char *colon = memchr(s, ':', root), *at = memrchr(s, '@', n);
    /* rclone takes options behind the name of a remote, and they may hold secret keys. */
    if (memchr(s, '=', root) && memchr(s, ',', root)) return (struct text){s, n};
    const bool is_port = colon && scheme && scheme->has_port && colon + 1 + strspn(colon + 1, DIGITS) == s + root;
    /* USER:PASSWORD@ is a secret even if the @ comes after a slash, since a secret key may contain slashes. */
    if (at && colon && !is_port) return (struct text){s, (size_t)(at - s)};
    at = memrchr(s, '@', root);
    if (at && !(scheme && scheme->has_account)) return (struct text){s, (size_t)(at - s)};
    /* "?NAME=" begins a query, which is secret because it may hold a link's signature. Any other question mark is a
     * wildcard. */
    for (const char *q = s; (q = memchr(q, '?', n - (size_t)(q - s)));) {
        const size_t name = strspn(++q, LETTERS DIGITS "-_");
        if (name && q[name] == '=') return (struct text){q, n - (size_t)(q - s)};
    }
    return (struct text){0};
}

/* Replaces a secret by stars, and returns the number of bytes by which the text has shrunk. */
static size_t hide(char *secret, size_t n)
{
    const size_t stars = n < 3 ? n : 3;
    memset(secret, '*', stars);
    memmove(secret + stars, secret + n, strlen(secret + n) + 1);
    return n - stars;
}

void address_redact(char *text)
{
    for (char *colon = text; (colon = strstr(colon, ":/")); colon++) {
        const char *name = colon;
        while (name > text && strchr(LETTERS DIGITS, name[-1])) name--;
        const struct scheme *scheme = scheme_named(name, (size_t)(colon - name));
        if (!scheme && colon[2] != '/') continue;
        char *rest = colon + 1 + strspn(colon + 1, "/");
        size_t n = strcspn(rest, " \t\n");
        /* Punctuation after the secret belongs to the message, and is not hidden. */
        while (n && strchr(":,;'\"", rest[n - 1])) n--;
        const struct text first = find_secret(scheme, rest, n);
        if (!first.n) continue;
        char *secret = rest + (first.s - rest);
        n -= hide(secret, first.n);
        /* An address with a password may also have a secret query (?NAME=...) after the host, which is hidden too. */
        char *host = memchr(secret, '@', n - (size_t)(secret - rest));
        if (!host) continue;
        host++;
        const struct text query = find_secret(scheme, host, n - (size_t)(host - rest));
        if (query.n) hide(host + (query.s - host), query.n);
    }
}

/* ---- checks ---- */

static enum status refuse_scheme(const char *address, struct error *err)
{
    error_set(err, ST_USAGE, "%s: this is an address of a kind that mtps cannot use", address);
    if (!strncmp(address, "file:", strlen("file:")))
        return error_hint(err, ST_USAGE, "give the path alone, as in /data/logs");
    return error_hint(err, ST_USAGE,
                      "use s3://, gs://, oss://, az:// or hdfs://, or rclone://REMOTE/PATH "
                      "for any other store that rclone knows");
}

/* Fails for an address that holds a secret. Nothing behind the scheme is shown, since a secret may contain any
 * character. */
static enum status refuse_secret(const char *address, struct error *err)
{
    error_set(err, ST_USAGE, "%.*s://***: an address must not hold a user, a key or a query",
              (int)scheme_length(address), address);
    return error_hint(err, ST_USAGE,
                      "it would be stored with the model; put the keys into the environment, "
                      "the store's own settings or rclone.conf");
}

static enum status check_parts(const char *address, const struct address_parts *p, struct error *err)
{
    const bool is_hdfs = p->store == ADDRESS_HDFS;
    const char *allowed = is_hdfs ? LETTERS DIGITS "-_.:" : LETTERS DIGITS "-_.";
    if ((!p->root.n && !is_hdfs) || strspn(p->root.s, allowed) < p->root.n) {
        error_set(err, ST_USAGE, "%s: the address must begin with the name of a %s", address,
                  is_hdfs                      ? "host"
                  : p->store == ADDRESS_RCLONE ? "remote"
                                               : "bucket");
        return error_hint(err, ST_USAGE,
                          "write it as in s3://bucket/logs; the host of an S3 server belongs "
                          "in AWS_ENDPOINT_URL");
    }
    for (const char *dots = p->key; (dots = strstr(dots, "/..")); dots++)
        if (dots[3] == '/' || !dots[3]) return error_set(err, ST_USAGE, "%s: an address cannot contain '..'", address);
    return ST_OK;
}

enum status address_parse(const char *address, struct address_parts *out, struct error *err)
{
    assert(address_is(address));
    const size_t n = scheme_length(address);
    const struct scheme *scheme = scheme_named(address, n);
    const bool has_two_slashes = address[n + 2] == '/';
    const char *root = address + n + 2 + has_two_slashes;
    if (find_secret(scheme, root, strlen(root)).n) return refuse_secret(address, err);
    if (!scheme || scheme->store == NO_STORE) return refuse_scheme(address, err);
    /* In hdfs:/logs the single slash begins the path, and there is no host. But s3:/bucket is read as s3://bucket. */
    if (scheme->store == ADDRESS_HDFS && !has_two_slashes) root--;
    *out = (struct address_parts){.store = (enum address_store)scheme->store,
                                  .root = {root, strcspn(root, "/@")},
                                  .key = root + strcspn(root, "/")};
    const char *at = root + out->root.n;
    if (*at == '@') out->account = (struct text){at + 1, strspn(at + 1, LETTERS DIGITS)};
    return check_parts(address, out, err);
}

enum status address_check(const char *text, struct error *err)
{
    struct address_parts parts;
    return address_is(text) ? address_parse(text, &parts, err) : ST_OK;
}

enum status address_refuse(const char *path, struct error *err)
{
    if (!address_is(path)) return ST_OK;
    TRY(address_check(path, err));
    error_set(err, ST_USAGE, "%s: this is an address, but a local path is needed here", path);
    return error_hint(err, ST_USAGE,
                      "give a path on this host or on a shared disk; data, bundles and "
                      "checkpoint.mirror take addresses");
}
