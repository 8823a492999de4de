"""A hot start across a change of any key that shapes a feature or a task is refused, or
is no worse than a cold start. hot_optimizer.py checks that no key lacks a decision.

Each change gets a short training, in which wrongly loaded values still show.
"""

import copy
import fnmatch
import json
import math
import os
import random
import re
import subprocess
import sys

MTPS = os.environ["MTPS"]
STANDARD = {"kind": "dense", "transform": ["standardize"]}
ATTENTION = {"split": " ", "table": "item", "pool": {"attention": {"target": "item"}}}
BASE = {
    "version": 1,
    "cluster": {"threads": 1},
    "data": {
        "train": "old.csv",
        "eval": "eval.csv",
        "values": "normalized",
        "joins": [{"files": "side.csv", "key": "shop"}],
        "counters": [{"name": "nth", "of": ["item"], "time": "at"}],
    },
    "features": {
        "item": {},
        "tags": {"split": " ", "pool": "mean", "max_len": 2},
        "pair": {"cross": ["item", "shop"]},
        "shop": {},
        "price": STANDARD,
        "age": {"bucketize": 4},
        "city": {"kind": "one_hot"},
        "size": STANDARD,
        "nth": STANDARD,
    },
    "tables": {"default": {"dim": 4}},
    "tasks": {"y": {"label": "click"}, "watch": {"label": "seconds", "loss": "mse", "weight": 0.001}},
    "model": {"type": "share_bottom", "bottom": {"layers": [16]}, "towers": {"layers": [8]}},
    "train": {"batch_size": 32, "lanes": 1, "epochs": 2, "optimizer": {"adam": {"lr": 0.01}}},
}
COMPLETION = {"label": "seconds", "loss": "completion", "duration": "length"}
CGC = {
    "type": "cgc",
    "experts": {"own": 1, "shared": 1, "layers": [8]},
    "gates": {"layers": [4]},
    "towers": {"layers": [8]},
}
LR, DEEPFM = {"type": "lr"}, {"type": "deepfm", "bottom": {"layers": [8]}}
CROSSED = {"model.cross": {"layers": 1, "rank": 2}}


def change(key, new, says=None, old=None):
    """`old` applies to both runs and `new` to the second; `says` is a line of the plan."""
    return key, old or {}, new, says


