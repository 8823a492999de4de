#include "data/prepared/read/label_uses.h"

#include <math.h>
#include <unistd.h>

#include "common/base/os/full_io.h"
#include "common/kinds/loss.h"
#include "data/prepared/read/survey.h"
#include "data/prepared/rows/page_labels.h"
#include "data/prepared/rows/row_labels.h"

#define WHAT "the labels of the hot start"

enum status label_uses_create(struct label_uses **out, struct error *err)
{
    *out = mem_zeroed(1, sizeof **out);
    if (!*out) return mem_error(err, WHAT, sizeof **out);
    (*out)->scores = (struct ckpt_attachment){.kind = ATTACHED_SCORES, .fd = -1};
    return ST_OK;
}

void label_uses_destroy(struct label_uses *u)
{
    if (!u) return;
    if (u->scores.fd >= 0) close(u->scores.fd);
    arena_close(&u->arena);
    mem_free(u);
}

static bool has_row(const uint64_t *bits, uint64_t row)
{
    return bits && bits[row / 64] >> row % 64 & 1;
}

static enum label_use use_of_row(const struct task_uses *t, uint64_t row)
{
    return has_row(t->learnt, row) ? t->of_learnt : t->of_new;
}

/* Returns what a task learns from a row that has this true label and weight. An empty label among rows that have
 * labels gets no score either, since it may exist only for some rows, such as the clicked ones. */
static enum label_use use_of_label(const struct task_uses *t, const struct fit_limits *limits, uint64_t row,
                                   float label, float weight)
{
    const enum label_use use = use_of_row(t, row);
    const bool is_unlabelled = has_row(t->learnt, row) ? has_row(t->unlabelled, row) : t->lacks_new_labels;
    if (is_unlabelled) return use == LEARNS_SCORE ? use : LEARNS_NOTHING;
    return isnan(label) || fit_is_extreme(limits, label, weight) ? LEARNS_NOTHING : use;
}

uint64_t label_uses_taught_in(const struct label_uses *u, uint64_t row)
{
    uint64_t tasks = 0;
    for (uint64_t left = u->taught; left; left &= left - 1)
        if (use_of_row(&u->of[__builtin_ctzll(left)], row) == LEARNS_SCORE) tasks |= left & -left;
    return tasks;
}

/* ---- applying ---- */

static float float_at(const uint32_t *word)
{
    float x;
    memcpy(&x, word, sizeof x);
    return x;
}

static void set_float(uint32_t *word, float x)
{
    memcpy(word, &x, sizeof x);
}

/* Replaces the labels of one record. `scores` has those of its row. */
static void apply_to_row(const struct record *r, uint64_t row, const float *scores, uint32_t *record)
{
    const struct label_uses *u = r->uses;
    const bool has_weights = r->weights < r->durations;
    for (uint64_t left = u->changed; left; left &= left - 1) {
        const size_t k = (size_t)__builtin_ctzll(left);
        const float label = float_at(record + r->labels + k);
        const float weight = has_weights ? float_at(record + r->weights + k) : 1;
        float score = u->taught >> k & 1 ? *scores++ : NAN;
        const enum label_use use = use_of_label(&u->of[k], fit_limits(r->fit, k), row, label, weight);
        if (use == LEARNS_LABEL) continue;
        if (loss_has_duration(r->schema->settings->tasks[k].loss)) {
            const float duration = float_at(record + r->durations + k);
            score = duration > 0 ? score * duration : NAN;
        }
        set_float(record + r->labels + k, use == LEARNS_SCORE ? score : NAN);
        if (use == LEARNS_SCORE && has_weights && isnan(label)) set_float(record + r->weights + k, 1);
    }
}

