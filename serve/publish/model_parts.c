/* Writes the catalogue and the dense parameters as files that several versions share (parts). A pass changes the
 * counts of only the items that occur in it. So the catalogue's first part is a full copy, and a second part has
 * just the rows that have changed since (serve/infer/recommend/catalogue_rows.h). */
#include "serve/publish/model_parts.h"

#include <string.h>

#include "common/base/text/raw_text.h"
#include "serve/infer/recommend/catalogue_rows.h"

enum { CHANGED_SHARE = 4 }; /* the catalogue is rewritten whole once one row in so many has changed */

static struct text cell_of(const struct catalogue_contents *c, size_t row, size_t cell)
{
    const uint64_t *offset = c->offsets + row * c->n_columns + cell;
    return (struct text){c->bytes.text + offset[0], offset[1] - offset[0]};
}

static bool has_row(const struct loaded_catalogue *old, const struct catalogue_contents *c, size_t row)
{
    if (row >= old->cells.n_rows || old->counts[row] != c->counts[row] || old->lately[row] != c->lately[row])
        return false;
    for (size_t k = 0; k < c->n_columns; k++) {
        const struct text cell = side_table_cell(&old->cells, row, k);
        if (!cell.s || !raw_text_equal(cell, cell_of(c, row, k))) return false;
    }
    return true;
}

static void add_row(struct catalogue_contents *to, const struct catalogue_contents *c, size_t row)
{
    for (size_t k = 0; k < c->n_columns; k++) {
        const struct text cell = cell_of(c, row, k);
        if (cell.n) buffer_add(&to->bytes, cell.s, cell.n);
        to->offsets[to->n * c->n_columns + k + 1] = to->bytes.n;
    }
    to->counts[to->n] = c->counts[row];
    to->lately[to->n] = c->lately[row];
    to->places[to->n++] = (uint32_t)row;
}

/* Finds the catalogue's rows that differ from its last full copy, `first`. False if it must be written whole. */
static bool find_changes(const struct bundle *first, const struct catalogue_contents *c, struct catalogue_contents *out)
{
    const size_t most = c->n / CHANGED_SHARE;
    struct loaded_catalogue old = {0};
    struct error why;
    if (catalogue_rows_open(first, c->n_columns, &old, &why) != ST_OK || !old.lately || old.cells.n_rows > c->n ||
        old.n_erased != c->n_erased ||
        (c->n_erased && memcmp(old.erased, c->erased, c->n_erased * sizeof *c->erased) != 0))
        return false;
    ARENA_ARRAY(&out->arena, out->places, most);
    ARENA_ARRAY(&out->arena, out->counts, most);
    ARENA_ARRAY(&out->arena, out->lately, most);
    ARENA_ARRAY(&out->arena, out->offsets, most * c->n_columns + 1);
    if (arena_status(&out->arena, "the catalogue", &why) != ST_OK) return false;
    for (size_t row = 0; row < c->n; row++) {
        if (has_row(&old, c, row)) continue;
        if (out->n == most) return false;
        add_row(out, c, row);
    }
    return !out->bytes.failed;
}

static enum status write_catalogue(struct side_parts *p, struct error *err)
{
    struct part_stack *stack = &p->stacks[STACK_OF_CATALOGUE];
    const struct catalogue_contents *whole = &p->model->catalogue;
    struct catalogue_contents changes = {.n_columns = whole->n_columns};
    struct bundle *first = NULL;
    struct error why;
    const bool keeps_first =
        stack->n && part_stack_open(stack, 0, p->folder, &first, &why) == ST_OK && find_changes(first, whole, &changes);
    const struct contents part = {.head = "\"part\": \"catalogue\"", .catalogue = keeps_first ? &changes : whole};
    stack->n = keeps_first;
    enum status st = part.catalogue->n ? part_stack_put(stack, stack->n, part, p->folder, err) : ST_OK;
    bundle_close(first);
    buffer_close(&changes.bytes);
    arena_close(&changes.arena);
    return st;
}

static uint64_t catalogue_bytes(const struct catalogue_contents *c)
{
    return c->bytes.n + c->n * (sizeof *c->counts + sizeof *c->lately + c->n_columns * sizeof *c->offsets);
}

static uint64_t tensor_bytes(const struct dense_arrays *dense)
{
    uint64_t floats = 0;
    for (size_t i = 0; i < dense->n_tensors; i++) floats += dense->tensors[i].rows * dense->tensors[i].cols;
    return floats * sizeof(float);
}

/* Whether the catalogue or the dense parameters, as `stack` says, must now be written as a file that versions share
 * (a part). Sharing pays only if they are large, and if versions may differ just by new files of a side table.
 * Otherwise they go into each version's own file, and this function forgets their earlier parts. */
static bool is_due(struct side_parts *p, size_t stack, uint64_t bytes, bool is_same)
{
    const bool is_shared = p->takes_uploads && bytes >= PART_STACK_LEAST_BYTES;
    if (!is_shared) p->stacks[stack].n = 0;
    return is_shared && (!is_same || !p->stacks[stack].n);
}

enum status model_parts_update(struct side_parts *p, const struct dense_arrays *dense, bool is_same, struct error *err)
{
    const struct contents tensors = {.head = "\"part\": \"dense parameters\"",
                                     .dense = {.tensors = dense->tensors, .n_tensors = dense->n_tensors}};
    if (is_due(p, STACK_OF_CATALOGUE, catalogue_bytes(&p->model->catalogue), is_same)) TRY(write_catalogue(p, err));
    if (!is_due(p, STACK_OF_DENSE, tensor_bytes(dense), is_same)) return ST_OK;
    return part_stack_put(&p->stacks[STACK_OF_DENSE], 0, tensors, p->folder, err);
}

void model_parts_leave_out(const struct side_parts *p, struct contents *own)
{
    static const struct catalogue_contents none;
    if (p->stacks[STACK_OF_CATALOGUE].n) own->catalogue = &none;
    if (p->stacks[STACK_OF_DENSE].n) own->dense.n_tensors = 0;
}
