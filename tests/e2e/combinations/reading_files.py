"""Writes rows in any of the ways that the keys of a source describe, for readings.py.

A row maps columns to plain values: texts, numbers, lists of them, or None. Writing it gives its *cells*,
which are the texts that a reader should find in the file, or None where the file has nothing.
"""

import json
import re

TABLES = ("csv", "tsv")
SPARSE = ("slot", "libsvm", "libffm", "vw", "aliccp")
CODECS = {"utf-8": "utf-8", "latin1": "latin-1", "utf-16": "utf-16", "cp1252": "cp1252", "cp1250": "cp1250",
          "cp1251": "cp1251", "gbk": "gbk", "cp936": "gbk", "big5": "big5", "shift-jis": "shift_jis", "euc-kr": "euc_kr",
          "gb18030": "gb18030", "gb2312": "gb2312"}
DEFAULTS = {"format": "csv", "skip_lines": 0, "trim": False, "encoding": "utf-8", "quotes": "double",
            "backslash": False, "short_rows": False, "skip_empty_rows": False, "missing": [""]}


class Spelling:
    """How all sources of a job spell a value. `splits` has the separators of the columns of lists, and
    `floats` the columns whose whole numbers are written as 17.0."""

    def __init__(self, data, is_normalized, splits, slot, floats=()):
        self.by_value = is_normalized and not data.get("match_spelling")
        self.floats = floats if self.by_value else ()
        self.has_comma, self.unwraps = data.get("decimal") == "comma", data.get("typed_values") == "unwrapped"
        self.is_normalized, self.splits, self.slot = is_normalized, splits, slot

    def is_marker(self, text, markers):
        if self.by_value:
            text = re.sub(r"^(-?\d+)[.,]0$", r"\1", re.sub(r'^\["([^"]*)"]$', r"\1", text))
        return text in markers

    def wrapped(self, column, value):
        """A price is a list of one value, if the job reads that as the value."""
        return [value] if self.unwraps and column == "price" and isinstance(value, float) else value

    def items(self, value):
        return [self.text(None, item) for item in value]

    def text(self, column, value):
        if isinstance(value, list):
            return self.splits[column].join(self.items(value))
        if isinstance(value, tuple):
            return f"{value[0]}:{self.text(None, value[1])}"
        if isinstance(value, float) or (isinstance(value, int) and column in self.floats):
            return repr(float(value)).replace(".", "," if self.has_comma else ".")
        return str(value)

    def typed(self, value):
        """The value in JSON. Only normalized values have pairs of an id and its weight."""
        if isinstance(value, list):
            return [self.typed(item) for item in value]
        if isinstance(value, tuple):
            return list(value) if self.is_normalized else self.text(None, value)
        return value


class Writer:
    """`keys` are those of the source, with what it inherits. A Parquet file has the key `parquet`."""

    def __init__(self, keys, spelling, dice):
        self.keys, self.spelling, self.dice = {**DEFAULTS, **keys}, spelling, dice
        self.format = "parquet" if "parquet" in keys else self.keys["format"]
        self.delimiter = self.keys.get("delimiter", "\t" if self.format == "tsv" else ",")

    def write(self, path, columns, rows):
        """Returns the cells of each row."""
        cells = [{name: self.cell(name, row[name]) for name in columns} for row in rows]
        if self.format == "parquet":
            self.write_parquet(path, columns, rows)
            return cells
        lines = ["a title"] * self.keys["skip_lines"]
        if self.format in TABLES and self.keys.get("header", "columns" not in self.keys):
            lines.append(self.delimiter.join(columns))
        line_of = self.table_line if self.format in TABLES else self.json_line if self.format == "jsonl" else self.sparse_line
        for row, texts in zip(rows, cells, strict=True):
            lines.append(line_of(row, texts))
            if self.format in TABLES and self.keys["skip_empty_rows"] and self.dice.random() < 0.1:
                lines.append(self.delimiter * (len(columns) - 1))
        path.write_bytes("".join(line + "\n" for line in lines).encode(CODECS[self.keys["encoding"]]))
        return cells

    def cell(self, column, value):
        if self.format == "parquet" and self.spelling.is_normalized and column in ("tags", "genres") and value:
            return json.dumps(value)
        if value is not None:
            return self.spelling.text(column, value)
        has_gaps = self.format not in TABLES
        markers = [m for m in self.keys["missing"] if m or self.format not in SPARSE]
        if self.format == "parquet" or not markers or (has_gaps and self.dice.random() < 0.5):
            return None
        return self.dice.choice(markers)

    def field(self, text):
        special = [self.delimiter[0], "\\"] + ['"'] * (self.keys["quotes"] == "double")
        if self.keys["backslash"]:
            text = "".join("\\" + c if c in special else c for c in text)
        elif self.keys["quotes"] == "double" and (self.delimiter[0] in text or '"' in text):
            return '"' + text.replace('"', '""') + '"'
        return f" {text} " if self.keys["trim"] and self.dice.random() < 0.3 else text

    def table_line(self, row, cells):
        names = list(cells)
        while self.keys["short_rows"] and "" in self.keys["missing"] and row[names[-1]] is None:
            cells[names.pop()] = None
        return self.delimiter.join(self.field(cells[name]) for name in names)

    def json_line(self, row, cells):
        members = {}
        for name, text in cells.items():
            if text is not None or self.dice.random() < 0.5:
                is_text = row[name] is None or self.dice.random() < 0.2
                members[name] = text if is_text else self.spelling.wrapped(name, self.spelling.typed(row[name]))
                if not is_text and self.spelling.is_normalized and name in ("tags", "genres"):
                    cells[name] = json.dumps(members[name])
        return json.dumps(members, ensure_ascii=self.dice.random() < 0.5)

    def sparse_line(self, row, cells):
        slot = self.spelling.slot
        plain = slot.get("fixed", []) if self.format == "slot" else self.keys["columns"][:1]
        items = [(name, item) for name, text in cells.items() if text and name not in plain
                 for item in (self.spelling.items(row[name]) if isinstance(row[name], list) else [text])]
        head = [cells[name] for name in plain]
        if self.format == "vw":
            return " ".join(head + [f"|{name} {item}" for name, item in items])
        if self.format == "aliccp":
            return ",".join([*head, "\x01".join(f"{name}\x02" + item.replace(":", "\x03") for name, item in items)])
        if self.format != "slot":
            return " ".join(head + [f"{name}:{item}" for name, item in items])
        step = -1 if slot.get("order") == "value_first" else 1
        return slot.get("separator", " ").join(head + [":".join(pair[::step]) for pair in items])

    def write_parquet(self, path, columns, rows):
        import pyarrow.parquet

        def typed(value):
            is_weighted = isinstance(value, list) and any(isinstance(item, tuple) for item in value)
            return self.spelling.items(value) if is_weighted else value

        pyarrow.parquet.write_table(pyarrow.table({name: [typed(row[name]) for row in rows] for name in columns}), path)
