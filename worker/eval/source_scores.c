#include "worker/eval/source_scores.h"

#include <fcntl.h>
#include <inttypes.h>
#include <math.h>
#include <unistd.h>

#include "common/base/hash.h"
#include "common/base/os/file_sum.h"
#include "common/base/os/shared_file.h"
#include "common/base/smaller.h"
#include "common/store/run_dir.h"
#include "data/feature/funnel.h"
#include "data/prepared/read/cursor.h"
#include "data/prepared/read/label_uses.h"
#include "worker/hot/plan/hot_changes.h"

#define WHAT "the scores of the hot start's source"

/* The blocks that each worker scores before the leader writes them. That bounds the memory. */
enum { ROUND_BLOCKS = 128 };

bool source_scores_are_needed(const struct session *run)
{
    return run->train && label_uses_n_taught(run->train->uses);
}

/* ---- the rows ---- */

/* The new rows of a task that is taught on them have no bitmap, so all rows are scored for it. */
static bool needs_all_rows(const struct label_uses *u)
{
    for (size_t k = 0; k < MOST_RULED_TASKS; k++)
        if (u->of[k].of_new == LEARNS_SCORE) return true;
    return false;
}

/* Returns a bit for each of 64 parsed rows that some task needs the score of. */
static uint64_t needed_in_word(const struct label_uses *u, size_t word)
{
    uint64_t bits = 0;
    for (uint64_t left = u->taught; left; left &= left - 1) {
        const uint64_t *learnt = u->of[__builtin_ctzll(left)].learnt;
        if (learnt) bits |= learnt[word];
    }
    return bits;
}

uint64_t source_scores_n_rows(const struct session *run)
{
    if (!source_scores_are_needed(run)) return 0;
    const struct label_uses *u = run->train->uses;
    const uint64_t n_all = dataset_rows_all(run->train);
    uint64_t n = 0;
    for (size_t i = 0; i < (n_all + 63) / 64; i++) n += (uint64_t)__builtin_popcountll(needed_in_word(u, i));
    return needs_all_rows(u) ? n_all : n;
}

uint64_t source_scores_bytes(const struct session *run)
{
    return dataset_rows_all(run->train) * label_uses_n_taught(run->train->uses) * sizeof(float);
}

/* The source and the run number the same rows alike, unless one of them finds a row bad. */
enum status source_scores_select(const struct session *run, struct dataset *rows, struct error *err)
{
    const struct label_uses *u = run->train->uses;
    const uint64_t n_read = dataset_rows_all(rows) + dataset_skipped(rows);
    const uint64_t n_own = dataset_rows_all(run->train) + dataset_skipped(run->train);
    if (n_read != n_own)
        return error_set(err, ST_DATA, "it finds %" PRIu64 " rows in data.train, but this run finds %" PRIu64, n_read,
                         n_own);
    if (dataset_skipped(rows) || dataset_skipped(run->train) || needs_all_rows(u)) return ST_OK;
    const size_t n_words = (n_read + 63) / 64;
    uint64_t *needless = rows->overrides.excluded = mem_array(n_words, sizeof *needless);
    for (size_t i = 0; needless && i < n_words; i++) needless[i] = ~needed_in_word(u, i);
    TRY(team_agree(run->team, needless ? ST_OK : mem_error(err, WHAT, n_words * sizeof *needless), err));
    rows->overrides.hash = hash_bytes(needless, n_words * sizeof *needless, rows->overrides.hash);
    return dataset_select(rows, err);
}

/* Follows a data set's bad rows through its files. */
struct bad_places {
    struct cursor *cursor;
    uint64_t n_passed;
};

/* Passes the bad rows that come before a place. With `among_all`, the place counts bad rows too, and a bad row at the
 * place itself sets *is_bad. Otherwise it is the number of a good row. Places must not fall. */
static enum status pass_bad_rows(struct bad_places *p, uint64_t place, bool among_all, bool *is_bad, struct error *err)
{
    for (struct cursor *c = p->cursor; p->n_passed < dataset_skipped(c->d); p->n_passed++) {
        TRY(cursor_seek_skipped(c, p->n_passed, err));
        const uint64_t n_good = c->first_row + c->page.skipped[p->n_passed - c->first_skipped];
        const uint64_t own = among_all ? n_good + p->n_passed : n_good;
        *is_bad = among_all && own == place;
        if (own > place || *is_bad) break;
    }
    return ST_OK;
}

/* ---- writing ---- */

struct writing {
    const struct session *run, *source;
    size_t width, tasks[MOST_RULED_TASKS]; /* the source's tasks whose scores the file has */
    /* This worker's results of one round: for each row, its number as the source reads it, and then its scores. */
    struct buffer round;
    uint64_t first_block;
    /* Only the leader has the other members. */
    char path[PATH_MAX];
    int fd;
    struct buffer pending; /* bytes that are not written yet */
    uint64_t n_rows;       /* the rows that the file and `pending` have */
    struct bad_places of_source, of_run;
};

