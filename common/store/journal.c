/* Reads and writes the journal. Each line is one record as JSON, whose last member is a hash of the line up to
 * there. */
#include "common/store/journal.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "common/base/clock.h"
#include "common/base/containers/buffer.h"
#include "common/base/hash.h"
#include "common/base/mem.h"
#include "common/base/os/append_file.h"
#include "common/base/os/atomic_file.h"
#include "common/base/os/file.h"
#include "common/base/os/presence.h"
#include "common/store/earlier_run.h"
#include "common/store/run_dir.h"

#define CHECK_FORMAT ",\"check\":\"%016" PRIx64 "\"}"
enum {
    CHECK_BYTES = sizeof ",\"check\":\"0123456789abcdef\"}" - 1,
    NAME_DIGITS = 12,
    FILES_OF_JOURNAL = 4,
    ENTRIES_OF_RECORD = 512, /* data files listed in one record of a snapshot; the JSON tree of each takes over 1 KB */
    RESERVED_BYTES = 64 << 10
};

struct journal {
    char *run_dir;
    char path[PATH_MAX]; /* the path of the newest journal file */
    struct append_file file;
    uint64_t end;
    uint64_t bytes, snapshot_bytes; /* the sizes of the newest journal file, and of the snapshot with which it begins */
    struct journal_record *last[N_RECORD_KINDS];
};

/* ---- records ---- */

static bool is_intact(struct text line)
{
    char check[CHECK_BYTES + 1];
    if (line.n <= CHECK_BYTES) return false;
    size_t n = line.n - CHECK_BYTES;
    snprintf(check, sizeof check, CHECK_FORMAT, hash_bytes(line.s, n, 0));
    return !memcmp(line.s + n, check, CHECK_BYTES);
}

/* Appends a journal record to `out` as one line of JSON, whose last member is a hash of the line. */
static enum status format(const struct journal_record *record, struct buffer *out, struct error *err)
{
    size_t start = out->n;
    TRY(codec_print(&RECORD_CODEC, record, out, err));
    out->n--; /* removes the closing brace */
    buffer_printf(out, CHECK_FORMAT "\n", hash_bytes(out->text + start, out->n - start, 0));
    return out->failed ? mem_error(err, "a journal record", out->n) : ST_OK;
}

/* ---- files ---- */

static void file_path(const char *run_dir, uint64_t first, char out[PATH_MAX])
{
    snprintf(out, PATH_MAX, "%s/" RUN_JOURNAL "/%012" PRIu64 ".jsonl", run_dir, first);
}

static void folder_path(const char *run_dir, char out[PATH_MAX])
{
    run_dir_path(out, run_dir, RUN_JOURNAL);
}

/* The number of each file's first record, in ascending order (mem_free). */
static enum status list_files(const char *run_dir, uint64_t **firsts, size_t *n, struct error *err)
{
    char folder[PATH_MAX];
    const char **names = NULL;
    size_t n_names = 0;
    folder_path(run_dir, folder);
    TRY(presence_list(folder, &names, &n_names, err));
    *firsts = mem_array(n_names + 1, sizeof **firsts);
    *n = 0;
    for (size_t i = 0; *firsts && i < n_names; i++)
        if (strspn(names[i], "0123456789") == NAME_DIGITS && !strcmp(names[i] + NAME_DIGITS, ".jsonl"))
            (*firsts)[(*n)++] = strtoull(names[i], NULL, 10);
    mem_free(names);
    return *firsts ? ST_OK : mem_error(err, folder, n_names * sizeof **firsts);
}

/* Whether the run directory lists a journal, which is all that is known of one that cannot be read. */
static bool is_listed(const char *run_dir)
{
    const char **names;
    size_t n;
    bool found = false;
    if (file_list(run_dir, &names, &n, NULL) != ST_OK) return false;
    while (n--) found |= !strcmp(names[n], RUN_JOURNAL);
    mem_free(names);
    return found;
}

bool journal_exists(const char *run_dir)
{
    uint64_t *firsts;
    size_t n;
    if (list_files(run_dir, &firsts, &n, NULL) != ST_OK) return is_listed(run_dir);
    mem_free(firsts);
    return n > 0;
}

