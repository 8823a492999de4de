"""The data of weights.sh, and its metrics by their definitions. Usage: weights.py FUNCTION ARGUMENT..."""

import csv
import itertools
import json
import math
import random
import statistics
import struct
import sys
from collections import defaultdict
from xml.etree import ElementTree


def write_data():
    """Items that are clicked often are liked seldom. Nothing predicts `coin`."""
    rng = random.Random(1)
    items = [(rng.gauss(0, 1), rng.gauss(0, 1)) for _ in range(40)]

    def happens(logit):
        return int(rng.random() < 1 / (1 + math.exp(-logit)))

    for name, n in (("train", 6000), ("valid", 2500), ("eval", 2200)):
        with open(f"{name}.csv", "w") as file:
            file.write("user,item,tab,boost,w,click,like,coin,watch\n")
            for _ in range(n):
                item = rng.randrange(len(items))
                x, y = items[item]
                user = rng.choice(["", "heavy", "heavy", "heavy", "heavy"]) if rng.random() < 0.12 else rng.randrange(330)
                boost = "" if rng.random() < 0.05 else rng.choice([1, 1, 2, 4])
                like = "" if rng.random() < 0.1 else happens(1.5 * y - 0.5 * x - 1)
                row = [user, item, rng.choice(["feed", "search"]), boost, rng.choice([0, 1, 1, 2]), happens(1.5 * x)]
                row += [like, happens(0), round(max(0, 3 + y + rng.gauss(0, 1)))]
                file.write(",".join(map(str, row)) + "\n")


def single(x):
    return struct.unpack("f", struct.pack("f", x))[0]


def read_groups(split):
    groups = defaultdict(list)
    with open(f"{split}.csv") as rows, open(f"{split}.scores.csv") as scores:
        for row, predicted in zip(csv.DictReader(rows), csv.DictReader(scores), strict=True):
            row["p"] = {task: single(float(predicted[task])) for task in ("click", "like")}
            groups[row["user"]].append(row)
    del groups[""]
    return list(groups.values())


def feed(a=1.0, b=0.5):
    def score(row):
        if row["boost"] == "":
            return -math.inf
        lift = float(row["boost"]) if row["tab"] == "feed" else 1
        return single(row["p"]["click"] * row["p"]["like"] ** a * lift**b)

    return score


def by_click(row):
    return row["p"]["click"]


def auc(examples):
    pairs = [(s > t) + (s == t) / 2 for (s, y), (t, z) in itertools.permutations(examples, 2) if y > z]
    return sum(pairs) / len(pairs), len(examples)


def ndcg(examples, k):
    def dcg(scored):
        ties = defaultdict(list)
        for score, label in scored:
            ties[score].append(label)
        best = sorted((score for score, _ in scored), reverse=True)[:k]
        return sum(statistics.fmean(ties[score]) / math.log2(2 + place) for place, score in enumerate(best))

    return dcg(examples) / dcg([(label, label) for _, label in examples]), 1


def per_group(groups, name, score):
    """The value and the weight of each group that counts. A row of weight 2 stands twice."""
    task, metric = name.split(".")
    for rows in groups:
        examples = [(score(r), float(r[task])) for r in rows if r[task] for _ in range(int(r["w"]) if task == "like" else 1)]
        if len({label for _, label in examples}) > 1:
            yield ndcg(examples, int(metric[5:])) if "@" in metric else auc(examples)


def mean(values):
    return sum(v * w for v, w in values) / sum(w for _, w in values)


def differences(groups, name, score, baseline):
    both = zip(per_group(groups, name, score), per_group(groups, name, baseline), strict=True)
    return [(v - u, w) for (v, w), (u, _) in both]


def near(got, want, tolerance=1e-6):
    assert abs(got - want) <= tolerance, f"{got} is not {want}"


def load(path):
    with open(path) as file:
        return json.load(file)


def check_metrics(path, split):
    tasks, groups = load(path)["eval"], read_groups(split)
    for task, metric in [*itertools.product(("click", "like"), ("gauc", "ndcg@3")), ("watch", "gxauc"), ("watch", "ndcg@3")]:
        for name, score in (("feed", feed()), ("plain", by_click)):
            near(tasks[task][f"{name}.{metric}"], mean(list(per_group(groups, f"{task}.{metric}", score))))
    assert "feed.gauc" not in tasks["watch"] and "feed.gxauc" not in tasks["click"]


def check_outcomes(path):
    result = load(path)
    baseline = by_click if result["baseline"] == "click" else feed()
    for split in ("valid", "eval"):
        groups = read_groups(split)
        for name, got in result[split].items():
            changes = differences(groups, name, feed(**result["params"]), baseline)
            near(got["baseline"], mean(list(per_group(groups, name, baseline))))
            near(got["change"], mean(changes))
            assert got["groups"] == len(changes)


def check_errors(path):
    """nDCG weighs all groups alike, so there the error is the textbook's."""
    result, groups, rng = load(path), read_groups("eval"), random.Random(2)
    for name, got in result["eval"].items():
        changes = differences(groups, name, feed(**result["params"]), by_click)
        if "@" in name:
            near(got["error"], statistics.stdev(v for v, _ in changes) / math.sqrt(len(changes)))
        resampled = statistics.stdev(mean(rng.choices(changes, k=len(changes))) for _ in range(600))
        near(got["error"], resampled, 0.15 * resampled)


def check_choice(path):
    result = load(path)
    sign, goal = (1, result["maximize"]) if "maximize" in result else (-1, result["minimize"])

    def worst(trial, name, sign):
        return sign * trial["valid"][name]["change"] - result["margin"] * trial["valid"][name]["error"]

    def holds(trial, c):
        return worst(trial, c["metric"], 1) >= c["at_least"] if "at_least" in c else worst(trial, c["metric"], -1) >= -c["at_most"]

    feasible = [trial for trial in result["trials"] if all(holds(trial, c) for c in result["constraints"])]
    assert 0 < len(feasible) < len(result["trials"])
    assert feasible == [trial for trial in result["trials"] if trial["feasible"]]
    assert result["params"] == max(feasible, key=lambda trial: worst(trial, goal, sign))["params"]


def check_real_gain(path):
    result = load(path)
    held_out, later = result["cross_validated"], result["eval"][result["maximize"]]
    assert held_out["change"] > 3 * held_out["error"] > 0
    near(held_out["change"], later["change"], 3 * math.hypot(held_out["error"], later["error"]))


def check_luck(path):
    """The best trial of a goal that is noise gains less on users that had no part in its choice."""
    result = load(path)
    assert result["cross_validated"]["change"] < result["valid"]["coin.gauc"]["change"]


def check_grid(path):
    """With --margin 0, no point of a grid over a is better."""
    result, groups = load(path), read_groups("valid")
    least = result["constraints"][0]["at_least"] + result["valid"]["click.gauc"]["baseline"]
    grid = [feed(a / 8, 0) for a in range(9)]
    feasible = [score for score in grid if mean(list(per_group(groups, "click.gauc", score))) >= least]
    assert 1 < len(feasible) < len(grid)
    best = max(mean(differences(groups, "like.gauc", score, by_click)) for score in feasible)
    assert result["valid"]["like.gauc"]["change"] >= best > 0


def check_picture(path, n_panels):
    kinds = [element.get("class") for element in ElementTree.parse(path).iter()]
    assert kinds.count("band") == kinds.count("bound") == int(n_panels) and "trial" in kinds and "trial out" in kinds


globals()[sys.argv[1]](*sys.argv[2:])
