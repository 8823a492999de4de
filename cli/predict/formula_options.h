/* The options by which a command that writes users' text into a CSV file escapes more formulas, or none. */
#ifndef MTPS_CLI_PREDICT_FORMULA_OPTIONS_H
#define MTPS_CLI_PREDICT_FORMULA_OPTIONS_H

#include "cli/options.h"
#include "common/base/text/csv_quote.h"

struct formula_options {
    bool all, none;
};

/* Rows of a command's table of options. `member` is the formula_options in its `struct args`. */
#define ESCAPE_FORMULAS_OPTION(member)                                                                                  \
    {                                                                                                                   \
        "escape-formulas", AS_FLAG(member.all),                                                                         \
            .help =                                                                                                     \
                "put an apostrophe before all text that begins with =, +, -, @, a tab or a CR, except negative numbers" \
    }
#define NO_ESCAPE_FORMULAS_OPTION(member)                                                                              \
    {                                                                                                                  \
        "no-escape-formulas", AS_FLAG(member.none),                                                                    \
            .help = "write all text as it is (default: text that a spreadsheet could run gets an apostrophe in front)" \
    }

static inline enum status formula_options_check(struct cli_parser *p, struct formula_options o, bool is_json)
{
    if (o.all && o.none) return cli_refuse(p, "give only one of --escape-formulas and --no-escape-formulas");
    return o.all && is_json ? cli_refuse(p, "--escape-formulas requires --format csv or tsv") : ST_OK;
}

static inline enum csv_quote_mode formula_options_mode(struct formula_options o)
{
    if (o.all) return CSV_QUOTE_NO_FORMULA;
    return o.none ? CSV_QUOTE_EXACT : CSV_QUOTE_SAFE;
}

#endif
