"""feed_weights.py CASE: the steps of feed_weights.sh."""

import json
import math
import os
import random
import re
import subprocess
import sys
from collections import Counter
from pathlib import Path

import mtps_infer
from one_list import mtps

START, SPLIT, N_USERS, N_ITEMS = 1700000000, 1700100000, 200, 30
CONFIG = f"""version: 2
cluster: {{threads: 1}}
data:
  train: log.csv
  holdout: time >= {SPLIT}
  user: user
  time: time
  counters: [{{name: history, of: user, value: item, last: 9}}, {{name: demand, of: item}}, {{name: had, of: [user, item]}}]
features: [{{name: item}}, {{name: history, table: item, pool: mean}}]
tables: {{default: {{dim: 8}}}}
tasks: {{next: {{retrieve: {{item: item, negatives: 16}}}}}}
metrics: {{top_k: [5]}}
train: {{batch_size: 64, epochs: 1}}
ranking: {{scores: {{feed: "a * log(demand + 1e+0) + b * had"}}, params: {{a: 0, b: 0}}}}
"""


def write_log(rows, name="log.csv"):
    Path(name).write_text("time,user,item\n" + "".join(f"{time},u{user},i{item}\n" for time, user, item in rows))


def fit(*keys):
    return json.loads(mtps("weights", "run", "--json", *(f"--set={key}" for key in keys)).stdout)


def assert_refused(code, words, *arguments):
    done = subprocess.run([os.environ["MTPS"], "weights", "run", *arguments], capture_output=True, text=True, check=False)
    assert done.returncode == code and words in done.stderr, (arguments, done.returncode, done.stderr)


def descend(choices):
    """Plain gradient descent. The choices are in the order of their times."""
    weights = [0.0, 0.0]
    for _ in range(60):
        gradient = [2 * w for w in weights]
        for place, (terms, chosen) in enumerate(choices):
            odds = [math.exp(weights[0] * x + weights[1] * y) for x, y in terms]
            for j in range(2):
                mean = sum(o * t[j] for o, t in zip(odds, terms, strict=True)) / sum(odds)
                gradient[j] += 3 * 0.5 ** (4 * place / len(choices)) * (mean - terms[chosen][j])
        weights = [w - g / len(choices) for w, g in zip(weights, gradient, strict=True)]
    return weights


