#include "cli/config/bare_columns.h"

#include "common/config/load/bare_tasks.h"
#include "data/raw/raw.h"
#include "data/raw/schema_check.h"

enum status bare_columns_settle(struct settings *s, struct error *err)
{
    const struct source_cfg *train = &s->data.train;
    if (!bare_tasks_are_in_doubt(s) || !schema_can_read_header(s, train)) return ST_OK;
    struct raw_columns columns = {0};
    enum status st = raw_columns_read(&s->data, train, &columns, err);
    if (st != ST_OK) return st == ST_NOMEM ? st : ST_OK;
    st = bare_tasks_settle(s, columns.names, columns.n, err);
    raw_columns_close(&columns);
    return st;
}
