"""Draws an expression over the columns of sql_log.py, with the SQL that a user would write for it."""

from typing import NamedTuple


class Expression(NamedTuple):
    text: str  # for mtps
    sql: str


def alike(text):
    return Expression(text, text)


# The expressions without parts, by kind.
LEAVES = {
    "column": [Expression(name, f"{name}::double") for name in ("tab", "price", "play", "length", "fans", "rate")],
    "constant": [Expression(f"({x})", f"({x})::double") for x in (0, 1, 2, 7, 0.5, 2.5, 100, -3)],
    "text": [alike("city"), alike("author")],
    "time": [alike("ts"), alike("born")],
    "order": [alike(sign) for sign in ("<", "<=", ">", ">=")],
    "zone": [Expression(str(hours), f"interval ({int(hours * 60)}) minute") for hours in (0, 8, -5, 5.5, -3.5)],
    "moment": [Expression(f"'{text}'", f"('{text}'::timestamptz)::timestamp") for text in
               ("2024-02-29", "2024-03-01", "2024-02-29 12:00:00", "2024-03-01T06:00:00+08:00", "2024-02-29T18:00:00Z")],
}
LEAVES["number"] = 4 * LEAVES["column"] + LEAVES["constant"]

# A form has its text, the kinds of its parts, and its SQL if that differs.
NUMBERS = [
    ("({} + {})", "number number"),
    ("({} - {} * {})", "number number number"),
    ("({} - {} - {})", "number number number"),
    ("({} / {})", "number number", "({} / nullif({}, 0))"),
    ("(- {})", "number"),
    *((function + "({})", "number") for function in ("abs", "floor", "ceil", "round")),
    ("(floor({}) % 7)", "number", "((floor({}) % 7 + 7) % 7)"),
    ("(big % 1000)", "", "(big % 1000)::double"),
    ("(big - 9007199254740000000)", "", "(big - 9007199254740000000)::double"),
    # SQL's least and greatest skip nulls. A product with 0 brings them back.
    ("min({}, {})", "number number", "(least({0}, {1}) + 0 * {0} * {1})"),
    ("max({}, {})", "number number", "(greatest({0}, {1}) + 0 * {0} * {1})"),
    ("clip({}, 0, 5)", "number", "(least(greatest({0}, 0), 5) + 0 * {0})"),
    ("coalesce({}, {})", "number number"),
    ("sqrt({})", "number", "sqrt(case when {0} >= 0 then {0} end)"),
    ("log({})", "number", "ln(case when {0} > 0 then {0} end)"),
    ("floor(log2({}))", "column", "floor(log2(case when {0} > 0 then {0} end))"),
    ("pow({}, 2)", "column"),
    ("if({}, {}, {})", "condition number number", "(case {} when true then {} when false then {} end)"),
    ("(1 * {})", "condition", "({})::double"),
    ("hour({}, {})", "time zone", "hour({} + {})::double"),
    ("weekday({}, {})", "time zone", "(isodow({} + {}) - 1)::double"),
    ("(date({}, {}) - 20240000)", "time zone", "(strftime({} + {}, '%Y%m%d')::double - 20240000)"),
    ("(floor(seconds({})) - floor(seconds({})))", "time time", "(floor(epoch({})) - floor(epoch({})))"),
    ("n_items(tags, '|')", "", "coalesce(len(tags), 0)::double"),
]
TEXTS = [
    ("lower({})", "text"),
    ("concat({}, '/', {})", "text text", "({} || '/' || {})"),
    ("concat('b', big + 1)", "", "('b' || (big + 1))"),
    ("coalesce({}, 'other')", "text"),
    ("substr({}, 0, 2)", "text", "left({}, 2)"),
    ("substr({}, -2)", "text", "right({}, 2)"),
    ("item(tags, '|', 0)", "", "tags[1]"),
    ("item(tags, '|', -1)", "", "tags[-1]"),
    ("if({}, {}, 'else')", "condition text", "(case {} when true then {} when false then 'else' end)"),
]
COMPARISONS = [
    ("({} {} {})", "column order number"),
    ("({} {} {})", "number order column"),
    ("({} {} {})", "time order moment"),
    ("({} == {})", "column number"),
    ("({} != {})", "column number"),
    ("(tab in [0, 2])", "", "(tab in (0, 2))"),
    ("(tab not in [1])", "", "(tab not in (1))"),
    ("(price in [2.5, 10])", "", "(price in (2.5, 10))"),
    ("(big {} 9007199254740000005)", "order"),
    ("(big != 9007199254740000003)", ""),
    ("(not flag)", ""),
    ("(flag == true)", ""),
    ("({} != 'Bonn')", "text"),
    ("({} {} 'Köln')", "text order"),
    ("({} in ['Köln', 'NA', 'ab'])", "text", "({} in ('Köln', 'NA', 'ab'))"),
    ("contains({}, 'n')", "text"),
    ("has_item(tags, '|', 'tb')", "", "coalesce(list_contains(tags, 'tb'), false)"),
    ("is_missing({})", "column", "({} is null)"),
]
LOGIC = [
    ("({} and {})", "condition condition"),
    ("({} or {} and not {})", "condition condition condition"),
    ("(not {})", "condition"),
]
FORMS = {"number": NUMBERS, "text": TEXTS, "condition": COMPARISONS + 3 * LOGIC}


def draw_expression(dice, kind, depth=0):
    if kind in LEAVES and (depth <= 0 or kind not in FORMS):
        return dice.choice(LEAVES[kind])
    text, kinds, *own_sql = dice.choice(FORMS[kind] if depth > 0 else COMPARISONS)
    parts = [draw_expression(dice, part, depth - 1) for part in kinds.split()]
    sql = own_sql[0] if own_sql else text
    return Expression(text.format(*(part.text for part in parts)), sql.format(*(part.sql for part in parts)))
