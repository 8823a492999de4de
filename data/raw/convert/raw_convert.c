/* Converts files to text once per process, and caches the text in data.cache. */
#include "data/raw/convert/raw_convert.h"

#include <assert.h>
#include <errno.h>
#include <inttypes.h>
#include <limits.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "common/base/clock.h"
#include "common/base/log.h"
#include "common/base/os/address.h"
#include "common/base/os/atomic_file.h"
#include "common/base/os/file.h"
#include "common/base/mem.h"
#include "common/base/os/privacy.h"
#include "common/base/os/scratch.h"
#include "common/base/os/shared_file.h"
#include "data/raw/convert/command_files.h"
#include "data/raw/convert/foreign_command.h"
#include "data/raw/convert/raw_command.h"
#include "data/raw/convert/raw_items.h"
#include "data/raw/io/source_compress.h"
#include "data/raw/io/source_guard.h"
#include "data/raw/io/source_input.h"
#include "data/raw/parquet/parquet_file.h"

enum {
    CACHE_VERSION = 1,
    INFO_LIMIT = 16 << 20, /* the most bytes of a cache entry's KEY.known file */
    HASH_LIMIT = 64 << 20, /* files up to this size are identified by content */
    SETTLED_S = 3          /* a file above HASH_LIMIT must be so many seconds old to be identified by its time */
};

/* Where the text of a file comes from. The values are part of cache keys. */
enum input_kind { PLAIN_TEXT, FROM_COMMAND, PARQUET, FROM_STDIN, FROM_ITEMS };

struct conversion {
    struct conversion *next;
    struct source_hash key;    /* identifies the input within this process */
    struct source_guard guard; /* the input's inode, size and times before its cache key was computed */
    struct raw_converted text;
    char path[PATH_MAX + 64];
    uint64_t file; /* the hash of the input's name */
    int scratch;   /* the descriptor of a temporary file, or -1 */
};

/* Guards the conversions, which are global: standard input can be read only once and a command must run only once,
 * so later callers get the results whatever their configuration. */
static pthread_mutex_t lock = PTHREAD_RECURSIVE_MUTEX_INITIALIZER_NP; /* recursive: `items` may read a converted file */
static struct conversion *conversions;
static struct raw_convert_hold *holds;

/* ---- kinds of files ---- */

static enum status starts_as_parquet(const char *path, bool *out, struct error *err)
{
    char head[PARQUET_MAGIC_BYTES];
    struct source_input in;
    size_t n = 0;
    *out = false;
    TRY(source_input_open(path, &in, err));
    enum status st = source_input_read(&in, 0, head, sizeof head, &n, err);
    source_input_close(&in);
    *out = st == ST_OK && parquet_file_has_magic(head, n);
    return st;
}

/* Tells where a file's text comes from. It does not open the file, and so gives PLAIN_TEXT for Parquet too. */
static enum input_kind kind_of(const struct source_cfg *source, const char *file)
{
    if (source->items.given) return FROM_ITEMS;
    if (!strcmp(file, SOURCE_STREAM)) return source_is_command(source) ? FROM_COMMAND : FROM_STDIN;
    return source_command_takes_file(source) ? FROM_COMMAND : PLAIN_TEXT;
}

/* Finds whether a file is Parquet. If a local file cannot be read, its reader reports that. The failure of an object
 * store is returned, so that the store is not asked twice. */
static enum status is_parquet(const struct source_cfg *source, const char *file, bool *out, struct error *err)
{
    *out = false;
    if (kind_of(source, file) != PLAIN_TEXT) return ST_OK;
    enum status st = starts_as_parquet(file, out, err);
    return address_is(file) ? st : ST_OK;
}

static bool needs_conversion(enum input_kind kind)
{
    return kind != PLAIN_TEXT && kind != PARQUET;
}

/* Returns the settings of the files as they are on disk. That is `source` itself, unless raw_items_source() has
 * derived it for reading exploded lists. */
