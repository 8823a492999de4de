/* An open checkpoint: manifest, tensors and state. */
#include "common/base/containers/name_index.h"
#include "common/base/containers/array.h"
#include "common/base/cpu_account.h"
#include "common/base/hash.h"
#include "common/base/os/memory_use.h"
#include "common/base/os/presence.h"
#include "common/base/os/privacy.h"
#include "common/base/parallel.h"
#include "common/store/ckpt/ckpt_arrays.h"
#include "common/store/ckpt/ckpt_copies.h"
#include "common/store/ckpt/ckpt_hold.h"
#include "common/store/ckpt/ckpt_internal.h"
#include "common/store/ckpt/ckpt_peek.h"
#include "common/store/ckpt/ckpt_team.h"
#include "common/store/ckpt/state_names.h"
#include "common/store/run_dir.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* Which sparse files are hashed when a folder is opened. Small ones take a few milliseconds.
 * With STATE_ONLY, no file but the state needs to exist. With ROWS_ONLY, no file at all is hashed. */
enum hashes { STATE_ONLY, ROWS_ONLY, HASH_NONE, HASH_SMALL, HASH_ALL };
enum { SMALL_BYTES = 8 << 20 }; /* of all sparse files of the folder */

struct array_list {
    struct named_array *v;
    size_t n, capacity;
};

struct ckpt {
    char *path;
    struct manifest m;
    struct name_index tables;
    struct ckpt *base; /* of an incremental one */
    struct ckpt_files *files; /* sparse ones */
    struct array_list tensors; /* "NAME" */
    struct array_list slots;   /* "SLOT/NAME" */
    struct array_list state;
    bool has_dense, has_state;
};

static void arrays_free(struct array_list *l)
{
    for (size_t i = 0; i < l->n; i++) mem_free(l->v[i].data);
    mem_free(l->v);
    *l = (struct array_list){0};
}

void ckpt_close(struct ckpt *c)
{
    while (c) {
        struct ckpt *base = c->base;
        arrays_free(&c->tensors);
        arrays_free(&c->slots);
        arrays_free(&c->state);
        name_index_close(&c->tables);
        ckpt_files_free(c->files);
        manifest_close(&c->m);
        mem_free(c->path);
        mem_free(c);
        c = base;
    }
}

/* A folder called step-N must hold step N. */
static enum status check_name(const struct ckpt *c, struct error *err)
{
    uint64_t step;
    const char *slash = strrchr(c->path, '/');
    if (!ckpt_parse_name(slash ? slash + 1 : c->path, &step) || step == c->m.meta.step)
        return ST_OK;
    return error_set(err, ST_NOINPUT, "%s: the folder's name does not match its manifest, which "
                                      "is for step %" PRIu64, c->path,
                     c->m.meta.step);
}

static enum status compare_hash(void *arg, UNUSED size_t thread, size_t i, struct error *err)
{
    struct ckpt *c = arg;
    return manifest_is_scores(&c->m.files[i]) ? ST_OK : manifest_check_file(c->path, &c->m.files[i], true, err);
}

static enum status compare_hash_unless_sparse(void *arg, size_t thread, size_t i, struct error *err)
{
    const struct ckpt *c = arg;
    return i < c->m.n_sparse ? ST_OK : compare_hash(arg, thread, i, err);
}

