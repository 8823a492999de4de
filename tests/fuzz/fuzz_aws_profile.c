/* The file ~/.aws/config. A region lies within it, and is safe in a connection string. */
#include <stdlib.h>
#include <string.h>

#include "common/remote/aws_profile.h"
#include "tests/fuzz/fuzz.h"

static void find_region(const char *config, const char *profile)
{
    const struct text region = aws_profile_find_region(config, profile);
    FUZZ_CHECK(region.s >= config && region.s + region.n <= config + strlen(config));
    FUZZ_CHECK(strcspn(region.s, "'\",:= \n") >= region.n);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n)
{
    char *config = fuzz_text(data, n);
    find_region(config, "default");
    find_region(config, "work");
    free(config);
    return 0;
}
