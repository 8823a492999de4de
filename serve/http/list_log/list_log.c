/* The queues of the log of lists, and the thread that writes them. The lock is held only to link
 * lists and to count them, never during a write or a warning. */
#include "serve/http/list_log/list_log.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>

#include "common/base/background.h"
#include "common/base/clock.h"
#include "common/base/hash.h"
#include "common/base/os/unique.h"
#include "common/remote/remote.h"
#include "serve/http/list_log/list_files.h"
#include "serve/http/list_log/list_rows.h"

enum {
    RETRY_SECONDS = 1,
    PATIENCE_SECONDS = 5, /* for retries with the store, before a failure is reported */
    QUIET_SECONDS = 60,   /* the least time between two warnings of one kind */
    GIVE_UP_SECONDS = 2   /* the time in which a writer that is told to give up should end */
};

/* Lists in the order of their arrival. */
struct list_chain {
    struct logged_list *first, *last;
    size_t file_bytes, memory;
    uint64_t n_rows;
};

enum count { WRITTEN, LOST, WAITING, FAILING, N_COUNTS };

struct model_log {
    /* The served lists that wait to be written, guarded by the lock. The request that queues the model's first list
     * also stores the model's name in files.model. */
    struct list_chain queue;
    uint64_t counts[N_COUNTS];
    const char *why_lost;
    /* The model's files. Only the writer uses this and the following members. */
    struct list_files files;
    struct list_chain file; /* the served lists in the file being written; they stay the same through retries */
    uint64_t n_reported_lost;
    double next_loss_warning, next_failure_warning;
    bool is_failure_reported;
    /* Whether these warnings have been given. Each is said once, since a job may publish a version every few
     * seconds. */
    atomic_bool is_clash_reported, is_time_reported;
};

struct list_log {
    struct list_log_spec spec;
    const struct models *models;
    void (*say)(void *arg, bool failed, const char *text);
    void *say_arg;
    struct model_log *logs; /* [n_logs] a log for each model, in the order of models->items */
    size_t n_logs;
    uint64_t server, id_key; /* this server's id, and the key for request ids; both are random */
    _Atomic uint64_t n_ids;

    pthread_mutex_t lock;
    pthread_cond_t changed;
    size_t memory; /* bytes of all lists that are not written yet */
    bool is_due, is_stopping, has_ended;

    struct background writer;
    atomic_bool gives_up;
    struct buffer text; /* the text of the file that is being written */
};

static void say(const struct list_log *log, bool failed, const char *fmt, ...) PRINTF_LIKE(3, 4);
static void say(const struct list_log *log, bool failed, const char *fmt, ...)
{
    char text[2048];
    va_list args;
    va_start(args, fmt);
    vsnprintf(text, sizeof text, fmt, args);
    va_end(args);
    if (log->say) log->say(log->say_arg, failed, text);
}

/* ---- chains ---- */

static void chain_push(struct list_chain *c, struct logged_list *list)
{
    list->next = NULL;
    *(c->first ? &c->last->next : &c->first) = list;
    c->last = list;
    c->file_bytes += list_rows_file_bytes(list);
    c->memory += list_rows_memory(list);
    c->n_rows += list->n_rows;
}

static struct logged_list *chain_pop(struct list_chain *c)
{
    struct logged_list *list = c->first;
    c->first = list->next;
    c->file_bytes -= list_rows_file_bytes(list);
    c->memory -= list_rows_memory(list);
    c->n_rows -= list->n_rows;
    return list;
}

static void chain_clear(struct list_chain *c)
{
    while (c->first) list_rows_destroy(chain_pop(c));
}

/* ---- requests ---- */

static void write_hex(uint64_t v, char out[16])
{
    for (int i = 15; i >= 0; i--, v >>= 4) out[i] = "0123456789abcdef"[v & 15];
}

/* The id is the server's random id, a dash, and a hash of the number of ids made so far. hash_mix() is one-to-one,
 * so no id repeats. The dash keeps programs that read the log from parsing an id as a number. */
void list_log_make_id(struct list_log *log, char id[LIST_LOG_ID_BYTES])
{
    const uint64_t count = atomic_fetch_add_explicit(&log->n_ids, 1, memory_order_relaxed);
    write_hex(log->server, id);
    id[16] = '-';
    write_hex(hash_mix(log->id_key + count), id + 17);
    id[LIST_LOG_ID_BYTES - 1] = '\0';
}

