/* Moves a run out of its directory for --fresh. Its files are first gathered in the folder RUN/.leaving, and one
 * rename then moves that whole folder to its new place. */
#include "common/store/earlier_run.h"

#include <fcntl.h>
#include <fnmatch.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "common/base/log.h"
#include "common/base/log_cause.h"
#include "common/base/mem.h"
#include "common/base/os/file.h"
#include "common/base/os/presence.h"
#include "common/base/os/privacy.h"
#include "common/base/text/shell_quote.h"
#include "common/store/ckpt/manifest.h"
#include "common/store/journal.h"
#include "common/store/run_dir.h"

enum { MOST_COPIED_BYTES = 1 << 28 };

/* The name patterns of the files and folders that --fresh moves out of a run directory. The test e2e.fresh fails if
 * a job writes something that no pattern matches. */
// clang-format off
static const char *const RUN_PARTS[] = {
    RUN_DECISIONS, RUN_ENVIRONMENT, RUN_DATA_READ, RUN_MODEL, RUN_HOT_START, RUN_HOT_BEFORE, RUN_HOT_SCORES,
    RUN_CHECKPOINTS, RUN_PRETRAIN, RUN_HOLDOUT,
    RUN_STATUS, RUN_RESULT, RUN_REPORT, RUN_LOG_METRICS, RUN_LOG_ATTEMPTS,
    RUN_GAUGES, RUN_GAUGES_JSON, (RUN_EVENTS_PREFIX "*"),
    RUN_FIRST_JOB, RUN_MIRROR,
    RUN_JOURNAL, RUN_PASSES, RUN_JOINS, RUN_EARLY, RUN_REQUESTS,
    RUN_IMPORTANCE, RUN_WEIGHTS, RUN_PYTHON_CALL, RUN_PYTHON_DRAFT, NULL};
// clang-format on
/* What else mtps writes in a run directory. It stays there. */
static const char *const STAYING_PARTS[] = {RUN_CONFIG, RUN_LOGS, (RUN_LOCK "*"), RUN_FRESH, RUN_EARLIER, NULL};
/* The patterns of what mtps writes in the folder `logs`, which may also hold the user's data. */
static const char *const LOG_PARTS[] = {"rank-*.log*", NULL};

static enum status join(const char *folder, const char *name, char out[PATH_MAX], struct error *err)
{
    return manifest_path(folder, name, out, PATH_MAX, err);
}

static bool matches(const char *const *patterns, const char *name)
{
    while (*patterns && fnmatch(*patterns, name, FNM_LEADING_DIR)) patterns++;
    return *patterns != NULL;
}

/* ---- gathering ---- */

static enum status move_part(const char *from, const char *to, const char *name, struct error *err)
{
    char old[PATH_MAX], new[PATH_MAX];
    TRY(join(from, name, old, err));
    TRY(join(to, name, new, err));
    return rename(old, new) ? file_error(ST_CANTCREATE, err, "cannot be moved", old) : ST_OK;
}

static enum status move_parts(const char *from, const char *to, const char *const *patterns, struct error *err)
{
    const char **names;
    size_t n;
    TRY(file_mkdirs(to, err));
    TRY(file_list(from, &names, &n, err));
    enum status st = ST_OK;
    for (size_t i = 0; st == ST_OK && i < n; i++)
        if (matches(patterns, names[i])) st = move_part(from, to, names[i], err);
    mem_free(names);
    return st == ST_OK ? file_fsync(to, err) : st;
}

static enum status copy_part(const char *from, const char *to, const char *name, struct error *err)
{
    char old[PATH_MAX], new[PATH_MAX], *text;
    size_t n;
    TRY(join(from, name, old, err));
    TRY(join(to, name, new, err));
    if (!presence_may_exist(old) || file_exists(new)) return ST_OK;
    TRY(file_read_all(old, &text, &n, MOST_COPIED_BYTES, err));
    enum status st = file_write_atomic(new, text, n, err);
    mem_free(text);
    return st;
}

/* Gives the folder of the earlier run the readers of the run directory, whose protection it is about to leave. */
static void keep_readers(const char *run_dir, const char *leaving)
{
    struct stat s;
    const int fd = open(leaving, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0) return;
    if (stat(run_dir, &s) == 0) {
        s.st_mode &= ~(mode_t)S_IWOTH;
        UNUSED const enum privacy_heritage got = privacy_inherit(fd, run_dir, &s); /* some file systems have no modes */
    }
    close(fd);
}

