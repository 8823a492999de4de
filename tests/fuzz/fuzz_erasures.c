/* Any list of erased ids is refused, or can be searched and extended without losing an id. The target appends the
 * checksum, which would otherwise stop nearly every input. */
#include <math.h>
#include <string.h>

#include "common/base/hash.h"
#include "serve/versions/erasures.h"
#include "tests/fuzz/fuzz.h"

static void check_extended(const struct erasures *parsed)
{
    const uint64_t id = 42;
    struct erasures e = {.ids = parsed->ids, .unswept = parsed->unswept};
    struct erased_ids lacking;
    struct error err;
    const struct added_erasures added = {{&id, .n = 1}, .learnt_until = NAN};
    FUZZ_CHECK(erasures_add(&e, &added, NULL, &err) == ST_OK);
    FUZZ_CHECK(erased_has(e.ids.fingerprints, e.ids.n, id));
    for (size_t i = 0; i < parsed->ids.n; i++)
        FUZZ_CHECK(erased_has(e.ids.fingerprints, e.ids.n, parsed->ids.fingerprints[i]));
    FUZZ_CHECK(erasures_lacking(&parsed->ids, &e.ids, false, &e.arena, &lacking, &err) == ST_OK && !lacking.n);
    erasures_close(&e);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const size_t n = size / sizeof(uint64_t), bytes = n * sizeof(uint64_t);
    uint64_t *words = mem_array(n + 1, sizeof *words);
    struct erasures parsed = {0};
    if (!words) return 0;
    if (n) memcpy(words, data, bytes);
    words[n] = hash_bytes(words, bytes, 0);
    if (erasures_parse(words, bytes + sizeof *words, &parsed)) check_extended(&parsed);
    mem_free(words);
    return 0;
}
