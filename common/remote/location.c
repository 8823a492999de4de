/* Translates an address into rclone's connection string. Its options tell rclone to use the store's usual
 * credentials, which it does not by default. They would override rclone's environment variables, so each option is
 * left out if the user has set its variable. */
#include "common/remote/location.h"

#include <assert.h>
#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/containers/buffer.h"
#include "common/remote/aws_profile.h"
#include "common/remote/azure_keys.h"
#include "common/remote/environment.h"

static void add_option(struct buffer *fs, const char *name, struct text value)
{
    buffer_printf(fs, ",%s='", name);
    for (size_t i = 0; i < value.n; i++) {
        if (value.s[i] == '\'') buffer_puts(fs, "'");
        buffer_add(fs, &value.s[i], 1);
    }
    buffer_puts(fs, "'");
}

/* Adds an option to a connection string, unless `value` is NULL or the user has set rclone's variable for it. */
static void add_default(struct buffer *fs, const char *backend, const char *name, const char *value)
{
    char own[64];
    snprintf(own, sizeof own, "RCLONE_%s_%s", backend, name);
    for (char *c = own; *c; c++) *c = (char)toupper((unsigned char)*c);
    if (value && !remote_variable(own, NULL)) add_option(fs, name, (struct text){value, strlen(value)});
}

/* Writes rclone's connection string for S3. It includes the endpoint, because rclone overlooks that when its own
 * options give the access keys, and would then send the request to Amazon. */
static void add_s3(struct buffer *fs, const char *provider, const char *endpoint)
{
    const char *region = remote_variable("AWS_REGION", "AWS_DEFAULT_REGION");
    buffer_puts(fs, ":s3");
    add_default(fs, "s3", "provider", provider);
    add_default(fs, "s3", "env_auth", "true");
    add_default(fs, "s3", "endpoint", endpoint);
    add_default(fs, "s3", "region", region ? region : aws_profile_region());
    add_default(fs, "s3", "chunk_size", "32Mi");
    /* rclone must not create a misspelt bucket, and need not check each new object with a HEAD request. */
    buffer_puts(fs, ",no_check_bucket,no_head:");
}

/* Whether the user has put an Azure key, SAS URL or connection string into an RCLONE_ variable. If so, rclone must
 * not be told to use the machine's Entra identity, which it would prefer. */
static bool has_own_azure_secret(void)
{
    return remote_variable("RCLONE_AZUREBLOB_KEY", "RCLONE_AZUREBLOB_SAS_URL") ||
           remote_variable("RCLONE_AZUREBLOB_CONNECTION_STRING", NULL);
}

static enum status add_azure(struct buffer *fs, const struct remote_location *l, struct error *err)
{
    const struct text account = l->parts.account;
    const bool uses_secret = !has_own_azure_secret() && azure_remote_serves(account);
    const bool uses_identity = !has_own_azure_secret() && !uses_secret;
    if (uses_identity && !account.n && !azure_account() && !remote_variable("RCLONE_AZUREBLOB_ENV_AUTH", NULL)) {
        error_set(err, ST_USAGE, "%s: the storage account is not set", l->address);
        return error_hint(err, ST_USAGE, "set AZURE_STORAGE_ACCOUNT or AZURE_STORAGE_CONNECTION_STRING");
    }
    buffer_puts(fs, uses_secret ? AZURE_REMOTE : ":azureblob");
    if (uses_identity) add_default(fs, "azureblob", "env_auth", "true");
    if (account.n)
        add_option(fs, "account", account);
    else
        add_default(fs, "azureblob", "account", azure_account());
    buffer_puts(fs, ",no_check_container:");
    return ST_OK;
}

static enum status add_hdfs(struct buffer *fs, const struct remote_location *l, struct error *err)
{
    const struct text host = l->parts.root;
    if (!host.n && !remote_variable("RCLONE_HDFS_NAMENODE", NULL)) {
        error_set(err, ST_USAGE, "%s: the address has no name node, and Hadoop's configuration is not read",
                  l->address);
        return error_hint(err, ST_USAGE,
                          "write hdfs://HOST:PORT/PATH, or list the name nodes in "
                          "RCLONE_HDFS_NAMENODE, as in a:8020,b:8020");
    }
    buffer_puts(fs, ":hdfs");
    add_default(fs, "hdfs", "username", remote_variable("HADOOP_USER_NAME", "USER"));
    if (host.n && memchr(host.s, ':', host.n))
        add_option(fs, "namenode", host);
    else if (host.n)
        buffer_printf(fs, ",namenode='%.*s:8020'", (int)host.n, host.s);
    buffer_puts(fs, ":/");
    return ST_OK;
}