/* ---- reading ---- */

struct reading {
    journal_visit *visit;
    void *arg;
    char path[PATH_MAX];            /* the file that was read last */
    uint64_t bytes, snapshot_bytes; /* the bytes of complete records in the file read last, and of its snapshot */
    uint64_t next;                  /* the expected number of the next record */
    bool is_within_snapshot;
};

/* Reports that the next record is damaged or missing. `why` may be NULL. */
static enum status damaged(const struct reading *r, const char *why, struct error *err)
{
    error_set(err, ST_NOINPUT, "%s: journal record %" PRIu64 " is damaged%s%s", r->path, r->next,
              why ? ": " : " or missing", why ? why : "");
    return earlier_run_hint(err, ST_NOINPUT, "restore the journal from a backup", "RUN");
}

static enum status visit_line(struct reading *r, struct text line, struct error *err)
{
    struct journal_record *record;
    struct error why;
    enum status st = codec_parse(&RECORD_CODEC, line, &record, &why);
    if (st == ST_NOMEM) return mem_error(err, "a journal record", line.n);
    if (st != ST_OK) return damaged(r, why.text, err);
    st = record->n == r->next ? r->visit(r->arg, record, err) : damaged(r, NULL, err);
    bool is_snapshot = record->kind == RECORD_SNAPSHOT;
    if (is_snapshot) r->snapshot_bytes += line.n + 1;
    r->is_within_snapshot = is_snapshot && record->snapshot.more;
    mem_free(record);
    return st;
}

static enum status read_lines(struct reading *r, FILE *file, bool is_last, struct error *err)
{
    char *line = NULL;
    size_t capacity = 0;
    enum status st = ST_OK;
    r->bytes = r->snapshot_bytes = 0;
    for (ssize_t n; st == ST_OK && (n = getline(&line, &capacity, file)) > 0;) {
        if (line[n - 1] != '\n' && is_last) break;
        const struct text text = {line, (size_t)n - 1};
        bool intact = is_intact(text);
        if (!intact && is_last && getc(file) == EOF) break;
        st = intact ? visit_line(r, text, err) : damaged(r, NULL, err);
        r->next++;
        r->bytes += (uint64_t)n;
    }
    free(line);
    if (st == ST_OK && !feof(file)) return file_error(ST_IO, err, "cannot read", r->path);
    return st == ST_OK && r->is_within_snapshot ? damaged(r, NULL, err) : st;
}

static enum status read_files(const char *run_dir, struct reading *r, struct error *err)
{
    uint64_t *firsts;
    size_t n;
    TRY(list_files(run_dir, &firsts, &n, err));
    enum status st = ST_OK;
    for (size_t i = 0; st == ST_OK && i < n; i++) {
        file_path(run_dir, firsts[i], r->path);
        FILE *file = fopen(r->path, "rbe");
        /* The writer may have deleted an old file since it was listed. */
        if (!file && errno == ENOENT && !r->next) continue;
        if (!r->next) r->next = firsts[i];
        st = file ? read_lines(r, file, i == n - 1, err) : file_error(ST_NOINPUT, err, "cannot open", r->path);
        if (file) fclose(file);
    }
    mem_free(firsts);
    return st;
}

enum status journal_read(const char *run_dir, journal_visit *visit, void *arg, struct error *err)
{
    struct reading r = {.visit = visit, .arg = arg};
    return read_files(run_dir, &r, err);
}

/* ---- writing ---- */

static enum status keep_as_last(struct journal *j, const struct journal_record *record, struct error *err)
{
    struct journal_record *copy;
    TRY(record_clone(record, &copy, err));
    mem_free(j->last[copy->kind]);
    j->last[copy->kind] = copy;
    return ST_OK;
}

static enum status remember(void *journal, const struct journal_record *record, struct error *err)
{
    struct journal *j = journal;
    j->end = record->n;
    if (record->kind != RECORD_SNAPSHOT) return keep_as_last(j, record, err);
    for (size_t i = 0; i < record->snapshot.last.n; i++) TRY(keep_as_last(j, &record->snapshot.last.v[i].record, err));
    return ST_OK;
}