/* Reads the scores of n rows from the row `first` on. The file ends with its last scored row. */
static enum status read_scores(const struct label_uses *u, uint64_t first, size_t n, float *out, struct error *err)
{
    const size_t width = label_uses_n_taught(u);
    const ssize_t bytes = full_read(u->scores.fd, out, n * width * sizeof *out, first * width * sizeof *out);
    if (bytes < 0) return file_error(ST_IO, err, "cannot read them", "the scores of the hot start's source");
    for (size_t i = (size_t)bytes / sizeof *out; i < n * width; i++) out[i] = NAN;
    return ST_OK;
}

enum status label_uses_apply(const struct record *r, const struct page_slice *rows, uint32_t *const *records,
                             struct error *err)
{
    enum { MOST_SCORES = 4096 };
    const size_t width = label_uses_n_taught(r->uses);
    float scores[MOST_SCORES];
    uint64_t first = 0, end = 0; /* the rows whose scores have been read */
    for (size_t i = 0; i < rows->n; i++) {
        const uint64_t row = rows->first_row + rows->offsets[i];
        if (r->uses->taught && (row < first || row >= end)) {
            const uint64_t last = rows->first_row + rows->offsets[rows->n - 1];
            first = row;
            end = last >= row && last - row < MOST_SCORES / width ? last + 1 : row + MOST_SCORES / width;
            TRY(read_scores(r->uses, first, end - first, scores, err));
        }
        apply_to_row(r, row, scores + (row - first) * width, records[i]);
    }
    return ST_OK;
}

/* ---- reading ---- */

enum status row_uses_open(const struct dataset *d, const struct fit *fit, struct row_uses *out, struct error *err)
{
    const size_t n = d->spec.schema->settings->n_tasks;
    *out = (struct row_uses){d,
                             fit,
                             dataset_negative_weight(d),
                             mem_array(n, sizeof *out->labels),
                             mem_array(n, sizeof *out->weights),
                             mem_array(n, sizeof *out->uses)};
    return out->labels && out->weights && out->uses ? ST_OK : mem_error(err, WHAT, n * sizeof *out->labels);
}

void row_uses_close(struct row_uses *r)
{
    mem_free(r->labels);
    mem_free(r->weights);
    mem_free(r->uses);
}

void row_uses_read(const struct row_uses *r, const struct page_slice *s, size_t i)
{
    static const struct task_uses plain;
    const struct schema *schema = r->data->spec.schema;
    const struct label_uses *u = r->data->uses;
    const struct column *labels = s->page->columns + s->page->layout->labels;
    const struct column *weights = schema->plan->row_weights ? s->page->columns + s->page->layout->weights : NULL;
    const size_t n_tasks = schema->settings->n_tasks;
    for (size_t k = 0; k < n_tasks; k++) {
        r->labels[k] = column_number(labels + k, s->rows[i]);
        r->weights[k] = weights ? column_number(weights + k, s->rows[i]) : 1;
    }
    const float factor = row_labels_finish(schema->settings, r->fit, r->labels, r->weights, r->negative_weight);
    for (size_t k = 0; k < n_tasks; k++) {
        r->uses[k] = use_of_label(u && k < MOST_RULED_TASKS ? &u->of[k] : &plain, &r->fit->limits[k],
                                  s->first_row + s->offsets[i], r->labels[k], r->weights[k]);
        if (r->uses[k] == LEARNS_SCORE && isnan(r->labels[k])) r->weights[k] = 1; /* as in apply_to_row() */
        r->weights[k] *= factor;
    }
}

/* ---- counting ---- */

struct counting {
    const struct dataset *d;
    const struct fit *fit;
    struct label_counts_by_use *counts; /* [n_tasks] */
    struct row_uses row;
};

static void compare(struct label_counts_by_use *to, float score, float label)
{
    if (!(score >= 0 && label >= 0)) return;
    to->n_compared++;
    to->score_sum += (uint64_t)(1e6 * (double)score);
    to->label_sum += (uint64_t)(1e6 * (double)label);
}

