"""Draws a counter, and computes it by a self-join of the table `joined` (docs/spec/counter-rules.md)."""

from oracle import wrong_rules
from sql_expressions import Expression, alike, draw_expression

MICROSECONDS, WINDOW_PARTS = 10**6, 24
GROUPS = [["usr"], ["vid"], ["author"], ["usr", "author"], ["usr", "date(ts, 8)"], ["city", "tab"]]


class Counter:
    """`keys` is its entry in data.counters. In the SQL, a row at the time t sees values v that count from the time `since`."""

    def __init__(self, dice, name):
        self.name, self.keys = name, {"name": name, "of": dice.choice(GROUPS)}
        self.kind = dice.choice(["rows", "rows", "sum", "mean", "mean", "last", "seconds", "age"])
        self.value, self.where = "1", "true"
        if dice.random() < 0.5:
            self.keys["where"], self.where = dice.choice([
                Expression("click", "click = 1"), Expression("liked", "liked = 1"), draw_expression(dice, "condition", 1)])
        if self.kind in ("sum", "mean"):
            self.keys[self.kind], self.value = dice.choice([
                alike("click"), alike("liked"), alike("amount"), draw_expression(dice, "column"),
                Expression("play / length", "play / nullif(length, 0)")])
        if self.kind == "mean":
            self.keys |= {"smooth": dice.choice([0, 3, 10]), "prior": dice.choice([0.25, 2])}
        if self.kind == "last":
            self.keys |= {"last": dice.choice([1, 3, 20]), "value": dice.choice(["vid", "author", "city"])}
            self.value = f"{self.keys['value']}::varchar"
        if self.kind in ("seconds", "age"):
            self.keys["gives"] = self.kind
        seconds = {"delay": dice.choice([0, 0, 60, 3600])}
        if span := dice.choice([None, "gap"] + ["window", "half_life"] * (self.kind in ("rows", "sum", "mean"))):
            seconds[span] = dice.choice([7200, 86400])
        self.keys |= {key: f"{n} s" for key, n in seconds.items() if n}
        self.spans = {key: n * MICROSECONDS for key, n in seconds.items()}

    def aggregate(self):
        weight = f"pow(0.5, (t - since) / {self.spans['half_life']})" if "half_life" in self.spans else "(since is not null)::int"
        total, count = f"coalesce(sum({weight} * v), 0)", f"coalesce(sum({weight}), 0)"
        if self.kind == "mean":
            smooth = self.keys["smooth"]
            return f"({total} + {smooth * self.keys['prior']}) / nullif({count} + {smooth}, 0)"
        if self.kind == "last":
            return f"list_reverse((list(v order by since desc, v desc) filter (since is not null))[:{self.keys['last']}])"
        return {"rows": count, "sum": total, "seconds": "min(t - since) / 1e6", "age": "coalesce(max(t - since), 0) / 1e6"}[self.kind]

    def query(self):
        """Gives `rid` and the counter's value."""
        group = " || '/' || ".join(f"({column})::varchar" for column in self.keys["of"])
        group = group.replace("date(ts, 8)", "(ts + interval 8 hour)::date")
        time = "known" if {"liked", "amount"} & {self.keys.get("where"), self.value} else "t"
        sees = "since <= t" if "a counter sees rows of the same time" in wrong_rules else "since < t"
        if part := self.spans.get("window", 0) // WINDOW_PARTS:
            sees += f" and since // {part} >= t // {part} - {WINDOW_PARTS}"
        restarts = f"pause > {self.spans['gap']}" if "gap" in self.spans else "false"
        return f"""
            with asking as (select rid, t, {group} as g, in_test_files from joined where t is not null and g is not null),
            counted as (select {group} as g, {time} + {self.spans['delay']} as since, {self.value} as v, in_test_files
                        from joined where {self.where} and v is not null),
            seen as (select rid, since, v, lead(since, 1, t) over (partition by rid order by since) - since as pause
                     from asking a join counted c on a.g = c.g and {sees} and c.in_test_files <= a.in_test_files),
            kept as (from seen qualify since > coalesce(max(since) filter ({restarts}) over (partition by rid), 0))
            select rid, {self.aggregate()} as {self.name} from asking left join kept using (rid) group by rid"""
