/* The few protobuf messages are encoded by hand, so mtps needs no TensorFlow library.
 * Comments quote the fields of each message. */
#include "worker/report/tensorboard.h"

#include <errno.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "common/base/mem.h"
#include "common/base/os/file.h"
#include "common/base/os/append_file.h"
#include "common/base/text/number.h"
#include "common/base/text/protobuf.h"
#include "common/config/print/flat.h"
#include "common/store/run_dir.h"

struct tensorboard {
    struct append_file file;
    int lost; /* errno of the latest event that could not be written, or 0 */
    uint32_t crc_table[256];
};

/* ---- records ---- */

enum { CRC32C = 0x82f63b78 }; /* the polynomial, bits reversed */

static void fill_crc_table(uint32_t crc_table[256])
{
    for (uint32_t i = 0; i < 256; i++) {
        uint32_t v = i;
        for (int bit = 0; bit < 8; bit++) v = v & 1 ? v >> 1 ^ CRC32C : v >> 1;
        crc_table[i] = v;
    }
}

/* Returns a CRC in the format's masked form, which it has because a CRC over data that contains CRCs is weak. */
static uint32_t masked_crc(const struct tensorboard *tb, const void *data, size_t n)
{
    const unsigned char *bytes = data;
    uint32_t crc = UINT32_MAX;
    for (size_t i = 0; i < n; i++) crc = tb->crc_table[(crc ^ bytes[i]) & 255] ^ crc >> 8;
    crc = ~crc;
    return (crc >> 15 | crc << 17) + 0xa282ead8;
}

/* Writes an event as a record, whole or not at all, since TensorBoard stops reading at an incomplete one. */
static void put_record(struct tensorboard *tb, const struct buffer *event)
{
    struct buffer record = {0};
    uint64_t n = event->n;
    if (event->failed) return;
    uint32_t of_length = masked_crc(tb, &n, sizeof n), of_event = masked_crc(tb, event->text, event->n);
    buffer_add(&record, (const char *)&n, sizeof n);
    buffer_add(&record, (const char *)&of_length, sizeof of_length);
    buffer_add(&record, event->text, event->n);
    buffer_add(&record, (const char *)&of_event, sizeof of_event);
    if (!record.failed && !append_file_add(&tb->file, record.text, record.n)) tb->lost = errno;
    buffer_close(&record);
}

/* Writes an event with this summary, and closes the summary.
 *
 * message Event { double wall_time = 1; int64 step = 2; string file_version = 3;
 *                 Summary summary = 5; }
 * message Summary { repeated Value value = 1; } */
static void put_summary(struct tensorboard *tb, struct buffer *summary, uint64_t step, double time)
{
    struct buffer event = {0};
    protobuf_double(&event, 1, time);
    protobuf_int(&event, 2, step);
    protobuf_message(&event, 5, summary);
    put_record(tb, &event);
    buffer_close(&event);
}

/* Writes an event whose summary is this one value, and closes the value. */
static void put_value(struct tensorboard *tb, struct buffer *value, uint64_t step, double time)
{
    struct buffer summary = {0};
    protobuf_message(&summary, 1, value);
    put_summary(tb, &summary, step, time);
}

/* ---- scalars ---- */

enum { MAX_TAG = 2048, MAX_DEPTH = 8 };

/* message Value { string tag = 1; float simple_value = 2; } */
static void put_scalar(struct buffer *summary, const char *tag, double v)
{
    struct buffer value = {0};
    protobuf_text(&value, 1, tag);
    protobuf_float(&value, 2, (float)v);
    protobuf_message(summary, 1, &value);
}

static void put_numbers(struct buffer *summary, const char *tag, const json_t *v, int depth)
{
    char inner[MAX_TAG];
    const char *key;
    json_t *item;
    size_t i;
    if (json_is_number(v)) put_scalar(summary, tag, json_number_value(v));
    if (depth == MAX_DEPTH) return;
    json_object_foreach ((json_t *)v, key, item) {
        if (depth == 0 && !strcmp(key, "task_statistics")) continue;
        snprintf(inner, sizeof inner, "%s/%s", tag, key);
        put_numbers(summary, inner, item, depth + 1);
    }
    json_array_foreach (v, i, item) {
        snprintf(inner, sizeof inner, "%s/%zu", tag, i);
        put_numbers(summary, inner, item, depth + 1);
    }
}

