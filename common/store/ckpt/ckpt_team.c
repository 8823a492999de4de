#include "common/store/ckpt/ckpt_team.h"

#include <assert.h>
#include <stdio.h>
#include <string.h>

#include "common/base/os/shared_file.h"
#include "common/base/parallel.h"
#include "common/store/ckpt/ckpt_internal.h"
#include "common/store/ckpt/verified_files.h"

enum { LEAST_SHARED_BYTES = 8 << 20 }; /* below this total size the leader verifies the files alone, in milliseconds */
#define NOBODY UINT32_MAX

/* The leader's message that tells each worker which checkpoint files to verify. An empty message tells the workers
 * that there is nothing more to verify. */
struct order {
    char folder[CKPT_PATH];
    char sha256[SHA256_HEX]; /* the hash of the checkpoint's manifest */
    uint32_t readers[];      /* [n_files] the worker that verifies each file, or NOBODY */
};

/* The workers that help this thread to verify checkpoint files. This is a variable and not an argument, because
 * checkpoints are opened deep inside code that knows nothing of other workers. It is thread-local, because only the
 * thread that owns the transport may talk to them. */
static _Thread_local struct leading {
    const struct team *team; /* NULL outside ckpt_team_lead() */
    enum status status;
    struct error err;
} leading;

/* ---- every member ---- */

struct reading {
    const struct order *order;
    struct manifest *manifest;
    size_t member;
};

static enum status read_if_own(void *reading, UNUSED size_t thread, size_t i, UNUSED struct error *err)
{
    const struct reading *r = reading;
    if (r->order->readers[i] != r->member) return ST_OK;
    const enum status st = manifest_check_file(r->order->folder, &r->manifest->files[i], true, NULL);
    (void)st; /* ignored: success shows in the file's `hashed`, and the leader reports damage */
    return ST_OK;
}

static void read_own(const struct order *order, struct manifest *m, size_t member)
{
    const enum status st = parallel_for(0, m->n_files, read_if_own, &(struct reading){order, m, member}, NULL);
    (void)st; /* a failure is harmless: the leader verifies any file that this worker has not */
}

/* ---- the other members ---- */

/* Verifies the checkpoint files that the leader has assigned to this worker. It appends a byte for each file, which
 * is 1 if it is sound. */
static void vouch(const struct order *order, size_t member, struct buffer *out)
{
    struct manifest m;
    if (manifest_read_without_tensors(order->folder, &m, NULL) != ST_OK) return;
    if (!strcmp(m.sha256, order->sha256)) {
        read_own(order, &m, member);
        for (size_t i = 0; i < m.n_files; i++) buffer_add(out, &m.files[i].hashed, 1);
    }
    manifest_close(&m);
}

static enum status help(const struct team *team, struct error *err)
{
    for (;;) {
        struct text order;
        struct buffer sound = {0};
        TRY(team->receive(team->link, 0, &order, err));
        if (!order.n) return ST_OK;
        vouch((const struct order *)(const void *)order.s, team->self, &sound);
        enum status st = team->send(team->link, 0, (struct text){sound.text, sound.n}, err);
        buffer_close(&sound);
        TRY(st);
        TRY(team->flush(team->link, err));
    }
}

/* ---- the leader ---- */

static enum status tell(const struct team *team, struct text order, struct error *err)
{
    for (size_t m = 1; m < team->size; m++) TRY(team->send(team->link, m, order, err));
    return team->flush(team->link, err);
}

/* Assigns a checkpoint's files to the workers that will verify them, and returns the total bytes to read. The files
 * of each kind are dealt out in turn, since they have about the same size. A file of counter states so goes to the
 * worker that will load it, if the job has as many workers as the one that wrote it. */
static uint64_t deal(const struct manifest *m, size_t first, struct order *order, struct stat *before)
{
    size_t n_seen[ROLE_COUNT] = {0};
    uint64_t bytes = 0;
    for (size_t i = 0; i < m->n_files; i++) {
        const struct manifest_file *f = &m->files[i];
        const size_t reader = n_seen[f->role]++ % leading.team->size;
        char path[CKPT_PATH];
        order->readers[i] = NOBODY;
        if (i < first || f->hashed || manifest_path(order->folder, f->info.name, path, sizeof path, NULL) != ST_OK ||
            shared_file_stat(path, &before[i]) || verified_files_has(&before[i], f->info.sha256))
            continue;
        order->readers[i] = (uint32_t)reader;
        bytes += f->info.bytes;
    }
    return bytes;
}

static enum status take_answers(struct manifest *m, const struct stat *before, struct error *err)
{
    const struct team *team = leading.team;
    for (size_t member = 1; member < team->size; member++) {
        struct text sound;
        TRY(team->receive(team->link, member, &sound, err));
        for (size_t i = 0; sound.n == m->n_files && i < sound.n; i++) {
            if (!sound.s[i]) continue;
            m->files[i].hashed = true;
            verified_files_add(&before[i], m->files[i].info.sha256);
        }
    }
    return ST_OK;
}

void ckpt_team_verify(const char *folder, struct manifest *m, size_t first)
{
    if (!leading.team || leading.status != ST_OK) return;
    const size_t bytes = sizeof(struct order) + m->n_files * sizeof(uint32_t);
    struct order *order = mem_zeroed(1, bytes);
    struct stat *before = mem_array(m->n_files, sizeof *before);
    if (order) {
        snprintf(order->folder, sizeof order->folder, "%s", folder);
        memcpy(order->sha256, m->sha256, sizeof order->sha256);
    }
    if (order && before && deal(m, first, order, before) >= LEAST_SHARED_BYTES) {
        struct error *err = &leading.err;
        leading.status = tell(leading.team, (struct text){(const char *)order, bytes}, err);
        if (leading.status == ST_OK) read_own(order, m, 0);
        if (leading.status == ST_OK) leading.status = take_answers(m, before, err);
    }
    mem_free(before);
    mem_free(order);
}

enum status ckpt_team_lead(const struct team *team, ckpt_team_work *work, void *arg, struct error *err)
{
    if (team_size(team) == 1) return work(arg, err);
    if (team->self) return help(team, err);
    assert(!leading.team);
    leading = (struct leading){.team = team};
    const enum status st = work(arg, err);
    leading.team = NULL;
    if (leading.status == ST_OK) leading.status = tell(team, (struct text){0}, &leading.err);
    if (leading.status == ST_OK) return st;
    if (err) *err = leading.err;
    return leading.status;
}

bool ckpt_team_has_verified(int fd, const char *sha256)
{
    struct stat now;
    return !fstat(fd, &now) && verified_files_has(&now, sha256);
}
