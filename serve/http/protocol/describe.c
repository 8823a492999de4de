#include "serve/http/protocol/describe.h"

#include <inttypes.h>
#include <stdio.h>

#include "serve/http/protocol/params_json.h"

static void number_as_text(struct jsonout *out, uint64_t v)
{
    char text[24];
    int n = snprintf(text, sizeof text, "%" PRIu64, v);
    jsonout_string(out, (struct text){text, (size_t)n});
}

static void version_of(struct jsonout *out, const char *key, uint64_t v)
{
    jsonout_key(out, key);
    number_as_text(out, v);
}

/* ---- KServe ---- */

static void put_tensor(struct jsonout *out, const char *name, const char *type, size_t rank)
{
    jsonout_begin(out, '{');
    jsonout_text_of(out, "name", name);
    jsonout_text_of(out, "datatype", type);
    jsonout_key(out, "shape");
    jsonout_begin(out, '[');
    for (size_t i = 0; i < rank; i++) jsonout_word(out, "-1");
    jsonout_finish(out, ']');
    jsonout_finish(out, '}');
}

static void put_inputs(struct jsonout *out, const char *key, const struct mtps_input *inputs, size_t n)
{
    jsonout_key(out, key);
    jsonout_begin(out, '[');
    for (const struct mtps_input *in = inputs; in < inputs + n; in++)
        put_tensor(out, in->name, in->is_number ? "FP64" : "BYTES", in->is_list ? 2 : 1);
    jsonout_finish(out, ']');
}

static void put_outputs(const struct served *v, struct jsonout *out)
{
    jsonout_key(out, "outputs");
    jsonout_begin(out, '[');
    for (size_t k = 0; k < names_n_outputs(&v->names); k++) put_tensor(out, names_output(&v->names, k), "FP32", 1);
    jsonout_finish(out, ']');
}

/* The protocol's "inputs" are those that a request should have. These are the further ones. */
static void put_further_inputs(const struct served *v, struct jsonout *out)
{
    const struct names *names = &v->names, *events = names->events;
    if (names->n_wide > names->n_inputs)
        put_inputs(out, "optional_inputs", names->forms + names->n_inputs, names->n_wide - names->n_inputs);
    if (events) put_inputs(out, "event_inputs", events->forms, events->n_inputs);
}

static void release_all(struct served **v, size_t n)
{
    for (size_t i = 0; i < n; i++) served_release(v[i]);
}

void describe_model(struct models_item *item, const struct served *v, struct jsonout *out)
{
    struct served *all[MODELS_MAX_VERSIONS];
    size_t n = models_hold_all(item, all);
    jsonout_begin(out, '{');
    jsonout_text_of(out, "name", item->name);
    jsonout_key(out, "versions");
    jsonout_begin(out, '[');
    for (size_t i = 0; i < n; i++) number_as_text(out, all[i]->version);
    jsonout_finish(out, ']');
    jsonout_text_of(out, "platform", "mtps_bundle");
    put_inputs(out, "inputs", v->names.forms, v->names.n_inputs);
    put_outputs(v, out);
    put_further_inputs(v, out);
    jsonout_key(out, "parameters");
    jsonout_begin(out, '{');
    version_of(out, "version", v->version);
    jsonout_text_of(out, "id", v->info.id);
    jsonout_text_of(out, "rows", v->info.rows);
    jsonout_whole_of(out, "step", v->info.step);
    params_json_write_members(v->model, out);
    jsonout_finish(out, '}');
    jsonout_finish(out, '}');
    release_all(all, n);
}

/* v NULL: it has no version. */
static void put_entry(const struct models_item *item, const struct served *v, struct jsonout *out)
{
    jsonout_begin(out, '{');
    jsonout_text_of(out, "name", item->name);
    if (v)
        version_of(out, "version", v->version);
    else
        jsonout_text_of(out, "version", "");
    jsonout_text_of(out, "state", v ? "READY" : "UNAVAILABLE");
    jsonout_text_of(out, "reason", v ? "" : "no usable version");
    jsonout_finish(out, '}');
}