static size_t entry_bytes(const struct writing *w)
{
    return sizeof(uint64_t) + w->width * sizeof(float);
}

static enum status take_block(void *writing, uint64_t block, const struct batch *b, const float *logits,
                              UNUSED struct error *err)
{
    const struct writing *w = writing;
    char *to = w->round.text + (block - w->first_block) * SCORE_BLOCK * entry_bytes(w);
    for (size_t i = 0; i < b->n_rows; i++, to += entry_bytes(w)) {
        memcpy(to, &b->row[i], sizeof *b->row);
        for (size_t k = 0; k < w->width; k++) {
            const float score = model_link(w->source->model, w->tasks[k], logits[i * b->n_tasks + w->tasks[k]]);
            memcpy(to + sizeof *b->row + k * sizeof score, &score, sizeof score);
        }
    }
    return ST_OK;
}

static enum status flush(struct writing *w, struct error *err)
{
    TRY(packed_status(&w->pending, WHAT, err));
    TRY(file_write_all(w->fd, w->path, w->pending.text, w->pending.n, err));
    buffer_clear(&w->pending);
    return ST_OK;
}

/* Appends the scores of a row of the run, and NaN for the rows before it that have none. */
static enum status append(struct writing *w, uint64_t row, const char *scores, struct error *err)
{
    enum { PENDING_BYTES = 1 << 20 };
    const float none = NAN;
    for (; w->n_rows <= row; w->n_rows++) {
        for (size_t k = 0; w->n_rows < row && k < w->width; k++) buffer_add(&w->pending, &none, sizeof none);
        if (w->n_rows == row) buffer_add(&w->pending, scores, w->width * sizeof none);
        if (w->pending.n >= PENDING_BYTES) TRY(flush(w, err));
    }
    return ST_OK;
}

static enum status write_round(void *writing, UNUSED size_t from, struct text entries, struct error *err)
{
    struct writing *w = writing;
    for (size_t at = 0; at < entries.n; at += entry_bytes(w)) {
        uint64_t row;
        bool is_bad = false;
        memcpy(&row, entries.s + at, sizeof row);
        TRY(pass_bad_rows(&w->of_source, row, false, &is_bad, err));
        const uint64_t place = row + w->of_source.n_passed;
        TRY(pass_bad_rows(&w->of_run, place, true, &is_bad, err));
        if (!is_bad) TRY(append(w, place - w->of_run.n_passed, entries.s + at + sizeof row, err));
    }
    return ST_OK;
}

static enum status score_share(struct writing *w, struct scorer *scorer, struct range blocks, uint64_t n_rows,
                               struct error *err)
{
    buffer_clear(&w->round);
    if (blocks.first == blocks.end) return ST_OK;
    const size_t bytes = (smaller(n_rows, blocks.end * SCORE_BLOCK) - blocks.first * SCORE_BLOCK) * entry_bytes(w);
    if (!pack_space(&w->round, bytes)) return mem_error(err, WHAT, bytes);
    w->round.n = bytes; /* without padding */
    w->first_block = blocks.first;
    return scorer_score_in_threads(scorer, blocks, &(struct scorer_takers){.first = take_block, .args = w}, err);
}

static enum status begin_file(struct writing *w, const struct dataset *rows, struct error *err)
{
    source_scores_discard(w->run->spec.settings->run_dir); /* a checkpoint may have a link to it */
    run_dir_path(w->path, w->run->spec.settings->run_dir, RUN_HOT_SCORES);
    w->fd = shared_file_create(w->path, O_WRONLY | O_EXCL | O_CLOEXEC, 0666);
    if (w->fd < 0) return file_error(ST_CANTCREATE, err, "cannot create it", w->path);
    TRY(cursor_open(rows, &w->of_source.cursor, err));
    return cursor_open(w->run->train, &w->of_run.cursor, err);
}

static enum status write_all(struct writing *w, const struct scorer_spec *source, struct scorer **scorer,
                             struct error *err)
{
    const struct team *team = w->run->team;
    const size_t n_blocks = scorer_n_blocks(source->data), per_round = ROUND_BLOCKS * team_size(team);
    enum status st = scorer_open(source, NULL, scorer, err);
    if (st == ST_OK && !team_self(team)) st = begin_file(w, source->data, err);
    TRY(team_agree(team, st, err));
    for (size_t first = 0; first < n_blocks; first += per_round) {
        struct range own = partition_part(smaller(per_round, n_blocks - first), team_self(team), team_size(team));
        own = (struct range){first + own.first, first + own.end};
        TRY(team_agree(team, score_share(w, *scorer, own, dataset_rows(source->data), err), err));
        TRY(team_gather(team, &w->round, write_round, w, err));
    }
    return team_agree(team, team_self(team) ? ST_OK : flush(w, err), err);
}

