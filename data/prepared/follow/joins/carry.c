/* The saved state is the ledger as JSON, the deferred changes, the lineage and the counts. */
#include "data/prepared/follow/joins/carry.h"

#include <inttypes.h>
#include <math.h>
#include <pthread.h>
#include <stdio.h>

#include "common/base/hash.h"
#include "common/base/os/file.h"
#include "common/store/journal.h"
#include "data/prepared/follow/joins/ledger.h"
#include "data/prepared/follow/pass_file.h"
#include "data/prepared/rows/packed.h"

struct carry {
    const struct settings *settings;
    json_t *ledger;
    /* The changes of passes that were accepted later. The joiner may be at any point when that
     * happens, so they are counted at the end of the next delivery. */
    struct buffer deferred;
    struct data_cfg data;
    struct arena arena; /* of `data` */
    _Atomic uint64_t covered;

    pthread_mutex_t lock; /* guards the rest */
    pthread_cond_t changed;
    struct counts *counts;
    uint64_t judged, lineage;
};

/* ---- notes ---- */

/* It is followed by the changes of the counts. */
struct note_head {
    uint64_t check; /* a hash of the rest of the file, and of the keys that shape it */
    double time;
    uint64_t lineage;
};

bool carry_has_notes(const struct data_cfg *data)
{
    return data->n_counters || data->time.text;
}

static uint64_t hash_note(const struct data_cfg *data, const struct pass_note *note)
{
    const struct text changes = note->changes;
    const char *text = data->time.text ? data->time.text : "";
    uint64_t h = hash_bytes(text, strlen(text),
                            hash_bytes(&note->time, sizeof note->time, note->lineage));
    for (size_t i = 0; i < data->n_counters; i++)
        h = hash_pair(h, counts_definition(&data->counters[i]));
    return hash_bytes(changes.n ? changes.s : "", changes.n, h);
}

static void note_path(const char *run_dir, uint64_t pass, char out[PATH_MAX])
{
    snprintf(out, PATH_MAX, "%s/" PASS_FOLDER "/%012" PRIu64 ".note", run_dir, pass);
}

enum status carry_write_note(const struct settings *settings, uint64_t pass,
                             const struct pass_note *note, struct error *err)
{
    const struct note_head head = {hash_note(&settings->data, note), note->time,
                                   note->lineage};
    const struct text changes = note->changes;
    struct buffer b = {0};
    char path[PATH_MAX];
    note_path(settings->run_dir, pass, path);
    buffer_add(&b, &head, sizeof head);
    if (changes.n) buffer_add(&b, changes.s, changes.n);
    enum status st = packed_status(&b, "counters", err);
    if (st == ST_OK) st = file_write_atomic(path, b.text, b.n, err);
    buffer_close(&b);
    return st;
}

struct note {
    char *bytes; /* the caller frees them, also after a failure */
    struct pass_note says;
};

static enum status read_note(const struct data_cfg *data, const char *run_dir,
                             uint64_t pass, struct note *out, struct error *err)
{
    struct note_head head;
    char path[PATH_MAX];
    size_t n;
    note_path(run_dir, pass, path);
    TRY(file_read_all(path, &out->bytes, &n, SIZE_MAX - 1, err));
    if (n >= sizeof head) {
        memcpy(&head, out->bytes, sizeof head);
        out->says = (struct pass_note){
            head.time, head.lineage, {out->bytes + sizeof head, n - sizeof head}};
        if (head.check == hash_note(data, &out->says)) return ST_OK;
    }
    return error_set(err, ST_NOINPUT, "%s: the file is damaged", path);
}

bool carry_find_note(const struct settings *settings, uint64_t pass, const char *donor,
                     uint64_t *lineage)
{
    struct note own = {0}, other = {0};
    bool is_own =
        read_note(&settings->data, settings->run_dir, pass, &own, NULL) == ST_OK;
    bool found =
        is_own ||
        (donor && read_note(&settings->data, donor, pass, &other, NULL) == ST_OK &&
         carry_write_note(settings, pass, &other.says, NULL) == ST_OK);
    if (lineage) *lineage = is_own ? own.says.lineage : other.says.lineage;
    mem_free(own.bytes);
    mem_free(other.bytes);
    return found;
}

/* ---- opening and saving ---- */

static enum status load(struct carry *c, struct text saved, struct error *err)
{
    struct unpacker u = {saved.s, saved.n, false};
    const struct text ledger = unpack_text(&u), deferred = unpack_text(&u);
    c->lineage = unpack_u64(&u);
    if (!u.bad) c->ledger = json_loadb(ledger.s, ledger.n, 0, NULL);
    if (!json_is_object(c->ledger))
        return error_set(err, ST_NOINPUT,
                         "the checkpoint's state of the joins is damaged");
    if (deferred.n) buffer_add(&c->deferred, deferred.s, deferred.n);
    TRY(packed_status(&c->deferred, "counters", err));
    c->judged = ledger_pass(c->ledger);
    return counts_load(c->counts, (struct text){u.at, u.left}, err);
}

