#include "worker/report/tensorboard.h"

#include <math.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "common/base/mem.h"
#include "common/base/containers/buffer.h"
#include "common/config/print/flat.h"
#include "common/base/text/number.h"

struct events {
    FILE *file;
    uint32_t table[256]; /* of CRC-32C */
};

/* ---- records ---- */

enum { CRC32C = 0x82f63b78 }; /* the polynomial, bits reversed */

static void fill_table(uint32_t table[256])
{
    for (uint32_t i = 0; i < 256; i++) {
        uint32_t v = i;
        for (int bit = 0; bit < 8; bit++) v = v & 1 ? v >> 1 ^ CRC32C : v >> 1;
        table[i] = v;
    }
}

/* Masked, so that data which holds a check has another one than the check itself. */
static uint32_t check_of(const struct events *e, const void *data, size_t n)
{
    const unsigned char *bytes = data;
    uint32_t crc = UINT32_MAX;
    for (size_t i = 0; i < n; i++) crc = e->table[(crc ^ bytes[i]) & 255] ^ crc >> 8;
    crc = ~crc;
    return (crc >> 15 | crc << 17) + 0xa282ead8;
}

static void put_record(struct events *e, const struct buffer *event)
{
    uint64_t n = event->n;
    uint32_t check = check_of(e, &n, sizeof n);
    if (event->failed) return;
    fwrite(&n, sizeof n, 1, e->file);
    fwrite(&check, sizeof check, 1, e->file);
    fwrite(event->text, 1, event->n, e->file);
    check = check_of(e, event->text, event->n);
    fwrite(&check, sizeof check, 1, e->file);
    fflush(e->file);
}

/* ---- protobuf: a field is its number and type, then the value ---- */

enum wire_type { VARINT, FIXED64, BYTES, FIXED32 = 5 };

static void put_varint(struct buffer *b, uint64_t v)
{
    for (; v >= 128; v >>= 7) buffer_add(b, (char[]){(char)(v | 128)}, 1);
    buffer_add(b, (char[]){(char)v}, 1);
}

static void put_field(struct buffer *b, unsigned number, enum wire_type type)
{
    put_varint(b, number << 3 | type);
}

static void put_bytes(struct buffer *b, unsigned number, const char *data, size_t n)
{
    put_field(b, number, BYTES);
    put_varint(b, n);
    buffer_add(b, data, n);
}

/* message Event { double wall_time = 1; int64 step = 2; string file_version = 3;
 *                 Summary summary = 5; } */
static void start_event(struct buffer *event, double time)
{
    put_field(event, 1, FIXED64);
    buffer_add(event, (const char *)&time, sizeof time);
}

/* message Summary { repeated Value value = 1; }
 * message Value { string tag = 1; float simple_value = 2; } */
static void put_scalar(struct buffer *summary, const char *tag, double v)
{
    struct buffer value = {0};
    float simple = (float)v;
    put_bytes(&value, 1, tag, strlen(tag));
    put_field(&value, 2, FIXED32);
    buffer_add(&value, (const char *)&simple, sizeof simple);
    if (!value.failed) put_bytes(summary, 1, value.text, value.n);
    buffer_close(&value);
}

/* ---- lines ---- */

enum { MAX_TAG = 2048, MAX_DEPTH = 8 };

static void put_numbers(struct buffer *summary, const char *tag, const json_t *v,
                        int depth)
{
    char inner[MAX_TAG];
    const char *key;
    json_t *item;
    size_t i;
    if (json_is_number(v)) put_scalar(summary, tag, json_number_value(v));
    if (depth == MAX_DEPTH) return;
    json_object_foreach((json_t *)v, key, item)
    {
        snprintf(inner, sizeof inner, "%s/%s", tag, key);
        put_numbers(summary, inner, item, depth + 1);
    }
    json_array_foreach(v, i, item)
    {
        snprintf(inner, sizeof inner, "%s/%zu", tag, i);
        put_numbers(summary, inner, item, depth + 1);
    }
}

void events_add(struct events *e, const json_t *line, const char *kind, uint64_t step,
                double time)
{
    if (!e) return;
    struct buffer event = {0}, summary = {0};
    put_numbers(&summary, kind, line, 0);
    start_event(&event, time);
    put_field(&event, 2, VARINT);
    put_varint(&event, step);
    if (summary.n) put_bytes(&event, 5, summary.text, summary.n);
    event.failed = event.failed || summary.failed;
    if (summary.n) put_record(e, &event);
    buffer_close(&summary);
    buffer_close(&event);
}

/* ---- histograms ---- */

static void put_real(struct buffer *b, unsigned number, double v)
{
    put_field(b, number, FIXED64);
    buffer_add(b, (const char *)&v, sizeof v);
}

/* The inner message as a field of the outer one; closes it. */
static void put_message(struct buffer *outer, unsigned number, struct buffer *inner)
{
    if (!inner->failed) put_bytes(outer, number, inner->text, inner->n);
    outer->failed = outer->failed || inner->failed;
    buffer_close(inner);
}

