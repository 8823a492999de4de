/* Finds the table that a file belongs to. */
#include "data/raw/raw_tables.h"

#include <errno.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/log.h"
#include "common/base/mem.h"
#include "common/base/os/file.h"

static const char DELTA[] = "a Delta Lake table";

void raw_tables_close(struct raw_tables *t)
{
    delta_log_close(&t->log);
}

static bool contains(const char *folder, const char *name)
{
    char path[PATH_MAX + 32];
    snprintf(path, sizeof path, "%s/%s", folder, name);
    return file_exists(path);
}

static bool is_iceberg(const char *folder)
{
    char path[PATH_MAX + 32];
    const char **names;
    size_t n;
    bool found = false;
    snprintf(path, sizeof path, "%s/metadata", folder);
    if (!file_is_dir(path) || file_list(path, &names, &n, NULL) != ST_OK) return false;
    for (size_t i = 0; i < n && !found; i++)
        found = strstr(names[i], ".metadata.json") != NULL;
    mem_free(names);
    return found;
}

/* Delta Lake comes first, because such a table may also keep metadata for the others. */
static const char *format_of(const char *folder)
{
    if (contains(folder, "_delta_log")) return DELTA;
    if (contains(folder, ".hoodie")) return "a Hudi table";
    if (contains(folder, "schema/schema-0")) return "a Paimon table";
    return is_iceberg(folder) ? "an Iceberg table" : NULL;
}

static bool is_within(const char *path, const char *folder)
{
    size_t n = strlen(folder);
    return !strncmp(path, folder, n) && (path[n] == '/' || !path[n]);
}

/* Searches t->real and the folders above it. `before` is the previous t->real. */
static enum status find_table(struct raw_tables *t, const char *before, struct error *err)
{
    char folder[PATH_MAX];
    if (t->format && is_within(t->real, t->root)) return ST_OK;
    bool known_plain = !t->format;
    t->format = NULL;
    t->root[0] = '\0';
    delta_log_close(&t->log);
    memcpy(folder, t->real, sizeof folder);
    while (folder[0] && !(known_plain && is_within(before, folder))) {
        t->format = format_of(folder);
        if (t->format) {
            memcpy(t->root, folder, sizeof folder);
            break;
        }
        *strrchr(folder, '/') = '\0';
    }
    return t->format == DELTA ? delta_log_read(t->root, &t->log, err) : ST_OK;
}

static enum status enter_folder(struct raw_tables *t, const char *folder,
                                struct error *err)
{
    char before[PATH_MAX];
    if (!strcmp(folder, t->folder)) return ST_OK;
    memcpy(before, t->real, sizeof before);
    snprintf(t->folder, sizeof t->folder, "%s", folder);
    if (!realpath(folder, t->real))
        return error_set(err, ST_NOINPUT, "%s: %s", folder, strerror(errno));
    return find_table(t, before, err);
}

static enum status unusable_log(const struct raw_tables *t, bool selected,
                                struct error *err)
{
    static atomic_flag warned = ATOMIC_FLAG_INIT;
    const char *why = t->log.unusable ? t->log.unusable : "mtps cannot read its metadata";
    if (!selected) {
        error_set(err, ST_USAGE,
                  "%s: the folder is %s, whose files may contain deleted and outdated "
                  "rows, and %s",
                  t->root, t->format, why);
        return error_hint(
            err, ST_USAGE,
            "export the table to plain Parquet files, or print its rows with "
            "data.command; if rows were only ever appended, name its data "
            "files with a pattern");
    }
    if (!atomic_flag_test_and_set(&warned))
        log_line(LOG_WARN, "data",
                 "%s is %s, and %s: all files that match are read, including any with "
                 "deleted or outdated rows",
                 t->root, t->format, why);
    return ST_OK;
}

enum status raw_tables_check(struct raw_tables *t, const char *file, bool selected,
                             bool *live, struct error *err)
{
    char folder[PATH_MAX], path[2 * PATH_MAX];
    const char *slash = strrchr(file, '/'), *name = slash ? slash + 1 : file;
    snprintf(folder, sizeof folder, "%.*s.", (int)(name - file), file);
    TRY(enter_folder(t, folder, err));
    *live = true;
    if (!t->format) return ST_OK;
    if (t->format != DELTA || t->log.unusable) return unusable_log(t, selected, err);
    snprintf(path, sizeof path, "%s/%s", t->real, name);
    *live = delta_log_is_live(&t->log, path + strlen(t->root) + 1);
    return ST_OK;
}
