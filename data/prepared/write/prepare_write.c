#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "common/base/hash.h"
#include "common/base/mem.h"
#include "common/base/os/file.h"
#include "common/base/os/atomic_file.h"
#include "data/prepared/write/prepare.h"

enum { MANY_KEYS = 1 << 17 }; /* 1 MiB: worth a request to the disk */

static void ranks_close(struct ranks *r, const struct schema *s)
{
    for (size_t t = 0; r->table && t < s->n_tables; t++) mem_free(r->table[t]);
    for (size_t i = 0; r->level && i < s->n_one_hot; i++) mem_free(r->level[i]);
    mem_free(r->table);
    mem_free(r->level);
}

struct sorted {
    struct dictionary *dictionary;
    uint32_t **rank; /* where its ranks go */
    char name[64];   /* in the file */
};

/* Dictionaries are sorted by all threads, and written in their order while others are sorted. */
struct sorting {
    struct h5 *h5;
    int file;
    struct sorted *all;
    size_t n;
    _Atomic size_t next;
    struct turns *turns;
};

/* The keys of d are in their final order then. */
static enum status sort_dictionary(struct dictionary *d, uint32_t **rank, struct error *err)
{
    key_set_freeze(&d->set);
    uint64_t *sorted = mem_array(d->set.n, sizeof *sorted);
    *rank = mem_array(d->set.n, sizeof **rank);
    mem_large(*rank, d->set.n * sizeof **rank);
    enum status st = sorted && *rank
                         ? key_set_rank(&d->set, *rank, sorted, err)
                         : mem_error(err, "dictionary", d->set.n * sizeof *sorted);
    if (st != ST_OK) {
        mem_free(sorted);
        return st;
    }
    mem_free(d->set.keys);
    d->set.keys = sorted;
    d->set.max = d->set.n;
    return ST_OK;
}

static void sort_some(void *arg, size_t thread)
{
    struct sorting *s = arg;
    struct error why;
    (void)thread;
    for (size_t i; (i = atomic_fetch_add(&s->next, 1)) < s->n;) {
        const struct sorted *one = &s->all[i];
        const struct key_set *set = &one->dictionary->set;
        enum status st = sort_dictionary(one->dictionary, one->rank, &why);
        if (st == ST_OK) {
            if (!turns_enter(s->turns, i)) return;
            st = h5_write(s->h5, one->name, DTYPE_U64, set->n, 0, set->keys, &why);
            if (st == ST_OK) turns_leave(s->turns);
            if (set->n >= MANY_KEYS) file_write_out(s->file);
        }
        if (st != ST_OK) turns_fail(s->turns, i, st, &why);
    }
}

static void list_dictionaries(struct prep *p, struct ranks *r, struct sorting *s)
{
    size_t n_tables = p->schema->n_tables;
    for (size_t t = 0; t < n_tables; t++) {
        if (p->tables[t].keyed) continue;
        struct sorted *to = &s->all[s->n++];
        *to = (struct sorted){&p->tables[t], &r->table[t], ""};
        snprintf(to->name, sizeof to->name, "tables/%zu/keys", t);
    }
    for (size_t i = 0; i < p->schema->n_one_hot; i++) {
        if (p->levels[i].keyed) continue;
        struct sorted *to = &s->all[s->n++];
        *to = (struct sorted){&p->levels[i], &r->level[i], ""};
        snprintf(to->name, sizeof to->name, "one_hot/%zu/keys", i);
    }
}

static enum status sort_dictionaries(struct prep *p, struct h5 *h5, struct ranks *r,
                                     struct error *err)
{
    size_t most = p->schema->n_tables + p->schema->n_one_hot;
    struct sorting s = {.h5 = h5, .file = p->file, .all = mem_array(most, sizeof *s.all)};
    if (!s.all) return mem_error(err, "dictionaries", most * sizeof *s.all);
    list_dictionaries(p, r, &s);
    enum status st = turns_create(&s.turns, err);
    if (st == ST_OK) {
        threads_run(p->pool, sort_some, &s);
        st = turns_result(s.turns, err);
    }
    turns_destroy(s.turns);
    mem_free(s.all);
    return st;
}

static enum status write_dictionaries(struct prep *p, struct h5 *h5, struct ranks *r,
                                      struct error *err)
{
    const struct schema *s = p->schema;
    r->table = mem_zeroed(s->n_tables, sizeof *r->table);
    r->level = mem_zeroed(s->n_one_hot, sizeof *r->level);
    uint32_t *keyed = mem_zeroed(s->n_tables, sizeof *keyed);
    enum status st = r->table && r->level && keyed
                         ? sort_dictionaries(p, h5, r, err)
                         : mem_error(err, "dictionaries", s->n_tables * sizeof *r->table);
    for (size_t t = 0; t < s->n_tables && st == ST_OK; t++) keyed[t] = p->tables[t].keyed;
    if (st == ST_OK && s->n_tables)
        st = h5_write(h5, "tables/keyed", DTYPE_U32, s->n_tables, 0, keyed, err);
    mem_free(keyed);
    return st;
}

/* ---- columns kept for selections ---- */

static enum status write_texts(const struct prep *p, struct h5 *h5, size_t i, struct aux_column *a,
                               struct error *err)
{
    char name[64];
    const char *dir = p->schema->settings->data.cache;
    uint64_t page = aux_page(a, p->schema);
    snprintf(name, sizeof name, "aux/%zu/page", i);
    if (a->pages.n) TRY(h5_write(h5, name, DTYPE_U64, 1, 0, &page, err));
    TRY(aux_spill(a, dir, err));
    text_set_close(&a->texts);
    snprintf(name, sizeof name, "aux/%zu", i);
    TRY(text_spill_write(&a->pages, dir, h5, name, err));
    text_spill_close(&a->pages);
    return ST_OK;
}