/* An event with this one value of a summary; closes it. */
static void put_value(struct events *e, struct buffer *value, uint64_t step, double time)
{
    struct buffer event = {0}, summary = {0};
    put_message(&summary, 1, value);
    start_event(&event, time);
    put_field(&event, 2, VARINT);
    put_varint(&event, step);
    put_message(&event, 5, &summary);
    put_record(e, &event);
    buffer_close(&event);
}

/* message HistogramProto { double min = 1, max = 2, num = 3, sum = 4, sum_squares = 5;
 *                          repeated double bucket_limit = 6, bucket = 7; }, Value.histo = 5.
 * A bucket ends half way to the next tenth; those of equal predictions are one. */
void events_scores(struct events *e, const struct metric_result *m, const char *kind,
                   const char *task, uint64_t step, double time)
{
    if (!e || m->rows < METRIC_TENTHS || !isfinite(m->auc)) return;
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
    const double head[] = {m->tenths[0].prediction,
                           m->tenths[METRIC_TENTHS - 1].prediction, (double)m->rows, sum,
                           squares};
    for (unsigned i = 0; i < 5; i++) put_real(&histogram, i + 1, head[i]);
    put_bytes(&histogram, 6, (const char *)limit, n * sizeof *limit);
    put_bytes(&histogram, 7, (const char *)count, n * sizeof *count);
    snprintf(tag, sizeof tag, "%s/scores/%s", kind, task);
    put_bytes(&value, 1, tag, strlen(tag));
    put_message(&value, 5, &histogram);
    put_value(e, &value, step, time);
}

/* ---- hyperparameters ---- */

/* An entry of map<string, google.protobuf.Value>: a number, or a text. */
static void put_setting(struct buffer *session, const struct flat_line *line)
{
    struct buffer entry = {0}, value = {0};
    double number;
    if (number_real(line->value, &number))
        put_real(&value, 2, number);
    else
        put_bytes(&value, 3, line->value, strlen(line->value));
    put_bytes(&entry, 1, line->key, strlen(line->key));
    put_message(&entry, 2, &value);
    put_message(session, 1, &entry);
}

static bool is_hyperparameter(const char *key)
{
    return !strncmp(key, "model.", 6) || !strncmp(key, "train.", 6) ||
           !strncmp(key, "tables.", 7) || !strcmp(key, "seed");
}

/* Value { tag = 1; TensorProto tensor = 8; SummaryMetadata metadata = 9 }: the plugin "hparams"
 * finds HParamsPluginData { SessionStartInfo session_start_info = 3 } in the metadata. The tensor,
 * a single 0, only has to be there. */
static void put_session(struct events *e, struct buffer *session, double time)
{
    static const char tag[] = "_hparams_/session_start_info", plugin[] = "hparams";
    static const char tensor[] = {8, 1, 18, 4, 18, 2, 8, 1, 42, 4, 0, 0, 0, 0};
    struct buffer value = {0}, metadata = {0}, data = {0}, content = {0};
    put_real(session, 5, time);
    put_message(&content, 3, session);
    put_bytes(&data, 1, plugin, strlen(plugin));
    put_message(&data, 2, &content);
    put_message(&metadata, 1, &data);
    put_bytes(&value, 1, tag, strlen(tag));
    put_bytes(&value, 8, tensor, sizeof tensor);
    put_message(&value, 9, &metadata);
    put_value(e, &value, 0, time);
}

void events_settings(struct events *e, const struct settings *s, double time)
{
    struct arena *a;
    struct flat flat;
    struct error ignored;
    struct buffer session = {0};
    if (!e || arena_create(&a, &ignored) != ST_OK) return;
    if (flat_make(a, s, &flat, &ignored) == ST_OK) {
        for (size_t i = 0; i < flat.n; i++)
            if (is_hyperparameter(flat.lines[i].key))
                put_setting(&session, &flat.lines[i]);
        put_session(e, &session, time);
    }
    arena_destroy(a);
}

struct events *events_open(const char *run_dir, double time)
{
    static const char version[] = "brain.Event:2";
    char path[4096], host[256] = "";
    struct events *e = mem_zeroed(1, sizeof *e);
    gethostname(host, sizeof host - 1);
    int n = snprintf(path, sizeof path, "%s/events.out.tfevents.%.0f.%s.%d", run_dir,
                     floor(time), host, (int)getpid());
    if (e && n > 0 && (size_t)n < sizeof path) e->file = fopen(path, "we");
    if (!e || !e->file) {
        mem_free(e);
        return NULL;
    }
    fill_table(e->table);
    struct buffer event = {0};
    start_event(&event, time);
    put_bytes(&event, 3, version, strlen(version));
    put_record(e, &event);
    buffer_close(&event);
    return e;
}

void events_close(struct events *e)
{
    if (!e) return;
    fclose(e->file);
    mem_free(e);
}