void tensorboard_add_scalars(struct tensorboard *tb, const json_t *line, const char *kind, uint64_t step, double time)
{
    if (!tb) return;
    struct buffer summary = {0};
    put_numbers(&summary, kind, line, 0);
    if (summary.n) put_summary(tb, &summary, step, time);
    buffer_close(&summary);
}

/* ---- histograms ---- */

/* A bucket ends halfway to the mean of the next decile; deciles with equal means share
 * one.
 *
 *   message HistogramProto { double min = 1, max = 2, num = 3, sum = 4, sum_squares = 5;
 *                            repeated double bucket_limit = 6, bucket = 7; }
 *   message Value { string tag = 1; HistogramProto histo = 5; } */
void tensorboard_add_histogram(struct tensorboard *tb, const struct metric_result *m, const char *kind,
                               const char *task, uint64_t step, double time)
{
    if (!tb || m->rows < METRIC_TENTHS || !isfinite(m->auc)) return;
    char tag[MAX_TAG];
    struct buffer value = {0}, histogram = {0};
    double limit[METRIC_TENTHS], count[METRIC_TENTHS], sum = 0, squares = 0;
    double each = (double)m->rows / METRIC_TENTHS;
    size_t n = 0;
    for (size_t i = 0; i < METRIC_TENTHS; i++) {
        double p = m->tenths[i].prediction;
        double end = i + 1 < METRIC_TENTHS ? (p + m->tenths[i + 1].prediction) / 2 : 1;
        sum += each * p;
        squares += each * p * p;
        if (n && end <= limit[n - 1]) {
            count[n - 1] += each;
            continue;
        }
        limit[n] = end;
        count[n++] = each;
    }
    const double head[] = {m->tenths[0].prediction, m->tenths[METRIC_TENTHS - 1].prediction, (double)m->rows, sum,
                           squares};
    for (unsigned i = 0; i < 5; i++) protobuf_double(&histogram, i + 1, head[i]);
    protobuf_bytes(&histogram, 6, limit, n * sizeof *limit);
    protobuf_bytes(&histogram, 7, count, n * sizeof *count);
    snprintf(tag, sizeof tag, "%s/scores/%s", kind, task);
    protobuf_text(&value, 1, tag);
    protobuf_message(&value, 5, &histogram);
    put_value(tb, &value, step, time);
}

/* ---- hyperparameters ---- */

/* Writes an entry of map<string, google.protobuf.Value>, as a number if it is one. */
static void put_setting(struct buffer *session, const struct flat_line *line)
{
    struct buffer entry = {0}, value = {0};
    double number;
    if (number_real(line->value, &number))
        protobuf_double(&value, 2, number);
    else
        protobuf_text(&value, 3, line->value);
    protobuf_text(&entry, 1, line->key);
    protobuf_message(&entry, 2, &value);
    protobuf_message(session, 1, &entry);
}

static bool is_hyperparameter(const char *key)
{
    return !strncmp(key, "model.", 6) || !strncmp(key, "train.", 6) || !strncmp(key, "tables.", 7) ||
           !strcmp(key, "seed");
}

/* Value { tag = 1; TensorProto tensor = 8; SummaryMetadata metadata = 9 }: the plugin "hparams"
 * finds HParamsPluginData { SessionStartInfo session_start_info = 3 } in the metadata. The tensor,
 * a single 0, only has to be there. */
static void put_session(struct tensorboard *tb, struct buffer *session, double time)
{
    static const char tag[] = "_hparams_/session_start_info", plugin[] = "hparams";
    static const char tensor[] = {8, 1, 18, 4, 18, 2, 8, 1, 42, 4, 0, 0, 0, 0};
    struct buffer value = {0}, metadata = {0}, data = {0}, content = {0};
    protobuf_double(session, 5, time);
    protobuf_message(&content, 3, session);
    protobuf_text(&data, 1, plugin);
    protobuf_message(&data, 2, &content);
    protobuf_message(&metadata, 1, &data);
    protobuf_text(&value, 1, tag);
    protobuf_bytes(&value, 8, tensor, sizeof tensor);
    protobuf_message(&value, 9, &metadata);
    put_value(tb, &value, 0, time);
}

void tensorboard_add_hparams(struct tensorboard *tb, const struct settings *s, double time)
{
    struct arena arena = {0};
    struct flat flat;
    struct error ignored;
    struct buffer session = {0};
    if (!tb) return;
    if (flat_make(&arena, s, &flat, &ignored) == ST_OK) {
        for (size_t i = 0; i < flat.n; i++)
            if (is_hyperparameter(flat.lines[i].key)) put_setting(&session, &flat.lines[i]);
        put_session(tb, &session, time);
    }
    arena_close(&arena);
}