def fitted():
    """Users choose by demand, and avoid what they have had. All items are candidates."""
    rng = random.Random(1)
    past = [(START + i, i % N_USERS, int(N_ITEMS * rng.random() ** 2)) for i in range(8 * N_USERS)]
    demand, had = Counter(row[2] for row in past), Counter(row[1:] for row in past)
    choices = []
    for user in range(N_USERS):
        terms = [(math.log1p(demand[item]), had[user, item]) for item in range(N_ITEMS)]
        choices.append((terms, rng.choices(range(N_ITEMS), [math.exp(1.5 * x - 0.7 * y) for x, y in terms])[0]))
    write_log(past + [(SPLIT + user, user, chosen) for user, (_, chosen) in enumerate(choices)])
    Path("m.yaml").write_text(CONFIG)
    mtps("train", "-c", "m.yaml", "--run-dir", "run")

    found, (a, b) = fit(), descend(choices)
    assert a > 1 and b < -0.3 and abs(found["params"]["a"] - a) < 0.03 and abs(found["params"]["b"] - b) < 0.03, (found, a, b)
    assert found["users"] == N_USERS and found["recall"]["fitted"] > 0.3, found
    assert fit("cluster.threads=2") == found
    assert f"ranking.params.a={found['params']['a']:.3g}" in mtps("weights", "run").stdout

    def fit_score(score, *keys):
        return fit(f"ranking.scores.feed={score}", *keys)["params"]

    assert abs(fit_score("a * log1p(demand) + b * had + log1p(demand) / 2")["a"] - (a - 0.5)) < 0.05
    assert fit_score("a * -log1p(demand) + b * had")["a"] == 0
    assert fit_score("a * -log1p(demand) + b * had", "ranking.params.a=-1")["a"] < -1
    twins = fit_score("a * log1p(demand) + b * log(demand + 2)")
    assert min(twins.values()) == 0 and max(twins.values()) > 0.5, twins
    # This model is the demand again, which the penalty would give half of the weight. One side is then halved.
    sides = fit_score("a * log1p(demand) + b * (0 * next + log1p(demand))")
    assert abs(sides["b"] / sides["a"] - 2) < 0.01, sides

    for score in ("a * demand - had + b * next", "a * b * demand", "pow(demand, a) + b * had", "a * had + a * next + b * demand"):
        assert_refused(64, "in front of its term", f"--set=ranking.scores.feed={score}")
    assert_refused(64, "do not apply", "--range", "a=0:1")
    assert_refused(64, "no held-out rows", "--set=data.holdout=null")
    write_log([(SPLIT + 999, user, 1) for user in range(5)], "few.csv")
    assert_refused(65, "only 5 lists", "--set=data.holdout=null", "--set=data.eval=few.csv")
    assert_refused(65, "learnt", "--set=data.holdout=null", "--set=data.eval=log.csv")
    assert_refused(64, "'nxet' is not a task", "--maximize=nxet")
    write_log(past[-300:], "copy.csv")
    assert_refused(65, "learnt 300 of", "--set=data.holdout=null", "--set=data.eval=copy.csv")
    for delay in (-0.5, SPLIT - START + 999):
        write_log([(time + delay, user, item) for time, user, item in past[-300:]], f"cut{delay}.csv")
        log = mtps("weights", "run", "--set=data.holdout=null", f"--set=data.eval=cut{delay}.csv").stderr
        assert ("100 % of the rows are older" in log) if delay < 0 else ("are older" not in log), log


def draft(rows):
    write_log(rows)
    mtps("init", "--data", "log.csv", "-o", "draft.yaml", "--force")
    text = Path("draft.yaml").read_text()
    assert "These were fitted" in text and "keep_seen: true" in text, text
    return {name: float(value) for name, value in re.findall(r"w_(\w+): (\S+)", text)}


def drafted():
    """Half of the rows are a customer's six staples, and a quarter are four hits, which change now and then."""
    rng, rows = random.Random(2), []
    staples = [rng.sample(range(600), 6) for _ in range(300)]
    for i in range(10500):
        user, hit = rng.randrange(300), 4 * (i // 2600) + rng.randrange(4)
        rows.append((START + 900 * i, user, rng.choice([*rng.sample(staples[user], 2), hit, rng.randrange(600)])))
    of_other_test = draft(rows[:9600] + [(time, user, rng.choice(staples[user])) for time, user, _ in rows[9600:]])
    weights = draft(rows)
    assert weights == of_other_test and weights["had"] + weights["repeat"] > 1, (weights, of_other_test)
    assert sum(value for name, value in weights.items() if name.startswith("demand")) > 0.2, weights
    keys = ["--set=train.epochs=1", "--set=tables.default.dim=16", "--set=cluster.threads=1"]
    figures = json.loads(mtps("train", "draft.yaml", "--json", *keys).stdout)["eval"]["next"]
    assert figures["served.recall@20"] > max(0.6, 1.3 * figures["recall@20"]), figures
    write_log(rows[5000:9000:20], "cut.csv")
    assert "older than the newest training row" in mtps("eval", "runs/draft", "cut.csv").stderr
    mtps("export", "runs/draft", "-o", "bare", "--without-counters")
    with mtps_infer.Model("bare") as model:
        cells = {name: "" for name in model.inputs if name != "item"} | {"history": "i1", "idle": "5"}
    Path("user.csv").write_text(f"{','.join(cells)}\n{','.join(cells.values())}\n")
    assert math.isfinite(float(mtps("recommend", "bare", "-i", "user.csv").stdout.split(",")[-1]))


os.mkdir(sys.argv[1])
os.chdir(sys.argv[1])
globals()[sys.argv[1]]()
