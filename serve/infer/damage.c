#include "serve/infer/damage.h"

#include <errno.h>
#include <inttypes.h>
#include <pthread.h>
#include <string.h>
#include <time.h>

#include "common/base/hash.h"
#include "common/base/os/mapped_file.h"
#include "serve/infer/loaded.h"
#include "serve/infer/pieces.h"

#define NOWHERE UINT64_MAX

/* How long a change of a file may take to settle. A write sets the file's time before it changes the bytes, and that
 * clock ticks coarsely. */
enum { SETTLING_NS = 20 * 1000 * 1000 };

struct damage_watch {
    struct mapped_file *file;
    pthread_mutex_t checking;
    _Atomic uint64_t stamp; /* a hash of the file's size and time when its verified bytes were last known to be right */
    _Atomic uint64_t changed, bad_piece; /* offsets of changed bytes and of a failed checksum, or NOWHERE */
};

enum status damage_watch_open(struct bundle *b, int fd, struct error *err)
{
    struct damage_watch *w = arena_take(b->arena, 1, sizeof *w);
    if (!w) return mem_error(err, b->path, sizeof *w);
    w->file = mapped_file_open(fd, b->bytes);
    if (!w->file)
        return error_set(err, ST_IO, "%s: cannot map %" PRIu64 " bytes: %s", b->path, b->bytes, strerror(errno));
    pthread_mutex_init(&w->checking, NULL);
    w->stamp = mapped_file_stamp(w->file);
    w->changed = NOWHERE;
    w->bad_piece = NOWHERE;
    b->contents = mapped_file_data(w->file);
    b->watch = w;
    return ST_OK;
}

const struct mapped_file *damage_watched_file(const struct bundle *b)
{
    return b->watch ? b->watch->file : NULL;
}

void damage_watch_end(struct bundle *b)
{
    if (b->watch) mapped_file_unguard(b->watch->file);
}

void damage_watch_close(struct bundle *b)
{
    if (!b->watch) return;
    mapped_file_close(b->watch->file);
    pthread_mutex_destroy(&b->watch->checking);
}

void damage_note_piece(const struct bundle *b, uint64_t offset)
{
    b->watch->bad_piece = offset;
}

/* ---- one file ---- */

static bool matches_checksum(const struct bundle_section *s)
{
    return hash_bytes(s->data, s->bytes, 0) == s->checksum;
}

static uint64_t find_change(const struct bundle *b)
{
    uint64_t offset;
    for (const struct bundle_section *s = b->sections; s < b->sections + b->n_sections; s++) {
        if (s->pieces && pieces_find_change(s->pieces, &offset)) return offset;
        if (!s->pieces && !matches_checksum(s)) return s->offset;
    }
    return NOWHERE;
}

static void check_if_written(const struct bundle *b)
{
    struct damage_watch *w = b->watch;
    const uint64_t stamp = mapped_file_stamp(w->file);
    if (!stamp || stamp == w->stamp) return;
    pthread_mutex_lock(&w->checking);
    if (stamp != w->stamp && w->changed == NOWHERE) {
        nanosleep(&(struct timespec){.tv_nsec = SETTLING_NS}, NULL);
        w->changed = find_change(b);
        w->stamp = stamp;
    }
    pthread_mutex_unlock(&w->checking);
}

static enum status has_changed(const struct bundle *b, uint64_t offset, struct error *err)
{
    error_set(err, ST_IO,
              "%s: the file was overwritten or truncated while it was mapped, "
              "at or after offset %" PRIu64,
              b->path, offset);
    return error_hint(err, ST_IO, "copy a bundle to a temporary name, then rename it");
}

enum status damage_confirm_file(const struct bundle *b, struct error *err)
{
    const struct damage_watch *w = b->watch;
    uint64_t offset;
    if (!w) return ST_OK;
    check_if_written(b);
    if (mapped_file_is_lost(w->file, &offset)) {
        error_set(err, ST_IO,
                  "%s: the mapped file can no longer be read at offset %" PRIu64 "; "
                  "it was truncated, another host has replaced or deleted it, "
                  "or its disk has failed",
                  b->path, offset);
        return error_hint(err, ST_IO, "map a copy on a local disk, and leave it as it is");
    }
    return w->changed == NOWHERE ? ST_OK : has_changed(b, w->changed, err);
}

static uint64_t find_damage(const struct bundle *b)
{
    const struct damage_watch *w = b->watch;
    uint64_t offset;
    if (!w) return NOWHERE;
    check_if_written(b);
    if (mapped_file_is_lost(w->file, &offset)) return offset;
    return w->changed != NOWHERE ? w->changed : w->bad_piece;
}

static enum status probe_place(const struct bundle *b, uint64_t offset, struct error *err)
{
    for (const struct bundle_section *s = b->sections; s < b->sections + b->n_sections; s++) {
        struct piece_damage damage;
        if (!s->data || offset < s->offset || offset - s->offset >= s->bytes) continue;
        if (!s->pieces) return matches_checksum(s) ? ST_OK : has_changed(b, offset, err);
        if (!pieces_check(s->pieces, (offset - s->offset) / s->pieces->row_bytes, &damage))
            return pieces_report(damage, err);
    }
    return ST_OK;
}

/* ---- a model ---- */

/* File i among the model's own, its parts and its bases; NULL after the last. */
static const struct bundle *file_of(const struct mtps_model *m, size_t i)
{
    for (; m; m = m->base) {
        if (i <= m->parts.n) return i ? m->parts.v[i - 1]->bundle : m->bundle;
        i -= m->parts.n + 1;
    }
    return NULL;
}

enum status damage_confirm(const struct mtps_model *m, enum status st, struct error *err)
{
    for (size_t i = 0; file_of(m, i); i++) TRY(damage_confirm_file(file_of(m, i), err));
    return st;
}

static void add_place(struct damage_places *met, const char *id, uint64_t offset)
{
    for (size_t i = 0; i < DAMAGE_MOST_PLACES; i++)
        if (met->v[i].offset == offset && !strcmp(met->v[i].id, id)) return;
    struct damage_place *p = &met->v[met->n_added++ % DAMAGE_MOST_PLACES];
    memcpy(p->id, id, sizeof p->id);
    p->offset = offset;
}

bool damage_collect(const struct mtps_model *m, struct damage_places *met)
{
    bool is_damaged = false;
    for (size_t i = 0; file_of(m, i); i++) {
        const uint64_t offset = find_damage(file_of(m, i));
        if (offset == NOWHERE) continue;
        add_place(met, file_of(m, i)->id, offset);
        is_damaged = met->is_fresh = true;
    }
    return is_damaged;
}

enum status damage_probe(const struct mtps_model *m, const struct damage_places *met, struct error *err)
{
    for (size_t i = 0; file_of(m, i); i++)
        for (const struct damage_place *p = met->v; p < met->v + DAMAGE_MOST_PLACES; p++)
            if (!strcmp(p->id, file_of(m, i)->id)) TRY(probe_place(file_of(m, i), p->offset, err));
    return damage_confirm(m, ST_OK, err);
}
