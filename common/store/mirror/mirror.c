/* A background thread updates the mirror in *rounds* (copier.h). Each request for an update gets a rising number,
 * its *ticket*, and a round serves all requests that were made before it began. */
#include "common/store/mirror/mirror.h"

#include <assert.h>
#include <math.h>
#include <pthread.h>
#include <string.h>

#include "common/base/clock.h"
#include "common/base/log.h"
#include "common/base/notice.h"
#include "common/base/work.h"
#include "common/remote/remote.h"
#include "common/store/mirror/copier.h"

/* An idle job checks this often whether another job has taken its mirror over. */
static const double IDLE_ROUND_S = 10;
static const double FIRST_RETRY_S = 0.5, PULSE_S = 1;

struct outcome {
    enum status status;
    struct error err;
};

struct mirror {
    struct mirror_tenure tenure;
    struct mirror_pulse pulse;
    struct copier copier; /* only the background thread uses the copier */
    struct background thread;
    atomic_bool stop;
    _Atomic enum mirror_training training;
    atomic_bool is_lost; /* the mirror is lost for good, and `journal` says why */

    pthread_mutex_t mutex; /* guards the members below */
    pthread_cond_t changed;
    uint64_t drawn;  /* update requests are numbered; this is the newest number, or 0 before the first */
    uint64_t urgent; /* the number of the newest request by mirror_secure_all() */
    uint64_t tried, has_journal, has_all; /* last update request: tried; done for the journal; done for all files */
    bool haul_is_over;
    struct outcome journal, all; /* whether the last update has mirrored the journal, and all files */
    struct mirror_pins pins;
};

/* ---- the thread ---- */

static void note_haul(void *mirror)
{
    struct mirror *m = mirror;
    pthread_mutex_lock(&m->mutex);
    m->haul_is_over = true;
    pthread_cond_broadcast(&m->changed);
    pthread_mutex_unlock(&m->mutex);
}

static void set_pins(void *mirror, struct mirror_pins pins)
{
    struct mirror *m = mirror;
    pthread_mutex_lock(&m->mutex);
    m->pins = pins;
    pthread_mutex_unlock(&m->mutex);
}

struct round {
    uint64_t ticket;
    bool tidies; /* a caller of mirror_secure_all() is waiting for this update of the mirror */
    bool is_new_attempt;
    enum copier_reach reach;
    struct outcome outcome;
};

/* Waits until the next update of the mirror is due, for at most `pause_s`. Returns false if the thread must end. A
 * new request usually ends the wait early. After a failed update, only one from mirror_secure_all() does, so that a
 * store that is down is not retried all the time. */
static bool await_round(struct mirror *m, double pause_s, struct round *out)
{
    double until = clock_seconds() + pause_s;
    pthread_mutex_lock(&m->mutex);
    while (!atomic_load(&m->stop) && clock_seconds() < until) {
        bool has_records = m->drawn > m->tried && m->journal.status == ST_OK;
        bool has_haul = m->haul_is_over && m->all.status == ST_OK;
        if (has_records || has_haul || m->urgent > m->tried) break;
        background_wait_until(&m->changed, &m->mutex, until);
    }
    *out = (struct round){.ticket = m->drawn, .tidies = m->urgent > m->has_all, .is_new_attempt = m->urgent > m->tried};
    m->haul_is_over = false;
    pthread_mutex_unlock(&m->mutex);
    return !atomic_load(&m->stop);
}

static void run_round(struct mirror *m, struct round *r)
{
    struct outcome *o = &r->outcome;
    if (r->is_new_attempt) m->copier.haul_status = ST_OK;
    o->status = r->ticket ? copier_round(&m->copier, r->tidies, &r->reach, &o->err)
                          : generation_check(m->tenure.address, m->tenure.generation, &o->err);
}

/* Stores the outcome of one update of the mirror, and wakes the threads that wait for it. If only a checkpoint's
 * upload has failed, threads that wait just for the journal still succeed. The exception is a checkpoint without
 * which the mirror's index cannot be written. */
static void publish_round(struct mirror *m, const struct round *r)
{
    const struct copier *c = &m->copier;
    bool has_failed = r->outcome.status != ST_OK;
    pthread_mutex_lock(&m->mutex);
    m->all = has_failed ? r->outcome : (struct outcome){c->haul_status, c->haul_err};
    m->journal = r->reach == COPIER_WAITS ? m->all : r->outcome;
    m->tried = r->ticket;
    if (!has_failed && r->reach >= COPIER_HAS_JOURNAL) m->has_journal = r->ticket;
    if (!has_failed && r->reach == COPIER_HAS_ALL) m->has_all = r->ticket;
    if (r->outcome.status == ST_BUSY || r->outcome.status == ST_CANTCREATE) atomic_store(&m->is_lost, true);
    pthread_cond_broadcast(&m->changed);
    pthread_mutex_unlock(&m->mutex);
}

/* Warns while updates of the mirror fail, and ends that notice once one succeeds. It reads m->all without the mutex,
 * since no other thread writes it. */
static void report(const struct mirror *m, bool was_failing)
{
    if (m->all.status != ST_OK) {
        notice_begin(NOTICE_MIRROR_BEHIND, "the mirror falls behind, and training continues: %s", m->all.err.text);
    } else if (was_failing) {
        log_line(LOG_INFO, "mirror", "%s can be written again", m->tenure.address);
        notice_end(NOTICE_MIRROR_BEHIND);
    }
}

