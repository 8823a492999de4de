/* The options of a command that writes rows: their format, and which formulas it escapes in CSV. */
#ifndef MTPS_CLI_PREDICT_OUTPUT_OPTIONS_H
#define MTPS_CLI_PREDICT_OUTPUT_OPTIONS_H

#include "cli/options.h"
#include "data/writer/row_form.h"

struct output_options {
    struct row_form form;
    bool escapes_all, escapes_none;
};

#define OUTPUT_FORMATS_HELP "in the format of its name: .csv, .tsv, .jsonl, each also as .gz or .zst, or .parquet"

/* These macros define the output options in a command's option table (cli/options.h). `member` names the struct
 * output_options in the command's `struct args`, which receives their values. */
#define NO_ESCAPE_FORMULAS_OPTION(member)                                                                              \
    {                                                                                                                  \
        "no-escape-formulas", AS_FLAG(member.escapes_none),                                                            \
            .help = "write all text as it is (default: text that a spreadsheet could run gets an apostrophe in front)" \
    }
#define OUTPUT_OPTIONS(member)                                                                                         \
    {"escape-formulas", AS_FLAG(member.escapes_all),                                                                   \
     .help = "put an apostrophe before all text that begins with =, +, -, @, a tab or a CR, except negative numbers"}, \
        NO_ESCAPE_FORMULAS_OPTION(member),                                                                             \
        {"output", 'o', "FILE", AS_TEXT(member.form.path),                                                             \
         .help = "file to write, " OUTPUT_FORMATS_HELP " (default: standard output)"},                                 \
    {                                                                                                                  \
        "format", 'f', "csv|tsv|jsonl", AS_CHOICE(member.form.format),                                                 \
            .codes = (const int[]){ROWS_CSV, ROWS_TSV, ROWS_JSONL},                                                    \
            .help = "format of standard output, or of a file whose name does not tell it (default: csv)"               \
    }

/* Checks the output options after parsing, and sets the path, quoting and format in o->form from them. */
static inline enum status output_options_check(struct cli_parser *p, struct output_options *o)
{
    if (o->escapes_all && o->escapes_none)
        return cli_refuse(p, "give only one of --escape-formulas and --no-escape-formulas");
    if (!o->form.path) o->form.path = "-";
    o->form.quoting = o->escapes_all ? CSV_QUOTE_NO_FORMULA : o->escapes_none ? CSV_QUOTE_EXACT : CSV_QUOTE_SAFE;
    TRY(row_form_complete(&o->form, p->err));
    if (o->escapes_all && !row_form_is_delimited(&o->form))
        return cli_refuse(p, "--escape-formulas requires --format csv or tsv");
    return ST_OK;
}

#endif
