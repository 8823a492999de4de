/* The names of model.blocks, which go into the names of tensors. Kinds, inputs and shapes are
 * checked when the graph is built (model/blocks/). */
#include <string.h>

#include "common/config/config.h"

enum { MAX_BLOCK_NAME = 100 };

/* Words of letters, digits, '_' and '-', with '/' between them. Bytes of UTF-8 count as letters. */
static bool is_valid_name(const char *name)
{
    size_t word = 0;
    for (const unsigned char *c = (const unsigned char *)name; *c; c++) {
        bool is_letter = (*c >= 'a' && *c <= 'z') || (*c >= 'A' && *c <= 'Z') || *c >= 0x80;
        bool fits = is_letter || (*c >= '0' && *c <= '9') || *c == '_' || *c == '-';
        if (!fits && (*c != '/' || word == 0)) return false;
        word = fits ? word + 1 : 0;
    }
    return word > 0 && strlen(name) <= MAX_BLOCK_NAME;
}

/* Whether a block's name begins with a word that is reserved for the tensors outside model.blocks. */
static bool is_reserved(const char *name)
{
    static const char *const reserved[] = {"bias", "balance", "own_dim"};
    size_t n = strcspn(name, "/");
    for (size_t i = 0; i < sizeof reserved / sizeof *reserved; i++)
        if (strlen(reserved[i]) == n && !strncmp(name, reserved[i], n)) return true;
    return false;
}

enum status check_blocks(struct settings *s, struct error *err)
{
    for (size_t i = 0; i < s->model.n_blocks; i++) {
        struct block_cfg *b = &s->model.blocks[i];
        if (!is_valid_name(b->name)) {
            config_fail(err, b->at, "model.blocks: '%.60s' is not a valid name", b->name);
            return error_hint(err, ST_USAGE,
                              "a block's name has up to %d letters, digits, '_' and '-', and may "
                              "have '/' between words",
                              MAX_BLOCK_NAME);
        }
        if (is_reserved(b->name)) {
            config_fail(err, b->at, "model.blocks: '%s' is a reserved name", b->name);
            return error_hint(err, ST_USAGE, "choose another name for the block");
        }
        TRY(names_expand_list(s->arena, &b->except, err));
    }
    return ST_OK;
}