static const struct source_cfg *origin_of(const struct source_cfg *source)
{
    return source->items.rows ? source->items.rows : source;
}

static bool is_empty(const char *file)
{
    struct source_guard state;
    return source_guard_take(file, &state, NULL) == ST_OK && state.bytes == 0;
}

enum status raw_convert_form(const struct source_cfg *source, const char *const *files, size_t n, struct raw_form *out,
                             struct error *err)
{
    size_t first = 0;
    while (first + 1 < n && is_empty(files[first])) first++;
    *out = (struct raw_form){.source = *source, .rows = origin_of(source), .first = n ? files[first] : NULL};
    if (source->items.given) {
        out->source = raw_items_source(out->rows);
        return ST_OK;
    }
    if (n) TRY(is_parquet(source, out->first, &out->parquet, err));
    if (!out->parquet) return ST_OK;
    if (source->format == SOURCE_SLOT)
        return error_set(err, ST_USAGE, "%s: is a Parquet file, but the configuration has format: slot", out->first);
    return ST_OK;
}

enum status raw_convert_check(const struct raw_form *form, const char *file, struct error *err)
{
    bool parquet;
    TRY(is_parquet(form->rows, file, &parquet, err));
    if (parquet == form->parquet || is_empty(file)) return ST_OK;
    struct source_guard state;
    if (form->parquet) TRY(source_guard_take(file, &state, err)); /* reports a missing file as missing */
    return error_set(err, ST_DATA, "%s: is %s file, but %s %s: a source cannot mix Parquet and text files", file,
                     form->parquet ? "not a Parquet" : "a Parquet", form->first, form->parquet ? "is" : "is not");
}

/* ---- keys ---- */

static void add_state(struct source_hash *h, const char *path)
{
    struct source_guard guard;
    char state[SOURCE_STATE];
    if (source_guard_take(path, &guard, NULL) != ST_OK) return;
    source_state(path, &guard, state);
    source_hash_text(h, state);
}

static bool uses_command(enum input_kind kind)
{
    return kind == FROM_COMMAND || kind == FROM_ITEMS;
}

static void add_recipe(struct source_hash *h, const struct source_cfg *source, enum input_kind kind, const char *file)
{
    const uint64_t what[] = {CACHE_VERSION, (uint64_t)kind, source->command.n};
    source_hash_add(h, what, sizeof what);
    if (kind == FROM_ITEMS) raw_items_hash(h, source);
    for (size_t i = 0; uses_command(kind) && i < source->command.n; i++) source_hash_text(h, source->command.v[i]);
    source_hash_text(h, file);
}

/* Adds a file's contents to the hash, or only its metadata if it is large. Returns false if the hash might miss a
 * later change: the file cannot be read, or is large and so new that another write could leave its time the same. */
static bool add_contents(struct source_hash *h, const char *path)
{
    struct source_guard state;
    struct source_input in;
    size_t n = 0;
    if (!source_guard_of_file(path, &state)) return false;
    if (address_is(path)) return source_hash_object(path, h, NULL) == ST_OK;
    if (state.bytes > HASH_LIMIT) {
        add_state(h, path);
        return llabs((long long)clock_unix_seconds() - source_guard_seconds(&state)) > SETTLED_S;
    }
    char *bytes = mem_alloc(state.bytes + 1);
    bool is_read = source_input_open(path, &in, NULL) == ST_OK && bytes &&
                   source_input_read(&in, 0, bytes, state.bytes + 1, &n, NULL) == ST_OK;
    if (is_read) source_hash_add(h, bytes, n);
    mem_free(bytes);
    source_input_close(&in);
    return is_read && n == state.bytes;
}

/* Computes the cache key of a file's text, which also covers files that the command names, such as its script.
 * Returns false if the text must not be cached. */
