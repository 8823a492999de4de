"""The data of groups.sh, and GAUC by counting pairs: groups.py write | check GROUPING JSON."""

import collections
import csv
import random
import re
import sys
from pathlib import Path

GAP = 1800


def write():
    """The users 1 and 11 with the requests 11 and 1 must stay apart. Some rows have no request."""
    r = random.Random(1)
    for path, start, n_requests in ("train.csv", 1_700_000_000, 800), ("eval.csv", 1_701_000_000, 200):
        lines, time = ["user,request-id,time,video,click"], start
        for _ in range(n_requests):
            user, request = r.randrange(1, 13), r.choice(["", *range(1, 13)])
            time += r.randrange(1, 300)
            for video in r.sample(range(30), 5):
                lines.append(f"{user},{request},{time},{video},{int(r.random() < video / 40)}")
        Path(path).write_text("\n".join(lines) + "\n", encoding="utf-8")


def read_rows(path):
    with open(path, encoding="utf-8", newline="") as file:
        return list(csv.DictReader(file))


def keys(grouping, rows):
    last, session = {}, collections.Counter()
    for row in rows:
        user, time = row["user"], int(row["time"])
        session[user] += time - last.get(user, time) > GAP
        last[user] = time
        part = {"request": row["request-id"], "session": session[user], "hour": time // 3600}[grouping]
        yield None if part == "" else (user, part)


def check(grouping, path):
    rows, groups = read_rows("eval.csv"), collections.defaultdict(lambda: ([], []))
    for key, row, scored in zip(keys(grouping, rows), rows, read_rows("scores.csv"), strict=True):
        if key:
            groups[key][int(row["click"])].append(float(scored["click"]))
    total = weight = 0
    for low, high in groups.values():
        if low and high:
            right = sum((h > x) + (h == x) / 2 for h in high for x in low)
            total += (len(low) + len(high)) * right / (len(low) * len(high))
            weight += len(low) + len(high)
    got = float(re.findall(r'"gauc": ?([0-9.]+)', Path(path).read_text(encoding="utf-8"))[-1])
    assert abs(got - total / weight) < 1e-9, (got, total / weight)  # JSON has 12 digits


if __name__ == "__main__":
    globals()[sys.argv[1]](*sys.argv[2:])
