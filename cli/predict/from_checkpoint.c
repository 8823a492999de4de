/* Scores and writes the rows in *stripes*, which are ranges of consecutive rows. In each round, every worker scores
 * and formats one stripe, and the leader writes their texts in order. While it writes, the other workers already
 * score the next round, so the leader takes a shorter stripe to keep up. The file's bytes do not depend on where
 * stripes end. Within a stripe, each thread formats and compresses the blocks of rows that it has scored. */
#include "cli/predict/from_checkpoint.h"

#include <time.h>

#include "common/base/mem.h"
#include "common/base/smaller.h"
#include "worker/eval/named_scores.h"

enum {
    STRIPE_VALUES = 1 << 18, /* scores that a worker formats at once: about 3 MB of text */
    MOST_STRIPE_BLOCKS = 64,
    LEAST_THREAD_BLOCKS = 4 /* the fewest blocks of rows that are worth a thread's start-up cost */
};

/* What scoring and writing have cost so far, in processor time of the main thread. */
struct costs {
    double scoring_s, writing_s;
    size_t blocks, writes;
};

struct prediction {
    const struct scorer_spec *scoring;
    const struct score_file_spec *spec;
    struct score_file *file;
    struct team team;
    struct scorer *scorer;
    size_t width;                 /* floats of a row */
    size_t stripe_blocks;         /* blocks of rows that a worker scores at once, as the leader has chosen */
    struct formatter *formatters; /* [n_threads] */
    size_t n_threads;
    bool has_warned; /* a bad input of the named scores has been reported */
    struct costs costs;
    struct arena arena;
};

/* The buffers with which one thread turns the scores of rows into lines of the output. */
struct formatter {
    _Alignas(64) const struct prediction *prediction;
    struct score_lines *lines;
    float *values;  /* [SCORE_BLOCK, width] the scores to write; NULL if vectors are written */
    float *logits;  /* [width] scratch */
    size_t skipped; /* the bad input rows so far, which get lines with empty scores */
    struct kept_reader kept;
    struct named_scores named;
};

/* Returns the number of rows that cannot be scored, and get a line with empty scores. It is 0 if a filter selects
 * the rows, since nobody knows whether these would have passed it. */
static size_t n_skipped_lines(const struct prediction *p)
{
    return p->spec->every_row ? dataset_skipped(p->scoring->data) : 0;
}

static enum status put_skipped(struct formatter *f, size_t end, struct error *err)
{
    const struct score_file_spec *spec = f->prediction->spec;
    for (; f->skipped < end; f->skipped++) {
        for (size_t k = 0; k < spec->n_keep; k++) {
            struct text t;
            TRY(kept_skipped_text(&f->kept, spec->keep[k], f->skipped, &t, err));
            score_lines_put_kept(f->lines, t);
        }
        score_lines_put_values(f->lines, NULL);
    }
    return ST_OK;
}

/* Formats the scores of a batch as lines. A bad input row gets a line with empty scores, which is written just
 * before the line of the next good row, in the same block. */
static enum status put_rows(struct formatter *f, const struct batch *b, const float *values, struct error *err)
{
    const struct prediction *p = f->prediction;
    const bool has_skipped = n_skipped_lines(p) > 0;
    if (has_skipped && b->row[0] > 0) TRY(kept_skipped_before(&f->kept, b->row[0] - 1, &f->skipped, err));
    for (size_t i = 0; i < b->n_rows; i++) {
        size_t n_before = 0;
        if (has_skipped) TRY(kept_skipped_before(&f->kept, b->row[i], &n_before, err));
        TRY(put_skipped(f, n_before, err));
        for (size_t k = 0; k < p->spec->n_keep; k++) {
            struct text t;
            TRY(kept_text(&f->kept, p->spec->keep[k], b->row[i], &t, err));
            score_lines_put_kept(f->lines, t);
        }
        score_lines_put_values(f->lines, values + i * p->width);
    }
    return ST_OK;
}

/* Ends the output's last block of rows, which is not full, after adding the empty lines of any unreadable rows at
 * the end of the data. */
static enum status end_last_block(struct formatter *f, struct error *err)
{
    TRY(put_skipped(f, n_skipped_lines(f->prediction), err));
    score_lines_end_block(f->lines);
    return ST_OK;
}

static enum status compute_values(struct formatter *f, const struct batch *b, const float *z, struct error *err)
{
    const struct prediction *p = f->prediction;
    for (size_t i = 0; i < b->n_rows; i++)
        scorer_scores(p->scoring->session, b, i, z + i * b->n_tasks, f->values + i * p->width, f->logits);
    return named_scores_append(&f->named, b->row, b->n_rows, f->values, p->width, err);
}

static enum status format_block(void *formatter, uint64_t block, const struct batch *b, const float *z,
                                struct error *err)
{
    struct formatter *f = formatter;
    const struct scorer_spec *scoring = f->prediction->scoring;
    if (!scoring->vectors) TRY(compute_values(f, b, z, err));
    TRY(put_rows(f, b, scoring->vectors ? z : f->values, err));
    if (b->n_rows == SCORE_BLOCK) score_lines_end_block(f->lines);
    return block + 1 == scorer_n_blocks(scoring->data) ? end_last_block(f, err) : ST_OK;
}

/* Scores and formats this worker's share of a round, a *stripe*: `length` blocks of rows from block `first` on. For
 * data without readable rows, it only ends the output's one block. */