static bool cache_key(const struct source_cfg *source, enum input_kind kind, const char *file, struct source_hash *h)
{
    *h = source_hash_contents();
    add_recipe(h, source, kind, file);
    bool reliable = add_contents(h, file);
    for (size_t i = 0; uses_command(kind) && i < source->command.n; i++) {
        struct stat s;
        if (stat(source->command.v[i], &s) == 0 && S_ISREG(s.st_mode))
            reliable &= add_contents(h, source->command.v[i]);
    }
    return reliable;
}

/* ---- converting ---- */

static enum status compress(void *arg, const char *bytes, size_t n, struct error *err)
{
    return source_compress_add(arg, bytes, n, err);
}

static enum status check_input(const char *block, ssize_t n, struct error *err)
{
    if (!n) return error_set(err, ST_NOINPUT, "standard input is empty");
    if (!parquet_file_has_magic(block, (size_t)n)) return ST_OK;
    error_set(err, ST_NOINPUT, "standard input is a Parquet file, which cannot be read as a stream");
    return error_hint(err, ST_NOINPUT, "give the path of the file instead of -");
}

static enum status read_input(struct source_compressor *compressor, struct error *err)
{
    char *block = mem_alloc(SOURCE_HASH_CHUNK);
    if (!block) return mem_error(err, "standard input", SOURCE_HASH_CHUNK);
    enum status st = ST_OK;
    ssize_t n = 1;
    for (bool first = true; st == ST_OK && n;) {
        n = read(STDIN_FILENO, block, SOURCE_HASH_CHUNK);
        if (n < 0 && errno == EINTR) continue;
        if (n < 0) st = error_set(err, ST_NOINPUT, "standard input: %s", strerror(errno));
        if (st == ST_OK && first) st = check_input(block, n, err);
        if (st == ST_OK && n) st = source_compress_add(compressor, block, (size_t)n, err);
        first = false;
    }
    mem_free(block);
    return st;
}

/* Puts ./ before a name that begins with "-", which the command would take for an option. */
static const char *safe_name(const char *file, char *buffer, size_t size)
{
    if (file[0] != '-') return file;
    snprintf(buffer, size, "./%s", file);
    return buffer;
}

/* Runs the source's command on `path`, which has the bytes of `file`, and compresses its output. */
static enum status run_command(const struct source_cfg *source, const char *file, const char *path,
                               struct source_compressor *compressor, struct error *err)
{
    static const char placeholder[] = "{file}";
    const struct list_cfg *command = &source->command;
    char dashed[PATH_MAX + 8];
    TRY(foreign_command_check(source, err));
    const char *name = safe_name(path, dashed, sizeof dashed);
    struct arena arena = {0};
    const char **argv = arena_take(&arena, command->n + 1, sizeof *argv);
    for (size_t i = 0; argv && i < command->n; i++) {
        const char *at = strstr(command->v[i], placeholder);
        int before = at ? (int)(at - command->v[i]) : 0;
        argv[i] = at ? arena_printf(&arena, "%.*s%s", before, command->v[i], before ? path : name) : command->v[i];
    }
    const struct raw_command c = {argv, source_is_command(source) ? "data.command" : file, compress, compressor};
    enum status st = arena_status(&arena, "command", err);
    if (st == ST_OK) st = raw_command_run(&c, err);
    arena_close(&arena);
    return st;
}

/* Runs the source's command on a local copy of an object, under the object's name, since a command takes paths. */
static enum status run_on_copy(const struct source_cfg *source, const char *address,
                               struct source_compressor *compressor, struct error *err)
{
    const char *temporary = getenv("TMPDIR");
    char folder[PATH_MAX], path[2 * PATH_MAX];
    struct source_hash unused = {0};
    snprintf(folder, sizeof folder, "%s/mtps-XXXXXX", temporary && *temporary ? temporary : "/var/tmp");
    if (!mkdtemp(folder)) {
        file_error(ST_CANTCREATE, err, "cannot be created", folder);
        return error_hint(err, ST_CANTCREATE, "set TMPDIR to a writable folder");
    }
    snprintf(path, sizeof path, "%s%s", folder, strrchr(address, '/'));
    enum status st = source_copy(address, path, &unused, err);
    if (st == ST_OK) st = run_command(source, address, path, compressor, err);
    unlink(path);
    rmdir(folder);
    return st;
}

