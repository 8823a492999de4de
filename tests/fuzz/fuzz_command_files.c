/* The bytes are an argument of a converter, and then the note of an entry in the cache. */
#include <stdlib.h>
#include <string.h>

#include "data/raw/convert/command_files.h"
#include "tests/fuzz/fuzz.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n)
{
    char *text = fuzz_text(data, n);
    const char *arguments[] = {text};
    const struct source_cfg source = {.cache = "/dev/null", .command = {.v = arguments, .n = 1}};
    struct buffer note = {0};
    command_files_note(&source, &note);
    FUZZ_CHECK(!note.n || (strlen(note.text) == note.n && note.text[note.n - 1] == '\n'));
    (void)command_files_hash_changes(&source, text, &(struct source_hash){0});
    buffer_close(&note);
    free(text);
    return 0;
}
