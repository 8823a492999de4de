#include "common/remote/failures.h"

#include <string.h>

static const char *const refused_keys[] = {"StatusCode: 401",
                                           "StatusCode: 403",
                                           "status code: 401",
                                           "status code: 403",
                                           "Error 401",
                                           "Error 403",
                                           "RESPONSE 401",
                                           "RESPONSE 403",
                                           "ExpiredToken",
                                           "InvalidToken",
                                           "invalid_grant",
                                           "permission denied",
                                           NULL};
static const char *const missing_keys[] = {"failed to refresh cached credentials",
                                           "could not find default credentials",
                                           "NoCredentialProviders",
                                           "DefaultAzureCredential",
                                           "failed to get shared config profile",
                                           NULL};
static const char *const archived[] = {"restore first", "InvalidObjectState", "BlobArchived", NULL};
static const char *const unknown_host[] = {"dial tcp: lookup ", NULL};
static const char *const other_region[] = {"StatusCode: 301", NULL};
static const char *const missing_bucket[] = {"NoSuchBucket", "ContainerNotFound", "specified bucket does not exist",
                                             NULL};
static const char *const missing_object[] = {"object not found", "directory not found",   "is a directory not a file",
                                             "NoSuchKey",        "is not a regular file", NULL};
/* Words in the messages of transient failures. S3 reports some failures of the network as bad requests. */
static const char *const passing[] = {"RequestTimeout", "IncompleteBody", "BadDigest", "Throttl", NULL};
static const char *const wrong_settings[] = {"StatusCode: 400",
                                             "StatusCode: 405",
                                             "didn't find section in config",
                                             "didn't find backend",
                                             "couldn't parse",
                                             "couldn't find method",
                                             "not a valid URI",
                                             "x509:",
                                             "failed to load config",
                                             "account must be set",
                                             "user not specified",
                                             "create new shared key credential",
                                             "connection string",
                                             NULL};

static bool mentions(const char *text, const char *const *phrases)
{
    while (*phrases && !strstr(text, *phrases)) phrases++;
    return *phrases;
}

/* Returns the root cause in rclone's error message. It comes last, after the names of all layers that the error has
 * passed. */
static const char *cause_of(const char *message)
{
    static const char *const marks[] = {"api error ", "request send failed, ", "get credentials: "};
    for (size_t i = 0; i < sizeof marks / sizeof *marks; i++)
        if (strstr(message, marks[i])) return strstr(message, marks[i]) + strlen(marks[i]);
    return message;
}

static const char *where_keys_are(enum address_store store)
{
    switch (store) {
    case ADDRESS_GCS:
        return "check GOOGLE_APPLICATION_CREDENTIALS, and the rights of the account";
    case ADDRESS_AZURE:
        return "check the AZURE_ variables or 'az login', and the rights of the account";
    case ADDRESS_HDFS:
        return "check HADOOP_USER_NAME, and the rights of that user";
    case ADDRESS_RCLONE:
        return "check the remote with 'rclone config'";
    default:
        return "check AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or AWS_PROFILE, "
               "and the rights of those keys";
    }
}

enum status remote_no_bucket(const struct remote_location *l, struct error *err)
{
    error_set(err, ST_USAGE, "%s: the bucket '%s' does not exist", l->address, l->bucket);
    return error_hint(err, ST_USAGE, "check its name and the store's endpoint, or create it");
}

static enum status refusal(const struct remote_location *l, const char *what, const char *message, const char *hint,
                           struct error *err)
{
    error_set(err, ST_USAGE, "%s: %s (%.300s)", l->address, what, cause_of(message));
    return error_hint(err, ST_USAGE, "%s", hint);
}

/* Sets the error for a failure that has nothing to do with the access keys, such as a missing bucket or an archived
 * object. Returns ST_OK if the failure is of another kind. */
static enum status explain_place(const struct remote_location *l, struct remote_failure f, struct error *err)
{
    if (mentions(f.message, missing_bucket)) return remote_no_bucket(l, err);
    if (mentions(f.message, missing_object))
        return error_set(err, ST_NOINPUT, "%s: there is no such object", l->address);
    if (mentions(f.message, archived))
        return refusal(l, "the object is archived", f.message,
                       "restore it, and do not move the objects that mtps reads to an "
                       "archive storage class",
                       err);
    if (l->parts.store == ADDRESS_HDFS && mentions(f.message, unknown_host) && !f.has_worked)
        return refusal(l,
                       "the name node is not a known host; mtps does not read Hadoop's configuration, "
                       "so it cannot resolve a name service",
                       f.message,
                       "list the name nodes in RCLONE_HDFS_NAMENODE, as in a:8020,b:8020, and "
                       "write hdfs:///PATH",
                       err);
    return ST_OK;
}

/* Sets the error for a refusal that missing or expired access keys can cause. Returns ST_OK if the failure is of
 * another kind. A reply to a HEAD request has no text, so there an expired token cannot be told from a wrong
 * setting. */
static enum status explain_keys(const struct remote_location *l, struct remote_failure f, struct error *err)
{
    const char *keys = where_keys_are(l->parts.store);
    /* Missing access keys are a permanent error only if no request of this process has ever succeeded. Otherwise
     * they are probably being renewed, and may come back. */
    if (mentions(f.message, missing_keys) && !f.has_worked)
        return refusal(l, "no access keys for the store were found", f.message, keys, err);
    if (mentions(f.message, refused_keys) && f.is_of_contents)
        return refusal(l, "the store lists the object, but denies reading it", f.message,
                       "check the right to read it, and to use the key that encrypts it", err);
    if (mentions(f.message, refused_keys)) return refusal(l, "the store refuses the access keys", f.message, keys, err);
    if (mentions(f.message, wrong_settings) && !mentions(f.message, passing))
        return refusal(l, "the store cannot be used with these settings", f.message,
                       "check the address, the endpoint, the region and the keys", err);
    return ST_OK;
}

enum status remote_explain(const struct remote_location *l, struct remote_failure f, enum remote_cure *cure,
                           struct error *err)
{
    *cure = CURE_NONE;
    TRY(explain_place(l, f, err));
    if (mentions(f.message, other_region)) {
        *cure = CURE_REPEAT;
        return refusal(l, "the bucket lies in another region", f.message,
                       "name its region in AWS_REGION or in the remote, and check the endpoint", err);
    }
    const enum status st = explain_keys(l, f, err);
    if (st == ST_OK) return error_set(err, ST_IO, "%.400s", cause_of(f.message));
    *cure = CURE_NEW_KEYS;
    return st;
}