static enum status write_text(const struct source_cfg *source, enum input_kind kind, const char *file, int fd,
                              struct conversion *m, struct error *err)
{
    assert(needs_conversion(kind) && fd >= 0);
    struct source_compressor *compressor;
    TRY(source_compress_open(fd, &compressor, err));
    enum status st = kind == FROM_STDIN   ? read_input(compressor, err)
                     : kind == FROM_ITEMS ? raw_items_write(source, file, compress, compressor, err)
                     : address_is(file)   ? run_on_copy(source, file, compressor, err)
                                          : run_command(source, file, file, compressor, err);
    if (st == ST_OK) st = source_compress_end(compressor, &m->text.bytes, &m->text.hash, err);
    source_compress_close(compressor);
    /* Check for a change of the file even if converting has failed, since the change explains the failure better. */
    if (strcmp(file, SOURCE_STREAM) != 0) TRY(source_guard_check(&m->guard, file, err));
    return st;
}

/* ---- storing ---- */

/* Converts into a temporary file, preferably in data.cache, which is meant for large files. The descriptor stays
 * open until the process ends. */
static enum status convert_to_scratch(const struct source_cfg *source, enum input_kind kind, const char *file,
                                      struct conversion *m, struct error *err)
{
    const char *temporary = getenv("TMPDIR");
    const char *folders[] = {source->cache, temporary, "/var/tmp", "/tmp"};
    enum status st = ST_CANTCREATE;
    int fd = -1;
    for (size_t i = 0; i < sizeof folders / sizeof *folders && st != ST_OK; i++)
        if (folders[i] && *folders[i]) st = scratch_open(folders[i], &fd, err);
    if (st != ST_OK) {
        error_wrap(err, st, "%s", file);
        return error_hint(err, st, "set data.cache or TMPDIR to a writable folder");
    }
    snprintf(m->path, sizeof m->path, "/proc/self/fd/%d", fd);
    st = write_text(source, kind, file, fd, m, err);
    if (st != ST_OK) close(fd);
    m->scratch = fd;
    return st;
}

/* Writes KEY.known, beside the compressed text in KEY.rows. Its first line holds the text's length, its hash and the
 * size of KEY.rows, and the note of command_files.h follows. KEY.known is written last, so it marks a complete
 * entry. Without it the text is converted again next time, so a failure is harmless. */
static void write_info(const struct conversion *m, const char *info_path, uint64_t size, const struct buffer *note)
{
    struct buffer info = {0};
    buffer_printf(&info, "%" PRIu64 " %016" PRIx64 " %016" PRIx64 " %" PRIu64 "\n%s", m->text.bytes, m->text.hash.a,
                  m->text.hash.b, size, note->n ? note->text : "");
    if (info.failed || privacy_write_file(info_path, info.text, info.n, ATOMIC_SYNC_NONE, NULL) != ST_OK)
        log_line(LOG_DEBUG, "data", "cannot write the cache file %s", info_path);
    buffer_close(&info);
}

/* Adds the list of the files that data.command reads (command_files.h) to a cache entry that lacks it, so that later
 * changes of them are noticed. Another user's entry stays as it is, because a file that is rewritten with our umask
 * might be unreadable for its owner. */
static void add_note(const struct source_cfg *source, const struct conversion *m, const char *info_path,
                     const struct stat *rows)
{
    struct buffer note = {0};
    if (rows->st_uid == geteuid()) command_files_note(source, &note);
    if (note.n) write_info(m, info_path, (uint64_t)rows->st_size, &note);
    buffer_close(&note);
}

