#include "data/raw/convert/raw_parquet.h"

#include <stdlib.h>
#include <string.h>

#include "common/base/mem.h"
#include "data/raw/convert/raw_command.h"

/* Exit codes of parquet.py, and of what stands in for a program that is not there. */
enum { NO_MODULE = 3, NOT_READ = 4, NO_COMMAND = 127 };

/* The file is the program's standard input, so that its name is never a part of the query. */
static const char query[] = "SET TimeZone = 'UTC'; SELECT to_json(t) FROM "
                            "read_parquet('/dev/stdin', binary_as_string = true) t";

bool raw_parquet_has_magic(const char *head, size_t n)
{
    return n >= 4 && !memcmp(head, "PAR1", 4);
}

/* Rows that came from one program are not to be followed by those of another. */
struct taking {
    raw_sink *sink;
    void *arg;
    bool some;
};

static enum status take_some(void *arg, const char *bytes, size_t n, struct error *err)
{
    struct taking *t = arg;
    t->some = true;
    return t->sink(t->arg, bytes, n, err);
}

static enum status none_is_there(const char *name, struct error *err)
{
    error_set(
        err, ST_NOINPUT,
        "%s: reading a Parquet file needs pyarrow or duckdb, and neither is installed",
        name);
    return error_hint(err, ST_NOINPUT,
                      "pip install pyarrow (for the python3 in PATH, or the interpreter "
                      "in MTPS_PYTHON), or install the duckdb program");
}

enum status raw_parquet_read(const char *name, const char *path, raw_sink *sink,
                             void *arg, struct error *err)
{
    const char *named = getenv("MTPS_PYTHON");
    char *script = mem_strndup((const char *)parquet_py, parquet_py_bytes);
    if (!script) return mem_error(err, name, parquet_py_bytes);
    const char *python[] = {named && *named ? named : "python3", "-c", script, NULL};
    const char *duckdb[] = {"duckdb",    "-init", "/dev/null", "-list",
                            "-noheader", "-c",    query,       NULL};
    struct taking to = {sink, arg, false};
    struct raw_command c = {python, path, name, take_some, &to};
    int code, code_duckdb;
    enum status st = raw_command_run(&c, &code, err);
    mem_free(script);
    if (st != ST_NOINPUT || code == NOT_READ || to.some) return st;
    /* This python3 cannot help: it has neither module, is none, or is broken. */
    struct error why;
    c.argv = duckdb;
    st = raw_command_run(&c, &code_duckdb, &why);
    if (st == ST_OK) return st;
    bool there = st != ST_NOINPUT || (code_duckdb >= 0 && code_duckdb != NO_COMMAND);
    if (there && err) *err = why;
    if (there) return st;
    return code < 0 || code == NO_MODULE || code == NO_COMMAND ? none_is_there(name, err)
                                                               : ST_NOINPUT;
}