CHANGES = [
    change("features[].column", {"features.item.column": "other_item"}, "restarted feature/item"),
    change("features[].column", {"features.age.column": "days"}, "restarted feature/age"),
    change("features[].column", {"features.item.column": "other_item"}, "restarted feature/item", {"model": LR}),
    change("features[].expr", {"features.price.expr": "-log(price)"}, "restarted feature/price"),
    change("features[].expr", {"features.price.expr": "-log(price)"}, "restarted feature/price", {"model": DEEPFM}),
    change("features[].expr", {"features.price.expr": "-log(price)"}, "restarted feature/price", CROSSED),
    change("features[].kind", {"features.city": {}}, "restarted feature/city"),
    change(
        "features[].name",
        {
            "features.price": None,
            "features.cost": {"expr": "price / 1000", **STANDARD},
            "hot_start.rename": {"feature/cost": "feature/price"},
        },
        "restarted feature/cost",
    ),
    change("features[].cross", {"features.pair.cross": ["shop", "item"]}, "restarted feature/pair"),
    change("features[].bucketize", {"features.age.bucketize": 12}, "restarted feature/age"),
    change("features[].transform", {"features.price.transform": ["log1p", "minmax"]}, "restarted feature/price"),
    change("features[].default", {"features.size.default": -500}, "restarted feature/size"),
    change("features[].missing", {"features.size.missing": ["", "9999"]}, "restarted feature/size"),
    change("features[].max_levels", {"features.city.max_levels": 3}, "mapped feature/city"),
    change(
        "features[].max_levels",
        {"features.city.max_levels": 9},
        "mapped feature/city",
        {"features.city.max_levels": 2, **CROSSED},
    ),
    change("features[].training_only", {"features.city.training_only": True}),
    change("features[].training_only", {"features.city.training_only": False}, old={"features.city.training_only": True}),
    change("features[].split", {"features.tags.split": ":"}),
    change("features[].weight_split", {"features.tags.weight_split": ":"}, "restarted feature/tags"),
    change("features[].keep", {"features.tags.keep": "last"}),
    change("features[].max_len", {"features.tags.max_len": 0}, "restarted feature/tags", {"features.tags.pool": "sum"}),
    change("features[].pool*", {"features.tags.pool": "sum", "features.tags.max_len": 0}, "restarted feature/tags"),
    change(
        "features[].pool*",
        {"features.tags.pool.attention.target": "shop"},
        "restarted feature/tags",
        {"features.tags": ATTENTION},
    ),
    change(
        "features[].table", {"features.item.table": "shop", "features.shop.table": "item"}, "restarted feature/item"
    ),
    change("features[].dim", {"features.item.dim": 8}, "refused"),
    change("features[].key", {"features.item.key": "uint64"}, "refused"),
    change(
        "features[].width",
        {"features.vector": {"kind": "dense", "column": "three", "width": 3}},
        "restarted feature/vector",
        {"features.vector": {"kind": "dense", "column": "two", "width": 2}},
    ),
    change("tables.TABLE.dim", {"tables.default.dim": 2}, "refused"),
    change("tables.TABLE.dtype", {"tables.default.dtype": "bf16"}),
    change("tables.TABLE.optimizer", {"tables.default.optimizer": "adam"}),
    change("tasks.TASK.label", {"tasks.y.label": "1 - click"}, "restarted task/y"),
    change("tasks.TASK.label", {"tasks.y.label": "1 - click"}, "restarted task/y", {"model": LR}),
    change("tasks.TASK.label", {"tasks.y.label": "1 - click"}, "restarted task/y", {"model": DEEPFM}),
    change(
        "tasks.TASK.label",
        {"tasks.y.label": "1 - click"},
        "restarted task/y",
        {"model": DEEPFM, "tasks": {"y": {"label": "click"}}},
    ),
    change("tasks.TASK.label", {"tasks.watch.label": "seconds / 60"}, "restarted task/watch"),
    change("tasks.TASK.loss", {"tasks.watch.loss": "log_mse"}, "restarted task/watch", {"tasks.watch.weight": 1}),
    change("tasks.TASK.loss", {"tasks.watch.loss": "weighted_logistic"}, "restarted task/watch"),
    change("tasks.TASK.loss", {"tasks.y.loss": "mse"}, "restarted task/y"),
    change(
        "tasks.TASK.duration",
        {"tasks.watch.duration": "20 * length"},
        "restarted task/watch",
        {"tasks.watch": COMPLETION},
    ),
    change("tasks.TASK.present", {"tasks.y.present": "click or at % 8 == 0"}, "shifted task/y"),
    change("tasks.TASK.row_weight", {"tasks.y.row_weight": "1 + 9 * click"}, "shifted task/y"),
    change("tasks.TASK.weight", {"tasks.watch.weight": 0.00001}, "restarted dense network",
           {"tasks.watch.weight": 1000, "tasks.watch.standardize": False}),
    change("tasks.TASK.standardize", {"tasks.watch.standardize": True}, "restarted task/watch", {"tasks.watch.standardize": False}),
    change("tasks.TASK.tweedie_power", {"tasks.watch.tweedie_power": 1.2}, old={"tasks.watch.loss": "tweedie"}),
    change("tasks.TASK.huber_delta", {"tasks.watch.huber_delta": 20}, old={"tasks.watch.loss": "huber"}),
    change("tasks.TASK.list_weight", {"tasks.y.list_weight": 20, "data.group": "floor(at / 8)"}),
    change("tasks.TASK.tower.layers", {"tasks.y.tower": {"layers": [8, 8]}}, "refused"),
    change("tasks.TASK.tower.activation", {"tasks.y.tower": {"activation": "tanh"}}, "restarted task/y"),
    change("tasks.TASK.tower.norm", {"tasks.y.tower": {"norm": "layer"}}, "restarted task/y"),
    change("tasks.TASK.gate*", {"tasks.y.gate": {"activation": "tanh", "norm": "layer"}}, old={"model": CGC}),
    change("tasks.TASK.own", {"tasks.y.own": 2}, old={"model": CGC}),
    change(
        "model.funnel",
        {"model.funnel": ["watch", "y"]},
        "restarted task/y",
        {"model.type": "esmm", "tasks.watch": {"label": "click or at % 2"}, "model.funnel": ["y", "watch"]},
    ),
    change("data.joins[].key", {"data.joins": [{"files": "side_item.csv", "key": "item"}]}, "restarted feature/size"),
    change(
        "data.counters[].*",
        {"data.counters": [{"name": "nth", "of": ["item"], "time": "at", "gives": "seconds"}]},
        "restarted feature/nth",
    ),
    change("data.negatives.keep", {"data.negatives": {"keep": 0.5}}),
    change(
        "data.negatives.*",
        {"data.negatives": {"sampled": 0.1, "tasks": ["y"]}},
        old={"features.nth": None, "data.counters": []},  # Sampled files cannot be counted.
    ),
    change("data.missing", {"data.missing": ["", "9999"]}, "restarted feature/size"),
    change("data.values", {"data.values": "as_written"}, "kept data"),
    change("data.hex_ids", {"data.hex_ids": True}, "kept data"),
    change("data.match_spelling", {"data.match_spelling": True}, "kept data"),
    change("data.typed_values", {"data.typed_values": True}, "kept data"),
    change(
        "data.decimal",
        {"data.decimal": "comma"},
        "restarted feature/weight",
        {"data.decimal": "point", "features.weight": STANDARD},
    ),
    change(
        "data.dates",
        {"data.dates": "month_first"},
        "restarted feature/day",
        {"data.dates": "day_first", "features.day": {"expr": "weekday(date)"}},
    ),
    change("data.trim", {"data.trim": True}, "kept data"),
    change(
        "data.*.items*",
        {
            "data.joins": [
                {"files": "old.csv", "key": "item", "items": {"of": "others", "name": "item", "count": "size"}}
            ]
        },
        "restarted feature/size",
        {"data.joins": [{"files": "old.csv", "key": "item", "items": {"of": "tags", "name": "item", "count": "size"}}]},
    ),
]

