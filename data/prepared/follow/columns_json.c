/* Packed columns are texts that each end with a zero. */
#include "data/prepared/follow/columns_json.h"

#include <string.h>

#include "common/base/containers/buffer.h"
#include "common/base/mem.h"
#include "data/raw/raw.h"

json_t *columns_json(const struct raw_columns *c)
{
    char *bytes;
    size_t n;
    if (raw_columns_pack(c, &bytes, &n, NULL) != ST_OK) return NULL;
    json_t *array = json_array();
    for (const char *text = bytes; array && text < bytes + n; text += strlen(text) + 1) {
        if (!json_array_append_new(array, json_string(text))) continue;
        json_decref(array);
        array = NULL;
    }
    mem_free(bytes);
    return array;
}

enum status columns_of_json(const json_t *array, struct raw_columns *out,
                            struct error *err)
{
    struct buffer packed = {0};
    for (size_t i = 0; i < json_array_size(array); i++) {
        const char *text = json_string_value(json_array_get(array, i));
        buffer_printf(&packed, "%s%c", text ? text : "", 0);
    }
    enum status st = packed.failed ? mem_error(err, "column names", packed.n)
                                   : raw_columns_unpack(packed.text, packed.n, out, err);
    buffer_close(&packed);
    return st;
}
