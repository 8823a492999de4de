#include "worker/hot/hot_erased.h"

#include "common/base/os/file.h"
#include "common/store/ckpt/ckpt_merge.h"
#include "common/store/run_dir.h"
#include "data/prepared/fit/carried.h"
#include "worker/ckpt/erased_keys.h"

struct filter {
    const struct hot_plan *plan;
    struct erased_keys *keys; /* [plan->n_tables] zeroed for a table that is not loaded */
    struct arena arena;
};

static bool is_erased(const void *filter, size_t table, uint64_t key)
{
    const struct filter *f = filter;
    for (size_t i = 0; i < f->plan->n_tables; i++)
        if (f->plan->targets[i].place == table && erased_keys_have(&f->keys[i], key)) return true;
    return false;
}

static enum status count_erased(struct ckpt *c, size_t table, const struct erased_keys *keys, uint64_t *n,
                                struct error *err)
{
    struct ckpt_walk *walk = NULL;
    struct ckpt_rows rows;
    enum status st = ST_OK;
    TRY(ckpt_walk_open(c, table, (struct range){0, N_BUCKETS}, true, &walk, err));
    while ((st = ckpt_walk_next(walk, &rows, err)) == ST_OK && rows.n)
        for (size_t i = 0; i < rows.n; i++) *n += erased_keys_have(keys, rows.keys[i]);
    ckpt_walk_close(walk);
    return st;
}

static enum status find_erased(struct filter *f, const struct session *s, bool *has_any, struct error *err)
{
    const struct hot_plan *p = f->plan;
    ARENA_ARRAY(&f->arena, f->keys, p->n_tables + 1);
    TRY(arena_status(&f->arena, "erased ids", err));
    for (size_t i = 0; i < p->n_tables; i++) {
        uint64_t n = 0;
        if (p->targets[i].action != HOT_LOADED) continue;
        TRY(erased_keys_make(s->spec.carried->erased, s->schema, s->tables->name[i], &f->arena, &f->keys[i], err));
        TRY(count_erased(p->ckpt, p->targets[i].place, &f->keys[i], &n, err));
        erased_keys_log(s->tables->name[i], n);
        *has_any |= n > 0;
    }
    return ST_OK;
}

static enum status write_copy(const struct filter *f, const char *run_dir, char **path, struct error *err)
{
    char fetched[PATH_MAX];
    char folder[PATH_MAX];
    struct ckpt *source = f->plan->ckpt;
    struct ckpt_rewrite changes = {.config = ckpt_meta(source)->config, .drops = is_erased, .arg = f};
    changes.state = ckpt_state(source, &changes.n_state);
    hot_start_fetched_folder(run_dir, fetched);
    TRY(file_remove_tree(run_dir_path(folder, fetched, "without-erased"), err));
    TRY(file_mkdirs(folder, err));
    return ckpt_merge_with(source, &changes, folder, path, err);
}

enum status hot_erased_leave_out(const struct hot_start *h, const struct session *s, char **path, struct error *err)
{
    struct filter f = {.plan = h->plan};
    bool has_any = false;
    *path = NULL;
    if (!s->spec.carried || !s->spec.carried->erased.n || !hot_is_imported(h->ckpt)) return ST_OK;
    enum status st = find_erased(&f, s, &has_any, err);
    if (st == ST_OK && has_any) st = write_copy(&f, s->spec.settings->run_dir, path, err);
    arena_close(&f.arena);
    return st;
}