/* Preallocates disk space for the next records, so that a job can go on writing its journal while the disk is full.
 * A little is enough, because the job then makes no passes, and so few records. A file system that cannot
 * preallocate is no error. */
static void reserve(const struct journal *j)
{
    fallocate(j->file.fd, FALLOC_FL_KEEP_SIZE, (off_t)j->bytes, RESERVED_BYTES);
}

static enum status open_newest(struct journal *j, struct error *err)
{
    append_file_close(&j->file);
    if (!append_file_open(j->path, &j->file) || ftruncate(j->file.fd, (off_t)j->bytes))
        return file_error(ST_CANTCREATE, err, "cannot open", j->path);
    reserve(j);
    return file_fsync_parent(j->path, err);
}

static enum status recover(struct journal *j, struct error *err)
{
    char folder[PATH_MAX];
    struct reading r = {.visit = remember, .arg = j};
    folder_path(j->run_dir, folder);
    TRY(file_mkdirs(folder, err));
    TRY(file_fsync_parent(folder, err));
    atomic_file_sweep(folder);
    file_path(j->run_dir, 1, r.path);
    TRY(read_files(j->run_dir, &r, err));
    /* Every journal file but the first is created atomically with a snapshot of the older ones, so an empty one is
     * damaged. */
    if (r.next > 1 && !r.bytes) return damaged(&r, NULL, err);
    memcpy(j->path, r.path, sizeof j->path);
    j->bytes = r.bytes;
    j->snapshot_bytes = r.snapshot_bytes;
    return open_newest(j, err);
}

enum status journal_open(const char *run_dir, struct journal **out, struct error *err)
{
    struct journal *j = mem_zeroed(1, sizeof *j);
    if (!j) return mem_error(err, "the journal", sizeof *j);
    j->run_dir = mem_strdup(run_dir);
    enum status st = j->run_dir ? recover(j, err) : mem_error(err, "the journal", sizeof *j);
    if (st == ST_OK)
        *out = j;
    else
        journal_close(j);
    return st;
}

void journal_close(struct journal *j)
{
    if (!j) return;
    append_file_close(&j->file);
    for (size_t kind = 0; kind < N_RECORD_KINDS; kind++) mem_free(j->last[kind]);
    mem_free(j->run_dir);
    mem_free(j);
}

enum status journal_add(struct journal *j, const struct journal_record *record, struct error *err)
{
    struct buffer line = {0};
    struct journal_record whole = *record;
    whole.n = j->end + 1;
    if (whole.time == 0) whole.time = clock_unix_seconds();
    enum status st = format(&whole, &line, err);
    if (st == ST_OK && (!append_file_add(&j->file, line.text, line.n) || fdatasync(j->file.fd)))
        st = file_error(ST_IO, err, "cannot write", j->path);
    if (st == ST_OK) j->bytes += line.n;
    buffer_close(&line);
    TRY(st);
    reserve(j);
    return remember(j, &whole, err);
}

uint64_t journal_end(const struct journal *j)
{
    return j->end;
}

const struct journal_record *journal_last(const struct journal *j, enum record_kind kind)
{
    return j->last[kind];
}

uint64_t journal_last_pass(const struct journal *j)
{
    return j->last[RECORD_PASS] ? j->last[RECORD_PASS]->pass.number : 0;
}

/* A file is full only once it is also twice as large as the snapshot with which it begins. Otherwise a large
 * snapshot would make each new file full after a few records. */
bool journal_is_full(const struct journal *j, uint64_t max_bytes)
{
    return j->bytes > max_bytes / FILES_OF_JOURNAL && j->bytes > 2 * j->snapshot_bytes;
}

