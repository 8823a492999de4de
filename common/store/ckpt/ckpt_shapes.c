#include "common/store/ckpt/ckpt_shapes.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

static const char *wire_name(const struct step_shape *s)
{
    return s->bf16 ? "bf16" : "f32";
}

static json_t *shape_json(const struct step_shape *s)
{
    return json_pack("{s:I, s:I, s:I, s:I, s:I, s:I, s:s, s:i}", "first_step", (json_int_t)s->first_step, "batch_size",
                     (json_int_t)s->batch_size, "lanes", (json_int_t)s->lanes, "window_rows",
                     (json_int_t)s->window_rows, "staleness", (json_int_t)s->staleness, "network_staleness",
                     (json_int_t)s->network_staleness, "wire", wire_name(s), "sweeps", (int)s->sweeps);
}

json_t *ckpt_shapes_json(const struct step_shapes *shapes)
{
    json_t *list = json_array();
    for (size_t i = 0; i < shapes->n_earlier; i++) json_array_append_new(list, shape_json(&shapes->earlier[i]));
    json_array_append_new(list, shape_json(&shapes->now));
    if (json_array_size(list) == shapes->n_earlier + 1) return list;
    json_decref(list);
    return NULL;
}

static bool read_count(const json_t *o, const char *key, uint64_t least, uint64_t most, uint64_t *out)
{
    const json_t *v = json_object_get(o, key);
    *out = (uint64_t)json_integer_value(v);
    return json_is_integer(v) && *out >= least && *out <= most;
}

/* Reads the optional member `sweeps`, how many times an epoch goes through the log to shuffle it, from one entry of
 * a manifest's batch settings. False unless it is 0 or a power of two up to MOST. */
static bool read_sweeps(const json_t *o, struct step_shape *s)
{
    enum { MOST = 1024 };
    uint64_t n = 0;
    if (json_object_get(o, "sweeps") && !read_count(o, "sweeps", 0, MOST, &n)) return false;
    s->sweeps = (uint16_t)n;
    return !(n & (n - 1));
}

static bool read_shape(const json_t *o, struct step_shape *s)
{
    const char *wire = json_string_value(json_object_get(o, "wire"));
    s->bf16 = wire && !strcmp(wire, "bf16");
    return wire && !strcmp(wire, wire_name(s)) && read_sweeps(o, s) &&
           read_count(o, "first_step", 0, INT64_MAX, &s->first_step) &&
           read_count(o, "batch_size", 1, INT32_MAX, &s->batch_size) &&
           read_count(o, "lanes", 1, s->batch_size, &s->lanes) && s->batch_size % s->lanes == 0 &&
           read_count(o, "window_rows", 1, INT32_MAX, &s->window_rows) &&
           read_count(o, "staleness", 0, INT32_MAX, &s->staleness) &&
           read_count(o, "network_staleness", 0, INT32_MAX, &s->network_staleness);
}

enum status ckpt_shapes_read(json_t *list, struct arena *arena, struct ckpt_meta *meta, struct error *err)
{
    size_t n = json_array_size(list);
    if (!n) return ST_NOINPUT;
    struct step_shape *v = arena_take(arena, n, sizeof *v);
    struct step_shapes *shapes = arena_take(arena, 1, sizeof *shapes);
    if (!v || !shapes) return mem_error(err, "the shapes of the run", n * sizeof *v);
    for (size_t i = 0; i < n; i++) {
        if (!read_shape(json_array_get(list, i), &v[i])) return ST_NOINPUT;
        bool is_in_order = i ? v[i].first_step > v[i - 1].first_step : v[i].first_step == 0;
        if (!is_in_order || v[i].first_step > meta->step) return ST_NOINPUT;
    }
    *shapes = (struct step_shapes){v, n - 1, v[n - 1]};
    if (shapes->now.lanes != meta->lanes || shapes->now.batch_size != meta->batch_size) return ST_NOINPUT;
    meta->shapes = shapes;
    return ST_OK;
}

struct step_shape_text ckpt_shape_text(const struct step_shape *s)
{
    struct step_shape_text t;
    char dense[40] = "";
    if (s->network_staleness != s->staleness)
        snprintf(dense, sizeof dense, " (network %" PRIu64 ")", s->network_staleness);
    snprintf(t.text, sizeof t.text, "batch_size %" PRIu64 ", lanes %" PRIu64 ", staleness %" PRIu64 "%s, wire %s",
             s->batch_size, s->lanes, s->staleness, dense, wire_name(s));
    return t;
}