static enum status gather(const char *run_dir, const char *leaving, struct error *err)
{
    char from[PATH_MAX], to[PATH_MAX];
    TRY(move_parts(run_dir, leaving, RUN_PARTS, err));
    /* The run's config.yaml is copied and not moved, because the running command may have been given that very file
     * as its configuration. */
    TRY(copy_part(run_dir, leaving, RUN_CONFIG, err));
    TRY(copy_part(run_dir, leaving, RUN_EARLIER, err));
    TRY(join(run_dir, RUN_LOGS, from, err));
    TRY(join(leaving, RUN_LOGS, to, err));
    /* A failure to move the logs is not fatal. Their folder may be a link to another disk, and the run is whole
     * without them. */
    struct error why;
    if (file_is_dir(from) && move_parts(from, to, LOG_PARTS, &why) != ST_OK)
        log_line(LOG_WARN, "job", "the earlier run's logs stay behind: %s", why.text);
    return ST_OK;
}

/* ---- the new place ---- */

/* Renames the folder `leaving` to the first unused path of STEM.1, STEM.2 and so on, and records the new path in
 * RUN/earlier.txt. `relative` is `stem` relative to the run directory. */
static enum status rename_numbered(const char *run_dir, const char *leaving, const char *stem, const char *relative,
                                   struct error *err)
{
    char place[PATH_MAX + 16], line[PATH_MAX + 32], record[PATH_MAX];
    unsigned number = 0;
    do snprintf(place, sizeof place, "%s.%u", stem, ++number);
    while (file_exists(place));
    snprintf(line, sizeof line, "%s.%u\n", relative, number);
    TRY(join(run_dir, RUN_EARLIER, record, err));
    TRY(file_write_atomic(record, line, strlen(line), err));
    if (!file_rename_new(leaving, place)) return file_error(ST_CANTCREATE, err, "cannot be created", place);
    log_line(LOG_INFO, "job", "the earlier run is now in %s", place);
    return ST_OK;
}

static bool put_beside(const char *run_dir, const char *leaving)
{
    char stem[PATH_MAX], relative[PATH_MAX + 4];
    struct stat folder;
    struct error ignored;
    size_t n = strlen(run_dir);
    while (n && run_dir[n - 1] == '/') n--;
    snprintf(stem, sizeof stem, "%.*s", (int)n, run_dir);
    const char *slash = strrchr(stem, '/'), *name = slash ? slash + 1 : stem;
    if (!name[strspn(name, ".")] || lstat(stem, &folder) || !S_ISDIR(folder.st_mode)) return false;
    snprintf(relative, sizeof relative, "../%s", name);
    return rename_numbered(run_dir, leaving, stem, relative, &ignored) == ST_OK;
}

enum status earlier_run_finish_move(const char *run_dir, struct error *err)
{
    char leaving[PATH_MAX], inside[PATH_MAX];
    TRY(join(run_dir, RUN_LEAVING, leaving, err));
    bool has_begun;
    TRY(presence_find_dir(leaving, &has_begun, err));
    if (!has_begun) return ST_OK;
    TRY(join(run_dir, "earlier", inside, err));
    keep_readers(run_dir, leaving);
    TRY(gather(run_dir, leaving, err));
    if (!put_beside(run_dir, leaving)) TRY(rename_numbered(run_dir, leaving, inside, "earlier", err));
    return file_fsync(run_dir, err);
}

static enum status find_checkpoint(const char *run_dir, const char *name, bool *found, struct error *err)
{
    char folder[PATH_MAX];
    const char **names;
    size_t n;
    TRY(join(run_dir, name, folder, err));
    TRY(presence_list(folder, &names, &n, err));
    while (n--) *found |= !strncmp(names[n], "step-", strlen("step-"));
    mem_free(names);
    return ST_OK;
}

enum status earlier_run_has_state(const char *run_dir, bool *found, struct error *err)
{
    *found = journal_exists(run_dir);
    TRY(find_checkpoint(run_dir, RUN_CHECKPOINTS, found, err));
    TRY(find_checkpoint(run_dir, RUN_HOLDOUT "/" RUN_CHECKPOINTS, found, err));
    return find_checkpoint(run_dir, RUN_PRETRAIN "/" RUN_CHECKPOINTS, found, err);
}

static bool has_only(const char *folder, const char *const *patterns, const char *const *more)
{
    const char **names;
    size_t n;
    if (presence_list(folder, &names, &n, &(struct error){0}) != ST_OK) return false;
    while (n && (matches(patterns, names[n - 1]) || matches(more, names[n - 1]))) n--;
    mem_free(names);
    return !n;
}

bool earlier_run_is_alone(const char *run_dir)
{
    char logs[PATH_MAX];
    return has_only(run_dir, RUN_PARTS, STAYING_PARTS) &&
           has_only(run_dir_path(logs, run_dir, RUN_LOGS), LOG_PARTS, LOG_PARTS);
}

