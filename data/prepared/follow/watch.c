/* Keeps an entry for each file. A scan updates the entries and queues the complete files;
 * the folder is scanned again when the queue is empty. */
#include "data/prepared/follow/watch.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "common/base/clock.h"
#include "common/base/containers/array.h"
#include "common/base/containers/sets.h"
#include "common/base/hash.h"
#include "common/base/log.h"
#include "common/base/os/file.h"
#include "data/prepared/follow/listing.h"
#include "data/raw/io/source_guard.h"

enum {
    IDLE_PER_SCAN = 200, /* seconds without a scan, for each second that one takes */
    IDLE_PER_PROMPTED_SCAN = 4,
    RETRY_S = 60,
    SETTLES_OF_OPEN_LINE = 10,
    SETTLES_TO_KEEP_ORDER = 2, /* for which later files wait for an earlier one */
    LEAST_GONE = 256           /* entries of deleted files before they are forgotten */
};

struct entry {
    char *path;
    struct listed_file listed;
    struct source_guard state;
    uint64_t scan;                 /* the last one that has met it */
    double first_seen, changed_at; /* by clock_seconds() */
    double retry_at;               /* 0: never */
    bool pending;                  /* it may have rows to give */
    bool failed, was_read;
    bool known; /* a file with its size and time was read, perhaps under another name */
    struct log_file read; /* if it was */
};

struct watch {
    const struct follow_cfg *cfg;
    struct listing *listing;
    struct text_set paths;
    struct entry *entries; /* [paths.n] */
    size_t max_entries;
    struct key_set contents;    /* size and time of the files that were read, and ... */
    struct log_file *last_read; /* ... [contents.n] the state under their newest name */
    size_t max_contents;
    uint32_t *queue; /* entries; [head, n_queued) are still to be given */
    size_t head, n_queued, max_queued;
    uint32_t last; /* the entry that was given last */
    uint64_t scan;
    bool thorough; /* this scan also checks the files that are not pending */
    bool prompted, settling, said_waiting;
    double now, next_scan, next_prompted_scan, next_thorough_scan;
};

enum status watch_open(const struct list_cfg *patterns, const struct follow_cfg *cfg,
                       struct watch **out, struct error *err)
{
    struct watch *w = mem_zeroed(1, sizeof *w);
    if (!w) return mem_error(err, "the followed folder", sizeof *w);
    w->cfg = cfg;
    enum status st = listing_open(patterns, &cfg->done_files, &w->listing, err);
    if (st == ST_OK)
        *out = w;
    else
        watch_close(w);
    return st;
}

void watch_close(struct watch *w)
{
    if (!w) return;
    listing_close(w->listing);
    for (size_t i = 0; i < w->paths.n; i++) mem_free(w->entries[i].path);
    text_set_close(&w->paths);
    key_set_close(&w->contents);
    mem_free(w->entries);
    mem_free(w->last_read);
    mem_free(w->queue);
    mem_free(w);
}

/* ---- entries ---- */

static enum status find_entry(struct watch *w, const char *path, struct entry **out,
                              struct error *err)
{
    const struct text name = {path, strlen(path)};
    uint32_t i = text_set_find(&w->paths, name);
    if (i == SET_NONE) {
        TRY(ARRAY_NEED(w->entries, w->max_entries, w->paths.n + 1, "followed files",
                       err));
        char *copy = mem_strdup(path);
        if (copy) i = text_set_add(&w->paths, name);
        if (i == SET_NONE) {
            mem_free(copy);
            return mem_error(err, "followed files", name.n);
        }
        w->entries[i] = (struct entry){.path = copy};
    }
    *out = &w->entries[i];
    return ST_OK;
}

static uint64_t contents_key(uint64_t bytes, int64_t modified_ns)
{
    return hash_pair(bytes, (uint64_t)modified_ns);
}

/* The state in which these contents were read last, or NULL. */
static const struct log_file *find_contents(const struct watch *w,
                                            const struct log_file *f)
{
    uint64_t key = hash_pair(contents_key(f->bytes, f->modified_ns), f->hash);
    uint32_t i = key_set_find(&w->contents, key);
    return i == SET_NONE ? NULL : &w->last_read[i];
}

