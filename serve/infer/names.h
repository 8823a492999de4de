/* Names of a model's inputs and outputs, found in constant time: a request may name each of
 * thousands of inputs on each of thousands of rows. Read-only after opening. */
#ifndef MTPS_SERVE_INFER_NAMES_H
#define MTPS_SERVE_INFER_NAMES_H

#include <stdbool.h>
#include <stdint.h>

#include "common/base/containers/sets.h"
#include "common/base/status.h"
#include "common/base/text/text.h"
#include "serve/infer/include/mtps.h"

struct names {
    const struct mtps_model *model;
    size_t n_inputs, n_tasks, n_named;
    size_t n_wide;                  /* the number of all inputs: the first n_inputs, and then the optional ones */
    const struct mtps_input *forms; /* [n_wide] the description of each input */
    struct text_set inputs;         /* the inputs' names, numbered like `forms` */
    struct text_set outer;          /* the names of nested objects: "a" and "a.b" for an input "a.b.c" */
    struct text_set ignored;
    enum mtps_need *needs[MTPS_FOR_USER_VECTOR + 1]; /* [n_inputs] how much each kind of request needs each input */
    /* The names of the inputs of a request's events; NULL if the model takes no events. Other columns of the log are
     * ignored in an event. */
    struct names *events;
    bool is_of_events;
};

enum status names_open(struct names *n, const struct mtps_model *model, struct error *err) MUST_USE;
void names_close(struct names *n);

/* Returns the index of the input with this name, or SIZE_MAX. `after` is the index that the previous call found, or
 * SIZE_MAX. The input after it is tried first, so a request that lists its inputs in the model's order needs no
 * hashing. */
size_t names_input(const struct names *n, struct text name, size_t after);
/* The outputs are the tasks, then the named scores. */
static inline size_t names_n_outputs(const struct names *n)
{
    return n->n_tasks + n->n_named;
}
const char *names_output(const struct names *n, size_t output);
size_t names_find_output(const struct names *n, struct text name); /* returns the output's index, or SIZE_MAX */
/* Whether the name is that of a nested object with inputs. As in JSON Lines, the member "b" of an object "a" is the
 * input "a.b". */
bool names_is_object(const struct names *n, struct text name);
/* Whether a request may send this name although it is no input: a column of the counters' time, or an input that
 * earlier versions of a job had (serve/publish/served.h). */
bool names_is_ignored(const struct names *n, struct text name);

/* "NAME: the model has no such input", with the nearest name as a hint; ST_DATA. */
enum status names_unknown_input(const struct names *n, struct text name, struct error *err);

#endif