static enum status open_files(struct ckpt *c, enum hashes hashes, struct error *err)
{
    TRY((hashes == ROWS_ONLY ? manifest_read_without_tensors : manifest_read)(c->path, &c->m, err));
    TRY(check_name(c, err));
    for (size_t i = 0; i < c->m.n_tables; i++) TRY(name_index_add(&c->tables, c->m.tables[i].name, i, err));
    c->files = ckpt_files_new(c->m.n_sparse);
    if (!c->files) return mem_error(err, c->path, c->m.n_sparse);
    if (hashes == STATE_ONLY) return compare_hash(c, 0, c->m.n_sparse + 1, err);
    /* All sizes first: they cost nothing. */
    for (size_t i = 0; i < c->m.n_files; i++)
        if (!manifest_is_scores(&c->m.files[i])) TRY(manifest_check_file(c->path, &c->m.files[i], false, err));
    if (hashes == ROWS_ONLY) return ST_OK;
    uint64_t bytes = 0;
    for (size_t i = 0; i < c->m.n_sparse; i++) bytes += c->m.files[i].info.bytes;
    bool all = hashes == HASH_ALL || (hashes == HASH_SMALL && bytes <= SMALL_BYTES);
    /* The files of counters come last, and have the same rule. Their blocks are verified when they are read. */
    size_t n = c->m.n_sparse + 2;
    bytes = 0;
    for (size_t i = n; i < c->m.n_files; i++)
        if (!manifest_is_scores(&c->m.files[i])) bytes += c->m.files[i].info.bytes;
    if (hashes == HASH_ALL || (hashes == HASH_SMALL && bytes <= SMALL_BYTES)) n = c->m.n_files;
    if (hashes == HASH_ALL) ckpt_team_verify(c->path, &c->m, 0);
    return parallel_for(0, n, all ? compare_hash : compare_hash_unless_sparse, c, err);
}

void ckpt_trust(struct ckpt *c)
{
    for (; c; c = c->base)
        for (size_t i = 0; i < c->m.n_files; i++) manifest_trust_file(c->path, &c->m.files[i]);
}

size_t ckpt_path_length(const char *path)
{
    size_t n = strlen(path);
    while (n > 1 && path[n - 1] == '/') n--;
    return n;
}

/* One folder, without its base. */
static enum status open_one(const char *path, enum hashes hashes, struct ckpt **out, struct error *err)
{
    const size_t n = ckpt_path_length(path);
    struct ckpt *c = mem_zeroed(1, sizeof *c);
    if (!c) return mem_error(err, path, sizeof *c);
    c->path = mem_strndup(path, n);
    enum status st = c->path ? open_files(c, hashes, err) : mem_error(err, path, n);
    if (st == ST_OK)
        *out = c;
    else
        ckpt_close(c);
    return st;
}

/* Beside the folder, as it is named or, through a link, as it stands. */
static enum status base_path(const struct ckpt *c, char out[CKPT_PATH], struct error *err)
{
    const char *slash = strrchr(c->path, '/'), *base = c->m.meta.base;
    if (slash) {
        int n = snprintf(out, CKPT_PATH, "%.*s/%s", (int)(slash - c->path), c->path, base);
        if (n > 0 && n < CKPT_PATH && file_is_dir(out)) return ST_OK;
    }
    int n = snprintf(out, CKPT_PATH, "%s/../%s", c->path, base);
    if (n <= 0 || n >= CKPT_PATH) return error_set(err, ST_NOINPUT, "%s: the path is too long", c->path);
    if (presence_may_be_dir(out)) return ST_OK;
    error_set(err, ST_NOINPUT, "%s: this incremental checkpoint needs its base %s, which is not "
                               "in the same folder", c->path, base);
    return error_hint(err, ST_NOINPUT, "copy %s into the same folder; `mtps ckpt merge` then "
                                       "combines both into one checkpoint", base);
}

static bool same_table(const struct ckpt_table *a, const struct ckpt_table *b)
{
    bool same = !strcmp(a->name, b->name) && a->dim == b->dim && a->n_slots == b->n_slots;
    for (size_t i = 0; same && i < a->n_slots; i++)
        same = a->slot_width[i] == b->slot_width[i] && !strcmp(a->slot_name[i], b->slot_name[i]);
    return same;
}

/* What the manifest says of the base holds for this one. */
static enum status check_base(const struct ckpt *c, const struct ckpt *base, struct error *err)
{
    bool same = c->m.n_tables == base->m.n_tables;
    if (strcmp(base->m.sha256, c->m.meta.base_sha256) != 0)
        return error_set(err, ST_NOINPUT, "%s: this is not the base checkpoint that %s was made "
                                          "from", base->path,
                         c->path);
    for (size_t t = 0; same && t < c->m.n_tables; t++) same = same_table(&c->m.tables[t], &base->m.tables[t]);
    return same ? ST_OK
                : error_set(err, ST_NOINPUT,
                            "%s: its tables differ from those of its base checkpoint, %s",
                            c->path, base->path);
}

