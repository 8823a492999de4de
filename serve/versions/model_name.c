#include "serve/versions/model_name.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "common/base/os/address.h"
#include "common/config/tree/flow.h"
#include "serve/infer/bundle_layout.h"
#include "serve/versions/version_folder.h"

bool model_name_is_valid(const char *name)
{
    static const char allowed[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789._-";
    const size_t n = strlen(name);
    return n && n < MODEL_NAME_SIZE && strcmp(name, ".") != 0 && strcmp(name, "..") != 0 && n == strspn(name, allowed);
}

struct shell_word model_name_argument(const char *name, const char *place)
{
    char word[MODEL_NAME_SIZE + PATH_MAX];
    const bool has_equals = strcspn(place, "=") < strcspn(place, "/");
    snprintf(word, sizeof word, "%s=%s%s", name, has_equals ? "./" : "", place);
    return shell_word(word);
}

static void read_run_dir(const struct node *header, char out[PATH_MAX])
{
    struct arena arena = {0};
    struct node *settings;
    const struct node *text = node_get(header, "settings");
    const bool is_parsed =
        text && text->kind == NODE_SCALAR &&
        flow_parse(&arena, text->text, strlen(text->text), "", &settings, &(struct error){0}) == ST_OK;
    const struct node *run_dir = is_parsed ? node_get(settings, "run_dir") : NULL;
    if (run_dir && run_dir->kind == NODE_SCALAR) snprintf(out, PATH_MAX, "%s", run_dir->text);
    arena_close(&arena);
}

static struct named_version name_in_header(const struct node *header, uint64_t number)
{
    struct named_version v = {0};
    const struct node *name = node_get(header, "name");
    if (!name || name->kind != NODE_SCALAR) return v;
    v.number = number;
    snprintf(v.name, sizeof v.name, "%s", name->text);
    const struct node *manifest = node_get(header, "manifest");
    if (manifest && manifest->kind == NODE_SCALAR) snprintf(v.manifest, sizeof v.manifest, "%s", manifest->text);
    read_run_dir(header, v.run_dir);
    return v;
}

static struct named_version read_from_folder(const char *dir, uint64_t number)
{
    char path[PATH_MAX];
    struct bundle *b;
    snprintf(path, sizeof path, "%s/%" PRIu64 "/" BUNDLE_FILE, dir, number);
    if (bundle_open(path, BUNDLE_CHECK_SMALL | BUNDLE_MAPPED, &b, NULL) != ST_OK) return (struct named_version){0};
    const struct named_version v = name_in_header(b->header, number);
    bundle_close(b);
    return v;
}

struct named_version model_name_in_folder(const char *dir, const struct named_version *known)
{
    struct named_version v = {0};
    struct version_numbers all;
    struct error ignored;
    if (version_folder_list(dir, &all, &ignored) != ST_OK) return v;
    for (size_t i = 0; i < all.n && !v.number; i++)
        v = all.v[i] == known->number ? *known : read_from_folder(dir, all.v[i]);
    mem_free(all.v);
    return v;
}

/* Downloads and parses a version's header, or gives NULL if it cannot be read. */
static const struct node *download_header(const struct bucket_version *v, struct arena *arena)
{
    struct bundle_prefix p;
    struct node *header;
    struct error ignored;
    if (v->info.bytes < sizeof p || remote_read(v->file, &v->info, 0, &p, sizeof p, &ignored) != ST_OK ||
        p.header_bytes > BUNDLE_MAX_HEADER || p.header_bytes > v->info.bytes - sizeof p)
        return NULL;
    char *text = arena_take(arena, p.header_bytes + 1, 1);
    const bool is_read = text && remote_read(v->file, &v->info, sizeof p, text, p.header_bytes, &ignored) == ST_OK &&
                         flow_parse(arena, text, p.header_bytes, v->file, &header, &ignored) == ST_OK;
    return is_read ? header : NULL;
}

struct named_version model_name_in_store(const struct bucket_index *index)
{
    struct named_version found = {0};
    size_t i = 0;
    while (i < index->n_versions && index->versions[i].is_onnx) i++;
    if (i == index->n_versions) return found;
    struct arena arena = {0};
    const struct node *header = download_header(&index->versions[i], &arena);
    if (header) found = name_in_header(header, index->versions[i].number);
    arena_close(&arena);
    return found;
}

struct named_version model_name_at(const char *place)
{
    struct named_version found = {0};
    struct bucket_index index;
    if (!address_is(place)) return model_name_in_folder(place, &found);
    if (bucket_index_read(place, &index, &(struct error){0}) == ST_OK) found = model_name_in_store(&index);
    bucket_index_close(&index);
    return found;
}
