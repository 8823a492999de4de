/* Recognises a table by its log, and finds the files of the log that make its newest state. */
#include "data/raw/listing/tables.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/os/presence.h"

enum { DELTA, HUDI, PAIMON, ICEBERG, SPARK, N_FORMATS };
enum { DELTA_DIGITS = 20, LOG_PATH = PATH_MAX + 64 };

/* The known table formats. Delta Lake comes first, because such a table may also keep metadata for the others. */
static const struct table_format formats[N_FORMATS] = {
    [DELTA] = {"a Delta Lake table", "_delta_log", true},
    [HUDI] = {"a Hudi table", ".hoodie", true},
    [PAIMON] = {"a Paimon table", "schema", true},
    [ICEBERG] = {"an Iceberg table", "metadata", true},
    [SPARK] = {"a streaming sink of Spark", "_spark_metadata", false}};

bool tables_is_log_name(const char *name)
{
    for (size_t i = 0; i < N_FORMATS; i++)
        if (!strcmp(name, formats[i].log)) return true;
    return false;
}

static int list_log(const struct table_format *format, const char *root, struct storage_folder *out)
{
    char path[LOG_PATH];
    snprintf(path, sizeof path, "%s/%s", root, format->log);
    return storage_list(path, out);
}

/* Whether the folder is a table of this format. A subfolder called "schema" or "metadata" is not enough, since any
 * folder may have one. */
static bool has_format(const char *folder, const struct table_format *format)
{
    if (format == &formats[PAIMON]) return storage_has(folder, "schema/schema-0");
    if (!storage_has(folder, format->log)) return false;
    if (format != &formats[ICEBERG]) return true;
    struct storage_folder log;
    bool found = false;
    char path[LOG_PATH];
    snprintf(path, sizeof path, "%s/%s", folder, format->log);
    const int code = storage_list(path, &log);
    if (code) presence_warn_of(path, code, "if it is the log of a table, deleted rows may be read");
    for (size_t i = 0; i < log.n && !found; i++) found = strstr(log.v[i].name, ".metadata.json") != NULL;
    storage_folder_close(&log);
    return found;
}

const struct table_format *tables_find(char *path)
{
    for (char *slash; (slash = strrchr(path, '/')); *slash = '\0')
        for (size_t i = 0; i < N_FORMATS; i++)
            if (has_format(path, &formats[i])) return &formats[i];
    return NULL;
}

/* ---- reading a log ---- */

static enum status apply(const struct table_format *format, const char *root, uint64_t number, const char *ending,
                         struct table_log *log, struct error *err)
{
    char path[LOG_PATH], *text;
    size_t n;
    bool is_delta = format == &formats[DELTA];
    snprintf(path, sizeof path, "%s/%s/%0*" PRIu64 "%s", root, format->log, is_delta ? DELTA_DIGITS : 1, number,
             ending);
    TRY(storage_read(path, &text, &n, err));
    enum status st =
        is_delta ? table_log_apply_delta(log, text, n, err) : table_log_apply_spark(log, root, text, n, err);
    mem_free(text);
    return st == ST_OK ? st : error_wrap(err, st, "%s", path);
}

/* Applies all commits of a Delta Lake log, unless some are missing. Every file whose name begins with a version,
 * such as a checkpoint, shows that this version exists. */
static enum status read_delta(const char *root, const struct storage_folder *files, struct table_log *log,
                              struct error *err)
{
    uint64_t n_commits = 0, newest = 0;
    for (const struct storage_entry *e = files->v; e < files->v + files->n; e++) {
        if (strspn(e->name, "0123456789") != DELTA_DIGITS) continue;
        uint64_t version = strtoull(e->name, NULL, 10);
        if (version > newest) newest = version;
        n_commits += !strcmp(e->name + DELTA_DIGITS, ".json");
    }
    if (!n_commits || n_commits - 1 != newest) log->unusable = "its log lacks some of the JSON commits since version 0";
    for (uint64_t version = 0; version < n_commits && !log->unusable; version++)
        TRY(apply(&formats[DELTA], root, version, ".json", log, err));
    return ST_OK;
}

/* Reads the log of Spark's sink. Batch N is the file N, or N.compact if it also repeats all batches before it. */
static enum status read_spark(const char *root, const struct storage_folder *files, struct table_log *log,
                              struct error *err)
{
    uint64_t n_batches = 0, n_compacted = 0;
    for (const struct storage_entry *e = files->v; e < files->v + files->n; e++) {
        const char *ending = e->name + strspn(e->name, "0123456789");
        bool is_compact = !strcmp(ending, ".compact");
        if (ending == e->name || (*ending && !is_compact)) continue;
        uint64_t n = strtoull(e->name, NULL, 10) + 1;
        if (n > n_batches) n_batches = n;
        if (n > n_compacted && is_compact) n_compacted = n;
    }
    if (n_compacted) TRY(apply(&formats[SPARK], root, n_compacted - 1, ".compact", log, err));
    for (uint64_t batch = n_compacted; batch < n_batches; batch++)
        TRY(apply(&formats[SPARK], root, batch, "", log, err));
    return ST_OK;
}

enum status tables_read(const struct table_format *format, const char *root, struct table_log *log, struct error *err)
{
    if (format != &formats[DELTA] && format != &formats[SPARK]) {
        log->unusable = "mtps cannot read its metadata";
        return ST_OK;
    }
    struct storage_folder files;
    enum status st;
    char path[LOG_PATH];
    snprintf(path, sizeof path, "%s/%s", root, format->log);
    int why = list_log(format, root, &files);
    if (why)
        st = storage_error(path, why, err);
    else if (format == &formats[DELTA])
        st = read_delta(root, &files, log, err);
    else
        st = read_spark(root, &files, log, err);
    storage_folder_close(&files);
    return st;
}