/* Steps fall from base to base, so this ends. */
static enum status open_bases(struct ckpt *c, enum hashes hashes, struct error *err)
{
    char path[CKPT_PATH];
    for (; c->m.meta.base; c = c->base) {
        TRY(base_path(c, path, err));
        enum status st = open_one(path, hashes, &c->base, err);
        if (st == ST_OK) st = check_base(c, c->base, err);
        if (st != ST_OK) return error_wrap(err, st, "the base of %s", c->path);
    }
    return ST_OK;
}

/* What is made from a checkpoint is as private as its run and the run's folder of checkpoints, or as itself if it lies
 * in no run. */
static void note_run(const char *path)
{
    char above[CKPT_PATH];
    if (!strstr(path, RUN_CHECKPOINTS "/step-")) {
        privacy_note_model(path);
        return;
    }
    snprintf(above, sizeof above, "%s/..", path);
    privacy_note_model(above);
    snprintf(above, sizeof above, "%s/../..", path);
    privacy_note_model(above);
}

static enum status open_with_bases(const char *path, enum hashes hashes, struct ckpt **out, struct error *err)
{
    struct ckpt *c;
    TRY(open_one(path, hashes, &c, err));
    note_run(path);
    enum status st = open_bases(c, hashes, err);
    if (st == ST_OK)
        *out = c;
    else
        ckpt_close(c);
    return st;
}

uint64_t ckpt_identity(const char *path)
{
    char manifest[CKPT_PATH];
    struct stat s;
    if (manifest_path(path, MANIFEST_NAME, manifest, sizeof manifest, NULL) != ST_OK || stat(manifest, &s)) return 0;
    const int64_t facts[] = {(int64_t)s.st_ino, s.st_mtim.tv_sec, s.st_mtim.tv_nsec};
    return hash_bytes(facts, sizeof facts, 0) | 1;
}

static bool was_replaced(const char *path, uint64_t before)
{
    char folder[CKPT_PATH];
    snprintf(folder, sizeof folder, "%.*s", (int)ckpt_path_length(path), path);
    char *slash = strrchr(folder, '/');
    if (slash) *slash = '\0';
    ckpt_await_exchange(slash ? folder : ".", slash ? slash + 1 : folder);
    return ckpt_identity(path) != before;
}

/* A checkpoint that `mtps forget` replaces meanwhile looks damaged, so it is opened again. */
static enum status open_chain(const char *path, enum hashes hashes, struct ckpt **out, struct error *err)
{
    for (int attempt = 1;; attempt++) {
        const uint64_t before = ckpt_identity(path);
        const enum status st = open_with_bases(path, hashes, out, err);
        if (st == ST_OK || attempt == CKPT_OPEN_ATTEMPTS || !was_replaced(path, before))
            return ckpt_hold_explain(path, st, err);
    }
}

enum status ckpt_open(const char *path, bool hashes, struct ckpt **out, struct error *err)
{
    return open_chain(path, hashes ? HASH_ALL : HASH_NONE, out, err);
}

enum status ckpt_open_to_load(const char *path, struct ckpt **out, struct error *err)
{
    return open_chain(path, HASH_SMALL, out, err);
}

enum status ckpt_open_rows(const char *path, struct ckpt **out, struct error *err)
{
    return open_chain(path, ROWS_ONLY, out, err);
}

enum status ckpt_open_state(const char *folder, struct ckpt **out, struct error *err)
{
    struct ckpt *c;
    TRY(open_one(folder, STATE_ONLY, &c, err));
    const enum status st = ckpt_read_state(c, err);
    if (st == ST_OK)
        *out = c;
    else
        ckpt_close(c);
    return st;
}

struct ckpt *ckpt_below(struct ckpt *c)
{
    return c->base;
}

const struct ckpt *ckpt_base(const struct ckpt *c)
{
    return c->base;
}

const char *ckpt_sha256(const struct ckpt *c)
{
    return c->m.sha256;
}

struct manifest *ckpt_manifest(struct ckpt *c)
{
    return &c->m;
}

struct ckpt_files *ckpt_files(struct ckpt *c)
{
    return c->files;
}

const char *ckpt_path(const struct ckpt *c)
{
    return c->path;
}

