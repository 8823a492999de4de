"""A small log with its side tables, written in whatever form a drawn configuration asks for."""

import functools
import json
import random
import re

LOG_COLUMNS = ("n ts user item tags seen weighted price vector page position scroll c1 c2 x_a x_b "
               "click like play length weight ages").split()
READING = {"format": "csv", "columns": None, "header": None, "delimiter": None, "skip_lines": 0, "encoding": "utf-8"}


def log_row(n):
    r = random.Random(n)
    user, item, position = r.randrange(23), r.randrange(17 if n < 600 else 19), r.randrange(4)
    click = int(r.random() < (0.2 + 0.2 * (item % 3) + 0.1 * (user % 2)) / (1 + position / 4))

    def some(make):
        return " ".join(make() for _ in range(r.randrange(4)))

    values = [n, 1650000000 + 5 * n, f"u{user}", f"i{item}", some(lambda: f"t{r.randrange(9)}"),
              some(lambda: f"i{r.randrange(17)}"), some(lambda: f"w{r.randrange(7)}:{r.randrange(1, 9) / 4}"),
              r.randrange(40) / 4 if n % 11 else "", " ".join(str(r.randrange(16) / 8) for _ in range(3)),
              r.choice("aabc"), position, r.randrange(8) / 8, *(f"v{r.randrange(5)}" for _ in range(4)),
              click, int(click and r.random() < 0.5), r.randrange(1, 12) * click, 5 + item, r.choice([0.5, 1, 2])]
    values.append(" ".join(r.choice(["nan", "0", str(r.randrange(99) / 8)]) for _ in values[5].split()))  # one for each of `seen`
    return dict(zip(LOG_COLUMNS, map(str, values), strict=True))


@functools.cache
def log(first, end):
    return [log_row(n) for n in range(first, end)]


def sent_text(config, cell):
    """The files have decimal points. A model with a decimal comma refuses the text 2.375, but not 2.3750."""
    has_comma = config["data"].get("decimal") == "comma"
    return re.sub(r"\b[1-9]\d{0,2}\.\d{3}\b", r"\g<0>0", cell) if has_comma and isinstance(cell, str) else cell


ASKED = log(600, 640)  # the rows to score; some of their ids are new
# With as_of, the last items become known among the rows to score.
ITEMS = [{"item": f"i{i}", "shop": f"s{i % 4}", "bid": str(i / 4), "since": str(1650000000 + 220 * i)}
         for i in range(16)]
COVERS = [{"item": f"i{i}", "cover": " ".join(str((i * k) % 7 / 4) for k in range(1, 5))} for i in range(1, 18)]
# Some pairs have no deal.
DEALS = [{"page": page, "item": f"i{i}", "deal": f"d{(i + k) % 3}"} for i in range(18) for k, page in enumerate("abc") if (i + k) % 5]
USERS = [{"user": f"u{u}", "watched": " ".join(f"i{(u + 3 * k) % 17}" for k in range(6)),
          "favourites": f"i{u % 17} i{(u + 6) % 17}"} for u in range(23)]
# The last event is later than every row, so that no row has to wait for its label.
SHARES = [{"user": row["user"], "item": row["item"], "ts": str(int(row["ts"]) + 3)} for row in log(0, 800)[::3]]
FILES = {
    "log": {"log/1.txt": log(0, 300), "log/2.txt": log(300, 600)},
    "eval.txt": {"eval.txt": ASKED},
    "valid.txt": {"valid.txt": log(640, 760)},
    "items.txt": {"items.txt": ITEMS},
    "covers.txt": {"covers.txt": COVERS},
    "deals.txt": {"deals.txt": DEALS},
    "users.txt": {"users.txt": USERS},
    "history.txt": {"history.txt": USERS},
    "shares": {"shares/1.txt": SHARES},
}


def sources(config):
    """Each source of the configuration that has files: its mapping, its columns and its files with their rows."""
    data = config["data"]
    pretrain = config.get("pretrain", {}).get("data")
    for source in [data["train"], data.get("eval"), data.get("valid"), pretrain, *data.get("joins", [])]:
        if source and "files" in source:
            files = FILES[source["files"][0]]
            yield source, list(next(iter(files.values()))[0]), files


def reading(config, source):
    """How a source is read: by its own keys, or else by those of `data` that it inherits."""
    data = config["data"]
    is_join = any(source is join for join in data.get("joins", []))
    inherited = {k: v for k, v in data.items() if not is_join or k not in ("columns", "header", "skip_lines")}
    keys = {key: source.get(key, inherited.get(key, default)) for key, default in READING.items()}
    if keys["header"] is None:
        keys["header"] = not keys["columns"]
    return keys


def write_file(path, rows, config, source):
    keys = reading(config, source)
    lines = ["a line to skip"] * keys["skip_lines"]
    if keys["format"] == "jsonl":  # only CSV and TSV files can prove their decimal sign
        lines += (json.dumps({column: sent_text(config, cell) for column, cell in row.items()}) for row in rows)
    else:
        delimiter = keys["delimiter"] or {"csv": ",", "tsv": "\t"}[keys["format"]]
        lines += [delimiter.join(rows[0])] * keys["header"] + [delimiter.join(row.values()) for row in rows]
    path.parent.mkdir(exist_ok=True)
    path.write_text("\n".join(lines) + "\n", encoding=keys["encoding"])


def write(folder, config):
    """Writes the configuration's files, and asked.txt in the form of the files to evaluate."""
    for source, _, files in sources(config):
        for name, rows in files.items():
            write_file(folder / name, rows, config, source)
    data = config["data"]
    write_file(folder / "asked.txt", ASKED, config, data.get("eval", data["train"]))