static enum status add_store(struct buffer *fs, const struct remote_location *l, struct error *err)
{
    const struct address_parts *p = &l->parts;
    const char *endpoint = remote_variable("AWS_ENDPOINT_URL_S3", "AWS_ENDPOINT_URL");
    switch (p->store) {
    case ADDRESS_S3:
        add_s3(fs, endpoint || remote_variable("RCLONE_S3_ENDPOINT", NULL) ? "Other" : "AWS", endpoint);
        break;
    case ADDRESS_OSS:
        if (remote_variable("OSS_ENDPOINT", NULL)) endpoint = remote_variable("OSS_ENDPOINT", NULL);
        if (!endpoint && !remote_variable("RCLONE_S3_ENDPOINT", NULL)) {
            error_set(err, ST_USAGE, "%s: the endpoint of OSS is not set", l->address);
            return error_hint(err, ST_USAGE, "set OSS_ENDPOINT, for example to oss-cn-hangzhou.aliyuncs.com");
        }
        add_s3(fs, "Alibaba", endpoint);
        break;
    case ADDRESS_GCS:
        buffer_puts(fs, ":gcs");
        add_default(fs, "gcs", "env_auth", "true");
        add_default(fs, "gcs", "bucket_policy_only", "true");
        buffer_puts(fs, ",no_check_bucket:");
        break;
    case ADDRESS_AZURE:
        return add_azure(fs, l, err);
    case ADDRESS_HDFS:
        return add_hdfs(fs, l, err);
    case ADDRESS_RCLONE:
        buffer_printf(fs, "%.*s:", (int)p->root.n, p->root.s);
        break;
    }
    return ST_OK;
}

static void set_path(struct remote_location *l)
{
    const struct address_parts *p = &l->parts;
    const bool has_bucket = p->store != ADDRESS_HDFS && p->store != ADDRESS_RCLONE;
    size_t n = has_bucket ? p->root.n : 0;
    memcpy(l->path, p->root.s, n);
    for (const char *part = p->key; *(part += strspn(part, "/"));) {
        const size_t length = strcspn(part, "/");
        if (length > 1 || *part != '.') {
            if (n) l->path[n++] = '/';
            memcpy(l->path + n, part, length);
            n += length;
        }
        part += length;
    }
    l->path[n] = '\0';
    snprintf(l->bucket, sizeof l->bucket, "%.*s", (int)strcspn(l->path, "/"), l->path);
    l->is_in_bucket = false;
}

void remote_enter_bucket(struct remote_location *l)
{
    const size_t n = strlen(l->bucket), end = strlen(l->fs);
    assert(!l->is_in_bucket && end + n < sizeof l->fs);
    const char *rest = l->path + n;
    if (!n || (*rest && *rest != '/')) return; /* no bucket, or its name was cut off as too long */
    rest += *rest == '/';
    memcpy(l->fs + end, l->bucket, n + 1);
    memmove(l->path, rest, strlen(rest) + 1);
    l->is_in_bucket = true;
}

enum status remote_locate(const char *address, struct remote_location *out, struct error *err)
{
    struct buffer fs = {0};
    out->address = address;
    TRY(address_parse(address, &out->parts, err));
    enum status st = add_store(&fs, out, err);
    if (st == ST_OK && fs.failed) st = error_set(err, ST_NOMEM, "out of memory: an address");
    if (st == ST_OK && (fs.n + sizeof out->bucket >= sizeof out->fs || strlen(address) >= sizeof out->path))
        st = error_set(err, ST_USAGE, "%.200s: the address or its endpoint is too long", address);
    if (st == ST_OK) {
        memcpy(out->fs, fs.text, fs.n + 1);
        set_path(out);
    }
    buffer_close(&fs);
    return st;
}