static void name_entry(const struct source_cfg *source, const struct source_hash *key, struct conversion *m,
                       char info_path[PATH_MAX])
{
    snprintf(m->path, sizeof m->path, "%s/%016" PRIx64 "%016" PRIx64 ".rows", source->cache, key->a, key->b);
    snprintf(info_path, PATH_MAX, "%s/%016" PRIx64 "%016" PRIx64 ".known", source->cache, key->a, key->b);
}

/* Looks for the cache entry of this key, and sets m->path and info_path whether or not it exists. The output of an
 * edited converter gets an entry of its own, because another job may still read the old one. */
static bool find_cached(const struct source_cfg *source, struct source_hash key, struct conversion *m,
                        char info_path[PATH_MAX])
{
    char *info;
    size_t n;
    uint64_t size = 0;
    int note = 0;
    struct stat s;
    name_entry(source, &key, m, info_path);
    shared_file_refresh(info_path);
    if (file_read_all(info_path, &info, &n, INFO_LIMIT, NULL) != ST_OK) return false;
    const bool is_read = sscanf(info, "%" SCNu64 " %" SCNx64 " %" SCNx64 " %" SCNu64 " %n", &m->text.bytes,
                                &m->text.hash.a, &m->text.hash.b, &size, &note) == 4;
    const bool is_outdated = is_read && command_files_hash_changes(source, info + note, &key);
    const bool found = is_read && !is_outdated && shared_file_stat(m->path, &s) == 0 && (uint64_t)s.st_size == size;
    if (found && !info[note]) add_note(source, m, info_path, &s);
    mem_free(info);
    return is_outdated ? find_cached(source, key, m, info_path) : found;
}

static enum status convert_to_cache(const struct source_cfg *source, enum input_kind kind, const char *file,
                                    const struct source_hash *key, struct conversion *m, struct error *err)
{
    char info_path[PATH_MAX];
    struct atomic_file text;
    if (find_cached(source, *key, m, info_path)) return ST_OK;
    /* The cache is cleaned only once per process: a source may have thousands of files, and each cleaning lists all
     * entries. */
    static atomic_flag swept = ATOMIC_FLAG_INIT;
    if (!atomic_flag_test_and_set(&swept)) atomic_file_sweep(source->cache);
    if (file_mkdirs(source->cache, NULL) != ST_OK || atomic_file_open(m->path, 0666, &text, NULL) != ST_OK)
        return convert_to_scratch(source, kind, file, m, err);
    privacy_limit(text.fd);
    struct stat s = {0};
    struct buffer note = {0};
    command_files_note(source, &note);
    enum status st = write_text(source, kind, file, text.fd, m, err);
    if (!note.failed) command_files_record_written(source, note.n ? note.text : "");
    if (st == ST_OK && fstat(text.fd, &s)) st = file_error(ST_IO, err, "cannot read it", m->path);
    st = atomic_file_close(&text, st, ATOMIC_SYNC_CONTENTS, err);
    if (st == ST_OK) write_info(m, info_path, (uint64_t)s.st_size, &note);
    buffer_close(&note);
    return st;
}

static enum status convert(const struct source_cfg *source, enum input_kind kind, const char *file,
                           struct conversion *m, struct error *err)
{
    struct source_hash key;
    if (strcmp(file, SOURCE_STREAM) != 0) TRY(source_guard_take(file, &m->guard, err));
    bool cacheable = source->cache && strcmp(file, SOURCE_STREAM) != 0 && cache_key(source, kind, file, &key);
    enum status st =
        cacheable ? convert_to_cache(source, kind, file, &key, m, err) : convert_to_scratch(source, kind, file, m, err);
    if (st == ST_IO && source->cache)
        return error_wrap(err, st, "%s: cannot store its converted rows in data.cache", file);
    return st;
}

/* ---- lookup ---- */

