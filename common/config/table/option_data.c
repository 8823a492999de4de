/* Rows of the option table for `data`. The keys that describe the file format form one
 * group, `reading`, which `data` itself and every source share. */
#include "common/config/table/option_rows.h"

static const char *const formats[] = {"csv",    "tsv", "slot",   "jsonl", "libsvm",
                                      "libffm", "vw",  "aliccp", NULL};
static const char *const encodings[] = {"utf-8",     "latin1", "utf-16", "cp1252",
                                        "cp1250",    "cp1251", "gbk",    "big5",
                                        "shift-jis", "euc-kr", NULL};
static const char *const readings[] = {"as_written", "normalized", NULL};
static const char *const decimals[] = {"open", "point", "comma", NULL};
static const char *const date_orders[] = {"open", "day_first", "month_first", NULL};
static const char *const quote_styles[] = {"double", "none", NULL};
static const char *const counter_outputs[] = {"rows", "seconds", NULL};
static const char *const slot_orders[] = {"name_first", "value_first", NULL};

static const struct option reading_rows[] = {
    {"format", OPTION_ENUM, .def = "csv", .names = formats, AT(source_cfg, format),
     .help = "Text format. csv and tsv follow RFC 4180 (quotes, doubled quotes); slot is "
             "Paddle's sparse text, see data.slot; jsonl is an object a line, whose "
             "members are "
             "columns (outer.inner for those of an inner object); libsvm, libffm, vw and "
             "aliccp are "
             "what these programs and data sets have (docs/values.md). Compression (gz, "
             "zst, lz4, xz, bz2) is "
             "found by content."},
    {"columns", OPTION_STRINGS, .def_text = "from the header line",
     AT(source_cfg, columns), .flags = OPTION_NOT_EMPTY,
     .help = "Names of the columns in file order, for files without a header line; in "
             "libsvm, "
             "libffm, vw and aliccp those of the plain values before the features."},
    {"header", OPTION_BOOL, .def_text = "true, or false when `columns` is given",
     AT(source_cfg, header),
     .help = "The first line (after skip_lines) holds the names of the columns. With "
             "`columns` given it is skipped."},
    {"delimiter", OPTION_STRING, .def_text = "a comma for csv, a tab for tsv",
     AT(source_cfg, delimiter), .flags = OPTION_NOT_EMPTY,
     .help = "Text between two values of a line: one or more characters."},
    {"skip_lines", OPTION_COUNT, .def = "0", .max = 1e6, .unit = "lines",
     AT(source_cfg, skip_lines), .help = "Lines to skip at the start of every file."},
    {"trim", OPTION_BOOL, .def = "false", AT(source_cfg, trim),
     .help = "Cut blanks around every value before anything else reads it."},
    {"encoding", OPTION_ENUM, .def = "utf-8", .names = encodings,
     AT(source_cfg, encoding),
     .help = "Encoding of the text. UTF-16 is found by its byte order mark, whatever "
             "this says; "
             "Excel's \"CSV\" is mostly cp1252 in the west and gbk in China."},
    {"quotes", OPTION_ENUM, .def = "double", .names = quote_styles,
     AT(source_cfg, quotes),
     .unhashed = "double",
     .help =
         "double: a value of csv and tsv may stand in double quotes. none: a quote is a "
         "letter, as in what Hive, MySQL and logs write."},
    {"backslash", OPTION_BOOL, .def = "false", AT(source_cfg, backslash),
     .unhashed = "false",
     .help = "In csv and tsv a backslash takes away what the next sign means (a quote, a "
             "delimiter, a line end, a backslash), and \\t and \\n are a tab and a line "
             "end, as in "
             "what Spark and MySQL write."},
    {"short_rows", OPTION_BOOL, .def = "false", AT(source_cfg, short_rows),
     .unhashed = "false",
     .help = "A row of csv and tsv may end early: the columns that it lacks are missing. "
             "Otherwise "
             "it is a bad row."},
    {"missing", OPTION_STRINGS, .def = "[\"\"]", AT(source_cfg, missing),
     .help =
         "Texts that mean that a value is missing, compared byte for byte after `trim`. "
         "\"NA\" is not one of them by default: in some data it is a real value."},
    {"command", OPTION_STRINGS, .def_text = "files are read as they are",
     AT(source_cfg, command), .flags = OPTION_COMMAND,
     .unhashed = "",
     .help = "A program whose standard output is the rows, as a list of arguments: "
             "[psql, -c, "
             "\"copy log to stdout csv header\"]. With \"{file}\" among them it runs "
             "once for each "
             "file, whose name it gets there. One text is cut at blanks, with quotes and "
             "backslashes as in a shell, but no shell reads it. See docs/values.md."},
};
static const struct option_group reading = {ROWS(reading_rows)};

