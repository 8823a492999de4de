"""Draws a test set, and compares the metrics of `train`, `eval`, `eval --by` and a bundle with scikit-learn and SciPy.

The oracle starts from the scores of `predict`. Every eighth seed also checks the statistics of `compare`.
"""

import json
import random
from pathlib import Path

import numpy as np
import pandas as pd
import sklearn
import sklearn.metrics
from oracle import draw_ranks, main, maybe, mtps, predict, same, train, wrong_rules
from scipy import stats

CHANCES = {"weights": 0.4, "funnel": 0.3, "members": 0.2, "calibration": 0.2, "negatives": 0.2, "feed": 0.3, "by": 0.3}
# Tolerances are relative and absolute. Scores are float32, and a t statistic divides by a small difference of metrics.
METRIC_TOLERANCE, STATISTIC_TOLERANCE = (2e-5, 2e-6), (1e-3, 1e-6)


def draw_log(rng, n, n_users, n_items):
    log = pd.DataFrame({"user": rng.integers(0, n_users, n), "item": rng.integers(0, n_items, n),
                        "tab": rng.integers(0, 2, n), "w": rng.choice([0, 1, 1, 2, 5], n)})
    log["length"] = 10 + log.item % 4 * 10
    log["click"] = (rng.random(n) < 0.2 + 0.15 * (log.item % 4)).astype(int)
    log["buy"] = (rng.random(n) < 0.03 + 0.4 * log.click).astype(int)
    log["soft"] = rng.choice([0, 0.25, 0.5, 1], n)
    log["watch"] = np.round(rng.exponential(3 + log.item % 3, n)) * (rng.random(n) < 0.7)
    for column in ("user", "tab", "click", "buy", "watch"):
        log[column] = log[column].mask(rng.random(n) < 0.05)
    return log


def draw_job(dice, traits):
    tasks = {name: {"label": name} | maybe(dice, 0.7 * ("weights" in traits), row_weight="w")
             for name in ("click", "buy", "soft" if dice.random() < 0.25 else "watch")}
    if "watch" in tasks:
        loss = dice.choice(["mse", "huber", "log_mse", "tweedie", "weighted_logistic", "completion"])
        tasks["watch"] |= {"loss": loss} | ({"duration": "length"} if loss == "completion" else {})
    data = {"train": "train.csv", "eval": "test.csv", "group": dice.choice([["user"], ["user", "tab"]])}
    model = {"type": dice.choice(["lr", "share_bottom"] + ["esmm"] * ("funnel" in traits)),
             "members": 2 if "members" in traits else 1, "bottom": {"layers": [8], "activation": "tanh"}}
    job = {"version": 2, "data": data, "features": [{"names": ["item", "tab"]}], "tasks": tasks, "model": model,
           "metrics": {"top_k": [dice.choice([1, 3, 10])]}, "train": {"batch_size": 100}, "cluster": {"threads": 1}}
    if "funnel" in traits:
        model["funnel"] = ["click", "buy"]
    if "calibration" in traits:
        job["calibration"], data["valid"] = {"min_rows": 50, "by": "tab"}, 0.3
    if "negatives" in traits:
        data["negatives"] = {"keep": 0.5, "sampled": 0.5}
    if "feed" in traits:
        job["ranking"] = {"scores": {"feed": "click * (1 + tab) + buy"}}
    return job


# ---- the metrics of labels y, scores s and whole weights w


def with_soft_labels(metric, y, s, w):
    """Each example is a positive of weight y, and a negative of weight 1 - y."""
    return metric(np.repeat([1, 0], len(y)), np.tile(s, 2), sample_weight=np.r_[w * y, w * (1 - y)])


def auc(y, s, w):
    if "ties keep their order" in wrong_rules:
        s = stats.rankdata(s, "ordinal")
    if "the AUC ignores weights" in wrong_rules:
        w = np.ones_like(w)
    return with_soft_labels(sklearn.metrics.roc_auc_score, y, s, w)


