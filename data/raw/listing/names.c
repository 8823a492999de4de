/* Most programs hide their unfinished files: Spark in _temporary, Hive in .hive-staging and
 * _tmp.*, Flink as .part-*.inprogress.*, rsync as .NAME.XXXXXX, azcopy as .azDownload-*. The
 * others are in the table. curl, wget, scp and cp write under the final name. */
#include "data/raw/listing/names.h"

#include <stdbool.h>
#include <string.h>

#include "common/base/text/raw_text.h"

static const char HEX_DIGITS[] = "0123456789abcdefABCDEF";

static const struct {
    const char *text;
    enum name_kind kind;
} endings[] = {
    {".tmp", NAME_TEMPORARY}, /* written by Flume, and many scripts */
    {".temp", NAME_TEMPORARY},       {".inprogress", NAME_TEMPORARY},
    {"+tmp", NAME_TEMPORARY},        /* Kafka Connect's folder */
    {"._COPYING_", NAME_TEMPORARY},  /* written by hadoop fs */
    {"_.gstmp", NAME_TEMPORARY},     /* written by gsutil and gcloud storage */
    {".partial", NAME_TEMPORARY},    /* written by rclone */
    {".filepart", NAME_TEMPORARY},   /* written by WinSCP */
    {".part", NAME_TEMPORARY},       /* written by Firefox */
    {".part.minio", NAME_TEMPORARY}, /* written by mc, MinIO's client */
    {".crdownload", NAME_TEMPORARY}, /* written by Chrome and Edge */
    {".download", NAME_TEMPORARY},   /* written by Safari */
    {"~", NAME_TEMPORARY},           /* written by editors and cp --backup */
    {".crc", NAME_AUXILIARY},        /* Hadoop's checksums */
    {"_$folder$", NAME_AUXILIARY},   /* Hadoop's marker of a folder in a bucket */
    {"lost+found", NAME_AUXILIARY},
};

/* Whether a name is hidden. A folder of partitions, which may be called _day=5, is not. */
static bool is_hidden(const char *name)
{
    return name[0] == '.' || (name[0] == '_' && !strchr(name, '='));
}

/* Whether a name is that of an unfinished download of the AWS tools, which append a dot and eight random hex digits.
 * Without a letter among them, it is more likely a date or a number, as in app.log.20260105. */
static bool is_aws_download(const char *name)
{
    const char *dot = strrchr(name, '.');
    return dot && strlen(dot + 1) == 8 && strspn(dot + 1, HEX_DIGITS) == 8 && strspn(dot + 1, "0123456789") < 8;
}

/* Whether a name is that of a Fluentd buffer: PREFIX.bID.SUFFIX while it fills, and PREFIX.qID.SUFFIX afterwards. */
static bool is_fluentd_buffer(const char *name)
{
    for (const char *dot = name; (dot = strchr(dot, '.')); dot++)
        if ((dot[1] == 'b' || dot[1] == 'q') && strspn(dot + 2, HEX_DIGITS) == 32 && dot[34] == '.') return true;
    return false;
}

enum name_kind name_kind_of(const char *name, const char *pattern)
{
    bool start_is_free = !pattern || strchr("*?[", pattern[0]);
    bool end_is_free = !pattern || raw_text_ends_with(pattern, "*");
    if (start_is_free && is_hidden(name)) return NAME_AUXILIARY;
    if (is_fluentd_buffer(name)) return NAME_TEMPORARY;
    if (!end_is_free) return NAME_DATA;
    for (size_t i = 0; i < sizeof endings / sizeof *endings; i++)
        if (raw_text_ends_with(name, endings[i].text)) return endings[i].kind;
    return is_aws_download(name) ? NAME_TEMPORARY : NAME_DATA;
}