const struct ckpt_meta *ckpt_meta(const struct ckpt *c)
{
    return &c->m.meta;
}

size_t ckpt_n_tables(const struct ckpt *c)
{
    return c->m.n_tables;
}

const struct ckpt_table *ckpt_table(const struct ckpt *c, size_t i)
{
    return &c->m.tables[i];
}

size_t ckpt_find_table(const struct ckpt *c, const char *name)
{
    return name_index_find(&c->tables, name);
}

uint64_t ckpt_table_rows(const struct ckpt *c, size_t i)
{
    return c->m.table_rows[i];
}

size_t ckpt_n_files(const struct ckpt *c)
{
    return c->m.n_files;
}

const struct ckpt_file_info *ckpt_file(const struct ckpt *c, size_t i)
{
    return &c->m.files[i].info;
}

size_t ckpt_original_table(const struct ckpt *c, size_t table)
{
    const char *name = c->m.tables[table].name, *end = strrchr(name, '/');
    if (!end || strcmp(end, CKPT_COPIES) != 0) return table;
    size_t n = (size_t)(end - name);
    for (size_t t = 0; t < c->m.n_tables; t++)
        if (!strncmp(c->m.tables[t].name, name, n) && !c->m.tables[t].name[n]) return t;
    return table;
}

struct ckpt_counts ckpt_count_rows(const struct ckpt *c)
{
    struct ckpt_counts n = {0, 0};
    for (size_t t = 0; t < c->m.n_tables; t++)
        if (!ckpt_holds_copies(c, t))
            *(c->m.tables[t].dim ? &n.rows : &n.waiting) += c->m.table_rows[t];
    return n;
}

size_t ckpt_n_tensors(const struct ckpt *c)
{
    return c->m.n_tensors;
}

struct named_array ckpt_tensor_shape(const struct ckpt *c, size_t i)
{
    const struct manifest_tensor *t = &c->m.tensors[i];
    return (struct named_array){
        .name = t->name, .type = DTYPE_F32, .rows = t->rows, .cols = t->cols};
}

size_t ckpt_n_slots(const struct ckpt *c)
{
    return c->m.n_slots;
}

const char *ckpt_slot(const struct ckpt *c, size_t i)
{
    return c->m.slots[i];
}

/* ---- arrays of a file ---- */

enum array_group { TENSORS, SLOTS, STATE };
static const char *const GROUP_NAMES[] = {"tensor", "slot", "state"};

struct array_reader {
    struct ckpt *c;
    struct h5 *file;
    ckpt_array_take *take;
    void *arg;
    enum array_group group; /* that is being read */
    size_t n_read[STATE + 1];
    struct digest digest; /* of the tensors and slots that were read */
    /* Serves one array after another, until it is taken over. malloc would not reuse an aligned block. */
    void *values;
    size_t capacity;
};

static enum status read_values(struct array_reader *r, struct h5_data *d, struct named_array *a,
                               struct error *err)
{
    a->rows = h5_data_rows(d);
    a->cols = a->stride = h5_data_cols(d);
    const size_t row_bytes = (a->cols ? a->cols : 1) * dtype_bytes(a->type);
    if (!r->values || a->rows > r->capacity / row_bytes) {
        mem_free(r->values);
        r->values = mem_array(a->rows, row_bytes);
        r->capacity = a->rows * row_bytes;
        if (!r->values) return mem_error(err, a->name, r->capacity);
        mem_large(r->values, r->capacity);
    }
    a->data = r->values;
    return h5_data_read(d, 0, a->rows, a->data, err);
}

static enum status add_to_digest(struct array_reader *r, const struct named_array *a, struct error *err)
{
    char name[CKPT_NAME];
    snprintf(name, sizeof name, "%s/%s", GROUP_NAMES[r->group], a->name);
    if (a->type != DTYPE_F32)
        return error_set(err, ST_NOINPUT, "%s/dense.h5: %s: not a tensor of f32", r->c->path, a->name);
    digest_tensor(&r->digest, name, a->rows, a->cols, a->data, 0);
    return ST_OK;
}

