/* The rows are cut into stripes. In each round, the workers score and format consecutive
 * stripes, one each, and the leader writes their text in that order. The others score the next
 * round meanwhile, so the leader's stripes are shorter by the time that writing takes. The
 * file's bytes do not depend on where stripes end. */
#include "cli/predict/from_checkpoint.h"

#include <string.h>
#include <time.h>

#include "common/base/mem.h"
#include "common/base/smaller.h"
#include "worker/eval/named_scores.h"

enum {
    STRIPE_VALUES = 1 << 18, /* about 3 MB of text */
    MOST_STRIPE_BLOCKS = 64,
    LEAST_THREAD_BLOCKS = 4 /* repay opening a scan */
};

/* What the rounds so far have cost, in processor time of the main thread. */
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
    size_t width;         /* floats of a row */
    size_t stripe_blocks; /* the leader's choice */
    uint64_t first_block; /* of the current stripe */
    uint64_t *rows;       /* [stripe] numbers in the data set */
    float *values;        /* [stripe, width] what users see */
    float *logits;        /* [width] scratch */
    size_t skipped;       /* the next row that cannot be read */
    struct costs costs;
    struct named_scores named;
    struct arena arena;
};

static enum status keep_block(void *arg, uint64_t block, const struct batch *b,
                              const float *z, UNUSED struct error *err)
{
    struct prediction *p = arg;
    const struct scorer_spec *scorer = p->scoring;
    size_t at = (size_t)(block - p->first_block) * SCORE_BLOCK;
    float *values = p->values + at * p->width;
    memcpy(p->rows + at, b->row, b->n_rows * sizeof *b->row);
    if (scorer->vectors) memcpy(values, z, b->n_rows * p->width * sizeof *z);
    if (scorer->vectors) return ST_OK;
    for (size_t i = 0; i < b->n_rows; i++)
        scorer_scores(scorer->session, b, i, z + i * b->n_tasks, values + i * p->width,
                      p->logits);
    return ST_OK;
}

/* Passes over the unreadable rows that belong to the stripes before this row. */
static enum status find_skipped(struct prediction *p, uint64_t row, struct error *err)
{
    struct dataset *d = p->scoring->data;
    for (size_t end = p->spec->every_row ? dataset_skipped(d) : 0; p->skipped < end;) {
        size_t middle = p->skipped + (end - p->skipped) / 2;
        uint64_t at;
        TRY(dataset_skipped_at(d, middle, &at, err));
        if (at < row)
            p->skipped = middle + 1;
        else
            end = middle;
    }
    return ST_OK;
}

/* Rows before this one that cannot be scored have a line, too, with empty scores; not where
 * rows are selected, since nobody knows whether they would have been. */
static enum status put_skipped(struct prediction *p, uint64_t row, struct error *err)
{
    const struct score_file_spec *spec = p->spec;
    struct dataset *d = p->scoring->data;
    if (!spec->every_row) return ST_OK;
    for (; p->skipped < dataset_skipped(d); p->skipped++) {
        uint64_t at;
        TRY(dataset_skipped_at(d, p->skipped, &at, err));
        if (at > row) break;
        for (size_t i = 0; i < spec->n_keep; i++)
            score_file_put_kept(p->file,
                                dataset_skipped_text(d, p->skipped, spec->keep[i]));
        score_file_put_values(p->file, NULL);
    }
    return ST_OK;
}

static enum status put_row(struct prediction *p, size_t i, struct error *err)
{
    const struct score_file_spec *spec = p->spec;
    TRY(put_skipped(p, p->rows[i], err));
    for (size_t k = 0; k < spec->n_keep; k++) {
        struct text t;
        TRY(dataset_kept(p->scoring->data, spec->keep[k], p->rows[i], &t, err));
        score_file_put_kept(p->file, t);
    }
    score_file_put_values(p->file, p->values + i * p->width);
    return ST_OK;
}

