/* Reads and writes a folder's file of erased ids. It is a series of 8-byte words: the three lengths, the four
 * arrays, and a hash of all that. */
#include "serve/versions/erasures.h"

#include <math.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "common/base/containers/buffer.h"
#include "common/base/hash.h"
#include "common/base/os/address.h"
#include "common/base/os/atomic_file.h"
#include "common/base/os/file.h"
#include "common/base/os/full_io.h"
#include "common/base/os/presence.h"
#include "serve/versions/bucket_index.h"

#define WHAT "erased ids"
#define MOST_BYTES ((size_t)16 << 30)

enum { WORD = sizeof(uint64_t), HEAD_WORDS = 3 };

void erasures_close(struct erasures *e)
{
    arena_close(&e->arena);
    *e = (struct erasures){0};
}

/* ---- the file ---- */

static bool is_sorted_set(const uint64_t *ids, size_t n)
{
    for (size_t i = 1; i < n; i++)
        if (ids[i - 1] >= ids[i]) return false;
    return true;
}

bool erasures_parse(const uint64_t *words, size_t bytes, struct erasures *e)
{
    const size_t total = bytes / WORD;
    if (bytes % WORD || total <= HEAD_WORDS || words[total - 1] != hash_bytes(words, bytes - WORD, 0)) return false;
    const uint64_t n = words[0], n_rows = words[1], n_unswept = words[2], *ids = words + HEAD_WORDS;
    if (n > total || n_rows > total || n_unswept > total) return false;
    if (HEAD_WORDS + 2 * n + n_rows + n_unswept + 1 != total) return false;
    if (!is_sorted_set(ids, n) || !is_sorted_set(ids + 2 * n + n_rows, n_unswept)) return false;
    e->ids = (struct erased_ids){ids, n, (const double *)(const void *)(ids + n), ids + 2 * n, n_rows};
    e->unswept = (struct erased_ids){ids + 2 * n + n_rows, .n = n_unswept};
    return true;
}

enum status erasures_read(const char *folder, struct erasures *e, struct error *err)
{
    char path[PATH_MAX], *text;
    size_t bytes;
    erasures_close(e);
    TRY(bucket_join(path, folder, ERASURES_FILE, err));
    if (!address_is(path) && !presence_may_exist(path)) return ST_OK;
    const enum status st = (address_is(path) ? remote_get : file_read_all)(path, &text, &bytes, MOST_BYTES, err);
    if (st == ST_NOINPUT && address_is(path)) return ST_OK;
    if (st != ST_OK) return error_wrap(err, st, "the erased ids of %s are unknown", folder);
    const uint64_t *words = arena_own(&e->arena, text, bytes + 1, 1);
    TRY(arena_status(&e->arena, WHAT, err));
    if (erasures_parse(words, bytes, e)) return ST_OK;
    error_set(err, ST_DATA, "%s: this list of erased ids is damaged", path);
    return error_hint(err, ST_DATA, "restore it; or delete it, and repeat each mtps forget");
}

/* Writes the file with its folder's owner and permissions, since an administrator's `mtps forget` must not lock the
 * nightly job out. */
static enum status write_local(const char *folder, const char *path, const struct buffer *b, struct error *err)
{
    struct atomic_file f;
    struct stat dir;
    if (stat(folder, &dir) != 0) return file_error(ST_CANTCREATE, err, "cannot write there", folder);
    TRY(atomic_file_open(path, dir.st_mode & DEFFILEMODE, &f, err));
    /* Only root can give a file away, and some file systems have no permissions. */
    UNUSED const bool is_like_folder =
        fchmod(f.fd, dir.st_mode & DEFFILEMODE) == 0 && fchown(f.fd, dir.st_uid, dir.st_gid) == 0;
    const bool is_written = full_write(f.fd, b->text, b->n, 0) == b->n;
    const enum status st = is_written ? ST_OK : file_error(ST_IO, err, "cannot write it", path);
    return atomic_file_close(&f, st, ATOMIC_SYNC_ALL, err);
}

static void add_words(struct buffer *b, const void *words, size_t n)
{
    if (n) buffer_add(b, words, n * WORD);
}

enum status erasures_write(const char *folder, const struct erasures *e, struct error *err)
{
    char path[PATH_MAX];
    struct buffer b = {0};
    TRY(bucket_join(path, folder, ERASURES_FILE, err));
    add_words(&b, (const uint64_t[]){e->ids.n, e->ids.n_rows, e->unswept.n}, HEAD_WORDS);
    add_words(&b, e->ids.fingerprints, e->ids.n);
    add_words(&b, e->ids.until, e->ids.n);
    add_words(&b, e->ids.rows, e->ids.n_rows);
    add_words(&b, e->unswept.fingerprints, e->unswept.n);
    add_words(&b, &(uint64_t){hash_bytes(b.text, b.n, 0)}, 1);
    enum status st = b.failed ? mem_error(err, WHAT, b.n) : ST_OK;
    if (st == ST_OK) st = address_is(path) ? remote_put(path, b.text, b.n, err) : write_local(folder, path, &b, err);
    buffer_close(&b);
    return st;
}

