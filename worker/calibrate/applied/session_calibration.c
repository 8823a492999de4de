/* Reads, shares and applies a session's calibration. The other workers read the leader's
 * from the same named arrays that a checkpoint holds, so all get the same bits. */
#include "worker/calibrate/applied/session_calibration.h"

#include "common/base/log.h"
#include "common/store/ckpt/ckpt.h"
#include "data/prepared/rows/packed.h"
#include "model/assemble/factors.h"
#include "worker/state/part_functions.h"

#define HOLDS_ARRAY "calibration_holds"

enum { NUMBERS_OF_HOLD = sizeof(struct calibration_hold) / sizeof(uint64_t) };

void session_set_calibration(struct session *s, struct calibration *c)
{
    calibration_destroy(s->calibration);
    s->calibration = c;
}

static enum status read_from(struct session *s, struct fit_source from, struct error *err)
{
    struct calibration *c;
    TRY(calibration_read(s->schema, &from, &c, err));
    session_set_calibration(s, c);
    return ST_OK;
}

static const struct named_array *find_state(void *ckpt, const char *name)
{
    return ckpt_find_state(ckpt, name);
}

enum status stored_calibration_read(const struct schema *schema, struct ckpt *ckpt, struct calibration **out,
                                    struct error *err)
{
    TRY(ckpt_read_state(ckpt, err));
    const enum status st = calibration_read(schema, &(struct fit_source){find_state, ckpt}, out, err);
    if (st != ST_OK) return error_wrap(err, st, "%s", ckpt_path(ckpt));
    const struct named_array *a = ckpt_find_state(ckpt, HOLDS_ARRAY);
    if (*out && a && a->type == DTYPE_U64 && a->rows == schema->settings->n_tasks && a->cols == NUMBERS_OF_HOLD)
        memcpy((*out)->holds, a->data, a->rows * sizeof *(*out)->holds);
    return ST_OK;
}

enum status session_read_calibration(struct session *s, struct ckpt *ckpt, struct error *err)
{
    struct calibration *c = NULL;
    TRY(stored_calibration_read(s->schema, ckpt, &c, err));
    session_set_calibration(s, c);
    return ST_OK;
}

void session_warn_uncalibrated(const struct session *s, const char *checkpoint)
{
    if (s->calibration || !s->spec.settings->calibration.given) return;
    log_line(LOG_WARN, "ckpt", CALIBRATION_MISSING, checkpoint);
}

/* ---- as a part of the state ---- */

enum status store_calibration(const struct run_parts *state, struct state_arrays *out, UNUSED struct error *err)
{
    const struct calibration *c = state->calibration;
    if (!c) return ST_OK;
    const size_t n_tasks = c->schema->settings->n_tasks;
    const struct named_array holds = {HOLDS_ARRAY, DTYPE_U64, n_tasks, NUMBERS_OF_HOLD, 0, c->holds};
    bool keeps_any = false;
    for (size_t k = 0; k < n_tasks; k++) keeps_any |= c->holds[k].is_intact || c->holds[k].is_taught;
    state_arrays_copy(out, c->arrays, c->n_arrays);
    if (keeps_any) state_arrays_copy(out, &holds, 1);
    return ST_OK;
}

enum status load_calibration(struct run_parts *state, struct ckpt *from, struct error *err)
{
    return session_read_calibration(state->session, from, err);
}

/* ---- from the leader to all ---- */

static size_t bytes_of(const struct named_array *a)
{
    return a->rows * (a->cols ? a->cols : 1) * dtype_bytes(a->type);
}

static void pack_arrays(const struct calibration *c, struct buffer *out)
{
    for (size_t i = 0; c && i < c->n_arrays; i++) {
        pack_string(out, c->arrays[i].name);
        pack(out, &c->arrays[i], sizeof *c->arrays);
        pack(out, c->arrays[i].data, bytes_of(&c->arrays[i]));
    }
}

/* Finds the array of this name in a buffer that holds a name, a struct named_array and the data for each array. It
 * sets the struct's pointers to the name and the data in the buffer. Returns NULL if there is no such array. */
static const struct named_array *find_packed(void *buffer, const char *name)
{
    for (struct unpacker u = unpacker_of(buffer); u.left;) {
        const char *own = unpack_string(&u);
        struct named_array *a = (struct named_array *)unpack(&u, 1, sizeof *a);
        if (!a) return NULL;
        a->name = own;
        a->data = (void *)unpack(&u, bytes_of(a), 1);
        if (a->data && strcmp(own, name) == 0) return a;
    }
    return NULL;
}

enum status session_share_calibration(struct session *s, struct error *err)
{
    struct buffer packed = {0};
    bool leads = !team_self(s->team);
    if (leads) pack_arrays(s->calibration, &packed);
    enum status st = team_tell(s->team, &packed, err);
    if (st == ST_OK) {
        if (!leads) st = read_from(s, (struct fit_source){find_packed, &packed}, err);
        st = team_agree(s->team, st, err);
    }
    buffer_close(&packed);
    return st;
}

/* ---- batches ---- */

uint64_t session_segment(const struct session *s, size_t by, const struct batch *b, size_t row)
{
    if (by == SIZE_MAX) return 0;
    const struct schema_feature *f = &s->schema->features[by];
    if (f->kind == FEATURE_ONE_HOT) return calibration_level_key(s->fit, f->place, b->one_hot[f->place][row]);
    /* With calibration by an id feature, a row's segment is the key of its id. The batch lists its keys by table. So
     * the key is taken from the feature's embedding table, or from its table of linear weights if only the wide part
     * reads the feature. */
    const struct model_tables *t = s->tables;
    const struct batch_id *id = &b->ids[f->place];
    size_t table = t->deep[by] ? t->deep_table[f->table] : t->wide_table[f->table];
    return b->tables[table].keys[id->row[id->idx[row]]];
}

void session_calibrate(const struct session *s, const struct batch *b, float *logits)
{
    const struct calibration *c = s->calibration;
    factors_shift(s->factors, c, b->n_rows, logits);
    for (size_t i = 0; c && i < b->n_rows; i++)
        calibration_apply(c, session_segment(s, c->by, b, i), logits + i * b->n_tasks);
}