static const struct option item_rows[] = {
    {"of", OPTION_STRING, AT(items_cfg, of), .flags = OPTION_REQUIRED | OPTION_NOT_EMPTY,
     .help =
         "Column with the list. It and the lists of `in` are no columns of the new rows; "
         "the others are repeated on each."},
    {"split", OPTION_STRING, .def = "\" \"", AT(items_cfg, split),
     .flags = OPTION_NOT_EMPTY, .help = "Text between two items of these lists."},
    {"name", OPTION_STRING, AT(items_cfg, name),
     .flags = OPTION_REQUIRED | OPTION_NOT_EMPTY,
     .help = "Name of the column that holds the item."},
    {"in", OPTION_PAIRS, .def = "{}", AT(items_cfg, in),
     .help =
         "NEW: LIST makes a column that is 1 where the item is also in the row's list "
         "LIST, else 0. In a side table it is the share of such rows."},
};
static const struct option_group items = {ROWS(item_rows)};

static const struct option tally_rows[] = {
    {"count", OPTION_STRING, .def_text = "no such column", AT(items_cfg, count),
     .flags = OPTION_NOT_EMPTY,
     .help = "Name of a column with how often the key occurs."},
    {"smooth", OPTION_REAL, .def = "20", .max = 1e12, .unit = "rows",
     AT(items_cfg, smooth),
     .help =
         "Shares start from so many rows with the share of all keys, so that a key with "
         "few rows has nearly that."},
};
static const struct option_group tally = {ROWS(tally_rows), .shared = &items};

static const struct option source_rows[] = {
    {"files", OPTION_STRINGS, .def_text = "no such rows", AT(source_cfg, files),
     .flags = OPTION_NOT_EMPTY,
     .help = "Files, folders, or patterns with * and ?; sorted by name. Relative paths "
             "start at the "
             "current directory. \"-\" is standard input."},
    {"where", OPTION_TEXT, .def_text = "every row", AT(source_cfg, where),
     .help =
         "Expression: only rows for which it holds are used. Missing counts as false."},
    {"items", OPTION_GROUP, .group = &items, AT(source_cfg, items),
     FLAG(source_cfg, items.given), .def_text = "rows as they are",
     .unhashed = "not given",
     .help =
         "Makes a row of each item of a list (docs/hot-start.md). A row that cannot be "
         "read ends the run."},
};
const struct option_group option_source = {ROWS(source_rows), .shared = &reading,
                                           .shared_inherits = true,
                                           .at = offsetof(struct source_cfg, at) + 1};

static const struct option valid_rows[] = {
    {"fraction", OPTION_SHARE, .min = 0, .max = 0.9, AT(valid_cfg, fraction),
     .def_text = "no share", .flags = OPTION_ABOVE_MIN,
     .help = "This share of the training rows, chosen by a hash of `by`."},
    {"by", OPTION_TEXT, .def_text = "the row's number", AT(valid_cfg, by),
     .help = "Column or expression: rows with equal values stay on one side, for example "
             "all rows of a user."},
    {"where", OPTION_TEXT, .def_text = "no condition", AT(valid_cfg, where),
     .help =
         "The training rows for which this expression holds; with `files` a filter on "
         "those rows."},
    {"files", OPTION_STRINGS, .def_text = "a part of the training rows",
     AT(valid_cfg, source.files), .flags = OPTION_NOT_EMPTY,
     .help = "Rows of these files instead of a part of the training rows."},
};
static const struct option_group valid = {
    ROWS(valid_rows), .shared = &reading,
    .shared_offset = offsetof(struct valid_cfg, source), .shared_inherits = true,
    .at = offsetof(struct valid_cfg, source.at) + 1};