static enum status index_contents(struct watch *w, const struct entry *e,
                                  struct error *err)
{
    const struct log_file *f = &e->read;
    const uint64_t key = contents_key(f->bytes, f->modified_ns);
    /* Files that arrive together may agree in size and time, so the hash is a second key. */
    const uint64_t keys[] = {key, hash_pair(key, f->hash)};
    TRY(ARRAY_NEED(w->last_read, w->max_contents, w->contents.n + 2, "followed files",
                   err));
    for (size_t k = 0; k < 2; k++) {
        uint32_t i = key_set_add(&w->contents, keys[k]);
        if (i == SET_NONE) return mem_error(err, "followed files", w->contents.n);
        w->last_read[i] = *f;
    }
    return ST_OK;
}

enum status watch_note(struct watch *w, const struct log_file *f, struct error *err)
{
    struct entry *e = NULL;
    TRY(find_entry(w, f->path, &e, err));
    e->read = *f;
    e->read.path = e->path;
    e->was_read = true;
    return index_contents(w, e, err);
}

/* Called when a new file has arrived, which shows that the folder is mounted. The sets keep
 * their memory, so adding to them cannot fail. */
static enum status forget_deleted(struct watch *w, struct error *err)
{
    size_t n = w->paths.n, n_gone = 0;
    for (size_t i = 0; i < n; i++) n_gone += w->entries[i].scan != w->scan;
    if (n_gone < LEAST_GONE || n_gone < n / 4) return ST_OK;
    text_set_clear(&w->paths);
    key_set_clear(&w->contents);
    for (size_t i = 0; i < n; i++) {
        struct entry e = w->entries[i];
        if (e.scan != w->scan && source_guard_take(e.path, &e.state, NULL) != ST_OK)
            mem_free(e.path);
        else
            w->entries[text_set_add(&w->paths, (struct text){e.path, strlen(e.path)})] =
                e;
    }
    for (size_t i = 0; i < w->paths.n; i++)
        if (w->entries[i].was_read) TRY(index_contents(w, &w->entries[i], err));
    return ST_OK;
}

/* Returns whether the file is there, and is as the entry knew it. */
static bool refresh(struct watch *w, struct entry *e)
{
    struct source_guard state;
    if (source_guard_take(e->path, &state, NULL) != ST_OK) return false;
    if (source_guard_equal(&state, &e->state)) return true;
    double age =
        e->listed.local ? clock_unix_seconds() - 1e-9 * (double)state.changed_ns : 0;
    if (!e->pending) e->first_seen = w->now;
    e->state = state;
    e->changed_at = w->now - fmax(age, 0);
    e->listed.renamed = e->failed = false;
    e->pending = !e->was_read || !e->read.complete || e->read.bytes != state.bytes ||
                 e->read.modified_ns != state.modified_ns;
    return false;
}

static enum status meet(void *watch, const struct listed_file *f, struct error *err)
{
    struct watch *w = watch;
    struct entry *e = NULL;
    TRY(find_entry(w, f->path, &e, err));
    bool is_new = !e->scan || e->scan + 1 < w->scan, renamed = e->listed.renamed;
    e->scan = w->scan;
    e->listed = *f;
    e->listed.renamed = renamed;
    if (e->retry_at > 0 && w->now >= e->retry_at) e->pending = true;
    if (is_new || e->pending || e->failed || f->renamed || w->thorough) refresh(w, e);
    e->listed.renamed |= f->renamed;
    return ST_OK;
}

/* ---- when a file is complete ---- */

static bool is_marked_done(const struct watch *w, const struct entry *e)
{
    return (w->cfg->complete == COMPLETE_AUTO ||
            w->cfg->complete == COMPLETE_DONE_FILE) &&
           e->listed.done_length && e->state.modified_ns <= e->listed.done_ns;
}

static bool awaits_done_file(const struct watch *w, const struct entry *e)
{
    return !e->listed.done_length &&
           (w->cfg->complete == COMPLETE_DONE_FILE ||
            (w->cfg->complete == COMPLETE_AUTO && !e->listed.in_root &&
             listing_has_done_files(w->listing)));
}

/* When the file will be complete if nothing changes; infinity if that takes a change. */
static double complete_at(const struct watch *w, const struct entry *e)
{
    if (!e->state.bytes || awaits_done_file(w, e)) return INFINITY;
    if (w->cfg->complete == COMPLETE_RENAME || is_marked_done(w, e)) return w->now;
    double at = e->listed.renamed ? w->now : e->changed_at + w->cfg->settle_s;
    if (at > w->now) return at;
    const struct file_progress p = log_file_progress(e->path);
    if (e->listed.local && p.has_writer) return INFINITY;
    if (!e->listed.renamed && p.ends_within_line)
        return e->changed_at + SETTLES_OF_OPEN_LINE * w->cfg->settle_s;
    return at;
}