def xauc(y, s, w):
    """It follows from Somers' D, which SciPy computes far faster through Kendall's tau-b."""
    def unequal_pairs(values):
        return len(values) ** 2 - (np.unique(values, return_counts=True)[1] ** 2).sum()

    y, s = np.repeat(y, w), np.repeat(s, w)
    if not np.ptp(s):
        return 0.5
    return 0.5 + 0.5 * stats.kendalltau(y, s).statistic * np.sqrt(unequal_pairs(s) / unequal_pairs(y))


def recall(y, s, k):
    first, last = stats.rankdata(-s, "min"), stats.rankdata(-s, "max")
    return y @ np.clip((k - first + 1) / (last - first + 1), 0, 1) / y.sum()


def reciprocal_rank(y, s):
    """The mean over all orders of the examples that tie with the best positive."""
    best = s[y > 0].max()
    n_tied, n_negatives = (s == best).sum(), ((s == best) & (y == 0)).sum()
    ahead = np.arange(n_negatives + 1)
    return stats.nhypergeom.pmf(ahead, n_tied, n_negatives, 1) @ (1 / ((s > best).sum() + ahead + 1))


def overall_metrics(y, s, w, loss):
    if loss == "bce":
        found = {"logloss": with_soft_labels(sklearn.metrics.log_loss, y, s, w)}
    else:
        found = {"mae": sklearn.metrics.mean_absolute_error(y, s, sample_weight=w),
                 "rmse": sklearn.metrics.root_mean_squared_error(y, s, sample_weight=w)}
    if np.ptp(y):
        found |= {"auc": auc(y, s, w)} if loss == "bce" else {"xauc": xauc(y, s, w)}
    if y.any() and loss not in ("mse", "huber"):
        found["pcoc"] = (w @ s) / (w @ y)
    return found


def group_metrics(y, s, w, groups, is_binary, k):
    """`groups` has the indices of each group's examples."""
    found = {}
    if with_pairs := [i for i in groups if np.ptp(y[i]) or is_binary and 0 < y[i[0]] < 1]:
        aucs = [(auc if is_binary else xauc)(y[i], s[i], w[i]) for i in with_pairs]
        weighted = np.average(aucs, weights=[w[i].sum() for i in with_pairs])
        found |= {"gauc": weighted, "list_auc": np.mean(aucs)} if is_binary else {"gxauc": weighted}
    if lists := [np.repeat(i, w[i]) for i in groups if np.ptp(y[i])]:
        found[f"ndcg@{k}"] = np.mean([sklearn.metrics.ndcg_score([y[i]], [s[i]], k=k) for i in lists])
        if is_binary:
            found[f"recall@{k}"] = np.mean([recall(y[i], s[i], k) for i in lists])
        if is_binary and set(y) == {0, 1}:
            found["mrr"] = np.mean([reciprocal_rank(y[i], s[i]) for i in lists])
    return found


def expected_metrics(job, test, scores):
    """Yields each task's name with its metrics."""
    (k,), labels = job["metrics"]["top_k"], {name: test[name] for name in job["tasks"]}
    if "funnel" in job["model"]:
        labels |= {"buy": test.buy * test.click, "buy|click": test.buy.where(test.click == 1)}
    feed = (scores.click * (1 + test.tab) + scores.buy).fillna(-1)  # a missing score ranks last
    for name, label in labels.items():
        task = job["tasks"][name.split("|")[0]]
        rows = test.assign(y=label, s=scores[name], w=test.w if "row_weight" in task else 1, feed=feed)
        rows = rows[rows.y.notna() & (rows.w > 0)]
        if rows.empty:
            continue
        y, s, w, loss = rows.y.to_numpy(), rows.s.to_numpy(), rows.w.to_numpy(), task.get("loss", "bce")
        groups = rows.groupby(rows.user + (100 * rows.tab if "tab" in job["data"]["group"] else 0)).indices.values()
        found = overall_metrics(y, s, w, loss) | group_metrics(y, s, w, groups, loss == "bce", k)
        if "ranking" in job:
            by_feed = group_metrics(y, rows.feed.to_numpy(), w, groups, loss == "bce", k)
            found |= {f"feed.{metric}": by_feed[metric] for metric in by_feed.keys() & {"gauc", "gxauc", f"ndcg@{k}"}}
        yield name, found


