#include "data/raw/convert/foreign_command.h"

#include <fnmatch.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "common/base/containers/buffer.h"
#include "common/base/os/file.h"
#include "common/base/text/shell_quote.h"
#include "common/config/sources.h"
#include "common/config/tree/flow.h"
#include "common/store/run_dir.h"

/* The commands that the user has given, each as put_command() writes it, between line breaks. */
static struct buffer allowed;

static void put_command(struct buffer *out, const struct list_cfg *command)
{
    for (size_t i = 0; i < command->n; i++) {
        buffer_puts(out, i ? ", " : "[");
        flow_put_string(out, command->v[i]);
    }
    buffer_puts(out, "]");
}

static bool is_allowed(const struct list_cfg *command)
{
    struct buffer line = {0};
    buffer_puts(&line, "\n");
    put_command(&line, command);
    buffer_puts(&line, "\n");
    const bool is = !line.failed && allowed.n && strstr(allowed.text, line.text);
    buffer_close(&line);
    return is;
}

static bool has_sibling(const char *path, const char *name)
{
    char sibling[PATH_MAX];
    const char *slash = strrchr(path, '/');
    snprintf(sibling, sizeof sibling, "%.*s%s", slash ? (int)(slash + 1 - path) : 0, path, name);
    return file_exists(sibling);
}

/* Whether settings of this origin come from a checkpoint or a run's configuration that another user owns. */
static bool is_stored_by_other(const char *origin)
{
    struct stat s;
    if (!origin) return false;
    /* A running job may have deleted the checkpoint by now. Its owner is then unknown, so it counts as another
     * user's. */
    if (stat(origin, &s) != 0) return fnmatch("*" RUN_CHECKPOINTS "/step-*", origin, 0) == 0;
    if (s.st_uid == geteuid()) return false;
    if (S_ISDIR(s.st_mode)) return true;
    const char *slash = strrchr(origin, '/');
    return !strcmp(slash ? slash + 1 : origin, RUN_CONFIG) &&
           (has_sibling(origin, RUN_STATUS) || has_sibling(origin, RUN_LOCK) || has_sibling(origin, RUN_CHECKPOINTS));
}

bool foreign_command_is(const struct source_cfg *source)
{
    const struct list_cfg *command = &source->command;
    return command->n && source->files.n && is_stored_by_other(command->at.file) && !is_allowed(command);
}

enum status foreign_command_check(const struct source_cfg *source, struct error *err)
{
    if (!foreign_command_is(source)) return ST_OK;
    struct buffer set = {0};
    buffer_printf(&set, "%s.command=", source->key ? source->key : "data");
    put_command(&set, &source->command);
    error_set(err, ST_USAGE, "%s belongs to another user, so its command is not run with your rights: %s",
              source->command.at.file, set.failed ? "" : set.text);
    const struct shell_word word = shell_word(set.failed ? "" : set.text);
    buffer_close(&set);
    const bool fits = strlen(word.text) < sizeof err->hint - sizeof "if you trust it, add --set " && *word.text != '.';
    return error_hint(err, ST_USAGE, "if you trust it, add --set %s", fits ? word.text : "with that key and value");
}

enum status foreign_command_adopt(const struct settings *s, struct error *err)
{
    const struct source_cfg *source;
    for (size_t i = 0; (source = settings_source(s, i)); i++) {
        if (!source->command.n || is_stored_by_other(source->command.at.file)) continue;
        buffer_puts(&allowed, "\n");
        put_command(&allowed, &source->command);
        buffer_puts(&allowed, "\n");
    }
    for (size_t i = 0; (source = settings_source(s, i)); i++) TRY(foreign_command_check(source, err));
    return ST_OK;
}