static enum status trim(const struct journal *j, uint64_t max_bytes, uint64_t covered, struct error *err)
{
    char path[PATH_MAX];
    uint64_t *firsts, total = max_bytes / FILES_OF_JOURNAL, bytes = 0;
    size_t n, kept;
    TRY(list_files(j->run_dir, &firsts, &n, err));
    for (kept = n ? n - 1 : 0; kept > 0; kept--) {
        file_path(j->run_dir, firsts[kept - 1], path);
        if (file_size(path, &bytes, NULL) == ST_OK) total += bytes;
        if (total > max_bytes && firsts[kept] <= covered + 1) break;
    }
    enum status st = ST_OK;
    for (size_t i = 0; st == ST_OK && i < kept; i++) {
        file_path(j->run_dir, firsts[i], path);
        st = file_remove_tree(path, err);
    }
    mem_free(firsts);
    return st;
}

/* Appends the lines of the snapshot that begins a new journal file, and advances *end to its last record's number. */
static enum status format_snapshot(struct snapshot_record snapshot, uint64_t *end, struct buffer *out,
                                   struct error *err)
{
    struct journal_record record = {.kind = RECORD_SNAPSHOT, .time = clock_unix_seconds(), .snapshot = snapshot};
    struct snapshot_record *part = &record.snapshot;
    for (size_t left = snapshot.files.n;; left -= ENTRIES_OF_RECORD) {
        record.n = ++*end;
        part->more = left > ENTRIES_OF_RECORD;
        part->files.n = part->more ? ENTRIES_OF_RECORD : left;
        TRY(format(&record, out, err));
        if (!part->more) return ST_OK;
        part->files.v += ENTRIES_OF_RECORD;
        part->last.n = 0;
    }
}

enum status journal_rotate(struct journal *j, struct snapshot_record snapshot, uint64_t max_bytes, uint64_t covered,
                           struct error *err)
{
    struct newest_record last[N_RECORD_KINDS];
    snapshot.last.v = last;
    snapshot.last.n = 0;
    for (enum record_kind kind = 0; kind < N_RECORD_KINDS; kind++)
        if (j->last[kind]) last[snapshot.last.n++] = (struct newest_record){record_kind_name(kind), *j->last[kind]};
    /* The snapshot repeats the newest record of each kind, but without the hashes of erased ids. Those must
     * disappear when their original journal file is deleted. */
    for (size_t i = 0; i < snapshot.last.n; i++)
        if (last[i].record.kind == RECORD_ERASURE) last[i].record.erasure.hashes.n = 0;
    uint64_t end = j->end;
    struct buffer line = {0};
    char path[PATH_MAX];
    file_path(j->run_dir, end + 1, path);
    enum status st = format_snapshot(snapshot, &end, &line, err);
    if (st == ST_OK) st = file_write_atomic(path, line.text, line.n, err);
    size_t bytes = line.n;
    buffer_close(&line);
    /* After a failure the new file is removed. It may exist although it could not be synced, and would clash with
     * the next record, which goes into the old file. */
    if (st != ST_OK) unlink(path);
    TRY(st);
    j->end = end;
    j->bytes = j->snapshot_bytes = bytes;
    memcpy(j->path, path, sizeof path);
    TRY(open_newest(j, err));
    return trim(j, max_bytes, covered, err);
}

/* ---- copying ---- */

struct copy {
    journal_edit *edit;
    void *arg;
    uint64_t first, next;
    struct buffer lines;
};

static enum status copy_record(void *arg, const struct journal_record *original, struct error *err)
{
    struct copy *c = arg;
    struct journal_record record = *original;
    if (!c->first) c->first = c->next = record.n;
    if (!c->edit(c->arg, &record)) return ST_OK;
    record.n = c->next++;
    return format(&record, &c->lines, err);
}

enum status journal_copy(const char *from, const char *to, journal_edit *edit, void *arg, struct error *err)
{
    char path[PATH_MAX];
    struct copy c = {.edit = edit, .arg = arg};
    enum status st = journal_read(from, copy_record, &c, err);
    folder_path(to, path);
    if (st == ST_OK) st = file_mkdirs(path, err);
    file_path(to, c.first, path);
    if (st == ST_OK && c.lines.n) st = file_write_atomic(path, c.lines.text, c.lines.n, err);
    buffer_close(&c.lines);
    return st;
}
