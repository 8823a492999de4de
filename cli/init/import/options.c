#include "cli/init/import/options.h"

#include "cli/init/guess_impl.h"
#include "cli/init/sniff/guess_layout.h"
#include "common/base/log.h"

enum status import_take_sources(struct guess *g, const struct guess_request *q, struct error *err)
{
    g->data.values.dates = q->dates;
    g->data.train.encoding = g->data.eval.encoding = q->encoding;
    return guess_take_files(g, q, err);
}

void import_warn_of_options(const struct guess_request *q, const char *why)
{
    const struct {
        const char *name;
        bool is_given;
        const char *advice;
    } options[] = {{"--label", q->labels.n > 0, "edit `tasks` in the draft instead"},
                   {"--each-class", q->each_class, "edit `tasks` in the draft instead"},
                   {"--ids", q->ids.n > 0, "edit `features` in the draft instead"},
                   {"--columns", q->columns.n > 0, "edit `data.columns` in the draft instead"},
                   {"--join", q->joins.n > 0, "add `data.joins` and its features to the draft instead"},
                   {"--rows", q->rows > 0, "leave it out"}};
    for (size_t i = 0; i < sizeof options / sizeof *options; i++)
        if (options[i].is_given)
            log_line(LOG_WARN, "init", "%s has no effect, because %s; %s", options[i].name, why, options[i].advice);
}