# ---- comparing


def compare_metrics(command, got, expected):
    for task, metrics in expected:
        for name, value in metrics.items():
            same(f"{command}: {name} of {task}", got[task].get(name), value, *METRIC_TOLERANCE)


def compare_statistics(n_seeds):
    result = json.loads(mtps("compare", "run.yaml", "--vary", "tables.default.optimizer.adagrad.lr=0.001,0.05,0.3",
                             "--seeds", n_seeds, "--jobs", 1, "--json"))
    runs = sorted(result["runs"], key=lambda run: (run["cell"], run["seed"]))
    t_test = stats.ttest_ind if "the t test is unpaired" in wrong_rules else stats.ttest_rel
    for i, cell in enumerate(result["cells"]):
        for task, metrics in cell["tasks"].items():
            for name, got in metrics.items():
                what = f"compare: {name} of {task} in cell {i}"
                values = np.reshape([run["eval"][task][name] for run in runs], (-1, n_seeds))
                means = values.mean(1)
                same(what, [got["mean"], got["sd"]], [means[i], values[i].std(ddof=1)], *METRIC_TOLERANCE)
                if got.get("best"):
                    cost = abs(means - 1) if name == "pcoc" else means if name in ("logloss", "log_mse", "mae", "rmse") else -means
                    same(f"{what}, as the best", cost[i], cost.min(), *METRIC_TOLERANCE)
                if (values[i] - values[0]).std() > METRIC_TOLERANCE[1]:
                    test = t_test(values[i], values[0])
                    same(f"{what}, its t test", [got["t"], got["p"]], [test.statistic, test.pvalue], *STATISTIC_TOLERANCE)


def check(seed):
    dice, rng = random.Random(seed), np.random.default_rng(seed)
    traits = [trait for trait, chance in CHANCES.items() if dice.random() < chance] + ["compare"] * (seed % 8 == 0)
    job, ranks, sizes = draw_job(dice, traits), draw_ranks(dice), (dice.choice([3, 6]), dice.choice([3, 12, 200]))
    draw_log(rng, 1000, *sizes).to_csv("train.csv", index=False)
    test = draw_log(rng, dice.choice([40, 40, 300, 300, 5000, 20000]), *sizes)
    test.to_csv("test.csv", index=False)

    train(job, "run")
    scores = predict("run", "test.csv").astype("float32").astype(float)
    expected = list(expected_metrics(job, test, scores))
    compare_metrics("train", json.loads(Path("run/result.json").read_text())["eval"], expected)
    result = json.loads(mtps("eval", "run", "--json", *["--by", "tab"] * ("by" in traits), ranks=ranks))
    compare_metrics("eval", result["eval"], expected)
    for value, chosen in {"1": test.tab == 1, "missing": test.tab.isna()}.items():
        if "by" in traits and chosen.any():
            compare_metrics(f"eval --by, {value}", result["by"][value], expected_metrics(job, test[chosen], scores[chosen]))
    mtps("export", "run", "-o", "bundle")
    compare_metrics("eval of the bundle", json.loads(mtps("eval", "bundle", "test.csv", "--json"))["eval"], expected)
    if "compare" in traits:
        compare_statistics(dice.choice([2, 3, 5]))
    return traits + ["several ranks"] * (ranks > 1)


if __name__ == "__main__":
    sklearn.set_config(skip_parameter_validation=True, assume_finite=True)  # these checks would take most of the time
    main(check, ["ties keep their order", "the AUC ignores weights", "the t test is unpaired"], __doc__)
