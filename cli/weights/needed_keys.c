#include "cli/weights/needed_keys.h"

#include <string.h>

/* The task of a goal such as `like` or `like.ndcg@5`, or NULL. */
static const char *task_of_goal(const struct settings *s, const char *goal)
{
    const char *task = NULL;
    for (size_t i = 0; i < s->n_scores; i++) {
        const char *name = s->scores[i].name;
        if (!strcmp(goal, name)) return name;
        if (!strncmp(goal, name, strlen(name)) && goal[strlen(name)] == '.') task = name;
    }
    return task;
}

/* Appends a task's name for an expression. Backticks let that read any name. */
static void put_task(struct buffer *b, const char *name)
{
    const bool is_plain = !name[strspn(name, "abcdefghijklmnopqrstuvwxyz_")];
    if (!is_plain) buffer_puts(b, "`");
    for (const char *c = name; *c; c++) buffer_printf(b, *c == '`' ? "%c`" : "%c", *c);
    if (!is_plain) buffer_puts(b, "`");
}

/* For a hint, appends --set options that define a named score whose weight `mtps weights` can search. The score is
 * "OTHER + goal_weight * TASK", where TASK is the task to optimise, and OTHER the model's first other task. Appends
 * nothing if the model lacks two such tasks. */
static void put_score(struct buffer *b, const struct goal_args *goal, const struct settings *s)
{
    const char *task = task_of_goal(s, goal->goal);
    struct buffer score = {0};
    if (!task || s->n_scores < 2 || goal->score || goal->n_ranges) return;
    put_task(&score, s->scores[task == s->scores[0].name].name);
    buffer_printf(&score, " %c goal_weight * ", goal->minimize ? '-' : '+');
    put_task(&score, task);
    if (!score.failed) {
        shell_put_set(b, "ranking.scores.blend", score.text);
        buffer_puts(b, " --set ranking.params.goal_weight=1");
    }
    buffer_close(&score);
}

enum status needed_keys_check(struct model_command command, const char *checkpoint, const struct goal_args *goal,
                              const struct settings *s, struct error *err)
{
    struct buffer score = {0}, whole = {0};
    const enum status st = goal_check_keys(goal, s, err);
    if (st == ST_OK || !goal->goal || !s->data.group.text) return st;
    if (s->ranking.scores.n) return valid_rows_hint_training(&command, checkpoint, s, err);
    put_score(&score, goal, s);
    command.typed.more = score.failed ? NULL : score.text;
    if (command.typed.more && s->data.valid.given) {
        shell_put_typed(&whole, &command.typed, NULL, NULL);
        shell_hint(err, "to search a weighted sum of two tasks", &whole);
    } else if (command.typed.more) {
        error_hint(err, st, "set ranking.scores, and name new rows in data.valid.files");
        valid_rows_hint_training(&command, checkpoint, s, err);
    }
    buffer_close(&score);
    return st;
}
