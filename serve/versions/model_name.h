/* The name under which `mtps serve` offers a folder of versions.
 *
 * Unless its command gives one, a server takes the name of the newest version when it starts, and
 * keeps it while it runs. So each new version inherits the served one's name (admission.h). Only a version
 * that is copied into the folder can bring another, and the running server then warns. */
#ifndef MTPS_SERVE_VERSIONS_MODEL_NAME_H
#define MTPS_SERVE_VERSIONS_MODEL_NAME_H

#include "common/base/text/shell_quote.h"
#include "serve/versions/bucket_index.h"

enum { MODEL_NAME_SIZE = 256 };

struct named_version {
    uint64_t number; /* the version's number; 0: there is no version */
    char name[MODEL_NAME_SIZE];
    char manifest[72];      /* the SHA-256 that names the checkpoint of an export, or "" */
    char run_dir[PATH_MAX]; /* the directory of the run that trained the model, as that run spelt it; or "" */
};

/* Whether the name can be part of a URL: [A-Za-z0-9._-]{1,255}, but not "." or "..". */
bool model_name_is_valid(const char *name);

/* The argument NAME=PLACE of `mtps serve`, which serves a folder or an address under this name. */
struct shell_word model_name_argument(const char *name, const char *place);

/* Finds the newest readable version in the folder `dir`, and returns its number and model name. If that version has
 * the number of `known`, an earlier result, `known` is returned without reading the file again. */
struct named_version model_name_in_folder(const char *dir, const struct named_version *known);
/* Finds the newest bundle at an address, and downloads only its header. */
struct named_version model_name_in_store(const struct bucket_index *index);
/* Finds the newest version in a folder or at an address. */
struct named_version model_name_at(const char *place);

#endif
