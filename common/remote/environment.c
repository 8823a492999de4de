#include "common/remote/environment.h"

#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "common/base/containers/buffer.h"
#include "common/base/log.h"
#include "common/base/text/raw_text.h"

#define RCLONE_PREFIX "RCLONE_"

/* The RCLONE_ variables that are passed on to rclone. The lists hold prefixes of NAME=VALUE, so a whole name ends
 * with '='. */

// clang-format off
static const char *const configuration[] = {"CONFIG=", "CONFIG_", "PASSWORD_COMMAND=", NULL};
static const char *const connection[] = {
    "CA_CERT=", "CLIENT_CERT=", "CLIENT_KEY=", "CLIENT_PASS=", "NO_CHECK_CERTIFICATE=",
    "TIMEOUT=", NULL};
/* The prefixes of the variables that configure each back end of rclone 1.73. A back end that a later rclone adds is
 * not listed, but can be set up in rclone.conf, or with RCLONE_CONFIG_ variables. COPY_LINKS is an option of the
 * local back end that has no prefix. */
static const char *const back_ends[] = {
    "ALIAS_", "ARCHIVE_", "AZUREBLOB_", "AZUREFILES_", "B2_", "BOX_", "CACHE_", "CHUNKER_",
    "CLOUDINARY_", "COMBINE_", "COMPRESS_", "COPY_LINKS=", "CRYPT_", "DOI_", "DRIME_", "DRIVE_",
    "DROPBOX_", "FICHIER_", "FILEFABRIC_", "FILELU_", "FILEN_", "FILESCOM_", "FTP_", "GCS_",
    "GOFILE_", "GPHOTOS_", "HASHER_", "HDFS_", "HIDRIVE_", "HTTP_", "ICLOUDDRIVE_", "IMAGEKIT_",
    "INTERNETARCHIVE_", "INTERNXT_", "JOTTACLOUD_", "KOOFR_", "LINKBOX_", "LOCAL_", "MAILRU_",
    "MEGA_", "MEMORY_", "NETSTORAGE_", "ONEDRIVE_", "OOS_", "OPENDRIVE_", "PCLOUD_", "PIKPAK_",
    "PIXELDRAIN_", "PREMIUMIZEME_", "PROTONDRIVE_", "PUTIO_", "QINGSTOR_", "QUATRIX_", "S3_",
    "SEAFILE_", "SFTP_", "SHADE_", "SHAREFILE_", "SIA_", "SMB_", "STORJ_", "SUGARSYNC_", "SWIFT_",
    "TARDIGRADE_", "ULOZTO_", "UNION_", "WEBDAV_", "YANDEX_", "ZOHO_", NULL};

/* Masks of object stores, for the table below, which says which stores need each environment variable. The first
 * entry that matches a variable decides. */
enum {
    FOR_S3 = 1U << ADDRESS_S3 | 1U << ADDRESS_OSS | 1U << ADDRESS_RCLONE,
    FOR_GCS = 1U << ADDRESS_GCS | 1U << ADDRESS_RCLONE,
    FOR_AZURE = 1U << ADDRESS_AZURE | 1U << ADDRESS_RCLONE,
    FOR_HDFS = 1U << ADDRESS_HDFS | 1U << ADDRESS_RCLONE
};
static const struct {
    unsigned stores;
    const char *entries[16];
} readers[] = {
    {FOR_S3, {"AWS_", "OSS_ENDPOINT=", "RCLONE_S3_"}},
    {FOR_GCS, {"GOOGLE_", "RCLONE_GCS_"}},
    {FOR_AZURE, {"AZURE_", "RCLONE_AZUREBLOB_"}},
    {FOR_HDFS, {"HADOOP_USER_NAME=", "RCLONE_HDFS_"}},
    {REMOTE_ALL_STORES, {"MTPS_RCLONE=", "MTPS_STORE_PATIENCE=", "SSL_CERT_FILE=", "SSL_CERT_DIR=",
                         "HTTP_PROXY=", "HTTPS_PROXY=", "NO_PROXY=", "http_proxy=", "https_proxy=", "no_proxy=",
                         "RCLONE_CONFIG=", "RCLONE_CONFIG_PASS=", "RCLONE_PASSWORD_COMMAND="}}};
// clang-format on

const char *remote_variable(const char *name, const char *other_name)
{
    const char *value = getenv(name);
    if ((!value || !*value) && other_name) value = getenv(other_name);
    return value && *value ? value : NULL;
}

static bool is_listed(const char *entry, const char *const *list)
{
    while (*list && !raw_text_begins_with(entry, *list)) list++;
    return *list;
}

static bool is_withheld(const char *entry)
{
    if (!raw_text_begins_with(entry, RCLONE_PREFIX)) return false;
    const char *option = entry + strlen(RCLONE_PREFIX);
    return !is_listed(option, configuration) && !is_listed(option, connection) && !is_listed(option, back_ends);
}

unsigned remote_variable_stores(const char *entry)
{
    for (size_t i = 0; i < sizeof readers / sizeof *readers; i++)
        if (is_listed(entry, readers[i].entries)) return readers[i].stores;
    if (!raw_text_begins_with(entry, RCLONE_PREFIX) || is_withheld(entry)) return 0;
    return is_listed(entry + strlen(RCLONE_PREFIX), connection) ? REMOTE_ALL_STORES : 1U << ADDRESS_RCLONE;
}

static size_t count_entries(const char *const *entries)
{
    size_t n = 0;
    while (entries[n]) n++;
    return n;
}

const char **rclone_environment(const char *const *more, struct arena *arena)
{
    const char *const *own = (const char *const *)environ;
    const char **entries;
    ARENA_ARRAY(arena, entries, count_entries(own) + count_entries(more) + 1);
    if (!entries) return NULL;
    size_t n = 0;
    for (; *own; own++)
        if (!is_withheld(*own)) entries[n++] = *own;
    while (*more) entries[n++] = *more++;
    entries[n] = NULL;
    return entries;
}

void rclone_warn_of_withheld(void)
{
    static atomic_flag has_warned = ATOMIC_FLAG_INIT;
    struct buffer names = {0};
    if (atomic_flag_test_and_set(&has_warned)) return;
    for (char **entry = environ; *entry; entry++)
        if (is_withheld(*entry))
            buffer_printf(&names, "%s%.*s", names.n ? ", " : "", (int)strcspn(*entry, "="), *entry);
    if (names.n)
        log_line(LOG_WARN, "store",
                 "mtps passes rclone only the environment variables for back ends, "
                 "configuration and certificates, so these have no effect: %s",
                 names.text);
    buffer_close(&names);
}