static enum status read_array(void *arg, const char *name, enum dtype type, struct h5_data *d,
                              struct error *err)
{
    struct array_reader *r = arg;
    const char *own = name + strlen(GROUP_NAMES[r->group]) + 1;
    const bool names_tensor = r->group != STATE || ckpt_state_names_tensor(own);
    size_t n = names_tensor ? ckpt_tensor_name_length(own) : strlen(own);
    struct named_array a = {.name = arena_strndup(r->c->m.arena, own, n), .type = type};
    if (!a.name) return mem_error(err, name, strlen(name));
    TRY(read_values(r, d, &a, err));
    if (r->group != STATE) TRY(add_to_digest(r, &a, err));
    r->n_read[r->group]++;
    const enum status st = r->take(r->arg, r->group == SLOTS, &a, err);
    r->values = a.data;
    return st;
}

static enum status read_group(struct array_reader *r, enum array_group group, struct error *err)
{
    r->group = group;
    const enum status st = h5_walk(r->file, GROUP_NAMES[group], read_array, r, err);
    mem_free(r->values);
    r->values = NULL;
    return st;
}

static enum status keep_array(void *array_list, UNUSED bool is_slot, struct named_array *a,
                              struct error *err)
{
    struct array_list *l = array_list;
    TRY(ARRAY_NEED(l->v, l->capacity, l->n + 1, a->name, err));
    l->v[l->n++] = *a;
    a->data = NULL;
    return ST_OK;
}

static int by_array_name(const void *a, const void *b)
{
    return strcmp(((const struct named_array *)a)->name, ((const struct named_array *)b)->name);
}

/* Sorts a list that was read with this outcome, or empties it after a failure. */
static void finish_list(struct array_list *l, enum status st)
{
    if (st != ST_OK) arrays_free(l);
    if (l->n) qsort(l->v, l->n, sizeof *l->v, by_array_name);
}

/* Opens a file whose hash has been compared. */
static enum status open_small(struct ckpt *c, const char *name, const char *format,
                              struct h5 **out, struct error *err)
{
    char path[CKPT_PATH];
    TRY(manifest_path(c->path, name, path, sizeof path, err));
    TRY(h5_open_unlisted(path, out, err));
    enum status st = ckpt_check_mark(*out, path, format, err);
    if (st == ST_OK) return ST_OK;
    enum status closed = h5_close(*out, NULL);
    (void)closed; /* was only read */
    return st;
}

/* Compares the values with the manifest. The file's SHA-256 came from an earlier read, so it does not
 * cover them. */
static enum status compare_digest(const struct array_reader *r, struct error *err)
{
    const struct ckpt *c = r->c;
    if (digest_equal(&r->digest, &c->m.files[c->m.n_sparse].info.digest)) return ST_OK;
    error_set(err, ST_NOINPUT, "%s/dense.h5: the digest of its contents does not match the manifest", c->path);
    return error_hint(err, ST_NOINPUT, "the file is damaged; restore it from a copy, or use another checkpoint");
}

static enum status read_dense(struct array_reader *r, struct error *err)
{
    const struct ckpt *c = r->c;
    TRY(read_group(r, TENSORS, err));
    TRY(read_group(r, SLOTS, err));
    /* Optimisers may share out the tensors, so a tensor need not be in every slot. */
    size_t most = c->m.n_tensors * c->m.n_slots;
    if (r->n_read[TENSORS] == c->m.n_tensors && r->n_read[SLOTS] <= most) return compare_digest(r, err);
    return error_set(
        err, ST_NOINPUT,
        "%s/dense.h5: found %zu tensors and %zu optimizer slots, but the manifest lists %zu "
        "tensors and at most %zu slots",
        c->path, r->n_read[TENSORS], r->n_read[SLOTS], c->m.n_tensors, most);
}

static enum status read_dense_file(struct array_reader *r, struct error *err)
{
    TRY(open_small(r->c, "dense.h5", "mtps-dense", &r->file, err));
    h5_trust(r->file);
    enum status st = read_dense(r, err);
    enum status closed = h5_close(r->file, st == ST_OK ? err : NULL);
    return st != ST_OK ? st : closed;
}

enum status ckpt_walk_dense(struct ckpt *c, ckpt_array_take *take, void *arg, struct error *err)
{
    const enum cpu_growth before = cpu_account_mark(CPU_CAPPED);
    const enum status st = read_dense_file(&(struct array_reader){.c = c, .take = take, .arg = arg}, err);
    cpu_account_mark(before);
    return st;
}