static enum status make_stripe(struct prediction *p, size_t first, size_t length, struct error *err)
{
    const size_t n_blocks = scorer_n_blocks(p->scoring->data);
    if (first > 0 && first >= n_blocks) return ST_OK;
    if (n_blocks == 0) return end_last_block(p->formatters, err);
    const struct range blocks = {first, smaller(first + length, n_blocks)};
    const struct scorer_takers takers = {format_block, NULL, p->formatters, sizeof *p->formatters};
    TRY(scorer_score_in_threads(p->scorer, blocks, &takers, err));
    for (size_t i = 0; i < p->n_threads; i++) named_scores_warn(&p->formatters[i].named, &p->has_warned);
    return ST_OK;
}

/* Returns how many blocks of rows a worker scores at once: enough to keep all its threads busy, and few enough to
 * give every worker some. */
static size_t choose_stripe_blocks(const struct prediction *p)
{
    const struct scorer_spec *scorer = p->scoring;
    size_t n_threads = threads_size(scorer->threads);
    size_t blocks = smaller(STRIPE_VALUES / SCORE_BLOCK / p->width, MOST_STRIPE_BLOCKS);
    size_t of_thread = (blocks / n_threads / LEAST_THREAD_BLOCKS + 1) * LEAST_THREAD_BLOCKS;
    return smaller(of_thread * n_threads, scorer_n_blocks(scorer->data) / p->team.size + 1);
}

static enum status open_prediction(struct prediction *p, struct error *err)
{
    const size_t n_threads = threads_size(p->scoring->threads);
    ARENA_ARRAY(&p->arena, p->formatters, n_threads);
    TRY(arena_status(&p->arena, "scores", err));
    p->n_threads = n_threads;
    for (size_t i = 0; i < n_threads; i++) {
        struct formatter *f = &p->formatters[i];
        *f = (struct formatter){.prediction = p, .lines = score_file_lines(p->file, i), .kept.data = p->scoring->data};
        f->kept.gives_exact = row_form_kept_type(&p->spec->form) == ROW_COPY;
        if (p->scoring->vectors) continue;
        ARENA_WITH(mem_array, &p->arena, f->values, SCORE_BLOCK * p->width);
        ARENA_ARRAY(&p->arena, f->logits, p->width);
        TRY(named_scores_open(p->scoring->data, &f->named, err));
    }
    TRY(arena_status(&p->arena, "scores", err));
    return scorer_open(p->scoring, NULL, &p->scorer, err);
}

static double thread_seconds(void)
{
    struct timespec t;
    clock_gettime(CLOCK_THREAD_CPUTIME_ID, &t);
    return (double)t.tv_sec + 1e-9 * (double)t.tv_nsec;
}

static size_t choose_leader_blocks(const struct prediction *p)
{
    const struct costs *c = &p->costs;
    if (p->team.size == 1 || !c->writes || c->scoring_s <= 0) return p->stripe_blocks;
    double write_s = c->writing_s / (double)c->writes;
    double block_s = c->scoring_s / (double)c->blocks;
    double blocks = (double)p->stripe_blocks - write_s / block_s;
    return blocks < 1 ? 1 : (size_t)blocks;
}

/* Runs one round, in which the workers score consecutive ranges of row blocks from block `first` on, and the leader
 * writes them. *leader_blocks is the leader's number of blocks, and is updated for the next round. */
static enum status run_round(struct prediction *p, size_t first, size_t *leader_blocks, struct error *err)
{
    size_t self = p->team.self, length = self ? p->stripe_blocks : *leader_blocks;
    if (self) first += *leader_blocks + (self - 1) * p->stripe_blocks;
    double start = thread_seconds();
    enum status st = make_stripe(p, first, length, err);
    if (st == ST_PEER) return st;
    double scored = thread_seconds();
    p->costs.scoring_s += scored - start;
    p->costs.blocks += length;
    *leader_blocks = choose_leader_blocks(p);
    TRY(crew_tell(p->scoring->crew, leader_blocks, sizeof *leader_blocks, "the next rows to score", err));
    TRY(score_file_write(p->file, st, err));
    p->costs.writing_s += thread_seconds() - scored;
    p->costs.writes++;
    return ST_OK;
}

static enum status give_rows(void *arg, struct score_file *file, struct error *err)
{
    struct prediction *p = arg;
    size_t n_blocks = scorer_n_blocks(p->scoring->data), first = 0;
    p->file = file;
    p->width = score_file_width(file);
    p->stripe_blocks = choose_stripe_blocks(p);
    TRY(crew_tell(p->scoring->crew, &p->stripe_blocks, sizeof p->stripe_blocks, "the start of scoring", err));
    TRY(team_agree(&p->team, open_prediction(p, err), err));
    size_t leader_blocks = p->stripe_blocks;
    do {
        size_t end = first + leader_blocks + (p->team.size - 1) * p->stripe_blocks;
        TRY(run_round(p, first, &leader_blocks, err));
        first = end;
    } while (first < n_blocks);
    return ST_OK;
}

enum status from_checkpoint_write(const struct scorer_spec *scorer, const struct score_file_spec *file,
                                  struct error *err)
{
    struct prediction p = {.scoring = scorer, .spec = file, .team = crew_team(scorer->crew)};
    const struct score_source source = {scorer->session->model, &p.team, give_rows, &p, threads_size(scorer->threads)};
    enum status st = score_file_make(file, &source, err);
    scorer_close(p.scorer);
    for (size_t i = 0; i < p.n_threads; i++) {
        kept_close(&p.formatters[i].kept);
        named_scores_close(&p.formatters[i].named);
    }
    arena_close(&p.arena);
    return st;
}