static struct conversion *look_up(const struct source_cfg *source, enum input_kind kind, const char *file,
                                  struct source_hash *key)
{
    static const struct source_cfg nothing = {0};
    *key = source_hash_contents();
    add_recipe(key, kind == FROM_STDIN ? &nothing : source, kind, file);
    add_state(key, file);
    struct conversion *m = conversions;
    while (m && (m->key.a != key->a || m->key.b != key->b)) m = m->next;
    return m;
}

static enum status find_or_convert(const struct source_cfg *source, enum input_kind kind, const char *file,
                                   const struct raw_converted **out, struct error *err)
{
    struct source_hash key;
    struct conversion *m = look_up(source, kind, file, &key);
    if (!m) {
        m = mem_zeroed(1, sizeof *m);
        if (!m) return mem_error(err, file, sizeof *m);
        m->key = key;
        m->file = hash_id(file, strlen(file));
        m->scratch = -1;
        m->text.path = m->path;
        enum status st = convert(source, kind, file, m, err);
        if (st != ST_OK) {
            mem_free(m);
            return st;
        }
        m->next = conversions;
        conversions = m;
    }
    *out = &m->text;
    return ST_OK;
}

enum status raw_convert_find(const struct raw_form *form, const char *file, const struct raw_converted **out,
                             struct error *err)
{
    const struct source_cfg *source = form->rows;
    enum input_kind kind = kind_of(source, file);
    *out = NULL;
    TRY(raw_convert_check(form, file, err));
    if (!needs_conversion(kind)) return ST_OK;
    pthread_mutex_lock(&lock);
    enum status st = find_or_convert(source, kind, file, out, err);
    pthread_mutex_unlock(&lock);
    return st;
}

enum status raw_convert_path(const struct raw_form *form, const char *file, const char **path, struct error *err)
{
    const struct raw_converted *converted;
    TRY(raw_convert_find(form, file, &converted, err));
    *path = converted ? converted->path : file;
    return ST_OK;
}

bool raw_convert_is_cached(const struct source_cfg *source, const char *file)
{
    struct source_hash key;
    struct conversion m;
    char info_path[PATH_MAX];
    source = origin_of(source);
    if (!source->cache || !cache_key(source, kind_of(source, file), file, &key)) return false;
    pthread_mutex_lock(&lock);
    const bool is_cached = find_cached(source, key, &m, info_path);
    pthread_mutex_unlock(&lock);
    return is_cached;
}

void raw_convert_hold(struct raw_convert_hold *h, const char *file)
{
    pthread_mutex_lock(&lock);
    *h = (struct raw_convert_hold){holds, hash_id(file, strlen(file)), true};
    holds = h;
    pthread_mutex_unlock(&lock);
}

static void forget(uint64_t file)
{
    for (struct conversion **at = &conversions, *m; (m = *at);) {
        if (m->file != file) {
            at = &m->next;
            continue;
        }
        *at = m->next;
        if (m->scratch >= 0) close(m->scratch);
        mem_free(m);
    }
}

void raw_convert_release(struct raw_convert_hold *h)
{
    bool shared = false;
    if (!h->is_held) return;
    pthread_mutex_lock(&lock);
    for (struct raw_convert_hold **at = &holds; *at;) {
        shared |= *at != h && (*at)->file == h->file;
        if (*at == h)
            *at = h->next;
        else
            at = &(*at)->next;
    }
    if (!shared) forget(h->file);
    h->is_held = false;
    pthread_mutex_unlock(&lock);
}

uint64_t raw_convert_bytes(const struct source_cfg *source, const char *file)
{
    struct source_hash key;
    struct source_guard state;
    source = origin_of(source);
    enum input_kind kind = kind_of(source, file);
    pthread_mutex_lock(&lock);
    struct conversion *m = needs_conversion(kind) ? look_up(source, kind, file, &key) : NULL;
    pthread_mutex_unlock(&lock);
    return source_guard_take(m ? m->path : file, &state, NULL) == ST_OK ? state.bytes : 0;
}