/* ---- sets of ids ---- */

static double until_at(const struct erased_ids *ids, size_t i)
{
    return ids->until ? ids->until[i] : (double)INFINITY;
}

/* Returns the time up to which an id's rows count as erased, given the stored time `had` (NaN for a new id) and the
 * time `added` of a new erasure. The later one wins, but a finite time always beats an infinite one. An infinite
 * `added` is first replaced by learnt_until, the time at which the model's data end, if that is finite. */
static double merge_until(double had, double added, double learnt_until)
{
    if (isinf(added) && isfinite(learnt_until)) added = learnt_until;
    if (!isfinite(had)) return added;
    return isfinite(added) ? fmax(had, added) : had;
}

static bool have_same_rows(const struct erased_ids *a, const struct erased_ids *b)
{
    return a->n_rows == b->n_rows && (!a->n_rows || !memcmp(a->rows, b->rows, a->n_rows * WORD));
}

/* Merges the stored and the added erased ids into the arrays of *out, which have room for all. Returns whether any
 * id or time is new. */
static bool merge(const struct erasures *old, const struct added_erasures *added, uint64_t *ids, double *until,
                  uint64_t *unswept, struct erasures *out)
{
    const struct erased_ids *a = &old->ids, *b = &added->ids;
    bool has_changed = false;
    for (size_t i = 0, k = 0; i < a->n || k < b->n;) {
        const bool is_in_a = k == b->n || (i < a->n && a->fingerprints[i] <= b->fingerprints[k]);
        const uint64_t id = is_in_a ? a->fingerprints[i] : b->fingerprints[k];
        const bool is_in_b = k < b->n && b->fingerprints[k] == id;
        const double had = is_in_a ? until_at(a, i++) : (double)NAN;
        const double now = is_in_b ? merge_until(had, until_at(b, k++), added->learnt_until) : had;
        const bool is_news = is_in_b && (!is_in_a || added->are_fresh || islessgreater(now, had));
        ids[out->ids.n] = id;
        until[out->ids.n++] = now;
        if (is_news || erased_has(old->unswept.fingerprints, old->unswept.n, id)) unswept[out->unswept.n++] = id;
        has_changed |= is_news;
    }
    return has_changed;
}

enum status erasures_add(struct erasures *e, const struct added_erasures *added, bool *has_changed, struct error *err)
{
    /* Chooses which list of the erased ids' earlier rows to keep. A log without times needs that list to tell old
     * rows from new ones; an id without listed rows has all its rows skipped. After a new erasure the stored list
     * lacks the id's latest rows, so the added list replaces it, even if the added one is empty. */
    const struct erased_ids *listing = added->ids.n_rows || added->are_fresh ? &added->ids : &e->ids;
    const size_t most = e->ids.n + added->ids.n + 1;
    struct erasures all = {0};
    uint64_t *ids, *rows, *unswept;
    double *until;
    all.ids.fingerprints = ARENA_WITH(mem_array, &all.arena, ids, most);
    all.ids.until = ARENA_WITH(mem_array, &all.arena, until, most);
    all.ids.rows = ARENA_WITH(mem_array, &all.arena, rows, listing->n_rows + 1);
    all.unswept.fingerprints = ARENA_WITH(mem_array, &all.arena, unswept, most);
    const enum status st = arena_status(&all.arena, WHAT, err);
    if (st != ST_OK) {
        erasures_close(&all);
        return st;
    }
    all.ids.n_rows = listing->n_rows;
    if (listing->n_rows) memcpy(rows, listing->rows, listing->n_rows * WORD);
    const bool has_news = merge(e, added, ids, until, unswept, &all);
    if (has_changed) *has_changed = has_news || !have_same_rows(&all.ids, &e->ids);
    erasures_close(e);
    *e = all;
    return ST_OK;
}

enum status erasures_lacking(const struct erased_ids *wanted, const struct erased_ids *had, bool by_time,
                             struct arena *arena, struct erased_ids *out, struct error *err)
{
    uint64_t *ids;
    double *until;
    *out = (struct erased_ids){0};
    out->fingerprints = ARENA_WITH(mem_array, arena, ids, wanted->n + 1);
    out->until = ARENA_WITH(mem_array, arena, until, wanted->n + 1);
    TRY(arena_status(arena, WHAT, err));
    for (size_t i = 0, k = 0; i < wanted->n; i++) {
        const double needed = until_at(wanted, i);
        while (k < had->n && had->fingerprints[k] < wanted->fingerprints[i]) k++;
        const bool is_listed = k < had->n && had->fingerprints[k] == wanted->fingerprints[i];
        if (is_listed && (!by_time || isinf(needed) || until_at(had, k) >= needed)) continue;
        ids[out->n] = wanted->fingerprints[i];
        until[out->n++] = needed;
    }
    return ST_OK;
}