enum status earlier_run_move(const char *run_dir, struct error *err)
{
    char leaving[PATH_MAX];
    bool has_state;
    TRY(earlier_run_has_state(run_dir, &has_state, err));
    TRY(join(run_dir, RUN_LEAVING, leaving, err));
    if (has_state) TRY(file_mkdirs(leaving, err));
    return earlier_run_finish_move(run_dir, err);
}

/* ---- afterwards ---- */

/* What follows the run directory in the path, or NULL if it lies elsewhere. */
static const char *below(const char *run_dir, const char *path)
{
    char prefix[PATH_MAX];
    for (size_t n = strlen(path); n; n--) {
        if (path[n] && path[n] != '/') continue;
        snprintf(prefix, sizeof prefix, "%.*s", (int)n, path);
        if (file_is_same(prefix, run_dir)) return path + n + strspn(path + n, "/");
    }
    return file_is_same(".", run_dir) ? path : NULL;
}

/* Steps from one run that --fresh has moved away to the run that was moved before it: replaces the path in `run` by
 * the one in that folder's earlier.txt. The path in every earlier.txt is relative to the run directory. */
static bool step_back(const char *run_dir, char run[PATH_MAX])
{
    char record[PATH_MAX], *line;
    struct error ignored;
    size_t n;
    if (join(run, RUN_EARLIER, record, &ignored) != ST_OK) return false;
    if (file_read_all(record, &line, &n, PATH_MAX, &ignored) != ST_OK) return false;
    line[strcspn(line, "\n")] = '\0';
    const bool fits = join(run_dir, line, run, &ignored) == ST_OK;
    mem_free(line);
    return fits;
}

bool earlier_run_last(const char *run_dir, char out[PATH_MAX])
{
    char run[PATH_MAX];
    snprintf(run, sizeof run, "%s", run_dir);
    return step_back(run_dir, run) && realpath(run, out);
}

bool earlier_run_find(const char *run_dir, const char *path, bool precedes_move, char out[PATH_MAX])
{
    enum { MOST_RUNS = 1000 }; /* limits the search, since renamed folders can make the earlier.txt files a cycle */
    char run[PATH_MAX], place[PATH_MAX];
    struct error ignored;
    const char *part = below(run_dir, path);
    if (!part || (*part && !matches(RUN_PARTS, part))) return false;
    const bool names_model = !*part || !strcmp(part, RUN_CHECKPOINTS);
    snprintf(run, sizeof run, "%s", run_dir);
    for (int i = 0; i < MOST_RUNS; i++) {
        bool has_model = false;
        if ((i || !precedes_move) && !step_back(run_dir, run)) return false;
        if (find_checkpoint(run, RUN_CHECKPOINTS, &has_model, &ignored) != ST_OK) return false;
        if (join(run, part, place, &ignored) != ST_OK) return false;
        if (has_model || (!names_model && file_exists(place))) return realpath(place, out) != NULL;
    }
    return false;
}

#define FROM_SCRATCH "to train from scratch"
#define FOR_HOT_START "for a hot start from its embeddings"
#define MOVES_ASIDE " and move the old run aside"
#define LEAVES_IN_PLACE " (--run-dir NEW leaves it in place)"

enum status earlier_run_hint(struct error *err, enum status st, const char *remedy, const char *run_dir)
{
    return earlier_run_hint_with(err, st, remedy, run_dir, "");
}

enum status earlier_run_hint_with(struct error *err, enum status st, const char *remedy, const char *run_dir,
                                  const char *options)
{
    log_remedy("MOVES_ASIDE", MOVES_ASIDE LEAVES_IN_PLACE);
    error_hint(err, st, "%s, or add --fresh " FROM_SCRATCH MOVES_ASIDE LEAVES_IN_PLACE "%s%s%s", remedy,
               run_dir ? "; " FOR_HOT_START ", add --fresh --set hot_start.from=" : "",
               run_dir ? shell_word(run_dir).text : "", run_dir ? options : "");
    const char *offer = err ? strstr(err->hint, "; " FOR_HOT_START) : NULL;
    if (offer) log_remedy("HOT_START", offer);
    return st;
}

void earlier_run_fit_hint(struct error *err, bool is_hot_start, bool takes_run_dir)
{
    static const char usual[] = FROM_SCRATCH MOVES_ASIDE LEAVES_IN_PLACE;
    char hint[sizeof err->hint];
    const char *at = strstr(memcpy(hint, err->hint, sizeof hint), usual);
    if (!at) return;
    error_hint(err, ST_MISMATCH, "%.*s%s" MOVES_ASIDE "%s%s", (int)(at - hint), hint,
               is_hot_start ? "to repeat the hot start" : FROM_SCRATCH, takes_run_dir ? LEAVES_IN_PLACE : "",
               is_hot_start ? "" : at + strlen(usual));
}
