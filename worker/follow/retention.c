/* Deletes the prepared rows of old passes, and rotates the journal.
 * What is needed follows from the oldest checkpoint, to which a rollback may return. */
#include "worker/follow/retention.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/containers/sets.h"
#include "common/base/mem.h"
#include "common/store/history.h"
#include "common/store/run_dir.h"
#include "data/prepared/follow/known_files.h"
#include "data/prepared/follow/pass_file.h"

static enum status no_memory(struct error *err)
{
    return mem_error(err, "deleting old passes", sizeof(struct key_set));
}

/* Finds the passes whose prepared rows must stay on disk: all passes after the journal position `covered`, and the
 * newest few earlier ones that were set aside or rolled back, since the user may still accept those.
 *
 * A larger number of set-aside passes stays for as long as the guard might accept them by itself. The guard does
 * that only along with the next new pass that is learnt. So the larger limit ends once two newer passes have been
 * learnt. */
static enum status find_needed(const struct history *h, uint64_t covered, struct key_set *needed, struct error *err)
{
    size_t left_out = 0, learnt_since = 0;
    for (size_t i = h->n_events; i-- > 0;) {
        const struct pass_event *e = &h->events[i];
        bool trains = pass_event_trains(e);
        bool undecided = e->aside && learnt_since < 2;
        learnt_since += trains && !e->accepted;
        left_out += !trains && e->n <= covered;
        size_t most_kept = undecided ? RETENTION_UNDECIDED : RETENTION_LEFT_OUT;
        bool may_be_accepted = !trains && left_out <= most_kept;
        if (e->n <= covered && !may_be_accepted) continue;
        if (key_set_add(needed, e->pass) == SET_NONE) return no_memory(err);
    }
    return ST_OK;
}

/* Deletes the files of the passes that are not needed. Passes after `newest` stay, because they
 * are being prepared. */
static enum status delete_passes(const char *run_dir, const struct key_set *needed, uint64_t newest, struct error *err)
{
    char path[PATH_MAX];
    const char **names;
    size_t n;
    run_dir_path(path, run_dir, RUN_PASSES);
    TRY(file_list(path, &names, &n, err));
    enum status st = ST_OK;
    for (size_t i = 0; st == ST_OK && i < n; i++) {
        uint64_t pass = strtoull(names[i], NULL, 10);
        if (!pass || pass > newest || key_set_find(needed, pass) != SET_NONE) continue;
        snprintf(path, sizeof path, "%s/" RUN_PASSES "/%s", run_dir, names[i]);
        st = file_remove_tree(path, err);
    }
    mem_free(names);
    return st;
}

/* Starts a new file of the journal, which begins with the list of all raw files that the job has read. The older
 * journal records, up to the position `covered`, are then no longer needed for that list, and can be deleted. */
static enum status rotate_journal(const struct settings *s, struct journal *journal, uint64_t covered,
                                  struct error *err)
{
    struct history_files read;
    struct file_entries *files = &read.entries;
    enum status st = history_files_read(s->run_dir, &read, err);
    if (st == ST_OK) st = log_files_compact(files->v, &files->n, &s->data.train.files, err);
    if (st == ST_OK)
        st = journal_rotate(journal, (struct snapshot_record){.files = *files}, s->follow.journal_bytes, covered, err);
    history_files_close(&read);
    return st;
}

enum status retention_apply(const struct settings *s, struct journal *journal, bool has_new_files,
                            uint64_t *covered_pass, struct error *err)
{
    struct kept_checkpoint *kept;
    struct key_set needed = {0};
    struct history h;
    size_t n;
    TRY(history_checkpoints(s->run_dir, &kept, &n, err));
    /* Passes up to the oldest checkpoint can go, but only once there are checkpoint.keep checkpoints. Until then
     * none has been deleted, and a rollback may go back to the very beginning. */
    uint64_t covered = n >= s->checkpoint.keep ? kept[0].at.record : 0;
    mem_free(kept);
    bool rotates = has_new_files && journal_is_full(journal, s->follow.journal_bytes);
    enum status st = history_read(s->run_dir, &h, err);
    for (size_t i = 0; st == ST_OK && i < h.n_events && h.events[i].n <= covered; i++)
        if (!h.events[i].accepted) *covered_pass = h.events[i].pass;
    if (st == ST_OK) st = find_needed(&h, covered, &needed, err);
    if (st == ST_OK) st = delete_passes(s->run_dir, &needed, journal_last_pass(journal), err);
    key_set_close(&needed);
    history_close(&h);
    return st == ST_OK && rotates ? rotate_journal(s, journal, covered, err) : st;
}