static const struct option join_rows[] = {
    {"files", OPTION_STRINGS, AT(join_cfg, source.files), .flags = OPTION_NOT_EMPTY,
     .def_text = "the output of `command`, which is then needed",
     .help = "Files of the side table, folders, or patterns with * and ?."},
    {"key", OPTION_TEXT, AT(join_cfg, key), .flags = OPTION_REQUIRED,
     .help =
         "Column that the rows and the side table have in common. A key written twice "
         "in the side table is an error; a row without a match has the side table's "
         "columns missing."},
    {"where", OPTION_TEXT, .def_text = "every row", AT(join_cfg, source.where),
     .help = "Expression: only rows of the side table for which it holds are kept."},
    {"items", OPTION_GROUP, .group = &tally, AT(join_cfg, source.items),
     FLAG(join_cfg, source.items.given), .def_text = "rows as they are",
     .unhashed = "not given",
     .help = "The table has statistics of the items of a list: of all rows with the same "
             "key, "
             "how many there are and in which share of them the item is in other lists "
             "(docs/values.md)."},
};
static const struct option_group join = {ROWS(join_rows),
                                         .shared = &reading,
                                         .shared_offset =
                                             offsetof(struct join_cfg, source),
                                         .shared_inherits = true,
                                         .size = sizeof(struct join_cfg),
                                         .at = offsetof(struct join_cfg, source.at) + 1,
                                         .max_elements = 256};

static const struct option counter_rows[] = {
    {"name", OPTION_STRING, AT(counter_cfg, name),
     .flags = OPTION_REQUIRED | OPTION_NOT_EMPTY,
     .help = "Name of the column that is made. Rows that bring a column of this name "
             "keep it: "
             "requests carry the counter as a value."},
    {"of", OPTION_STRINGS, AT(counter_cfg, of),
     .flags = OPTION_REQUIRED | OPTION_NOT_EMPTY,
     .help = "Columns or expressions: rows on which all of them are the same count. "
             "[user_id, date] counts a user's rows of the day."},
    {"time", OPTION_TEXT, AT(counter_cfg, time), .flags = OPTION_REQUIRED,
     .help =
         "Column or expression: when a row happened, as a time (docs/values.md). Only "
         "rows with an earlier one count."},
    {"gap", OPTION_SECONDS, .def = "0", .max = 1e10, .unit = "seconds",
     AT(counter_cfg, gap),
     .help =
         "Counting starts anew when no such row came for longer than this, which ends a "
         "session: 30 min. 0: it never does."},
    {"gives", OPTION_ENUM, .def = "rows", .names = counter_outputs, AT(counter_cfg, gives),
     .help =
         "rows: how many came before. seconds: since the last one; missing without one."},
};
static const struct option_group counter = {ROWS(counter_rows), ELEMENT(counter_cfg),
                                            .max_elements = 256};

static const struct option slot_rows[] = {
    {"order", OPTION_ENUM, .def = "name_first", .names = slot_orders, AT(slot_cfg, order),
     .help = "name_first: items are slot:value; value_first: items are value:slot."},
    {"separator", OPTION_STRING, .def = "\" \"", AT(slot_cfg, separator),
     .flags = OPTION_NOT_EMPTY, .help = "Text between the items of a row."},
    {"fixed", OPTION_STRINGS, .def = "[]", AT(slot_cfg, fixed),
     .help =
         "Names of plain leading values of a row, in order, for example [id, click]."},
};
static const struct option_group slot = {ROWS(slot_rows)};

static const struct option bad_rows_rows[] = {
    {"max", OPTION_COUNT_OR_SHARE, .def = "0.1%", .max = 1e15, AT(data_cfg, bad_rows_max),
     FLAG(data_cfg, bad_rows_is_share),
     .help =
         "How many rows may be bad (a number), or which share of them (a percentage). "
         "Bad rows are left out, counted, and the first ten are shown; more than this "
         "ends the run with exit code 65."},
};
static const struct option_group bad_rows = {ROWS(bad_rows_rows)};

