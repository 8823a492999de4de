#include "cli/hints/valid_rows.h"

#include <limits.h>
#include <stdio.h>
#include <string.h>

#include "common/base/os/address.h"
#include "common/base/os/file.h"

/* A list stays together. A user does not, or only new users would be validated. */
static void put_random_tenth(struct buffer *b, const struct settings *s)
{
    const char *group = s->data.group.text, *user = s->data.user.text;
    buffer_puts(b, " --set data.valid.fraction=0.1");
    if (group && user && !strstr(user, group)) shell_put_set(b, "data.valid.by", group);
}

enum status valid_rows_hint_comparison(const char *typed, const struct settings *s,
                                       struct error *err)
{
    static const char by_time[] = "newest(";
    const char *test = s->split_by ? s->split_by->text : "";
    struct buffer b = {0};
    error_hint(err, ST_USAGE, "add --set data.valid.fraction=0.1");
    buffer_puts(&b, typed);
    /* On random rows, counters would gain from the labels of other validation rows. */
    if (!strncmp(test, by_time, strlen(by_time)))
        shell_put_set(&b, "data.valid.where", test);
    else
        put_random_tenth(&b, s);
    return shell_hint(err, "to validate on some of the training rows", &b);
}

/* Gives RUN for RUN/checkpoints/STEP. False for a checkpoint elsewhere. */
static bool find_run(const char *checkpoint, char out[PATH_MAX])
{
    const char *end = NULL;
    for (const char *at = checkpoint; (at = strstr(at, "/checkpoints/")); at++) end = at;
    if (!end) return false;
    while (end > checkpoint && end[-1] == '/') end--;
    return snprintf(out, PATH_MAX, "%.*s", (int)(end - checkpoint), checkpoint) <
           PATH_MAX;
}

static bool can_train_again(const struct settings *s)
{
    const struct source_cfg *train = &s->data.train;
    const char *from = s->hot_start.from;
    if (s->follow.enabled || !train->files.n) return false;
    if (from && !address_is(from) && !file_exists(from)) return false;
    return source_is_command(train) || strcmp(train->files.v[0], SOURCE_STREAM) != 0;
}

/* Whether the command line would remove the new run's data.valid again. */
static bool overrides_valid(const struct common_args *c)
{
    static const char key[] = "data.valid";
    for (size_t i = 0; i < c->n_sets; i++)
        if (!strncmp(c->sets[i], key, strlen(key))) return true;
    return c->config != NULL;
}

static void put_training(struct buffer *b, const char *config, const char *run_dir,
                         const struct settings *s)
{
    buffer_puts(b, "mtps train");
    shell_put_word(b, config);
    if (!s->data.valid.given) put_random_tenth(b, s);
    /* Such a hot start would learn its validation rows too. */
    if (s->hot_start.from && s->train.continued_epochs == 1 && !s->data.eval.files.n)
        buffer_puts(b, " --set train.continued_epochs=null");
    /* The copy must not write where the run does. */
    if (s->checkpoint.mirror) buffer_puts(b, " --set checkpoint.mirror=null");
    if (s->follow.publish) buffer_puts(b, " --set follow.publish=null");
    buffer_puts(b, " --run-dir");
    shell_put_word(b, run_dir);
}

enum status valid_rows_hint_training(const struct model_command *c,
                                     const char *checkpoint, const struct settings *s,
                                     struct error *err)
{
    char run[PATH_MAX], config[PATH_MAX + 32], copy[PATH_MAX + 32];
    char purpose[sizeof err->hint + 64];
    struct buffer b = {0};
    if (!can_train_again(s) || !find_run(checkpoint, run)) return ST_USAGE;
    snprintf(config, sizeof config, "%s/config.yaml", run);
    if (!file_exists(config)) return ST_USAGE;
    snprintf(copy, sizeof copy, "%s-valid", run);
    for (unsigned n = 2; file_exists(copy); n++)
        snprintf(copy, sizeof copy, "%s-valid%u", run, n);
    put_training(&b, config, copy, s);
    buffer_puts(&b, " && ");
    shell_put_typed(&b, &c->typed, c->model, copy);
    if (!s->data.valid.given && overrides_valid(c->common)) put_random_tenth(&b, s);
    snprintf(purpose, sizeof purpose, "%s; or, to train again with validation rows",
             err->hint);
    return shell_hint(err, purpose, &b);
}
