"""roles.py FORM COLUMN[=NAME]...: prints a log of 600 lists of 5 items, with these columns.

FORM is rows, shuffled, or one row for each list: json, brackets, or the separator of the items.
"""

import csv
import json
import random
import sys


def lists():
    """A session has three lists. Items with higher numbers are clicked more often."""
    draw = random.Random(1)
    for n in range(600):
        if n % 3 == 0:
            user = draw.randrange(50)
        numbers = draw.sample(range(60), 5)
        shown = [100 + i for i in numbers]
        clicked = [i for i in numbers if draw.random() < 0.1 + i / 150]
        time = 1700000007 + 601 * n
        yield {
            "request_id": f"r{n}",
            "session_id": f"s{n // 3}",
            "user_id": f"u{user}",
            "time": time,
            "page": f"i{draw.randrange(200)}",
            "read_time": round(draw.random() * 90, 1),
            "price": round(draw.random() * 9, 2),
            "clicked": [100 + i for i in clicked],
            "bought": [100 + i for i in clicked if draw.random() < 0.4],
            "item_id": shown,
            "click": [int(i in clicked) for i in numbers],
            "marked": [f"i{i}-{int(i in clicked)}" for i in numbers],
            "position": [1, 2, 3, 4, 5],
            "seen_at": [time + 400 * k for k in range(5)],
        }


def main(form, *columns):
    names = [column.split("=")[-1] for column in columns]
    rows = [[one[column.split("=")[0]] for column in columns] for one in lists()]
    if form == "json":
        print("\n".join(json.dumps(dict(zip(names, row, strict=True))) for row in rows))
        return
    if form in ("rows", "shuffled"):
        rows = [[x[k] if isinstance(x, list) else x for x in row] for row in rows for k in range(5)]
    elif form != "brackets":
        rows = [[form.join(map(str, x)) if isinstance(x, list) else x for x in row] for row in rows]
    if form == "shuffled":
        random.Random(2).shuffle(rows)
    csv.writer(sys.stdout, lineterminator="\n").writerows([names, *rows])


main(*sys.argv[1:])
