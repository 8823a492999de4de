/* With data.holdout, a run trains twice: first without the held-out rows, to measure test metrics, and then on all
 * rows. This file derives the settings of the first training, as if the user had split data.train by hand. */
#include "common/config/config.h"
#include "common/config/decisions.h"
#include "common/store/run_dir.h"

/* Assignments that turn off `follow` and the mirror for the first training of data.holdout. That training only
 * serves to give test metrics, so it needs no backup: it is simply repeated if they are lost. */
static const char *const no_outputs[] = {"follow=", "checkpoint.mirror="};

/* Gives the source a `where` that holds if both its own and `condition` do. */
static enum status narrow(struct arena *a, struct node *source, const char *condition, struct origin at,
                          struct error *err)
{
    const struct node *own = node_given(source, "where");
    if (own && own->kind != NODE_SCALAR) return ST_OK; /* reading the settings reports a `where` that is no text */
    if (own && condition) condition = arena_printf(a, "(%s) and (%s)", own->text, condition);
    return derived_put_text(a, source, "where", condition, at, err);
}

enum status holdout_split(struct arena *a, struct node *data, const struct text_cfg *chosen, struct error *err)
{
    struct node *train = node_get(data, "train");
    TRY(bind_long_source(a, option_find(&option_data, "train"), &train, err));
    struct node *eval = node_copy(a, train);
    if (!eval || !node_put(a, data, "train", train->at, train) || !node_put(a, data, "eval", train->at, eval))
        return config_no_memory(err);
    TRY(narrow(a, eval, chosen->text, chosen->at, err));
    const char *others = arena_printf(a, "is_missing(%s) or not (%s)", chosen->text, chosen->text);
    return narrow(a, train, others, chosen->at, err);
}

/* Whether data.holdout applies, so that a first training is needed. It does not with data.eval: training refuses
 * that combination, and other commands set data.eval only to name the files that they read. */
static bool holds_out(const struct settings *s)
{
    const struct data_cfg *d = &s->data;
    return d->holdout.text && d->train.files.n && !d->eval.files.n && !s->follow.enabled;
}

static enum status derive(const struct settings *s, struct node *root, const char *dir, struct settings **out,
                          struct error *err)
{
    const struct settings start = {.arena = s->arena, .split_by = &s->data.holdout};
    struct node *data = node_get(root, "data");
    node_take(data, "holdout");
    TRY(holdout_split(s->arena, data, &s->data.holdout, err));
    TRY(derived_put_text(s->arena, root, "run_dir", dir, s->data.holdout.at, err));
    TRY(derived_bind(&start, root, out, err));
    (*out)->pretrain = s->pretrain; /* one pretraining serves both trainings of data.holdout */
    decisions_copy(*out, s);
    return ST_OK;
}

enum status holdout_derive(struct settings *s, const struct node *written, struct error *err)
{
    if (!holds_out(s)) return ST_OK;
    struct node *root = node_copy(s->arena, written);
    if (!root) return config_no_memory(err);
    TRY(derived_assign(s->arena, root, no_outputs, sizeof no_outputs / sizeof *no_outputs, err));
    const char *dir = arena_printf(s->arena, "%s/" RUN_HOLDOUT, s->run_dir);
    return derive(s, root, dir, &s->holdout, err);
}

enum status holdout_replace(struct settings **s, struct node *written, struct error *err)
{
    return holds_out(*s) ? derive(*s, written, (*s)->run_dir, s, err) : ST_OK;
}
