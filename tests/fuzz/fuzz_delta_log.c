/* Commits of a Delta Lake log: any text is applied or refused, and applying it twice leaves
 * the same files as applying it once. */
#include <stdlib.h>

#include "data/raw/format/delta_log.h"
#include "tests/fuzz/fuzz.h"

static enum status apply(struct delta_log *log, const uint8_t *data, size_t n)
{
    struct error err;
    char *text = fuzz_text(data, n);
    enum status st = delta_log_apply(log, text, n, &err);
    free(text);
    return st;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n)
{
    struct delta_log once = {0}, twice = {0};
    enum status st = apply(&once, data, n);
    for (int i = 0; i < 2; i++) FUZZ_CHECK(apply(&twice, data, n) == st);
    FUZZ_CHECK(once.paths.n == twice.paths.n);
    for (size_t i = 0; i < once.paths.n; i++) FUZZ_CHECK(once.live[i] == twice.live[i]);
    delta_log_close(&once);
    delta_log_close(&twice);
    return 0;
}