static void report_columns(const struct list_log *log, struct model_log *m, const char *model,
                           const struct list_columns *c)
{
    if (c->clash && !atomic_exchange(&m->is_clash_reported, true))
        say(log, true,
            "%s: the model has a column %s, "
            "so the log of lists has the server's own value as " LOG_CLASH_PREFIX "%s",
            model, c->clash, c->clash);
    if (c->unfilled_time && !atomic_exchange(&m->is_time_reported, true))
        say(log, true,
            "%s: the log of lists cannot fill the time '%s' from the server's clock; "
            "send its columns in the member \"log\" of each request",
            model, c->unfilled_time);
}

/* Returns why a list cannot be queued, or NULL. */
static const char *why_refused(const struct list_log *log, const struct logged_list *list)
{
    if (!list) return "the server is out of memory";
    if (list_rows_file_bytes(list) > LIST_LOG_FILE_BYTES) return "the rows of one list take more than 32 MiB";
    if (log->memory + list_rows_memory(list) > log->spec.max_memory)
        return "the rows that wait to be written fill --log-memory";
    return NULL;
}

static void enqueue(struct list_log *log, struct model_log *m, struct logged_list *list)
{
    chain_push(&m->queue, list);
    m->counts[WAITING] += list->n_rows;
    log->memory += list_rows_memory(list);
    /* A file is due early if the next lists might not fit in it, or in the memory. */
    const bool is_much =
        m->queue.file_bytes > LIST_LOG_FILE_BYTES / 2 || m->queue.memory > log->spec.max_memory / 4 / log->n_logs;
    if (!is_much || log->is_due || m->counts[FAILING]) return;
    log->is_due = true;
    pthread_cond_broadcast(&log->changed);
}

void list_log_add(struct list_log *log, const struct models_item *model, const struct served *version,
                  const struct ask *a)
{
    struct model_log *m = &log->logs[model - log->models->items];
    const size_t n_rows = list_rows_count(a);
    if (!n_rows) return;
    report_columns(log, m, model->name, &version->log_columns);
    struct logged_list *list =
        list_rows_create(&(struct answered_list){a, &version->log_columns, version->version, clock_unix_seconds()});

    pthread_mutex_lock(&log->lock);
    if (!*m->files.model) snprintf(m->files.model, sizeof m->files.model, "%s", model->name);
    const char *why = why_refused(log, list);
    if (why) {
        m->counts[LOST] += n_rows;
        m->why_lost = why;
    } else {
        enqueue(log, m, list);
    }
    pthread_mutex_unlock(&log->lock);
    if (why) list_rows_destroy(list);
}

void list_log_flush(struct list_log *log)
{
    if (!log) return;
    pthread_mutex_lock(&log->lock);
    log->is_due = true;
    pthread_cond_broadcast(&log->changed);
    pthread_mutex_unlock(&log->lock);
}

/* ---- the writer ---- */

/* Moves the oldest lists of the queue into a new file. False if there are none. */
static bool begin_file(struct list_log *log, struct model_log *m)
{
    pthread_mutex_lock(&log->lock);
    if (m->queue.file_bytes <= LIST_LOG_FILE_BYTES) {
        m->file = m->queue;
        m->queue = (struct list_chain){0};
    }
    while (m->queue.first && m->file.file_bytes + list_rows_file_bytes(m->queue.first) <= LIST_LOG_FILE_BYTES)
        chain_push(&m->file, chain_pop(&m->queue));
    pthread_mutex_unlock(&log->lock);
    if (m->file.first) list_files_begin(&m->files, clock_unix_seconds());
    return m->file.first != NULL;
}

static enum status write_file(struct list_log *log, struct model_log *m, struct error *err)
{
    buffer_clear(&log->text);
    for (const struct logged_list *list = m->file.first; list; list = list->next) list_rows_write(list, &log->text);
    if (log->text.failed) return mem_error(err, m->files.path, m->file.file_bytes);
    return list_files_write(&m->files, (struct text){log->text.text, log->text.n}, err);
}

