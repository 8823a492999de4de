#include "common/store/run_log.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

bool run_log_read(const char *run_dir, const char *name, size_t tail_bytes,
                  void (*visit)(void *arg, const struct run_log_line *line), void *arg)
{
    char path[PATH_MAX + NAME_MAX + 2], *text = NULL;
    size_t capacity = 0;
    struct stat s;
    snprintf(path, sizeof path, "%s/%s", run_dir, name);
    /* Opening a pipe would wait for ever. */
    FILE *f = stat(path, &s) == 0 && S_ISREG(s.st_mode) ? fopen(path, "re") : NULL;
    if (!f) return false;
    if (tail_bytes && (size_t)s.st_size > tail_bytes) fseeko(f, s.st_size - (off_t)tail_bytes, SEEK_SET);
    for (ssize_t n; (n = getline(&text, &capacity, f)) > 0;) {
        json_t *json = json_loadb(text, (size_t)n, 0, NULL);
        const char *kind = json_string_value(json_object_get(json, "kind"));
        if (json_is_object(json)) visit(arg, &(struct run_log_line){json, kind ? kind : "", {text, (size_t)n}});
        json_decref(json);
    }
    free(text); /* getline() has allocated it with malloc() */
    fclose(f);
    return true;
}

bool run_log_add(struct append_file *log, const json_t *doc, size_t flags)
{
    char *text = json_dumps(doc, JSON_COMPACT | flags);
    errno = ENOMEM;
    if (!text) return false;
    size_t n = strlen(text);
    text[n] = '\n'; /* in place of the final 0 */
    bool added = append_file_add(log, text, n + 1);
    free(text); /* jansson has allocated it with malloc() */
    return added;
}
