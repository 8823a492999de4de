/* Writes and checks the *notes* that list the files which a converter (data.command) reads. A note has a line for
 * each file, with a hash of its inode, size and times, a hash of its contents, whether it was found as a path or on
 * the PATH, and the word of the command that names it. */
#include "data/raw/convert/command_files.h"

#include <ctype.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>

#include "common/base/containers/sets.h"
#include "common/base/os/atomic_file.h"
#include "common/base/os/file.h"
#include "common/base/os/program_path.h"

enum {
    HASH_LIMIT = 64 << 20, /* bytes; of a larger file, only a sample is compared */
    KNOWN_HASHES = 256
};

/* How a word of the command names a file: as a path, or as a program that is found on the PATH. */
enum { AS_PATH = 'f', ON_PATH = 'p' };

struct named_file {
    char kind, word[PATH_MAX];
    uint64_t stamp; /* a hash of the file's inode, size and times */
    uint64_t contents;
};

struct found_file {
    char path[PATH_MAX];
    struct stat info;
    uint64_t stamp;
};

/* ---- files ---- */

/* Replaces a leading ~, $NAME or ${NAME} as a shell would. */
static bool expand(const char *word, char path[PATH_MAX])
{
    char name[128] = "HOME";
    int n = strncmp(word, "~/", 2) ? 0 : 1;
    if (sscanf(word, "${%127[A-Za-z0-9_]}%n", name, &n) != 1) (void)sscanf(word, "$%127[A-Za-z0-9_]%n", name, &n);
    const char *start = n ? getenv(name) : "";
    return start && snprintf(path, PATH_MAX, "%s%s", start, word + n) < PATH_MAX;
}

/* Whether the end of a program's name only tells its version or build, as in python3.11, python3.13t and python3-dbg. */
static bool is_version(const char *end)
{
    const size_t digits = strspn(end, "0123456789.");
    if (digits) end += digits + strspn(end + digits, "dmt");
    return !*end || !strcmp(end, "-dbg");
}

/* Whether the file is a program that runs the converter's script, or sets up its environment, going by its name. */
static bool is_interpreter(const struct found_file *f)
{
    static const char *const names[] = {
        "python", "pypy",   "ipython", "perl",  "ruby",    "node",  "nodejs", "deno",       "bun",  "php",
        "lua",    "luajit", "julia",   "java",  "Rscript", "awk",   "gawk",   "mawk",       "nawk", "sed",
        "jq",     "sh",     "bash",    "dash",  "ksh",     "zsh",   "env",    "uv",         "uvx",  "pipenv",
        "pipx",   "poetry", "pdm",     "hatch", "pixi",    "conda", "mamba",  "micromamba", "npx"};
    const char *slash = strrchr(f->path, '/'), *name = slash ? slash + 1 : f->path;
    if (!(f->info.st_mode & (S_IXUSR | S_IXGRP | S_IXOTH))) return false;
    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        const size_t n = strlen(names[i]);
        if (!strncmp(name, names[i], n) && is_version(name + n)) return true;
    }
    return false;
}

static bool find(const struct named_file *f, struct found_file *out)
{
    if (f->kind == ON_PATH ? !program_path_find(f->word, out->path) : !expand(f->word, out->path)) return false;
    /* A name such as /dev/stderr leads to another file in each process. */
    if (!strncmp(out->path, "/dev/std", 8) || !strncmp(out->path, "/dev/fd/", 8) || !strncmp(out->path, "/proc/", 6) ||
        !strncmp(out->path, "/sys/", 5))
        return false;
    if (stat(out->path, &out->info) || !S_ISREG(out->info.st_mode)) return false;
    if (is_interpreter(out)) return false;
    const struct source_guard state = source_guard_of(&out->info);
    out->stamp = hash_bytes(&state, sizeof state, 0);
    return true;
}

/* Hashes a file's contents. The hashes are cached by the files' inodes, sizes and times, because thousands of cache
 * entries may list the same program. */
static bool hash_contents(const struct found_file *f, uint64_t *out)
{
    static struct known_hash {
        uint64_t stamp, contents;
    } known[KNOWN_HASHES];
    static size_t n_hashed;
    for (const struct known_hash *k = known; k < known + KNOWN_HASHES; k++) {
        *out = k->contents;
        if (k->stamp == f->stamp) return true;
    }
    struct source_hash h = source_hash_contents();
    if (f->info.st_size > HASH_LIMIT ? !source_sample(f->path, &h.a) : source_copy(f->path, NULL, &h, NULL) != ST_OK)
        return false;
    known[n_hashed++ % KNOWN_HASHES] = (struct known_hash){f->stamp, h.a};
    *out = h.a;
    return true;
}

/* Gives the path of an empty marker file, whose existence says that the converter (data.command) itself writes to
 * `f`, as to a log file. One marker serves all cached outputs of the command, because it may write to `f` for only
 * some of its inputs. */
static void name_mark(const struct source_cfg *source, const struct named_file *f, char path[PATH_MAX])
{
    struct source_hash h = source_hash_contents();
    for (size_t i = 0; i < source->command.n; i++) source_hash_text(&h, source->command.v[i]);
    source_hash_text(&h, f->word);
    snprintf(path, PATH_MAX, "%s/%016" PRIx64 "%016" PRIx64 ".known", source->cache, h.a, h.b);
}