/* Compares the scores of a slice's learnt rows with their labels, in the tasks that are taught. */
static enum status compare_slice(const struct counting *c, const struct page_slice *s, struct error *err)
{
    const struct label_uses *u = c->d->uses;
    const size_t width = label_uses_n_taught(u), n_rows = s->rows[s->n - 1] + 1;
    float *scores = mem_array(n_rows * width, sizeof *scores);
    const enum status st =
        scores ? read_scores(u, s->first_row, n_rows, scores, err) : mem_error(err, WHAT, n_rows * width);
    size_t place = 0;
    for (uint64_t left = u->taught; st == ST_OK && left; left &= left - 1, place++) {
        const size_t k = (size_t)__builtin_ctzll(left);
        for (size_t i = 0; loss_is_binary(c->d->spec.schema->settings->tasks[k].loss) && i < s->n; i++) {
            const uint64_t row = s->first_row + s->rows[i];
            if (has_row(u->of[k].learnt, row) && !has_row(u->of[k].unlabelled, row))
                compare(&c->counts[k], scores[s->rows[i] * width + place], page_label(s->page, k, s->rows[i]));
        }
    }
    mem_free(scores);
    return st;
}

static enum status count_slice(void *counting, const struct page_slice *s, struct error *err)
{
    const struct counting *c = counting;
    for (size_t i = 0; i < s->n; i++) {
        row_uses_read(&c->row, s, i);
        for (size_t k = 0; k < c->d->spec.schema->settings->n_tasks; k++) {
            c->counts[k].n_labels += c->row.uses[k] == LEARNS_LABEL;
            c->counts[k].n_scores += c->row.uses[k] == LEARNS_SCORE;
        }
    }
    return s->n && c->d->uses->scores.fd >= 0 ? compare_slice(c, s, err) : ST_OK;
}

static enum status count_segment(void *counting, struct cursor *cursor, size_t segment, struct buffer *out,
                                 struct error *err)
{
    struct counting own = *(const struct counting *)counting;
    const size_t n_tasks = own.d->spec.schema->settings->n_tasks;
    own.counts = pack_space(out, n_tasks * sizeof *own.counts);
    if (!own.counts) return mem_error(err, WHAT, n_tasks * sizeof *own.counts);
    memset(own.counts, 0, n_tasks * sizeof *own.counts);
    enum status st = row_uses_open(own.d, own.fit, &own.row, err);
    if (st == ST_OK) st = cursor_walk_segment(cursor, segment, count_slice, &own, err);
    row_uses_close(&own.row);
    return st;
}

/* Adds packed counts, of any number of segments or workers. */
static enum status add_counts(void *counting, UNUSED size_t segment, struct unpacker *u, UNUSED struct error *err)
{
    const struct counting *c = counting;
    for (size_t k = 0; u->left && !u->bad; k = (k + 1) % c->d->spec.schema->settings->n_tasks) {
        c->counts[k].n_labels += unpack_u64(u);
        c->counts[k].n_scores += unpack_u64(u);
        c->counts[k].n_compared += unpack_u64(u);
        c->counts[k].score_sum += unpack_u64(u);
        c->counts[k].label_sum += unpack_u64(u);
    }
    return ST_OK;
}

enum status label_uses_count(const struct dataset *d, const struct fit *fit, struct label_counts_by_use *out,
                             struct error *err)
{
    const size_t bytes = d->spec.schema->settings->n_tasks * sizeof *out;
    struct counting all = {d, fit, .counts = memset(out, 0, bytes)};
    struct buffer message = {0};
    TRY(survey_run(d, &(struct survey){NULL, count_segment, add_counts, &all}, err));
    pack(&message, out, bytes);
    enum status st = team_concatenate(d->spec.team, &message, err);
    struct unpacker u = unpacker_of(&message);
    memset(out, 0, bytes);
    if (st == ST_OK) st = add_counts(&all, 0, &u, err);
    buffer_close(&message);
    return st;
}