enum status source_scores_write(const struct session *run, const struct scorer_spec *source, struct error *err)
{
    struct writing w = {run, source->session, .fd = -1};
    struct scorer *scorer = NULL;
    for (size_t k = 0; k < MOST_RULED_TASKS; k++)
        if (run->train->uses->taught >> k & 1) w.tasks[w.width++] = run->changes->tasks[k].old;
    enum status st = write_all(&w, source, &scorer, err);
    if (w.fd >= 0 && close(w.fd) && st == ST_OK) st = file_error(ST_IO, err, "cannot close it", w.path);
    scorer_close(scorer);
    cursor_close(w.of_source.cursor);
    cursor_close(w.of_run.cursor);
    buffer_close(&w.round);
    buffer_close(&w.pending);
    return st;
}

/* ---- keeping ---- */

static enum status copy(const char *from, uint64_t bytes, const char *to, struct error *err)
{
    const int in = shared_file_open(from, O_RDONLY | O_CLOEXEC);
    if (in < 0) return file_error(ST_NOINPUT, err, "cannot open it", from);
    const int out = shared_file_create(to, O_WRONLY | O_EXCL | O_CLOEXEC, 0666);
    enum status st =
        out < 0 ? file_error(ST_CANTCREATE, err, "cannot create it", to) : ckpt_copy_file(in, bytes, out, to, err);
    if (out >= 0 && close(out) && st == ST_OK) st = file_error(ST_IO, err, "cannot close it", to);
    close(in);
    return st;
}

enum status source_scores_restore(const struct session *run, struct ckpt *resumed, bool *is_found, struct error *err)
{
    char from[PATH_MAX], to[PATH_MAX];
    uint64_t bytes;
    source_scores_discard(run->spec.settings->run_dir);
    *is_found = ckpt_find_scores(resumed, from);
    if (!*is_found) return ST_OK;
    TRY(file_size(from, &bytes, err));
    return copy(from, bytes, run_dir_path(to, run->spec.settings->run_dir, RUN_HOT_SCORES), err);
}

enum status source_scores_open(struct session *run, struct error *err)
{
    struct ckpt_attachment *file = &run->train->uses->scores;
    char path[PATH_MAX];
    run_dir_path(path, run->spec.settings->run_dir, RUN_HOT_SCORES);
    shared_file_refresh(path);
    file->fd = shared_file_open(path, O_RDONLY | O_CLOEXEC);
    if (file->fd < 0) return file_error(ST_IO, err, "cannot open it", path);
    if (team_self(run->team)) return ST_OK;
    TRY(file_size(path, &file->bytes, err));
    TRY(file_sum_read(file->fd, path, &file->id, err));
    return open_file_sha256(file->fd, path, file->sha256, err);
}

/* ---- checking ---- */

enum {
    LEAST_OF_CLASS = 100, /* fewer positives, by the labels and by the scores, show nothing */
    FAR_OFF = 2           /* a source's mean score of rows that it has learnt is not off by this factor */
};

/* Whether a task's mean score must be near its rate. Sampled negatives, weights, another loss, a funnel's product, and
 * a training in time order each part the two. */
static bool predicts_rate(const struct settings *s, size_t task)
{
    const struct task_cfg *t = &s->tasks[task];
    const size_t step = funnel_step(s, task);
    return s->data.shuffle && s->data.negatives.keep == 1 && s->data.negatives.sampled == 1 && !t->row_weight.text &&
           !t->loss_expression.text && (!step || step == SIZE_MAX);
}

enum status source_scores_check(const struct session *run, struct error *err)
{
    const struct settings *s = run->spec.settings;
    struct label_counts_by_use *counts = arena_take(s->arena, s->n_tasks, sizeof *counts);
    TRY(team_agree(run->team, arena_status(s->arena, WHAT, err), err));
    TRY(label_uses_count(run->train, run->fit, counts, err));
    for (size_t k = 0; k < s->n_tasks; k++) {
        const double scores = (double)counts[k].score_sum / 1e6, labels = (double)counts[k].label_sum / 1e6;
        const double most = fmax(scores, labels), n = (double)counts[k].n_compared;
        if (most < LEAST_OF_CLASS || most <= FAR_OFF * fmin(scores, labels) || !predicts_rate(s, k)) continue;
        error_set(
            err, ST_DATA,
            "hot start: the source gives the learnt rows a mean score of %.3g for task %s, whose rate is %.3g there, "
            "so it would teach wrong scores",
            scores / n, s->tasks[k].name, labels / n);
        return error_hint(
            err, ST_DATA,
            "if a column has another unit or meaning now, train from scratch, or set hot_start.relearn: true");
    }
    return ST_OK;
}

void source_scores_forgo(const struct session *run)
{
    if (source_scores_are_needed(run)) run->train->uses->changed = run->train->uses->taught = 0;
}

void source_scores_discard(const char *run_dir)
{
    char path[PATH_MAX];
    unlink(run_dir_path(path, run_dir, RUN_HOT_SCORES));
}