/* Per kept column {owner + 1, kind, all_numbers, place among its like}. */
enum { INFO_WIDTH = 4 };

static enum status write_aux(struct prep *p, struct h5 *h5, struct error *err)
{
    size_t n = 0;
    const char **names = mem_array(p->aux.n, sizeof *names);
    uint32_t *info = mem_array(p->aux.n, INFO_WIDTH * sizeof *info);
    enum status st =
        names && info ? ST_OK : mem_error(err, "kept columns", p->aux.n * 16);
    for (size_t j = 0; j < p->n_parts && st == ST_OK; j++) {
        uint32_t texts = 0, numbers = 0;
        for (size_t i = 0; i < p->parts[j].n_aux && st == ST_OK; i++) {
            struct aux_column *a = &p->aux.v[p->parts[j].aux[i]];
            if (a->kind == AUX_DROPPED) continue;
            uint32_t *to = info + n * INFO_WIDTH;
            names[n] = a->name;
            to[0] = (uint32_t)(a->owner + 1);
            to[1] = a->kind;
            to[2] = a->all_numbers;
            to[3] = a->kind == AUX_NUMBER ? numbers++ : texts++;
            if (a->kind == AUX_TEXT) st = write_texts(p, h5, n, a, err);
            n++;
        }
        char name[64];
        snprintf(name, sizeof name, "aux/join%zu/codes", j - 1);
        const struct prep_part *part = &p->parts[j];
        if (j && part->n_aux && st == ST_OK)
            st = h5_write(h5, name, DTYPE_U32, part->rows, part->n_aux, part->aux_codes,
                          err);
    }
    if (st == ST_OK) st = h5_write_texts(h5, "aux/names", names, n, err);
    if (st == ST_OK && n)
        st = h5_write(h5, "aux/info", DTYPE_U32, n, INFO_WIDTH, info, err);
    mem_free(names);
    mem_free(info);
    return st;
}

/* ---- the file ---- */

static enum status write_ledger(const struct prep *p, struct h5 *h5, struct error *err)
{
    const char *shown[BAD_ROWS_SHOWN];
    for (size_t i = 0; i < p->bad->n_shown; i++) shown[i] = p->bad->shown[i];
    TRY(h5_set_u64(h5, "", "bad_rows", p->bad->n_bad, err));
    return h5_write_texts(h5, "bad_rows", shown, p->bad->n_shown, err);
}

static enum status write_head(struct prep *p, struct h5 *h5, const char *base,
                              struct error *err)
{
    const struct schema *s = p->schema;
    TRY(h5_set_text(h5, "", "format", "mtps prepared data", err));
    TRY(h5_set_u64(h5, "", "version", PREPARED_VERSION, err));
    TRY(h5_set_u64(h5, "", "hash_version", HASH_VERSION, err));
    TRY(h5_set_text(h5, "", "key", base, err));
    TRY(h5_set_u64(h5, "", "rows", p->rows, err));
    TRY(h5_set_u64(h5, "", "ignored_values", p->ignored_values, err));
    TRY(h5_set_u64(h5, "", "ignored_names", p->ignored_names, err));
    const char *text = s->plan->text;
    TRY(h5_write(h5, "schema", DTYPE_U8, strlen(text), 0, text, err));
    TRY(h5_write_texts(h5, "tables/names", s->table_names, s->n_tables, err));
    if (s->plan->n_multi)
        TRY(h5_write(h5, "multi/max", DTYPE_U64, s->plan->n_multi, 0, p->max_length,
                     err));
    TRY(files_write(p, h5, err));
    TRY(skipped_write(p, h5, err));
    return write_ledger(p, h5, err);
}

static enum status write_file(struct prep *p, struct h5 *h5, const char *path, const char *base,
                              struct error *err)
{
    struct ranks r = {0};
    TRY(write_head(p, h5, base, err));
    enum status st = write_dictionaries(p, h5, &r, err);
    if (st == ST_OK) st = filled_write(p->filled, h5, err);
    if (st == ST_OK) st = write_aux(p, h5, err);
    if (st == ST_OK && p->aux.for_training && p->opt->lane_rows)
        p->feed = fit_feed_open(h5, path, p->schema, p->opt->lane_rows);
    if (st == ST_OK) st = prepare_final(p, h5, &r, err);
    ranks_close(&r, p->schema);
    dictionaries_close(p);
    /* The last thing written: a file without it was cut short. */
    if (st == ST_OK) st = h5_set_u64(h5, "", "complete", 1, err);
    return st;
}

/* Written under another name first: readers see all of it or nothing. */
enum status prepare_write(struct prep *p, const char *path, const char *base,
                          struct error *err)
{
    struct atomic_file file;
    struct h5 *h5;
    atomic_file_sweep(p->schema->settings->data.cache);
    TRY(atomic_file_open(path, 0666, &file, err));
    enum status st = h5_create_over(file.temp, &h5, err);
    if (st != ST_OK) return atomic_file_close(&file, st, ATOMIC_SYNC_NONE, err);
    p->file = file.fd;
    st = write_file(p, h5, file.temp, base, err);
    struct error closing;
    enum status close_st = h5_close(h5, &closing);
    if (st == ST_OK && close_st != ST_OK) {
        st = close_st;
        if (err) *err = closing;
    }
    if (st == ST_OK) {
        file_write_out(p->file);
        fit_feed_finish(p->feed); /* while the disk catches up */
    }
    fit_feed_close(p->feed);
    st = atomic_file_close(&file, st, ATOMIC_SYNC_ALL, err);
    if (p->opt->progress) p->opt->progress(p->opt->arg, p->rows, p->rows, p->rows, "writing");
    return st;
}
