#include "worker/ckpt/spares.h"

#include <stdio.h>
#include <string.h>

#include "common/base/background.h"
#include "common/base/log.h"
#include "common/base/os/unique.h"
#include "common/base/parallel.h"
#include "common/config/config.h"
#include "common/store/run_dir.h"
#include "data/prepared/fit/carried_team.h"
#include "data/prepared/rows/packed.h"

#define WHAT "the states of counters"

struct spares {
    const struct team *team;
    const struct carried *carried;
    struct arena arena;
    const struct ckpt_attachment *files; /* [n_files] the files of the counters' states */
    size_t n_files;
    size_t *own; /* [n_own] the indices of the files that this worker copies */
    size_t n_own;
    char dir[PATH_MAX], folder[PATH_MAX + 32]; /* `folder` is empty if there is none */
    struct ckpt_spares place;
    bool have_begun; /* some worker has begun to copy */
    struct background thread;
    atomic_bool is_copying, stop;
};

static enum status list_files(struct spares *s, struct carried *c, struct error *err)
{
    TRY(carried_attachments(c, &s->arena, &s->files, &s->n_files, err));
    ARENA_ARRAY(&s->arena, s->own, s->n_files + 1);
    return arena_status(&s->arena, WHAT, err);
}

static void note_large(void *spares, void *is_large)
{
    const struct spares *s = spares;
    *(bool *)is_large |= ckpt_attachments_are_large(s->files, s->n_files);
}

enum status spares_create(const struct session *session, const char *run_dir, struct spares **out, struct error *err)
{
    struct carried *c = session->spec.carried;
    bool is_large = false;
    *out = NULL;
    if (!c || session_follows(session) || !counters_read_earlier_rows(c->data)) return ST_OK;
    struct spares *s = mem_zeroed(1, sizeof *s);
    enum status st = team_agree(session->team, s ? list_files(s, c, err) : mem_error(err, WHAT, sizeof *s), err);
    if (s && st == ST_OK) st = team_fold(session->team, &is_large, sizeof is_large, note_large, s, err);
    if (!s || st != ST_OK || !is_large) {
        spares_destroy(s);
        return st;
    }
    s->team = session->team;
    s->carried = c;
    run_dir_path(s->dir, run_dir, RUN_CHECKPOINTS);
    s->place = (struct ckpt_spares){.dir = s->dir, .folder = s->folder};
    *out = s;
    return ST_OK;
}

/* Removes the folder with the copies of counter files. What cannot be removed now is removed when the run next
 * starts. */
static void remove_folder(struct spares *s)
{
    if (!team_self(s->team) && *s->folder) {
        const enum status st = file_remove_tree(s->folder, NULL);
        (void)st;
    }
    *s->folder = '\0';
}

void spares_destroy(struct spares *s)
{
    if (!s) return;
    atomic_store(&s->stop, true);
    background_join(&s->thread);
    remove_folder(s);
    arena_close(&s->arena);
    mem_free(s);
}

/* ---- copying ---- */

static enum status copy_one(void *spares, UNUSED size_t thread, size_t i, UNUSED struct error *err)
{
    struct spares *s = spares;
    struct error why;
    const enum status st = ckpt_spare_make(&s->place, &s->files[s->own[i]], &s->stop, &why);
    if (st != ST_OK && st != ST_STOPPED)
        log_line(LOG_DETAIL, "ckpt", "a copy is left to the next checkpoint: %s", why.text);
    return ST_OK;
}

static void *copy_own(void *spares)
{
    struct spares *s = spares;
    const enum status st = parallel_for(0, s->n_own, copy_one, s, NULL);
    (void)st;
    atomic_store(&s->is_copying, false);
    return NULL;
}

/* At the leader: decides which files of counter states need a copy for the next checkpoint, and creates a temporary
 * folder for the copies. It packs the folder's name and those files' ids into `out`, for the other workers; `out`
 * stays empty if there are none. The folder gets a new name each time, because other hosts' file systems may still
 * have the previous one cached. */
static void plan(struct spares *s, struct buffer *out)
{
    snprintf(s->folder, sizeof s->folder, "%s/.tmp-spares-%08x", s->dir, unique_number());
    const bool has_folder = file_mkdirs(s->folder, NULL) == ST_OK;
    for (size_t i = 0; has_folder && i < s->n_files; i++) {
        if (!ckpt_spare_is_needed(&s->place, &s->files[i])) continue;
        if (!out->n) pack_string(out, s->folder);
        pack_u64(out, s->files[i].id);
    }
    if (!out->n) remove_folder(s);
}

static void start_own(struct spares *s, struct unpacker plan)
{
    snprintf(s->folder, sizeof s->folder, "%s", unpack_string(&plan));
    s->n_own = 0;
    while (plan.left && !plan.bad) {
        const uint64_t id = unpack_u64(&plan);
        if (carried_owner(s->carried, id, s->team) != team_self(s->team)) continue;
        for (size_t i = 0; i < s->n_files; i++)
            if (s->files[i].id == id) s->own[s->n_own++] = i;
    }
    atomic_store(&s->is_copying, s->n_own > 0);
    if (s->n_own && background_start(&s->thread, "spares", "the thread that copies " WHAT, copy_own, s, NULL) != ST_OK)
        atomic_store(&s->is_copying, false);
}

enum status spares_begin(struct spares *s, uint64_t unfinished, struct error *err)
{
    struct buffer planned = {0};
    if (!s || s->have_begun) return ST_OK;
    remove_folder(s);
    s->place.unfinished = unfinished;
    if (!team_self(s->team)) plan(s, &planned);
    const enum status st = team_tell(s->team, &planned, err);
    s->have_begun = st == ST_OK && planned.n;
    if (s->have_begun) start_own(s, unpacker_of(&planned));
    buffer_close(&planned);
    return st;
}

bool spares_are_on_their_way(const struct spares *s)
{
    return s && atomic_load(&s->is_copying);
}

enum status spares_end(struct spares *s, struct error *err)
{
    if (!s || !s->have_begun) return ST_OK;
    s->have_begun = false;
    background_join(&s->thread);
    return team_agree(s->team, ST_OK, err);
}

const char *spares_folder(const struct spares *s)
{
    return s && *s->folder ? s->folder : NULL;
}