static enum status keep_dense(void *ckpt, bool is_slot, struct named_array *a, struct error *err)
{
    struct ckpt *c = ckpt;
    return keep_array(is_slot ? &c->slots : &c->tensors, is_slot, a, err);
}

/* Says that all of a file will be read into memory. */
static void expect_file(const struct ckpt *c, const char *name, const char *what)
{
    for (size_t i = 0; i < ckpt_n_files(c); i++)
        if (!strcmp(ckpt_file(c, i)->name, name)) memory_use_expect(ckpt_file(c, i)->bytes, what, c->path);
}

enum status ckpt_read_dense(struct ckpt *c, const struct named_array **tensors, size_t *n,
                            struct error *err)
{
    if (!c->has_dense) {
        expect_file(c, "dense.h5", "the dense network");
        const enum status st = ckpt_walk_dense(c, keep_dense, c, err);
        finish_list(&c->tensors, st);
        finish_list(&c->slots, st);
        TRY(st);
    }
    c->has_dense = true;
    if (tensors) *tensors = c->tensors.v;
    if (n) *n = c->tensors.n;
    return ST_OK;
}

void ckpt_forget_dense(struct ckpt *c)
{
    arrays_free(&c->tensors);
    arrays_free(&c->slots);
    c->has_dense = false;
}

enum status ckpt_read_state(struct ckpt *c, struct error *err)
{
    if (c->has_state) return ST_OK;
    expect_file(c, "train_state.h5", "the run's state");
    struct array_reader r = {.c = c, .take = keep_array, .arg = &c->state};
    TRY(open_small(c, "train_state.h5", "mtps-state", &r.file, err));
    enum status st = read_group(&r, STATE, err);
    enum status closed = h5_close(r.file, st == ST_OK ? err : NULL);
    if (st == ST_OK) st = closed;
    finish_list(&c->state, st);
    c->has_state = st == ST_OK;
    return st;
}

struct name_reader {
    ckpt_name_take *take;
    void *arg;
};

static enum status read_state_name(void *name_reader, const char *name, UNUSED enum dtype type,
                                   UNUSED struct h5_data *d, struct error *err)
{
    const struct name_reader *r = name_reader;
    return r->take(r->arg, name + strlen(GROUP_NAMES[STATE]) + 1, err);
}

enum status ckpt_walk_state_names(struct ckpt *c, ckpt_name_take *take, void *arg, struct error *err)
{
    struct h5 *file;
    TRY(open_small(c, "train_state.h5", "mtps-state", &file, err));
    const enum status st =
        h5_walk(file, GROUP_NAMES[STATE], read_state_name, &(struct name_reader){take, arg}, err);
    const enum status closed = h5_close(file, st == ST_OK ? err : NULL);
    return st != ST_OK ? st : closed;
}

static int by_name(const void *name, const void *array)
{
    return strcmp(name, ((const struct named_array *)array)->name);
}

/* finish_list() has sorted them. */
static struct named_array *find(const struct array_list *l, const char *name)
{
    return l->n ? bsearch(name, l->v, l->n, sizeof *l->v, by_name) : NULL;
}

const struct named_array *ckpt_find_tensor(struct ckpt *c, const char *name)
{
    return find(&c->tensors, name);
}

const struct named_array *ckpt_find_slot(struct ckpt *c, const char *slot,
                                         const char *name)
{
    char full[CKPT_NAME];
    if ((size_t)snprintf(full, sizeof full, "%s/%s", slot, name) >= sizeof full)
        return NULL;
    return find(&c->slots, full);
}

const struct named_array *ckpt_find_state(struct ckpt *c, const char *name)
{
    return find(&c->state, name);
}

void *ckpt_take_state(struct ckpt *c, const char *name)
{
    struct named_array *a = find(&c->state, name);
    if (!a) return NULL;
    void *values = a->data;
    *a = (struct named_array){.name = a->name, .type = a->type};
    return values;
}

const struct named_array *ckpt_state(const struct ckpt *c, size_t *n)
{
    *n = c->state.n;
    return c->state.v;
}