/* ---- scanning ---- */

/* Renamed files come first, since a new file may have taken the old name. A file that a pass has
 * begun is among them. Numbers in names count by their value. */
static int compare_entries(const void *a, const void *b, void *entries)
{
    const struct entry *x = (struct entry *)entries + *(const uint32_t *)a;
    const struct entry *y = (struct entry *)entries + *(const uint32_t *)b;
    return x->known != y->known ? y->known - x->known : strverscmp(x->path, y->path);
}

static void warn_deleted(struct entry *e)
{
    if (e->pending && e->state.bytes && !e->failed)
        log_line(LOG_WARN, "follow", "%s was deleted or renamed before it was read",
                 e->path);
    e->pending = false;
    e->state = (struct source_guard){0};
}

/* Keeps the complete files in the queue. Those after a file that has only just appeared wait
 * for it, so that files which arrive together keep their order. */
static void keep_complete(struct watch *w)
{
    size_t n = 0;
    double blocked_until = 0;
    w->settling = false;
    for (size_t i = 0; i < w->n_queued; i++) {
        const struct entry *e = &w->entries[w->queue[i]];
        double at = complete_at(w, e);
        if (awaits_done_file(w, e) && !w->said_waiting) {
            log_line(LOG_INFO, "follow", "%s waits for a done file (follow.done_files)",
                     e->path);
            w->said_waiting = true;
        }
        if (isinf(at)) continue;
        double patience = e->first_seen + SETTLES_TO_KEEP_ORDER * w->cfg->settle_s;
        if (at > w->now) blocked_until = fmax(blocked_until, fmin(at, patience));
        at = fmax(at, blocked_until);
        if (at <= w->now) {
            w->queue[n++] = w->queue[i];
            continue;
        }
        w->next_scan = fmin(w->next_scan, fmax(at, w->next_prompted_scan));
        w->settling = true;
    }
    w->n_queued = n;
}

static bool is_known(const struct watch *w, const struct entry *e)
{
    struct log_file f = {.bytes = e->state.bytes, .modified_ns = e->state.modified_ns};
    return key_set_find(&w->contents, contents_key(f.bytes, f.modified_ns)) != SET_NONE &&
           log_file_hash(e->path, f.bytes, &f.hash, NULL) == ST_OK &&
           find_contents(w, &f);
}

static enum status queue_pending(struct watch *w, struct error *err)
{
    w->head = w->n_queued = 0;
    for (size_t i = 0; i < w->paths.n; i++) {
        struct entry *e = &w->entries[i];
        if (e->scan != w->scan) warn_deleted(e);
        if (!e->pending) continue;
        e->known = is_known(w, e);
        TRY(ARRAY_NEED(w->queue, w->max_queued, w->n_queued + 1, "followed files", err));
        w->queue[w->n_queued++] = (uint32_t)i;
    }
    if (w->n_queued)
        qsort_r(w->queue, w->n_queued, sizeof *w->queue, compare_entries, w->entries);
    return ST_OK;
}

static double thread_seconds(void)
{
    struct timespec t;
    clock_gettime(CLOCK_THREAD_CPUTIME_ID, &t);
    return (double)t.tv_sec + 1e-9 * (double)t.tv_nsec;
}

static enum status scan(struct watch *w, struct error *err)
{
    double began = thread_seconds();
    w->scan++;
    w->prompted = false;
    w->thorough = w->now >= w->next_thorough_scan;
    TRY(listing_walk(w->listing, meet, w, err));
    TRY(queue_pending(w, err));
    double took = thread_seconds() - began;
    if (w->thorough) w->next_thorough_scan = w->now + 2 * IDLE_PER_SCAN * took;
    w->next_scan = w->now + fmax(w->cfg->poll_s, IDLE_PER_SCAN * took);
    w->next_prompted_scan = w->now + IDLE_PER_PROMPTED_SCAN * took;
    keep_complete(w);
    return ST_OK;
}

/* ---- giving files ---- */

/* A file that was read before gives the rows that have been appended, and no others. If what was
 * read has moved to another name, this is a new file. */
