"""log_facts.py data | CHECK BUNDLE: the steps of log_facts.sh."""

import os
import random
import sys

import mtps_infer

START, HOURS, ROWS_OF_HOUR, N_USERS = 1700000000, 8, 900, 60
HEADER = "user,item,time,kind,price"


def draw_rows():
    """Every other hour has new articles, and the early hours are busier. The price of "lamp" is the hour."""
    rng = random.Random(2)
    rows = []
    for hour in range(HOURS):
        n = ROWS_OF_HOUR * (2 if hour < 2 else 1)
        for i in range(n):
            item = "lamp" if i == n // 2 else f"n{hour // 2}_{int(60 * rng.random() ** 2)}"
            rows.append((f"u{rng.randrange(N_USERS)}", item, START + 3600 * hour + 3600 * i // n, rng.choice(["view", "buy"]), hour))
    return rows


def write(path, rows):
    with open(path, "w") as file:
        print(HEADER, *(",".join(map(str, row)) for row in rows), sep="\n", file=file)


def make_data():
    rows = draw_rows()
    write("log.csv", rows)
    write("newest_first.csv", rows[::-1])
    os.mkdir("hours")
    for hour in range(HOURS):
        wrong_clock = [("u0", "lamp", START + 10**8, "buy", -1)] if hour == 2 else []
        write(f"hours/{hour}.csv", [row for row in rows if row[4] == hour] + wrong_clock)
    collected = [("all", f"i{i}", START + i, "view", 0) for i in range(12000)]
    write("collector.csv", collected + collected[::7] + [("other", f"x{i}", START, "view", 0) for i in range(5)])


def listed(model, user, k, **options):
    return [item["id"] for item in model.recommend(user, k, **options)]


def check_seen(model, before=float("inf")):
    """Each user gets exactly the items that none of the user's rows has."""
    rows, items = [row for row in draw_rows() if row[2] < before], set(listed(model, "nobody", 1000))
    assert len(items) > 150
    for user in (f"u{i}" for i in range(1, N_USERS)):
        assert set(listed(model, user, 1000)) == items - {row[1] for row in rows if row[0] == user}, user


def check_seen_before_cut(model):
    check_seen(model, before=START + 3600 * (HOURS - 1) + 1800)


def check_lately(model):
    found = model.recommend("nobody", 10)
    assert found.retrieved_by == "popularity"
    assert all(item["id"].startswith("n3_") for item in found) and found[0]["id"] == "n3_0", found


def check_latest_price(model):
    assert listed(model, "nobody", 1000, filter=f'item == "lamp" and price == {HOURS - 1}') == ["lamp"]


def check_fresh_event(model):
    """The list of seen items has a delay of five minutes."""
    now = START + 3600 * HOURS + 1000
    best = listed(model, "u1", 1, context={"time": now})[0]
    event = {"user": "u1", "item": best, "time": now - 10}
    assert best not in listed(model, "u1", 1000, context={"time": now}, events=[event])
    assert best in listed(model, "u1", 1000, context={"time": now}, events=[event], keep_seen=True)


def check_collector(model):
    assert sorted(listed(model, "all", 1000)) == [f"x{i}" for i in range(5)]


if __name__ == "__main__":
    if sys.argv[1] == "data":
        make_data()
    else:
        with mtps_infer.Model(sys.argv[2]) as opened:
            globals()[f"check_{sys.argv[1]}"](opened)
