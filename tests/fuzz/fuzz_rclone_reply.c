/* The answers of rclone. They hold the names of objects, which any writer to a bucket
 * chooses. A listing is sorted, and a message lies within the answer. */
#include <string.h>

#include "common/remote/entries.h"
#include "tests/fuzz/fuzz.h"

static void read_listing(struct buffer *json, const char *folder, enum remote_tags tags)
{
    struct remote_listing l = {0};
    struct error err;
    const bool is_read = remote_parse_entries(json, folder, tags, &l, &err) == ST_OK;
    for (size_t i = 0; is_read && i < l.n; i++) {
        FUZZ_CHECK(!i || strcmp(l.v[i - 1].name, l.v[i].name) <= 0);
        FUZZ_CHECK(!l.v[i].is_folder || !l.v[i].info.bytes);
        FUZZ_CHECK(l.v[i].info.bytes <= INT64_MAX);
    }
    remote_listing_close(&l);
}

/* The parsers change the text, so each gets a new copy. */
static struct buffer *fill(struct buffer *json, const uint8_t *data, size_t n)
{
    buffer_clear(json);
    if (n) buffer_add(json, data, n);
    return json;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n)
{
    struct buffer json = {0};
    read_listing(fill(&json, data, n), "", TAGS_OF_CHECKSUMS);
    read_listing(fill(&json, data, n), "b/logs", TAGS_OF_TIMES);
    const char *message = remote_parse_error(fill(&json, data, n));
    FUZZ_CHECK(strlen(message) <= n || !strcmp(message, "the request failed"));
    buffer_close(&json);
    return 0;
}
