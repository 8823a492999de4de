#include "cli/ckpt/table_origin.h"

#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "cli/job/stored/run_home.h"
#include "cli/job/vectors/table_folder.h"
#include "common/base/os/file.h"
#include "common/store/earlier_run.h"
#include "common/store/run_dir.h"
#include "data/raw/listing/present_paths.h"

static void set_path(json_t *doc, const char *key, const char *path)
{
    char real[PATH_MAX];
    if (realpath(path, real)) json_object_set_new(doc, key, json_string(real));
}

enum status table_origin_note(const char *run_dir, struct table_file vectors, const struct ckpt *base,
                              struct error *err)
{
    char path[PATH_MAX];
    if (base) TRY(run_home_pass_on(ckpt_path(base), run_dir, err));
    json_t *doc = json_load_file(run_dir_path(path, run_dir, RUN_ENVIRONMENT), 0, NULL);
    if (!doc) doc = json_object();
    set_path(doc, "imported_file", vectors.path);
    if (vectors.table) json_object_set_new(doc, "imported_table", json_string(vectors.table));
    if (base) set_path(doc, "imported_into", ckpt_path(base));
    const bool is_written = json_dump_file(doc, path, 0) == 0;
    json_decref(doc);
    return is_written ? ST_OK : file_error(ST_IO, err, "cannot write it", path);
}

static void get_path(const json_t *doc, const char *key, char out[PATH_MAX])
{
    const char *path = json_string_value(json_object_get(doc, key));
    snprintf(out, PATH_MAX, "%s", path ? path : "");
}

enum status table_origin_find(const struct ckpt *c, const struct settings *s, struct table_origin *out,
                              struct error *err)
{
    char path[PATH_MAX];
    char run[PATH_MAX];
    snprintf(path, sizeof path, "%s/../..", ckpt_path(c));
    if (!realpath(path, run)) return file_error(ST_NOINPUT, err, "cannot be opened", path);
    json_t *doc = json_load_file(run_dir_path(path, run, RUN_ENVIRONMENT), 0, NULL);
    get_path(doc, "imported_file", out->vectors);
    get_path(doc, "imported_table", out->table);
    get_path(doc, "imported_into", out->earlier);
    json_decref(doc);
    out->is_import = *out->vectors;
    if (*out->earlier || !s) return ST_OK;
    const char *from = s->pretrain.settings ? s->pretrain.settings->run_dir : s->hot_start.from;
    if (!from) return ST_OK;
    TRY(run_home_of_checkpoint(ckpt_path(c), path, err));
    if (present_paths_is_relative(from))
        snprintf(out->earlier, sizeof out->earlier, "%s/%s", path, from);
    else
        snprintf(out->earlier, sizeof out->earlier, "%s", from);
    if (earlier_run_find(run, out->earlier, false, path)) snprintf(out->earlier, sizeof out->earlier, "%s", path);
    if (table_folder_is(out->earlier) && realpath(out->earlier, out->vectors)) *out->earlier = '\0';
    return ST_OK;
}
