/* Stores and checks the files of a calibration, in the format of the record of learnt files. */
#include "worker/learnt/fitted_files.h"

#include <inttypes.h>

#include "common/base/log.h"
#include "data/prepared/learnt/overlap.h"

enum status fitted_files_pack(const struct dataset *d, struct buffer *out, struct error *err)
{
    struct learnt *record;
    TRY(learnt_create(&record, err));
    enum status st = learnt_add_files(record, d, err);
    if (st == ST_OK) learnt_pack(record, out);
    learnt_destroy(record);
    return st == ST_OK ? packed_status(out, "the files of the calibration", err) : st;
}

static enum status read_record(const char *path, struct learnt *into, struct error *err)
{
    struct ckpt *ckpt;
    TRY(ckpt_open(path, false, &ckpt, err));
    enum status st = learnt_read(into, ckpt, FITTED_FILES_ARRAY, err);
    ckpt_close(ckpt);
    return st;
}

enum status fitted_files_check(const struct session *s, const char *path, struct dataset *d, const char *name,
                               struct error *err)
{
    const bool leads = !team_self(s->team);
    struct learnt *record;
    struct learnt_overlap overlap = {0};
    if (!s->calibration || d == s->train) return ST_OK;
    enum status st = learnt_create(&record, err);
    if (st == ST_OK && leads) st = read_record(path, record, err);
    st = team_agree(s->team, st, err);
    if (st == ST_OK) st = overlap_find(record, d, false, &overlap, err);
    learnt_destroy(record);
    if (leads && overlap.learnt)
        log_line(LOG_WARN, "data",
                 "%s: the calibration was fitted on %" PRIu64 " of these %" PRIu64
                 " rows, so the calibrated metrics on them are not held out",
                 name, overlap.learnt, overlap.rows);
    return st;
}