void describe_index(struct models *m, bool ready, struct jsonout *out)
{
    struct served *all[MODELS_MAX_VERSIONS];
    jsonout_begin(out, '[');
    for (size_t i = 0; i < m->n_items; i++) {
        size_t n = models_hold_all(&m->items[i], all);
        if (!n && !ready && m->items[i].name) put_entry(&m->items[i], NULL, out);
        for (size_t k = 0; k < n; k++) put_entry(&m->items[i], all[k], out);
        release_all(all, n);
    }
    jsonout_finish(out, ']');
}

/* ---- TensorFlow Serving ---- */

void describe_status(struct models_item *item, uint64_t version, bool ready, struct jsonout *out)
{
    struct served *all[MODELS_MAX_VERSIONS];
    size_t n = models_hold_all(item, all);
    jsonout_begin(out, '{');
    jsonout_key(out, "model_version_status");
    jsonout_begin(out, '[');
    for (size_t i = 0; i < n; i++) {
        if (version && all[i]->version != version) continue;
        jsonout_begin(out, '{');
        version_of(out, "version", all[i]->version);
        jsonout_text_of(out, "state", "AVAILABLE");
        jsonout_key(out, "status");
        jsonout_begin(out, '{');
        jsonout_text_of(out, "error_code", "OK");
        jsonout_text_of(out, "error_message", "");
        jsonout_finish(out, '}');
        jsonout_finish(out, '}');
    }
    jsonout_finish(out, ']');
    jsonout_text_of(out, "name", item->name);
    jsonout_key(out, "ready");
    jsonout_word(out, ready ? "true" : "false");
    jsonout_finish(out, '}');
    release_all(all, n);
}

static void put_info(struct jsonout *out, const char *name, const char *type, size_t rank)
{
    jsonout_key(out, name);
    jsonout_begin(out, '{');
    jsonout_text_of(out, "name", name);
    jsonout_text_of(out, "dtype", type);
    jsonout_key(out, "tensor_shape");
    jsonout_begin(out, '{');
    jsonout_key(out, "dim");
    jsonout_begin(out, '[');
    for (size_t i = 0; i < rank; i++) {
        jsonout_begin(out, '{');
        jsonout_text_of(out, "size", "-1");
        jsonout_finish(out, '}');
    }
    jsonout_finish(out, ']');
    jsonout_key(out, "unknown_rank");
    jsonout_word(out, "false");
    jsonout_finish(out, '}');
    jsonout_finish(out, '}');
}

static void put_signature(const struct served *v, struct jsonout *out)
{
    jsonout_key(out, "inputs");
    jsonout_begin(out, '{');
    for (size_t i = 0; i < v->names.n_inputs; i++) {
        const struct mtps_input *in = mtps_input(v->model, i);
        put_info(out, in->name, in->is_number ? "DT_DOUBLE" : "DT_STRING", in->is_list ? 2 : 1);
    }
    jsonout_finish(out, '}');
    jsonout_key(out, "outputs");
    jsonout_begin(out, '{');
    for (size_t k = 0; k < names_n_outputs(&v->names); k++) put_info(out, names_output(&v->names, k), "DT_FLOAT", 1);
    jsonout_finish(out, '}');
    jsonout_text_of(out, "method_name", "tensorflow/serving/predict");
}

void describe_metadata(const struct models_item *item, const struct served *v, struct jsonout *out)
{
    static const char *const around[] = {"metadata", "signature_def", "signature_def", "serving_default"};
    enum { LEVELS = sizeof around / sizeof *around };
    jsonout_begin(out, '{');
    jsonout_key(out, "model_spec");
    jsonout_begin(out, '{');
    jsonout_text_of(out, "name", item->name);
    jsonout_text_of(out, "signature_name", "");
    version_of(out, "version", v->version);
    jsonout_finish(out, '}');
    for (size_t i = 0; i < LEVELS; i++) {
        jsonout_key(out, around[i]);
        jsonout_begin(out, '{');
    }
    put_signature(v, out);
    for (size_t i = 0; i < LEVELS; i++) jsonout_finish(out, '}');
    jsonout_finish(out, '}');
}
