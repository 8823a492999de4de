"""Draws the features, tasks and splits of a job on the log of sql_log.py, and asks DuckDB for the values of each row."""

from oracle import maybe
from sql_counters import Counter
from sql_expressions import draw_expression
from sql_log import db

IS_LATE = "coalesce(ts >= '2024-03-01 18:00:00', false)"
NEWEST_SHARE = 0.213  # rarely halfway between two cuts
CLIP = [0, 50]


def numeric_feature(dice, name, sql, **keys):
    if dice.random() < 0.3:
        return {"name": name, "bucketize": dice.choice([2, 5, 16])} | keys, sql
    transform = [*dice.choice([[], [{"clip": CLIP}, "log1p"]]), dice.choice(["standardize", "minmax"])]
    return {"name": name, "kind": "dense", "default": dice.choice([0, "mean", 3]), "transform": transform} | keys, sql


def list_feature(dice, name, **keys):
    keep, most = dice.choice(["first", "last"]), dice.choice([2, 50])
    sql = f"{name}[:{most}]" if keep == "first" else f"list_reverse(list_reverse({name})[:{most}])"
    return {"name": name, "pool": dice.choice(["sum", "mean", "sqrtn"]), "keep": keep, "max_len": most} | keys, f"coalesce({sql}, [])"


def draw_features(dice, counters):
    """Yields each feature's keys and SQL."""
    yield {"name": "rid", "key": "uint64"}, "rid::varchar"
    yield list_feature(dice, "tags", split="|")
    for name in "usr", "big":
        yield {"name": name}, f"{name}::varchar"
    for name in "rate", "fans":
        yield numeric_feature(dice, name, name)
    for i in range(6):
        text, sql = draw_expression(dice, "number", dice.randint(1, 3))
        yield numeric_feature(dice, f"number{i}", sql, expr=text)
    for i in range(2):
        text, sql = draw_expression(dice, "text", dice.randint(0, 2))
        yield {"name": f"text{i}", "expr": text, "kind": dice.choice(["id", "one_hot"])}, sql
    for counter in counters:
        name = counter.name
        yield list_feature(dice, name) if counter.kind == "last" else numeric_feature(dice, name, name)
        if counter.kind != "last" and dice.random() < 0.5:
            yield numeric_feature(dice, f"from_{name}", f"ln(1 + abs({name})) - tab", expr=f"log1p(abs({name})) - tab")


def draw_filter(dice, least_share):
    """A condition that keeps at least this share of the rows, but not nearly all."""
    while True:
        condition = draw_expression(dice, "condition", 2)
        condition = condition._replace(sql=f"coalesce({condition.sql}, false)")
        ((share,),) = db.sql(f"select avg({condition.sql}::int) from joined").fetchall()
        if least_share < share < 0.9:
            return condition


def draw_tasks(dice):
    """Each task's keys, and the SQL of its label."""
    present, spent = draw_filter(dice, 0.5), "noise + coalesce(amount, 0)"
    return {
        "click": ({"label": "click", "row_weight": "w"}, "click"),
        "like": ({"label": "liked"}, "liked"),
        "long": ({"label": "noise > 0.5 and click or liked", "present": present.text},
                 f"case when {present.sql} then noise > 0.5 and click = 1 or liked = 1 end"),
        "spent": ({"label": spent, "row_weight": "1 + w", "loss": "mse", "standardize": False}, spent),
    }


class Job:
    """Writes the files. `config` is a linear model that takes one step of SGD in each epoch.

    `truth` has columns with a value for each row of the log, such as "feature tags", "label like" and "is_trained"."""

    def __init__(self, dice, log):
        self.log, self.split = log, dice.choice(["where", "newest", "files", "valid"])
        self.in_test_files = IS_LATE if self.split == "files" else "false"
        log.join(self.in_test_files)
        is_sampled = dice.random() < 0.15  # counters would miss the negatives that such files lack
        counters = [Counter(dice, f"counter{i}") for i in range(0 if is_sampled else dice.randint(1, 4))]
        features, tasks = list(draw_features(dice, counters)), draw_tasks(dice)
        data = self.write_files() | {"time": "ts", "counters": [counter.keys for counter in counters], "bad_rows": {"max": 0},
                                     "shuffle": dice.random() < 0.5, "one_pass": dice.random() < 0.2}
        if is_sampled or dice.random() < 0.3:
            data["negatives"] = {"keep": dice.choice([0.3, 0.5, 1]), "sampled": 0.25 if is_sampled else 1}
            data["negatives"] |= maybe(dice, 0.7, tasks=dice.choice([["click"], ["like", "long"]]))
        sgd = {"optimizer": {"sgd": {"lr": 1}}}
        self.config = {
            "version": 2, "seed": dice.randrange(1000), "data": data, "features": [keys for keys, _ in features],
            "tasks": {name: keys | {"weight": 1} for name, (keys, _) in tasks.items()}, "model": "lr",
            "tables": {"default": sgd | {"init": "zero"}}, "cluster": {"threads": dice.choice([1, 1, 2])},
            "train": sgd | {"batch_size": log.n_rows, "lanes": dice.choice([1, 2]), "epochs": 1 if data["one_pass"] else 2}}

        columns = self.draw_split(dice, data) | {"is_read": "not in_test_files", "lacks_events": "liked is null"}
        columns |= {f"feature {keys['name']}": sql for keys, sql in features}
        for name, (keys, sql) in tasks.items():
            columns |= {f"label {name}": f"({sql})::double", f"weight {name}": keys.get("row_weight", "1")}
        joins = " ".join(f"left join ({counter.query()}) using (rid)" for counter in counters)
        rows = db.execute(f"select {', '.join(columns.values())} from joined {joins} order by rid").fetchall()
        self.truth = dict(zip(columns, zip(*rows, strict=True), strict=True))

    def write_files(self):
        return {"train": self.log.write("log", f"not {self.in_test_files}"), "joins": self.log.write_joins()}

    def draw_split(self, dice, data):
        """Adds the split's keys to `data`, and returns its SQL."""
        kept, tested = draw_filter(dice, 0.5), draw_filter(dice, 0.1)
        data |= {"train": data["train"] | {"where": kept.text}, "eval": data["train"] | {"where": tested.text}}
        is_held_out, is_tested = "false", tested.sql
        if self.split == "files":
            data |= {"eval": self.log.write("log", IS_LATE, "test"), "eval_counters": "continued"}
            is_held_out = is_tested = IS_LATE
        elif self.split == "valid":
            data["valid"], is_held_out = {"where": "ts >= '2024-03-02T02:00:00+08:00'"}, IS_LATE
        elif self.split == "newest":
            data["eval"] = NEWEST_SHARE
            ((cut,),) = db.sql(f"""select t from joined where {kept.sql} and t is not null
                                   order by abs(cume_dist() over (order by t desc) - {NEWEST_SHARE}) limit 1""").fetchall()
            is_held_out = is_tested = f"({kept.sql} and coalesce(t >= {cut}, false))"
        return {"is_trained": f"{kept.sql} and not {is_held_out}", "is_validated": f"{kept.sql} and {is_held_out}", "is_tested": is_tested}
