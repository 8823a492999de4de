/* Addresses of objects. One that is accepted leads to no other bucket and passes no option
 * to rclone, and hiding the secrets of a message never makes it longer. */
#include <stdlib.h>
#include <string.h>

#include "common/remote/location.h"
#include "tests/fuzz/fuzz.h"

static void check_location(const struct remote_location *l)
{
    const struct address_parts *p = &l->parts;
    const size_t n = strlen(l->path);
    FUZZ_CHECK(strcspn(p->root.s, ",='\" ") >= p->root.n);
    FUZZ_CHECK(!*p->key || *p->key == '/');
    FUZZ_CHECK(!strstr(l->path, "//") && !strstr(l->path, "/../"));
    FUZZ_CHECK(!n || (l->path[0] != '/' && l->path[n - 1] != '/'));
    if (p->store == ADDRESS_HDFS || p->store == ADDRESS_RCLONE) return;
    FUZZ_CHECK(strcspn(l->path, "/") == p->root.n);
    FUZZ_CHECK(!memcmp(l->path, p->root.s, p->root.n));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n)
{
    char *text = fuzz_text(data, n);
    const size_t length = strlen(text);
    struct remote_location location;
    struct error err;
    FUZZ_CHECK((address_refuse(text, &err) != ST_OK) == address_is(text));
    if (address_is(text) && remote_locate(text, &location, &err) == ST_OK) {
        FUZZ_CHECK(address_check(text, &err) == ST_OK);
        check_location(&location);
    }
    address_redact(text);
    FUZZ_CHECK(strlen(text) <= length);
    free(text);
    return 0;
}