static void note_written(struct list_log *log, struct model_log *m)
{
    const struct list_chain file = m->file;
    chain_clear(&m->file);
    pthread_mutex_lock(&log->lock);
    log->memory -= file.memory;
    m->counts[WRITTEN] += file.n_rows;
    m->counts[WAITING] -= file.n_rows;
    m->counts[FAILING] = 0;
    pthread_mutex_unlock(&log->lock);
    if (m->is_failure_reported) say(log, false, "%s: the log of lists is being written again", m->files.model);
    m->is_failure_reported = false;
}

static void note_failure(struct list_log *log, struct model_log *m, const struct error *why)
{
    pthread_mutex_lock(&log->lock);
    m->counts[FAILING] = 1;
    pthread_mutex_unlock(&log->lock);
    if (m->is_failure_reported || clock_seconds() < m->next_failure_warning) return;
    say(log, true, "%s: the log of lists cannot be written, so its rows wait in memory: %s", m->files.model, why->text);
    m->is_failure_reported = true;
    m->next_failure_warning = clock_seconds() + QUIET_SECONDS;
}

static void report_losses(struct list_log *log, struct model_log *m)
{
    if (clock_seconds() < m->next_loss_warning) return;
    pthread_mutex_lock(&log->lock);
    const uint64_t n_new = m->counts[LOST] - m->n_reported_lost;
    const char *why = m->why_lost;
    pthread_mutex_unlock(&log->lock);
    if (!n_new) return;
    say(log, true, "%s: the log of lists has lost %" PRIu64 " rows, because %s", m->files.model, n_new, why);
    m->n_reported_lost += n_new;
    m->next_loss_warning = clock_seconds() + QUIET_SECONDS;
}

enum outcome { ALL_WRITTEN, SOME_FAILED, MORE_IS_READY };

/* Writes at most one file, so that no model keeps the others waiting. */
static enum outcome write_next_file(struct list_log *log, struct model_log *m)
{
    struct error why;
    const bool is_retry = m->file.first != NULL;
    if (!is_retry && !begin_file(log, m)) return ALL_WRITTEN;
    pthread_mutex_lock(&log->lock);
    const bool leaves_some = m->queue.first != NULL;
    pthread_mutex_unlock(&log->lock);
    if (write_file(log, m, &why) != ST_OK) {
        note_failure(log, m, &why);
        return SOME_FAILED;
    }
    note_written(log, m);
    return leaves_some ? MORE_IS_READY : ALL_WRITTEN;
}

/* Writes the next log file of each model. Returns the most urgent of their outcomes, which tells the caller how soon
 * to call again. */
static enum outcome write_round(struct list_log *log)
{
    enum outcome outcome = ALL_WRITTEN;
    for (struct model_log *m = log->logs; m < log->logs + log->n_logs; m++) {
        const enum outcome own = write_next_file(log, m);
        if (own > outcome) outcome = own;
        report_losses(log, m);
    }
    return outcome;
}

/* Waits until that time, or until a file is due. Returns whether the server is stopping, so that no more lists will
 * come. */
static bool wait_until(struct list_log *log, double time)
{
    pthread_mutex_lock(&log->lock);
    while (!log->is_due && clock_seconds() < time) background_wait_until(&log->changed, &log->lock, time);
    log->is_due = false;
    const bool is_stopping = log->is_stopping;
    pthread_mutex_unlock(&log->lock);
    return is_stopping;
}

static void *run_writer(void *arg)
{
    struct list_log *log = arg;
    remote_set_patience((struct remote_patience){PATIENCE_SECONDS, &log->gives_up});
    for (double due = clock_seconds() + log->spec.interval;;) {
        const bool is_stopping = wait_until(log, due);
        due = clock_seconds() + log->spec.interval;
        const enum outcome outcome = write_round(log);
        if ((is_stopping && outcome == ALL_WRITTEN) || atomic_load(&log->gives_up)) break;
        if (outcome == SOME_FAILED) due = clock_seconds() + RETRY_SECONDS;
        if (outcome == MORE_IS_READY) due = 0;
    }
    pthread_mutex_lock(&log->lock);
    log->has_ended = true;
    pthread_cond_broadcast(&log->changed);
    pthread_mutex_unlock(&log->lock);
    return NULL;
}

/* ---- starting and stopping ---- */

static uint64_t random_number(void)
{
    return (uint64_t)unique_number() << 32 | unique_number();
}

