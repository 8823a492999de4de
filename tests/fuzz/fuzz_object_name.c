/* Names of objects in a folder of versions. A job removes objects by what their names say, so a name
 * belongs to a generation or a version only if it is spelt exactly as mtps writes it. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "serve/versions/bucket_index.h"
#include "tests/fuzz/fuzz.h"

/* What follows the folder with which the name must begin. */
static const char *skip_folder(const char *name, const char *folder)
{
    size_t n = strlen(folder);
    FUZZ_CHECK(!strncmp(name, folder, n) && name[n] == '/');
    return name + n + 1;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n)
{
    char folder[BUCKET_GENERATION_NAME], *text = fuzz_text(data, n);
    const struct bucket_name name = bucket_name_parse(text);
    const char *rest = text;
    if (name.generation) {
        bucket_generation_name(name.generation, folder);
        rest = skip_folder(rest, folder);
        FUZZ_CHECK(bucket_generation_after(name.generation) > name.generation);
    }
    if (name.part) FUZZ_CHECK(name.part == skip_folder(rest, "parts") && !name.version);
    if (name.version) {
        snprintf(folder, sizeof folder, "%" PRIu64, name.version);
        rest = skip_folder(rest, folder);
    }
    bool is_model = !strcmp(rest, "model.mtps") || !strcmp(rest, "model.onnx");
    FUZZ_CHECK(name.is_model == (name.version && is_model));
    free(text);
    return 0;
}
