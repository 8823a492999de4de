"""feeds.py KIND: prints a small log of events. Each of 120 users stays with one of 6 topics."""

import csv
import random
import sys

START, N_USERS, N_TOPICS, N_ROWS = 1700000000, 120, 6, 2400
SHOP = {"view": 6, "cart": 2, "buy": 2}
ODD_COLUMNS = {"user_id": "the user's id", "item_id": 'item "id"', "time": "time: #1", "event": "event, `kind`"}
USUAL = ["user_id", "item_id", "time"]


def events(kinds=SHOP, n_rows=N_ROWS, is_news=False):
    """A news item lives for a few hours."""
    draw, positions = random.Random(1), [0] * N_USERS
    for row in range(n_rows):
        user = draw.randrange(N_USERS)
        positions[user] += 1
        place = row // 60 + draw.randrange(3) if is_news else draw.randrange(150)
        item = place * N_TOPICS + user % N_TOPICS
        yield {
            "user_id": f"u{user}",
            "item_id": f"i{item}",
            "time": START + 60 * row,
            "position": positions[user],
            "event": draw.choices([*kinds], kinds.values())[0],
            "session_id": f"s{user}-{row // 400}",
            "category": f"c{item % N_TOPICS}",
            "device": f"d{user % 3}",
        }


def words(*names):
    """The last name is the rarest."""
    return {name: 2 * len(names) - i for i, name in enumerate(names)}


OWN_NAMES = words("seen", "feed", "recent", "pause", "next", "item_id", "log", "rank", "item_id_bias", "taste")
NEWS_NAMES = words("demand", "visit", "w_visit", "last_1")
# The columns, their other names, and the arguments of events().
LOGS = {
    "unordered": (["user_id", "item_id"], {}, {}),
    "unordered_kinds": (["user_id", "item_id", "event"], {}, {}),
    "positions": (["user_id", "item_id", "position", "event"], {}, {}),
    "times": (USUAL, {}, {}),
    "shop": ([*USUAL, "event"], {}, {}),
    "negative_kinds": ([*USUAL, "event"], {}, {"kinds": words("impression", "click", "dislike", "purchase")}),
    "one_positive_kind": ([*USUAL, "event"], {}, {"kinds": words("impression", "click")}),
    "kinds_with_own_names": ([*USUAL, "event"], {}, {"kinds": OWN_NAMES}),
    "odd_kinds": ([*USUAL, "event"], {}, {"kinds": words("it's", 'a "b": #c', "${x}", "4", "null")}),
    "columns_with_own_names": (
        [*USUAL, "event", "category", "device"],
        {"user_id": "history", "item_id": "next", "category": "feed", "device": "seen"},
        {},
    ),
    "odd_columns": ([*USUAL, "event"], ODD_COLUMNS, {}),
    "sessions": ([*USUAL, "event", "session_id", "device"], {}, {}),
    "only_sessions": (["session_id", "item_id", "time"], {}, {}),
    "item_columns": ([*USUAL, "event", "category"], {}, {}),
    "news": ([*USUAL, "event", "session_id", "category", "device"], {}, {"is_news": True}),
    "odd_news": ([*USUAL, "event", "device"], ODD_COLUMNS | {"device": "a device"}, {"is_news": True, "kinds": NEWS_NAMES}),
    "tiny": ([*USUAL, "event"], {}, {"n_rows": 150}),
    "long": ([*USUAL, "event"], ODD_COLUMNS, {"n_rows": 12000}),
}

columns, names, arguments = LOGS[sys.argv[1]]
writer = csv.writer(sys.stdout, lineterminator="\n")
writer.writerow(names.get(column, column) for column in columns)
writer.writerows([event[column] for column in columns] for event in events(**arguments))