/* They follow the other scores of each row. */
static enum status add_named_scores(struct prediction *p, size_t first, size_t n,
                                    struct error *err)
{
    if (!p->named.ranking) return ST_OK;
    return named_scores_append(&p->named, p->rows + first, n,
                               p->values + first * p->width, p->width, err);
}

/* The last stripe has the unreadable rows at the end. Data
 * without rows has one empty stripe. */
static enum status make_stripe(struct prediction *p, size_t first, size_t length,
                               struct error *err)
{
    struct dataset *d = p->scoring->data;
    size_t n_blocks = scorer_n_blocks(d);
    if (first > 0 && first >= n_blocks) return ST_OK;
    const struct range blocks = {first, smaller(first + length, n_blocks)};
    size_t n_rows =
        smaller(blocks.end * SCORE_BLOCK, dataset_rows(d)) - first * SCORE_BLOCK;
    p->first_block = first;
    TRY(scorer_score(p->scorer, blocks, keep_block, p, err));
    if (first > 0) TRY(find_skipped(p, p->rows[0], err));
    for (size_t i = 0; i < n_rows; i++) {
        if (i % SCORE_BLOCK == 0)
            TRY(add_named_scores(p, i, smaller(n_rows - i, SCORE_BLOCK), err));
        TRY(put_row(p, i, err));
        if ((i + 1) % SCORE_BLOCK == 0) score_file_end_block(p->file);
    }
    if (blocks.end < n_blocks) return ST_OK;
    TRY(put_skipped(p, UINT64_MAX, err));
    score_file_end_block(p->file);
    return ST_OK;
}

/* Large enough to keep all threads busy, and small enough to give every worker a stripe. */
static size_t choose_stripe_blocks(const struct prediction *p)
{
    const struct scorer_spec *scorer = p->scoring;
    size_t n_threads = threads_size(scorer->threads);
    size_t blocks = smaller(STRIPE_VALUES / SCORE_BLOCK / p->width, MOST_STRIPE_BLOCKS);
    size_t of_thread =
        (blocks / n_threads / LEAST_THREAD_BLOCKS + 1) * LEAST_THREAD_BLOCKS;
    return smaller(of_thread * n_threads,
                   scorer_n_blocks(scorer->data) / p->team.size + 1);
}

static enum status open_prediction(struct prediction *p, struct error *err)
{
    size_t n_rows = p->stripe_blocks * SCORE_BLOCK;
    ARENA_WITH(mem_array, &p->arena, p->rows, n_rows);
    ARENA_WITH(mem_array, &p->arena, p->values, n_rows * p->width);
    ARENA_WITH(mem_array, &p->arena, p->logits, p->width);
    TRY(arena_status(&p->arena, "scores", err));
    if (!p->scoring->vectors) TRY(named_scores_open(p->scoring->data, &p->named, err));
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

/* Scores the round that begins at block `first`, and sets *leader_blocks for the next. */
static enum status run_round(struct prediction *p, size_t first, size_t *leader_blocks,
                             struct error *err)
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
    TRY(crew_tell(p->scoring->crew, leader_blocks, sizeof *leader_blocks,
                  "the next rows to score", err));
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
    TRY(crew_tell(p->scoring->crew, &p->stripe_blocks, sizeof p->stripe_blocks,
                  "the start of scoring", err));
    TRY(team_agree(&p->team, open_prediction(p, err), err));
    size_t leader_blocks = p->stripe_blocks;
    do {
        size_t end = first + leader_blocks + (p->team.size - 1) * p->stripe_blocks;
        TRY(run_round(p, first, &leader_blocks, err));
        first = end;
    } while (first < n_blocks);
    return ST_OK;
}

enum status from_checkpoint_write(const struct scorer_spec *scorer,
                                  const struct score_file_spec *file, struct error *err)
{
    struct prediction p = {
        .scoring = scorer, .spec = file, .team = crew_team(scorer->crew)};
    const struct score_source source = {scorer->session->model, &p.team, give_rows, &p};
    enum status st = score_file_make(file, &source, err);
    scorer_close(p.scorer);
    named_scores_close(&p.named);
    arena_close(&p.arena);
    return st;
}