HARMLESS = {
    "a list that skips other items is kept with a warning, as e2e.released_lists tries": "features[].keep_missing_items",
    "they restart the features of the table, as e2e.vector_tables_training tries": "tables.TABLE.vectors tables.TABLE.center",
    "they choose which features exist; each is then compared by its name": "features[].names features[].except",
    "they apply only to new embedding rows, or to training from here on": "tables.TABLE.init* tables.TABLE.l2 tables.TABLE.admit* tables.TABLE.evict* tasks.TASK.tower.dropout *.id_dropout",
    "they describe the files, which may change their form and keep their values": "data.format data.columns data.header data.delimiter data.skip_lines data.encoding data.quotes "
    "data.backslash data.short_rows data.skip_empty_rows data.command data.slot*",
    "they choose rows": "data.*.files data.*.where data.valid* data.eval* data.holdout data.bad_rows*",
    "they choose the events of a row, as `where` chooses the rows of a side table": "data.joins[].events.* data.time",
    "they choose the row of a side table by time or by file": "data.joins[].as_of data.joins[].replace",
    "it changes what is minimised from here on, and not what an output means": "tasks.TASK.loss_expression",
    "they connect blocks, which hot_blocks.py tries": "tasks.TASK.output tasks.TASK.*.of",
    "they choose the negatives, and what a recommendation may have": "*.retrieve.negatives *.retrieve.sampling "
    "*.retrieve.catalogue *.retrieve.columns *.retrieve.seen *.retrieve.keep_seen *.retrieve.candidates *.draw_new",
    "they change the sides of a retrieval task, whose weights load by name, as docs/serve/retrieval.md warns": "*.retrieve.*_side.* "
    "*.retrieve.item *.retrieve.temperature *.retrieve.normalize *.retrieve.bias *.retrieve.popularity*",
    "they change no value": "data.group data.join_memory data.dictionary_limit data.shuffle* data.one_pass",
}


def undecided_keys(decided_elsewhere):
    listed = subprocess.run([MTPS, "config", "keys"], capture_output=True, text=True, check=True).stdout
    rows = [line.split("\t") for line in listed.splitlines()]
    keys = [key for key, _, shapes in rows if re.search("data|model|training", shapes)]
    leaves = [k for k in keys if not any(o.startswith((k + ".", k + "[")) for o in keys)]
    assert len(leaves) > 80, "the list of keys has another form"
    decided = [c[0] for c in CHANGES] + " ".join(HARMLESS.values()).split() + decided_elsewhere
    return [k for k in leaves if not any(fnmatch.fnmatch(k, p.replace("[]", "[[]]")) for p in decided)]