static void destroy(struct list_log *log)
{
    for (size_t i = 0; i < log->n_logs; i++) {
        chain_clear(&log->logs[i].queue);
        chain_clear(&log->logs[i].file);
    }
    buffer_close(&log->text);
    pthread_cond_destroy(&log->changed);
    pthread_mutex_destroy(&log->lock);
    mem_free(log->logs);
    mem_free(log);
}

static enum status start(struct list_log *log, struct error *err)
{
    log->logs = mem_zeroed(log->models->n_items + 1, sizeof *log->logs);
    if (!log->logs) return mem_error(err, "the log of lists", sizeof *log->logs);
    for (; log->n_logs < log->models->n_items; log->n_logs++) {
        log->logs[log->n_logs].files.place = log->spec.place;
        log->logs[log->n_logs].files.writer = log->server;
    }
    return background_start(&log->writer, "list log", "the writer of the log of lists", run_writer, log, err);
}

enum status list_log_start(const struct list_log_spec *spec, const struct models *models, struct list_log **out,
                           struct error *err)
{
    TRY(list_files_check(spec->place, err));
    struct list_log *log = mem_alloc(sizeof *log);
    if (!log) return mem_error(err, "the log of lists", sizeof *log);
    *log = (struct list_log){.spec = *spec,
                             .models = models,
                             .say = models->spec.say,
                             .say_arg = models->spec.arg,
                             .server = random_number(),
                             .id_key = random_number()};
    pthread_mutex_init(&log->lock, NULL);
    background_condition_init(&log->changed);
    enum status st = start(log, err);
    if (st == ST_OK)
        *out = log;
    else
        destroy(log);
    return st;
}

/* Returns whether the writer has ended within these seconds. */
static bool end_writer(struct list_log *log, double seconds)
{
    const double deadline = clock_seconds() + seconds;
    pthread_mutex_lock(&log->lock);
    log->is_stopping = log->is_due = true;
    pthread_cond_broadcast(&log->changed);
    while (!log->has_ended && clock_seconds() < deadline) background_wait_until(&log->changed, &log->lock, deadline);
    const bool has_ended = log->has_ended;
    pthread_mutex_unlock(&log->lock);
    return has_ended;
}

static uint64_t read_count(struct list_log *log, size_t model, enum count count)
{
    pthread_mutex_lock(&log->lock);
    const uint64_t value = log->logs[model].counts[count];
    pthread_mutex_unlock(&log->lock);
    return value;
}

void list_log_stop(struct list_log *log)
{
    if (!log) return;
    bool has_ended = end_writer(log, log->spec.last_seconds);
    atomic_store(&log->gives_up, true);
    has_ended = has_ended || end_writer(log, GIVE_UP_SECONDS);
    for (size_t i = 0; i < log->n_logs; i++) {
        const uint64_t n_left = read_count(log, i, WAITING);
        const uint64_t n_lost = n_left + read_count(log, i, LOST);
        if (n_lost)
            say(log, true,
                "%s: the log of lists has lost %" PRIu64 " rows in all, "
                "of which %" PRIu64 " were still waiting when the server stopped",
                log->logs[i].files.model, n_lost, n_left);
    }
    /* A write to a hung disk cannot be interrupted. Its thread keeps the log until the process ends. */
    if (!has_ended) return;
    background_join(&log->writer);
    destroy(log);
}

/* ---- metrics ---- */

void list_log_write_metrics(struct list_log *log, struct jsonout *out)
{
    static const struct {
        const char *name, *type, *help;
    } series[N_COUNTS] = {
        [WRITTEN] = {"mtps_log_written_rows_total", "counter", "Rows that were written to the log of lists."},
        [LOST] = {"mtps_log_lost_rows_total", "counter",
                  "Rows that were served, but will never be in the log of lists."},
        [WAITING] = {"mtps_log_waiting_rows", "gauge", "Rows that wait in memory to be written to the log of lists."},
        [FAILING] = {"mtps_log_failing", "gauge", "1 while the log of lists cannot be written."}};
    for (enum count c = WRITTEN; c < N_COUNTS; c++) {
        const char *name = series[c].name;
        counts_print(out, "# HELP %s %s\n# TYPE %s %s\n", name, series[c].help, name, series[c].type);
        for (size_t i = 0; i < log->n_logs; i++) {
            const char *model = log->models->items[i].name;
            if (model) counts_print(out, "%s{model=\"%s\"} %" PRIu64 "\n", name, model, read_count(log, i, c));
        }
    }
}