static void *run(void *mirror)
{
    struct mirror *m = mirror;
    struct round r;
    double retry_s = 0;
    work_stop_counting();
    remote_set_patience((struct remote_patience){.stop = &m->stop});
    while (await_round(m, retry_s > 0 ? retry_s : IDLE_ROUND_S, &r)) {
        run_round(m, &r);
        if (atomic_load(&m->stop)) break;
        publish_round(m, &r);
        if (atomic_load(&m->is_lost)) break;
        report(m, retry_s > 0);
        retry_s = m->all.status == ST_OK ? 0 : fmin(fmax(2 * retry_s, FIRST_RETRY_S), IDLE_ROUND_S);
    }
    atomic_store(&m->stop, true);
    return NULL;
}

/* ---- the job's side ---- */

static enum status start(struct mirror *m, const struct mirror_spec *spec, struct error *err)
{
    TRY(mirror_start(spec, &m->tenure, err));
    m->pulse = spec->pulse;
    m->copier = (struct copier){.tenure = &m->tenure,
                                .lock = spec->lock,
                                .stop = &m->stop,
                                .training = &m->training,
                                .wake = note_haul,
                                .pin = set_pins,
                                .arg = m,
                                .known = m->tenure.inherited};
    m->tenure.inherited = (struct mirror_files){0};
    copier_prepare(&m->copier);
    return background_start(&m->thread, "mirror", "the thread that keeps the mirror", run, m, err);
}

enum status mirror_open(const struct mirror_spec *spec, struct mirror **out, struct error *err)
{
    struct mirror *m = mem_zeroed(1, sizeof *m);
    if (!m) return mem_error(err, "the mirror", sizeof *m);
    background_condition_init(&m->changed);
    pthread_mutex_init(&m->mutex, NULL);
    enum status st = start(m, spec, err);
    if (st != ST_OK) {
        mirror_close(m);
        return error_wrap(err, st, "checkpoint.mirror");
    }
    *out = m;
    return ST_OK;
}

void mirror_close(struct mirror *m)
{
    if (!m) return;
    pthread_mutex_lock(&m->mutex);
    atomic_store(&m->stop, true);
    pthread_cond_broadcast(&m->changed);
    pthread_mutex_unlock(&m->mutex);
    background_join(&m->thread);
    copier_close(&m->copier);
    mirror_tenure_close(&m->tenure);
    pthread_cond_destroy(&m->changed);
    pthread_mutex_destroy(&m->mutex);
    mem_free(m);
}

enum status mirror_set_config(struct mirror *m, const char *config, struct error *err)
{
    if (!m) return ST_OK;
    pthread_mutex_lock(&m->mutex);
    assert(m->drawn == 0); /* no update was requested yet, so the background thread is not reading the configuration */
    const char *copy = arena_strdup(&m->tenure.arena, config);
    if (copy) m->tenure.config = copy;
    pthread_mutex_unlock(&m->mutex);
    return copy ? ST_OK : mem_error(err, "the mirror", strlen(config) + 1);
}

void mirror_set_training(struct mirror *m, enum mirror_training training)
{
    if (m) atomic_store(&m->training, training);
}

/* Asks for an update of the mirror, and returns the request's number. The caller holds the mutex. */
static uint64_t draw_ticket(struct mirror *m)
{
    pthread_cond_broadcast(&m->changed);
    return ++m->drawn;
}

void mirror_update(struct mirror *m)
{
    if (!m) return;
    pthread_mutex_lock(&m->mutex);
    draw_ticket(m);
    pthread_mutex_unlock(&m->mutex);
}

static enum status give(const struct outcome *o, struct error *err)
{
    if (o->status == ST_OK) return ST_OK;
    if (err) *err = o->err;
    return error_wrap(err, o->status, "checkpoint.mirror");
}

enum status mirror_check(struct mirror *m, struct error *err)
{
    return m && atomic_load(&m->is_lost) ? give(&m->journal, err) : ST_OK;
}

enum status mirror_secure_journal(struct mirror *m, struct error *err)
{
    if (!m) return ST_OK;
    pthread_mutex_lock(&m->mutex);
    uint64_t ticket = draw_ticket(m);
    while (m->has_journal < ticket && m->journal.status == ST_OK) pthread_cond_wait(&m->changed, &m->mutex);
    enum status st = m->has_journal < ticket ? give(&m->journal, err) : ST_OK;
    pthread_mutex_unlock(&m->mutex);
    return st;
}

/* Waits a little for the outcome of the update that mirror_secure_all() has requested as `ticket`. */
static enum status await_all(struct mirror *m, uint64_t ticket, bool *is_done, struct error *err)
{
    pthread_mutex_lock(&m->mutex);
    if (m->has_all < ticket) background_wait_until(&m->changed, &m->mutex, clock_seconds() + PULSE_S);
    *is_done = m->has_all >= ticket;
    bool is_known = m->tried >= ticket || atomic_load(&m->is_lost);
    enum status st = !*is_done && is_known ? give(&m->all, err) : ST_OK;
    pthread_mutex_unlock(&m->mutex);
    return st;
}

enum status mirror_secure_all(struct mirror *m, struct error *err)
{
    if (!m) return ST_OK;
    pthread_mutex_lock(&m->mutex);
    uint64_t ticket = m->urgent = draw_ticket(m);
    pthread_mutex_unlock(&m->mutex);
    for (bool is_done = false; !is_done;) {
        TRY(await_all(m, ticket, &is_done, err));
        if (m->pulse.beat) m->pulse.beat(m->pulse.arg, NULL);
    }
    return ST_OK;
}

struct mirror_pins mirror_pins(struct mirror *m)
{
    struct mirror_pins pins = {0};
    if (!m) return pins;
    pthread_mutex_lock(&m->mutex);
    if (m->all.status == ST_OK) pins = m->pins;
    pthread_mutex_unlock(&m->mutex);
    return pins;
}
