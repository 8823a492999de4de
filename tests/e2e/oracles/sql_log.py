"""Draws a log, three side tables and an event log in DuckDB, which writes their files and joins them."""

import os

import duckdb
import pyarrow
from oracle import wrong_rules

SECOND, MINUTE, HOUR, DAY = 1000, 60_000, 3600_000, 86400_000
START = 1709121600 * SECOND  # the noon before a leap day
TIME_COLUMNS = ("ts", "born", "since")
TIME_FORMS = ["{}", "{}::timestamptz", "epoch({})", "epoch_ms({})", "epoch_us({})", "strftime({}, '%Y-%m-%dT%H:%M:%S.%fZ')",
              "strftime({} + interval 330 minute, '%Y-%m-%dT%H:%M:%S.%g+05:30')"]
FORMS_OF_WHOLE_MINUTES = ["epoch_ns({})", "strftime({}, '%Y%m%d%H%M%S')::bigint", "strftime({}, '%Y%m%d%H%M')::bigint"]
AUTHORS = ["ab", "cd", "ef", "gh"]

# Only the first kind has heartbeats. In quiet nights both logs are silent, and in an outage only the event log is.
EVENT_LOGS = ["heartbeats", "sparse events", "quiet nights", "an outage"]
OUTAGE = (START + 20 * HOUR, START + 36 * HOUR)  # the times of the events around it
AWAKE = 14 * HOUR  # of each day, with quiet nights

db = duckdb.connect(config={"threads": 1, "autoinstall_known_extensions": False})
db.execute("set timezone = 'UTC'")


def store(table, **columns):
    for name in columns.keys() & TIME_COLUMNS:
        columns[name] = pyarrow.array(columns[name], pyarrow.timestamp("ms")).cast(pyarrow.timestamp("us"))
    db.register("drawn", pyarrow.table(columns))
    db.execute(f"create or replace table {table} as from drawn")


