#include "cli/job/input_format.h"

#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "common/base/text/raw_text.h"
#include "data/raw/format/table_start.h"
#include "data/raw/io/source_lines.h"

enum { LINE_BYTES = 4096 };

/* Whether the path has this suffix, perhaps followed by that of a compression. */
static bool has_suffix(const char *path, const char *suffix)
{
    const char *slash = strrchr(path, '/'), *at = strcasestr(slash ? slash : path, suffix);
    if (!at) return false;
    at += strlen(suffix);
    return !*at || (*at == '.' && strlen(at) <= strlen(".zst"));
}

/* Reads the first line of the source's first file. `out` stays empty for anything but a regular file, since a pipe
 * could not be read again. Errors are ignored here, and reported when the rows are read. */
static void read_first_line(const struct source_cfg *source, char out[LINE_BYTES])
{
    const char *path = source->files.v[0];
    struct source_lines *lines;
    struct stat file;
    struct error ignored;
    enum source_line kind;
    struct text t;
    if (stat(path, &file) || !S_ISREG(file.st_mode)) return;
    if (source_lines_open(path, source->encoding, &lines, &ignored) != ST_OK) return;
    if (source_lines_next(lines, &kind, &t, &ignored) == ST_OK && kind == LINE_OK)
        snprintf(out, LINE_BYTES, "%.*s", (int)t.n, t.s);
    source_lines_close(lines);
}

static void set_format(struct source_cfg *source, enum source_format format)
{
    source->format = format;
    source->header = format != SOURCE_JSONL;
    source->delimiter = format == SOURCE_TSV ? "\t" : ",";
    source->columns = (struct list_cfg){0};
    source->skip_lines = 0;
}

void input_format_adapt(struct source_cfg *source)
{
    char line[LINE_BYTES] = "";
    bool is_delimited = source->format == SOURCE_CSV || source->format == SOURCE_TSV;
    if (!source->files.n || source->command.n) return;
    if (!is_delimited && source->format != SOURCE_JSONL) return;
    const char *path = source->files.v[0];
    read_first_line(source, line);
    /* A first line that looks like JSON suggests JSON Lines only where a CSV header is expected. Any other line of a
     * CSV file may well begin with a cell of JSON. */
    bool is_header = source->header && !source->skip_lines;
    bool is_named_json = has_suffix(path, ".jsonl") || has_suffix(path, ".ndjson");
    bool begins_object = *line == '{' && line[1 + strspn(line + 1, " ")] == '"';
    bool is_json = is_named_json ? !*line || *line == '{' : begins_object && is_header;
    if (is_delimited && is_json) set_format(source, SOURCE_JSONL);
    if (*line == '{' || is_json || !(has_suffix(path, ".csv") || has_suffix(path, ".tsv"))) return;
    if (!is_delimited) set_format(source, has_suffix(path, ".tsv") ? SOURCE_TSV : SOURCE_CSV);
    if (!source->header || source->skip_lines || strstr(line, source->delimiter)) return;
    /* The first line lacks the configured delimiter, so the file may use another one, or begin with a title. A .csv
     * file gets the format CSV, whose reader searches for the header line and the delimiter. */
    const char *other = table_start_other_delimiter(raw_text_of(line), source->delimiter);
    if (has_suffix(path, ".csv")) source->format = SOURCE_CSV;
    if (other) source->delimiter = other;
}