static const struct option data_rows[] = {
    {"train", OPTION_GROUP, .group = &option_source, AT(data_cfg, train),
     .flags = OPTION_REQUIRED | OPTION_SOURCE,
     .help = "Rows to train on. `train: FILE` is short for `train: {files: FILE}`, as in "
             "eval."},
    {"eval", OPTION_GROUP, .group = &option_source, AT(data_cfg, eval),
     .flags = OPTION_SOURCE | OPTION_RESUMABLE, .def_text = "no evaluation",
     .help = "Held-out rows for the final metrics. They never choose anything: early "
             "stopping uses data.valid."},
    {"valid", OPTION_GROUP, .group = &valid, AT(data_cfg, valid),
     FLAG(data_cfg, valid.given), .flags = OPTION_SOURCE | OPTION_REPLACED,
     .def_text = "no validation",
     .help =
         "Rows for early stopping and for choosing the best checkpoint: a `fraction` of "
         "the training rows, those `where` something holds, or other `files`. They leave "
         "training."},
    {"joins", OPTION_LIST, .group = &join, AT(data_cfg, joins), N_AT(data_cfg, n_joins),
     .flags = OPTION_JOIN, .def_text = "none",
     .help =
         "Side tables whose columns are added to every row, by a key column. Included "
         "files merge by `files`; those with `items` also by `key` and `items.of`."},
    {"counters", OPTION_LIST, .group = &counter, AT(data_cfg, counters),
     N_AT(data_cfg, n_counters), .def_text = "none",
     .help =
         "Columns that tell what came before a row, from times alone (docs/values.md)."},
    {"values", OPTION_ENUM, .def = "as_written", .names = readings,
     AT(data_cfg, values.reading),
     .shapes = SHAPES_DATA | SHAPES_MODEL, .unhashed = "as_written",
     .help =
         "What a value means, in files, side tables, requests and expressions alike. "
         "normalized: what was meant, however it is saved or sent (docs/values.md): "
         "1005, "
         "1005.0 and 1.005e3 are one id, True and 1 are, NaN and NULL are missing. "
         "as_written: its bytes, as models were trained before this key. It is part of "
         "the model: another value needs another training."},
    {"decimal", OPTION_ENUM, .def = "open", .names = decimals,
     AT(data_cfg, values.decimal),
     .shapes = SHAPES_DATA | SHAPES_MODEL, .unhashed = "open",
     .help =
         "With values: normalized, what stands before the fraction of a number, where a "
         "text does not tell: 1,234 is refused when this is open, 1234 with point, and "
         "1.234 with comma."},
    {"dates", OPTION_ENUM, .def = "open", .names = date_orders,
     AT(data_cfg, values.dates),
     .shapes = SHAPES_DATA | SHAPES_MODEL, .unhashed = "open",
     .help =
         "With values: normalized, the order of dates like 05/01/2026, where a text does "
         "not tell. open: such a date is refused."},
    {"slot", OPTION_GROUP, .group = &slot, AT(data_cfg, slot),
     .help = "Details of format: slot. An absent slot is an empty list; slots that no "
             "feature names are ignored."},
    {"group", OPTION_TEXT, .def_text = "no per-user metrics", AT(data_cfg, group),
     .help = "Column whose values group rows for GAUC, usually the user."},
    {"bad_rows", OPTION_GROUP, .group = &bad_rows,
     .help = "What to do about unreadable rows."},
    {"cache", OPTION_STRING, .def = ".cache/mtps", AT(data_cfg, cache),
     .flags = OPTION_NOT_EMPTY | OPTION_RESUMABLE, .shapes = SHAPES_NOTHING,
     .help = "Folder of prepared files, found again by the raw files and the features."},
    {"verify", OPTION_BOOL, .def = "false", AT(data_cfg, verify),
     OPERATIONAL, .unhashed = "false",
     .help =
         "Read all raw files at every start to see whether they have changed. Otherwise "
         "a file that was read before is known by its size, its time and a sample of "
         "its bytes (docs/running.md)."},
    {"join_memory", OPTION_BYTES, .def = "1 GiB", .min = 1, UP_TO_ANY, .unit = "bytes",
     AT(data_cfg, join_memory),
     .help = "Memory that side tables may take. Counters take as much, and sort on disk "
             "beyond it."},
    {"dictionary_limit", OPTION_COUNT, .def = "4M", UP_TO_ANY, .unit = "keys",
     AT(data_cfg, dictionary_limit),
     .help = "Distinct keys of a table up to which prepared data hold codes beside keys, "
             "which saves hashing in training. Also the most levels of a one_hot, and "
             "texts of a "
             "column, that preparing holds in memory."},
    {"shuffle", OPTION_BOOL, .def = "true", AT(data_cfg, shuffle),
     .unhashed = "true",
     .help = "false: training takes the rows in the order of the files, in every epoch. "
             "For logs that are sorted by time (docs/models.md). The rows of `pretrain` "
             "are always shuffled."},
    {"shuffle_window", OPTION_COUNT, .def = "65536", .min = 1, .max = 1e9, .unit = "rows",
     AT(data_cfg, shuffle_window),
     .help = "Rows permuted together. Blocks of 4,096 rows are permuted over the whole "
             "epoch before that. With shuffle: false, rows read together."},
};
const struct option_group option_data = {ROWS(data_rows), .shared = &reading,
                                         .shared_offset =
                                             offsetof(struct data_cfg, train)};
