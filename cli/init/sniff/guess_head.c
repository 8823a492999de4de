/* Reads the first rows of the files, the same number from each. */
#include "cli/init/guess_impl.h"
#include "data/raw/convert/raw_convert.h"

/* Of more files an even choice is looked at; each gives at least some rows. */
enum { MAX_FILES = 32, LEAST_ROWS = 1000 };

struct head_reader {
    struct data_cfg data; /* of one file, without a limit of bad rows */
    uint64_t quota;       /* rows of a file */
    struct bad_rows bad;
    uint64_t bytes_read, bytes_all;
};

static enum status read_file(struct head_reader *r, const char **file,
                             struct guess_head *h, struct error *err)
{
    struct source_cfg *source = &r->data.train;
    source->files.v = file;
    source->files.n = 1;
    uint64_t counted = raw_convert_bytes(source, *file), done, total;
    struct raw *raw;
    const struct raw_row *row = NULL;
    enum status st;
    TRY(raw_open(&r->data, source, h->columns, NULL, h->n_columns, &r->bad, &raw, err));
    uint64_t n = 0;
    for (; (st = raw_next(raw, &row, err)) == ST_OK && row && n < r->quota; n++)
        if ((st = h->visit(h->arg, row, err)) != ST_OK) break;
    h->n_rows += n;
    h->whole &= !row;
    raw_progress(raw, &done, &total);
    r->bytes_read += done;
    r->bytes_all += total - counted; /* the text of a file may only now be made */
    raw_close(raw);
    return st;
}

enum status guess_head(const struct data_cfg *data, struct guess_head *h,
                       struct error *err)
{
    struct head_reader r = {.data = *data};
    const char **files;
    size_t n_files;
    r.data.bad_rows_max = 1e18;
    bad_rows_init(&r.bad, &r.data);
    TRY(raw_expand(&data->train, &files, &n_files, err));
    size_t n_chosen = n_files < MAX_FILES ? n_files : MAX_FILES;
    r.quota = h->most_rows / n_chosen;
    if (r.quota < LEAST_ROWS && n_chosen > 1) r.quota = LEAST_ROWS;
    for (size_t i = 0; i < n_files; i++)
        r.bytes_all += raw_convert_bytes(&data->train, files[i]);
    h->n_rows = 0;
    h->whole = n_chosen == n_files;
    enum status st = ST_OK;
    for (size_t i = 0; st == ST_OK && i < n_chosen; i++)
        st = read_file(&r, &files[i * n_files / n_chosen], h, err);
    mem_free(files);
    h->n_bad = r.bad.n_bad;
    h->all_rows = (double)h->n_rows;
    if (!h->whole && r.bytes_read > 0 && r.bytes_read < r.bytes_all)
        h->all_rows *= (double)r.bytes_all / (double)r.bytes_read;
    return st;
}