def write_data():
    rng = random.Random(5)
    with open("side.csv", "w") as f:
        f.write("shop,size\n" + "".join(f"{i},{9999 if i == 7 else '' if i == 3 else i}\n" for i in range(20)))
    with open("side_item.csv", "w") as f:
        f.write("item,size\n" + "".join(f"{i},{i * 7 % 20}\n" for i in range(20)))
    for name, n in ("old", 3000), ("new", 640), ("eval", 2000):
        with open(name + ".csv", "w") as f:
            f.write(
                "item,other_item,shop,tags,others,price,age,days,city,weight,date,two,three,at,length,click,seconds\n"
            )
            for at in range(n):
                item, shop, city, age = rng.randrange(20), rng.randrange(20), rng.randrange(6), rng.randrange(18, 70)
                tags, x = [rng.randrange(20) for _ in range(12)], rng.gauss(0, 1)
                z = 1.5 * (-1) ** item + x + (city - 2.5) / 2 + (age - 44) / 20 + (-1) ** tags[0] / 2 - 1
                row = [
                    item,
                    item ^ 1,
                    shop,
                    " ".join(map(str, tags)),
                    item,
                    round(1000 * math.exp(x / 2)),
                    age,
                    30000 - 365 * age,
                    f"c{city}",
                    f"{age}.{at % 900 + 100}",
                    f"{city + 1}/{12 - city}/2024",
                    f"{x:.2f} 1",
                    f"1 {-x:.2f} 2",
                    1700000000 + at,
                    300,
                    int(rng.random() < 1 / (1 + math.exp(-z))),
                    round(60 * math.exp(z / 4 + rng.gauss(0, 0.2))),
                ]
                f.write(",".join(map(str, row)) + "\n")


def train(name, *changes):
    """Returns the exit code, the log, and each task's loss on the evaluation rows."""
    config = json.loads(json.dumps(BASE))
    for path, value in (item for c in changes for item in c.items()):
        *outer, last = path.split(".")
        node = config
        for key in outer:
            node = node.setdefault(key, {})
        node[last] = copy.deepcopy(value)
    config["features"] = [{"name": k, **v} for k, v in config["features"].items() if v is not None]
    with open(name + ".yaml", "w") as f:
        json.dump(config, f, indent=1)
    r = subprocess.run([MTPS, "train", "-c", name + ".yaml", "--json"], capture_output=True, text=True, check=False)
    metrics = json.loads(r.stdout)["eval"] if not r.returncode else {}
    return r.returncode, r.stderr, {k: m.get("logloss", m.get("rmse")) for k, m in metrics.items()}


def fault_of(number, old, new, says, checkpoints):
    key = json.dumps(old)
    if key not in checkpoints:
        checkpoints[key] = f"old{number}"
        code, log, _ = train(checkpoints[key], old)
        if code:
            return "the old model fails: " + log
    today = {"data.train": "new.csv", "train.epochs": 1}
    start = {"hot_start.from": "runs/" + checkpoints[key], "hot_start.mode": "all"}
    # The three files are samples of one period, and the evaluated one is counted from zero.
    if old.get("data.counters") != []:
        start["hot_start.exclude"] = ["counter/*"]
    code, log, hot = train(f"hot{number}", old, new, today, start)
    if says == "refused":
        return None if code == 78 else f"exit code {code} instead of a refusal"
    if code:
        return log
    with open(f"runs/hot{number}/hot_start.json") as f:
        lines = [f"{c['action']} {c['name']}" for c in json.load(f)["changes"] if "optimiser/" not in c["name"]]
    if says not in lines if says else lines:
        return f"the plan says {lines}, not {says}"
    _, _, cold = train(f"cold{number}", old, {k: v for k, v in new.items() if "hot_start" not in k}, today)
    print("      " + "  ".join(f"{task} {hot[task]:.4g} hot, {cold[task]:.4g} cold" for task in cold))
    return None if cold and all(hot[task] <= 1.05 * cold[task] for task in cold) else "worse than a cold start"


def main():
    faults = []
    write_data()
    checkpoints = {}
    for number, (key, old, new, says) in enumerate(CHANGES):
        print(key, json.dumps(new))
        fault = fault_of(number, old, new, says, checkpoints)
        if fault:
            faults.append(f"{key} {json.dumps(new)} after {json.dumps(old)}: {fault}")
    print("\n".join(faults), file=sys.stderr)
    return bool(faults)


if __name__ == "__main__":
    sys.exit(main())