class Log:
    """Replaces the tables of `db`. Times are in milliseconds, and `rid` is the number of a row."""

    def __init__(self, dice):
        self.dice, self.event_log = dice, dice.choice(EVENT_LOGS)
        self.n_rows = dice.choice([300, 300, 300, 600, 600, 1300])
        self.end = START + (7 if self.event_log == "quiet nights" else 3) * DAY
        self.tick = dice.choice([1, SECOND, MINUTE, 10 * MINUTE, HOUR])  # a coarse clock gives many equal times
        self.wait, self.early = dice.choice([10 * MINUTE, HOUR, 12 * HOUR]), dice.choice([0, MINUTE])
        self.hides_items = dice.random() < 0.5
        user_id = dice.choice([int, lambda i: 2**62 + i, "{:03}x".format])
        self.stranger, *self.users = map(user_id, range(1 + self.n_rows // 25))
        self.items = dice.choice([list(range(5, 30)), [f"v{i}" for i in range(25)]])
        views = self.draw_rows()
        self.draw_side_tables(views)
        self.draw_events(views)
        tables = ("log", "items", "pairs", "rates", "events")
        # Parquet is slow to read, because mtps starts another program for it.
        self.formats = {t: dice.choices(["csv", "jsonl", "parquet"], [5, 4, 2.5 if t == "log" else 0.2])[0] for t in tables}
        self.time_forms = {t: dice.choice(TIME_FORMS + FORMS_OF_WHOLE_MINUTES * (self.tick >= MINUTE)) for t in tables}
        self.n_files = 1 if self.formats["log"] == "parquet" else dice.choice([1, 3])

    def column(self, n, values, missing=0.05):
        """`values` is a sequence to choose from, or a function."""
        draw = values if callable(values) else lambda: self.dice.choice(values)
        return [None if self.dice.random() < missing else draw() for _ in range(n)]

    def is_night(self, time):
        return self.event_log == "quiet nights" and (time - START) % DAY > AWAKE

    def is_lost(self, time):
        return self.event_log == "an outage" and OUTAGE[0] < time < OUTAGE[1]

    def draw_time(self):
        time = self.dice.randrange(START, self.end, self.tick)
        return self.draw_time() if self.is_night(time) else time

    def draw_rows(self):
        """Returns the user, item and time of the rows that have all three."""
        dice, n, column = self.dice, self.n_rows, self.column
        users, items = column(n, self.users, 0.02), column(n, self.items, 0.02)
        times = column(n, self.draw_time, dice.choice([0, 0.02]))
        if dice.random() < 0.5:
            times.sort(key=lambda time: time or self.draw_time())
        store("log", rid=range(n), usr=users, vid=items, ts=times, tab=column(n, range(3)), click=column(n, [0, 0, 1]),
              price=column(n, lambda: dice.choice([2.5, 10.0, 0.0, -1.5, round(dice.lognormvariate(1, 1), 2)])),
              play=column(n, range(70)), flag=column(n, [False, True]), w=column(n, [0.0, 0.5, 1.0, 3.0], 0),
              big=column(n, [9007199254740000000 + i for i in range(10)]),
              city=column(n, ["Bonn", "Köln", "NA", "Paris, TX", 'the "Hub"', "北京"]),
              tags=column(n, lambda: dice.choices(["ta", "tb", "tc", "td"], k=dice.randrange(5))),
              noise=column(n, lambda: round(dice.gauss(0, 1), 3), 0))
        return [view for view in zip(users, items, times, strict=True) if None not in view]

    def draw_side_tables(self, views):
        dice, n, column = self.dice, len(self.items) - 3, self.column
        store("items", vid=self.items[:n], author=column(n, AUTHORS), length=column(n, range(60)),
              born=column(n, self.draw_time), hidden=column(n, [1] + 9 * [0]))
        authors, tabs = zip(*dice.sample([(author, tab) for author in AUTHORS for tab in range(3)], 9), strict=True)
        store("pairs", author=authors, tab=tabs, fans=column(len(tabs), range(100)))
        dated = dict.fromkeys((item, dice.choice([time, self.draw_time()])) for _, item, time in views[::4])
        items, times = zip(*dated, strict=True)
        store("rates", vid=items, since=times, rate=column(len(dated), lambda: round(dice.random(), 3)))

    def draw_events(self, views):
        """Many events lie on an edge of their row's label window, or just beyond it."""
        delays = [0, MINUTE, 5 * MINUTE, self.wait, self.wait + MINUTE, 2 * HOUR, -MINUTE, -2 * MINUTE]
        events = [(user, item, time + self.dice.choice(delays)) for user, item, time in 2 * views if self.dice.random() < 0.4]
        first, last = START - 2 * HOUR, self.end + self.wait + 2 * HOUR
        if self.event_log == "heartbeats":
            events += [(None, None, time) for time in range(first, last, 30 * MINUTE)]
        elif self.event_log == "sparse events":  # after the last row, they would thin out into gaps
            events = [event for event in events if event[2] < self.end]
            events += [(self.stranger, self.items[0], time) for time in (START, self.end)]
        else:
            events += [(self.stranger, self.items[0], time) for time in range(first, last, 5 * MINUTE)]
        logged = [(*ids, time) for *ids, time in dict.fromkeys(events) if not self.is_night(time) and not self.is_lost(time)]
        users, items, times = zip(*logged, strict=True)
        store("events", usr=users, vid=items, ts=times, kind=self.column(len(logged), ["like", "like", "buy"], 0),
              amount=self.column(len(logged), range(1, 9)))

    def write(self, table, where="true", folder=None):
        """Returns the keys of the source."""
        folder, ending, n_files = folder or table, self.formats[table], self.n_files if table == "log" else 1
        forms = dict.fromkeys(TIME_COLUMNS, self.time_forms[table])
        if ending == "csv":
            forms["tags"] = "array_to_string({}, '|')"
        columns = ", ".join(f"{forms.get(name, '{}').format(name)} as {name}" for name in db.table(table).columns)
        os.makedirs(folder, exist_ok=True)
        for i in range(n_files):
            db.execute(f"""copy (select {columns} from {table}
                                 where ({where}) and rowid * {n_files} // (select count(*) from {table}) = {i})
                           to '{folder}/{i}.{ending}' (format {ending.replace('jsonl', 'json')})""")
        return {"files": f"{folder}/*.{ending}"} | ({} if ending == "parquet" else {"format": ending})

    def write_joins(self):
        """Returns data.joins."""
        events = {"match": ["vid"], "wait": f"{self.wait // SECOND} s", "early": f"{self.early // SECOND} s", "flag": "liked"}
        return [self.write("items") | {"key": "vid"} | ({"where": "hidden == 0"} if self.hides_items else {}),
                self.write("pairs") | {"key": ["author", "tab"]},
                self.write("rates") | {"key": "vid", "as_of": "since"},
                self.write("events") | {"key": "usr", "where": "kind == 'like'", "events": events}]

    def is_covered(self):
        """The SQL for whether the event log was working in all of a row's label window."""
        if self.event_log == "an outage" and "an outage gives negatives" not in wrong_rules:
            return f"(epoch_ms(ts) + {self.wait} <= {OUTAGE[0]} or epoch_ms(ts) - {self.early} >= {OUTAGE[1]})"
        return "ts is not null"

    def join(self, in_test_files):
        """Makes the table `joined`. A row happens at `t`, and its late label is known at `known`, both in microseconds."""
        wait = self.wait - ("the label window excludes its end" in wrong_rules)
        after = ">=" if "as_of includes the row's time" in wrong_rules else ">"
        db.execute(f"""
            create or replace table joined as
            with labelled as (from log where usr is not null and vid is not null and {self.is_covered()}),
            labels as (select rid, (count(e.ts) > 0)::int as liked, min(epoch_us(e.ts)) as happened,
                              arg_min_null(amount, e.ts) as amount
                       from labelled l left join (from events where kind = 'like') e
                       on l.usr = e.usr and l.vid = e.vid and epoch_ms(e.ts) - epoch_ms(l.ts) between {-self.early} and {wait}
                       group by rid),
            dated as (select rid, rate from (from log where ts is not null) l
                      asof join rates r on l.vid = r.vid and l.ts {after} r.since)
            select *, epoch_us(ts) as t, {in_test_files} as in_test_files,
                   case liked when 1 then happened + {1000 * self.early + 2} when 0 then t + {1000 * self.wait} end as known
            from log left join (from items where {'hidden = 0' if self.hides_items else 'true'}) using (vid)
                     left join pairs using (author, tab) left join dated using (rid) left join labels using (rid)""")