/* Returns the Unix time in the name of an event file, or 0 for any other name. Names sort as texts, so their order
 * is that of their times only while all have ten digits. A time close to eleven digits therefore gives 0 too. */
static double second_in_name(const char *name)
{
    const size_t prefix = strlen(RUN_EVENTS_PREFIX);
    if (strncmp(name, RUN_EVENTS_PREFIX, prefix) != 0 || strspn(name + prefix, "0123456789") != 10) return 0;
    const long long second = strtoll(name + prefix, NULL, 10);
    return second < 9000000000 ? (double)second : 0;
}

/* Returns the second that names a new event file: the present one, or the first after those of the folder's files.
 * TensorBoard reads files in the order of their names. Within a second, hosts and process ids would decide it, and
 * the start of an older run would then discard the events of a newer one. */
static double second_of_new_file(const char *run_dir, double time)
{
    const char **names;
    size_t n;
    double second = floor(time);
    if (file_list(run_dir, &names, &n, NULL) != ST_OK) return second;
    for (size_t i = 0; i < n; i++) second = fmax(second, second_in_name(names[i]) + 1);
    mem_free(names);
    return second;
}

struct tensorboard *tensorboard_open(const char *run_dir, double time)
{
    static const char version[] = "brain.Event:2";
    char path[4096], host[256] = "";
    struct tensorboard *tb = mem_zeroed(1, sizeof *tb);
    gethostname(host, sizeof host - 1);
    int n = snprintf(path, sizeof path, "%s/" RUN_EVENTS_PREFIX "%.0f.%s.%d", run_dir,
                     second_of_new_file(run_dir, time), host, (int)getpid());
    if (tb && n > 0 && (size_t)n < sizeof path) append_file_open(path, &tb->file);
    if (!tb || !tb->file.is_open) {
        mem_free(tb);
        return NULL;
    }
    fill_crc_table(tb->crc_table);
    struct buffer event = {0};
    protobuf_double(&event, 1, time);
    protobuf_text(&event, 3, version);
    put_record(tb, &event);
    buffer_close(&event);
    return tb;
}

/* Writes a session START event, at which TensorBoard discards the earlier events from this step on. It is written
 * twice, because TensorBoard ignores a run's first START, and the earlier files may have none.
 *
 * message Event { SessionLog session_log = 7; } message SessionLog { SessionStatus status = 1; }, where START is 1 */
void tensorboard_start_at(struct tensorboard *tb, uint64_t step, double time)
{
    if (!tb) return;
    struct buffer event = {0}, session = {0};
    protobuf_int(&session, 1, 1);
    protobuf_double(&event, 1, time);
    protobuf_int(&event, 2, step);
    protobuf_message(&event, 7, &session);
    put_record(tb, &event);
    put_record(tb, &event);
    buffer_close(&event);
}

/* Deletes the oldest event files beyond max_bytes. Their names sort by time. */
static void delete_oldest(const char *run_dir, uint64_t max_bytes)
{
    char path[4096];
    const char **names;
    size_t n;
    uint64_t bytes = 0;
    struct stat s;
    if (file_list(run_dir, &names, &n, NULL) != ST_OK) return;
    while (n--) {
        snprintf(path, sizeof path, "%s/%s", run_dir, names[n]);
        if (strncmp(names[n], RUN_EVENTS_PREFIX, strlen(RUN_EVENTS_PREFIX)) != 0 || stat(path, &s)) continue;
        if (bytes > max_bytes) unlink(path);
        bytes += (uint64_t)s.st_size;
    }
    mem_free(names);
}

struct tensorboard *tensorboard_trim(struct tensorboard *tb, const char *run_dir, uint64_t max_bytes, double time)
{
    struct stat s;
    if (!tb) return NULL;
    bool is_full = !fstat(tb->file.fd, &s) && (uint64_t)s.st_size >= max_bytes / 4;
    if (!is_full) return tb;
    struct tensorboard *next = tensorboard_open(run_dir, time);
    if (!next) return tb;
    tensorboard_close(tb);
    delete_oldest(run_dir, max_bytes / 2);
    return next;
}

int tensorboard_lost(const struct tensorboard *tb)
{
    return tb ? tb->lost : 0;
}

void tensorboard_close(struct tensorboard *tb)
{
    if (!tb) return;
    append_file_close(&tb->file);
    mem_free(tb);
}