enum status carry_open(const struct settings *settings, struct text saved,
                       struct carry **out, struct error *err)
{
    struct carry *c = mem_zeroed(1, sizeof *c);
    if (!c) return mem_error(err, "the state of the joins", sizeof *c);
    c->settings = settings;
    pthread_mutex_init(&c->lock, NULL);
    pthread_cond_init(&c->changed, NULL);
    enum status st = counts_create(&settings->data, &c->counts, err);
    if (st == ST_OK && saved.n) st = load(c, saved, err);
    if (st == ST_OK && !saved.n) c->ledger = ledger_create();
    if (st == ST_OK && !c->ledger)
        st = mem_error(err, "the state of the joins", sizeof *c);
    if (st == ST_OK)
        *out = c;
    else
        carry_close(c);
    return st;
}

void carry_close(struct carry *c)
{
    if (!c) return;
    json_decref(c->ledger);
    counts_destroy(c->counts);
    buffer_close(&c->deferred);
    arena_close(&c->arena);
    pthread_cond_destroy(&c->changed);
    pthread_mutex_destroy(&c->lock);
    mem_free(c);
}

enum status carry_save(struct carry *c, struct buffer *out, struct error *err)
{
    ledger_forget(c->ledger, &c->settings->data, c->covered);
    size_t n = json_dumpb(c->ledger, NULL, 0, JSON_COMPACT);
    pack_u64(out, n);
    char *text = pack_space(out, n);
    if (!n || (text && json_dumpb(c->ledger, text, n, JSON_COMPACT) != n))
        out->failed = true;
    pack_text(out, c->deferred.text, c->deferred.n);
    pack_u64(out, c->lineage);
    counts_save(c->counts, out);
    return packed_status(out, "the state of the joins", err);
}

/* ---- passes ---- */

static enum status count(struct carry *c, struct text changes, struct error *err)
{
    if (changes.n) c->lineage = hash_bytes(changes.s, changes.n, c->lineage);
    return counts_commit(c->counts, changes, err);
}

static enum status commit(struct carry *c, const json_t *record, struct text changes,
                          struct error *err)
{
    TRY(ledger_apply(c->ledger, record, err));
    TRY(count(c, changes, err));
    if (ledger_delivery(c->ledger)) return ST_OK;
    TRY(count(c, (struct text){c->deferred.text, c->deferred.n}, err));
    buffer_close(&c->deferred);
    return ST_OK;
}

enum status carry_pass(struct carry *c, const json_t *record, bool trained, double *time,
                       struct error *err)
{
    const struct settings *s = c->settings;
    uint64_t pass = journal_number(record, "pass");
    struct note note = {.says.time = NAN};
    enum status st = trained && carry_has_notes(&s->data)
                         ? read_note(&s->data, s->run_dir, pass, &note, err)
                         : ST_OK;
    if (st == ST_OK && pass > ledger_pass(c->ledger)) {
        pthread_mutex_lock(&c->lock);
        st = commit(c, record, note.says.changes, err);
        c->judged = pass;
        pthread_cond_broadcast(&c->changed);
        pthread_mutex_unlock(&c->lock);
    } else if (st == ST_OK && note.says.changes.n) {
        buffer_add(&c->deferred, note.says.changes.s, note.says.changes.n);
        st = packed_status(&c->deferred, "counters", err);
    }
    *time = note.says.time;
    mem_free(note.bytes);
    return st;
}

void carry_cover(struct carry *c, uint64_t pass)
{
    c->covered = pass;
}

enum status carry_side_tables(struct carry *c, const struct data_cfg **out,
                              struct error *err)
{
    arena_close(&c->arena);
    c->arena = (struct arena){0};
    *out = &c->data;
    return ledger_data(c->ledger, c->settings, &c->arena, &c->data, err);
}

/* ---- for the joiner ---- */

json_t *carry_copy_ledger(const struct carry *c)
{
    return json_deep_copy(c->ledger);
}

uint64_t carry_covered(const struct carry *c)
{
    return c->covered;
}

bool carry_acquire(struct carry *c, uint64_t pass, const _Atomic bool *cancelled)
{
    pthread_mutex_lock(&c->lock);
    while (c->judged < pass && !*cancelled) pthread_cond_wait(&c->changed, &c->lock);
    if (c->judged >= pass) return true;
    pthread_mutex_unlock(&c->lock);
    return false;
}

void carry_release(struct carry *c)
{
    pthread_mutex_unlock(&c->lock);
}

void carry_interrupt(struct carry *c)
{
    pthread_mutex_lock(&c->lock);
    pthread_cond_broadcast(&c->changed);
    pthread_mutex_unlock(&c->lock);
}

uint64_t carry_lineage(const struct carry *c)
{
    return c->lineage;
}

struct counts *carry_counts(const struct carry *c)
{
    return c->counts;
}