static void continue_file(const struct watch *w, const struct entry *e,
                          struct log_file *f)
{
    bool begins_alike = log_file_check(&e->read, NULL) == ST_OK;
    const struct log_file *moved = find_contents(w, &e->read);
    if (!begins_alike && moved && moved->path != e->path) return;
    f->next =
        begins_alike ? e->read.next : (struct file_position){e->read.next.row, 0, 0};
    if (!e->read.complete || (begins_alike && f->bytes > e->read.bytes)) return;
    if (!begins_alike)
        log_line(LOG_WARN, "follow",
                 "%s was replaced after it was read, and is not read again; deliver new "
                 "rows under a new name",
                 e->path);
    f->path = NULL;
}

/* A copy whose original is still there is a file of its own, and left to the guard. */
static const struct log_file *find_old_name(const struct watch *w,
                                            const struct log_file *f)
{
    const struct log_file *old = find_contents(w, f);
    if (!old || old->path == f->path) return NULL;
    return file_is_same(old->path, f->path) || log_file_check(old, NULL) != ST_OK ? old
                                                                                  : NULL;
}

static enum status give(struct watch *w, struct entry *e, struct arrival *out,
                        struct error *err)
{
    struct log_file *f = &out->file;
    *f = (struct log_file){
        .path = e->path, .bytes = e->state.bytes, .modified_ns = e->state.modified_ns};
    e->pending = false;
    e->retry_at = 0;
    /* Whoever reads the file gets the same error, and reports it. */
    if (log_file_hash(f->path, f->bytes, &f->hash, NULL) != ST_OK) {
        f->next = e->read.next;
        return ST_OK;
    }
    const struct log_file *old = find_old_name(w, f);
    if (old) {
        f->next = old->next;
        f->complete = out->is_renamed = old->complete;
        return watch_note(w, f, err);
    }
    if (e->was_read) continue_file(w, e, f);
    return ST_OK;
}

enum status watch_next(struct watch *w, struct arrival *out, struct error *err)
{
    *out = (struct arrival){0};
    for (bool scanned = false; !out->file.path;) {
        w->now = clock_seconds();
        if (w->head == w->n_queued) {
            if (scanned) break;
            if (w->n_queued) TRY(forget_deleted(w, err));
            w->prompted |= w->n_queued > 0;
            w->head = w->n_queued = 0;
            if (!w->prompted && w->now < w->next_scan) break;
            TRY(scan(w, err));
            scanned = true;
            continue;
        }
        struct entry *e = &w->entries[w->last = w->queue[w->head++]];
        if (refresh(w, e)) TRY(give(w, e, out, err));
        w->settling |= e->pending;
    }
    return ST_OK;
}

static bool is_in_delivery(const struct watch *w, size_t queued)
{
    if (queued >= w->n_queued) return false;
    const struct entry *a = &w->entries[w->last], *b = &w->entries[w->queue[queued]];
    return is_marked_done(w, a) && is_marked_done(w, b) && !a->listed.done_in_root &&
           a->listed.done_length == b->listed.done_length &&
           !strncmp(a->path, b->path, a->listed.done_length);
}

bool watch_delivery_continues(const struct watch *w)
{
    return is_in_delivery(w, w->head);
}

struct log_file watch_peek(const struct watch *w, size_t i)
{
    if (!is_in_delivery(w, w->head + i)) return (struct log_file){0};
    const struct entry *e = &w->entries[w->queue[w->head + i]];
    return (struct log_file){.path = e->path, .next = e->read.next};
}

bool watch_fail(struct watch *w, bool retry)
{
    struct entry *e = &w->entries[w->last];
    bool is_news = !e->failed;
    e->failed = true;
    e->retry_at = retry ? clock_seconds() + RETRY_S : 0;
    return is_news;
}

struct backlog watch_backlog(const struct watch *w)
{
    struct backlog b = {.files = w->n_queued - w->head, .settling = w->settling};
    if (b.files)
        b.oldest = 1e-9 * (double)w->entries[w->queue[w->head]].state.modified_ns;
    return b;
}

/* A burst of changes must not keep the job scanning. */
void watch_sleep(struct watch *w, double seconds)
{
    double now = clock_seconds(), end = fmin(now + seconds, w->next_scan);
    if (w->prompted || w->head < w->n_queued) return;
    w->prompted = listing_sleep(w->listing, end - now);
    double early = fmin(w->next_prompted_scan, end) - clock_seconds();
    if (w->prompted && early > 0) usleep((useconds_t)(1e6 * fmin(early, 0.5)));
}

void watch_interrupt(struct watch *w)
{
    listing_interrupt(w->listing);
}