static bool is_written(const struct source_cfg *source, const struct named_file *f)
{
    char mark[PATH_MAX];
    name_mark(source, f, mark);
    return f->kind == AS_PATH && file_exists(mark);
}

/* ---- the words of a command ---- */

static bool follows_redirection(const char *argument, const char *word)
{
    while (word > argument && strchr(" \t'\"", word[-1])) word--;
    return word > argument && word[-1] == '>';
}

/* Adds to `words` every piece of a command's argument that might be a file name. The argument may be a script in any
 * language, and file names may contain spaces, so it is split several times, at different sets of separators. */
static void add_words(const char *argument, struct text_set *words)
{
    static const char *const separators[] = {"\n=", "\n'\"", "\n'\" \t;|&<>()`", "\n'\" \t;|&<>()`=,:@\\"};
    for (size_t i = 0; i < sizeof separators / sizeof *separators; i++)
        for (const char *at = argument; *at; at += *at != '\0') {
            const size_t n = strcspn(at, separators[i]);
            /* The value of a short option may follow its letter. */
            const size_t option = *at == '-' && isalpha((unsigned char)at[1]) ? 2 : 0;
            if (n > option && n < PATH_MAX && !follows_redirection(argument, at))
                text_set_add(words, (struct text){at + option, n - option});
            at += n;
        }
}

static bool is_whole_argument(const struct list_cfg *command, const char *word)
{
    for (size_t i = 0; i < command->n; i++)
        if (!strcmp(command->v[i], word)) return true;
    return false;
}

/* ---- notes ---- */

static void add_line(const struct source_cfg *source, struct named_file *f, char kind, struct buffer *note)
{
    struct found_file found;
    f->kind = kind;
    if (find(f, &found) && !is_written(source, f) && hash_contents(&found, &f->contents))
        buffer_printf(note, "%016" PRIx64 " %016" PRIx64 " %c%s\n", found.stamp, f->contents, kind, f->word);
}

/* Reads the next file from a text that command_files_note() has written. False at its end. */
static bool next_line(const char **note, struct named_file *out)
{
    _Static_assert(PATH_MAX > 4095, "the format below has the size of a word");
    int n = 0;
    const int fields = sscanf(*note, "%16" SCNx64 " %16" SCNx64 " %c%4095[^\n]%n", &out->stamp, &out->contents,
                              &out->kind, out->word, &n);
    *note += n;
    return fields == 4;
}

void command_files_note(const struct source_cfg *source, struct buffer *note)
{
    const struct list_cfg *command = &source->command;
    struct text_set words = {0};
    for (size_t i = 0; i < command->n; i++) add_words(command->v[i], &words);
    for (size_t i = 0; i < words.n; i++) {
        const struct text word = text_set_get(&words, i);
        struct named_file f;
        snprintf(f.word, sizeof f.word, "%.*s", (int)word.n, word.s);
        /* A file that is a whole argument of the command is part of the cache key already. */
        if (!is_whole_argument(command, f.word) || !file_exists(f.word)) add_line(source, &f, AS_PATH, note);
        if (!strchr(f.word, '/')) add_line(source, &f, ON_PATH, note);
    }
    text_set_close(&words);
}

/* ---- files that the command writes ---- */

/* Whether the file's last change was only to its attributes, as by chmod: its ctime differs from its mtime. */
static bool has_newer_attributes(const struct named_file *f)
{
    struct found_file found;
    if (!find(f, &found)) return false;
    const struct source_guard state = source_guard_of(&found.info);
    return state.changed_ns != state.modified_ns;
}

static bool is_written_since(const char *note, const struct named_file *now)
{
    for (struct named_file then; next_line(&note, &then);)
        if (then.kind == now->kind && !strcmp(then.word, now->word))
            return then.contents != now->contents || (then.stamp != now->stamp && !has_newer_attributes(now));
    return true;
}

void command_files_record_written(const struct source_cfg *source, const char *note)
{
    struct buffer after = {0};
    struct named_file f;
    command_files_note(source, &after);
    for (const char *at = after.text; at && next_line(&at, &f);) {
        char mark[PATH_MAX];
        if (f.kind == ON_PATH || !is_written_since(note, &f)) continue;
        name_mark(source, &f, mark);
        if (atomic_file_write(mark, "", 0, ATOMIC_SYNC_NONE, NULL) != ST_OK) break;
    }
    buffer_close(&after);
}

/* ---- changes ---- */

bool command_files_hash_changes(const struct source_cfg *source, const char *note, struct source_hash *key)
{
    bool has_changed = false;
    for (struct named_file f; next_line(&note, &f);) {
        struct found_file now;
        uint64_t contents;
        if (!find(&f, &now) || now.stamp == f.stamp || is_written(source, &f)) continue;
        if (!hash_contents(&now, &contents) || contents == f.contents) continue;
        source_hash_text(key, f.word);
        source_hash_add(key, &contents, sizeof contents);
        has_changed = true;
    }
    return has_changed;
}
