"""Draws a log with side tables, events, counters and splits, and compares mtps with DuckDB.

`data head` gives the values of each row. A linear model with the row's number as a feature shows which rows, labels,
weights and values training has seen, and `predict` shows the same for the test rows. Then the log's future is changed.
"""

import collections
import json
import random

import numpy as np
import scipy.sparse
from oracle import Differs, Unsuitable, draw_ranks, main, mtps, predict, same, train, write_config, wrong_rules
from scipy.optimize import brentq
from scipy.special import expit, logit
from scipy.stats import binomtest
from sklearn.preprocessing import MinMaxScaler, StandardScaler
from sql_job import CLIP, Job
from sql_log import Log, db

# Tolerances are relative and absolute. A value is one float32, and weights and scores are sums of about a thousand.
VALUE_TOLERANCE, WEIGHT_TOLERANCE, SCORE_TOLERANCE = (1e-6, 1e-5), (2e-4, 2e-7), (2e-4, 5e-5)
LEAST_CHANCE, RAREST_LABEL = 1e-5, 0.001
WIDTHS = 3  # how far a standardized number may leave the range of the training rows
LEAST_UNTESTED_ROWS = 100  # test rows are not trained on if so many other rows remain, unless there is only one pass
BINARY_TASKS, TASKS_OF_EVENTS = ["click", "like", "long"], ["like", "long", "spent"]


def head(config):
    return json.loads(mtps("data", "head", write_config("head.yaml", config), "--json", "--rows", 10**6))["rows"]


def compare_head(config, truth):
    rows = head(config)
    numbers = [int(row["features"]["rid"]) for row in rows]
    same("the rows that are read", numbers, np.flatnonzero(truth["is_read"]))
    for name in config["tasks"]:
        labels = [None if truth[f"weight {name}"][i] == 0 else truth[f"label {name}"][i] for i in numbers]
        same(f"label {name}", [row["tasks"][name] for row in rows], labels, *VALUE_TOLERANCE)
    for feature in config["features"]:
        name = feature["name"]
        got, want = [row["features"][name] for row in rows], [truth[f"feature {name}"][i] for i in numbers]
        if "bucketize" in feature or feature.get("kind") == "dense":
            same(f"feature {name}", got, want, *VALUE_TOLERANCE)
            continue
        for number, value, expected in zip(numbers, got, want, strict=True):
            if value != expected:
                raise Differs(f"feature {name}: row {number} has {value} instead of {expected}")


# ---- a feature's columns in the design matrix


def dense_column(feature, x, is_trained):
    default = feature["default"]
    if default == "mean":
        default = 0 if np.isnan(x[is_trained]).all() else np.nanmean(x[is_trained])
    x = np.nan_to_num(x, nan=default)[:, None]
    if "log1p" in feature["transform"]:
        x = np.log1p(x.clip(*CLIP))
    scaler = MinMaxScaler()
    if "standardize" in feature["transform"]:
        scaler, low, high = StandardScaler(), x[is_trained].min(), x[is_trained].max()
        x = x.clip(low - WIDTHS * (high - low), high + WIDTHS * (high - low)) if high > low else x
    return scipy.sparse.coo_matrix(scaler.fit(x[is_trained]).transform(x))


def buckets(feature, x, is_trained, model):
    """The borders are the model's. They must divide the training values about evenly, as far as equal values allow."""
    borders, known = model.state[f"fit/feature/{feature['name']}/borders"], x[is_trained & ~np.isnan(x)]
    largest = np.bincount(np.digitize(known, borders), minlength=1).max()
    if largest > 2 * len(known) / feature["bucketize"] + max(collections.Counter(known).values(), default=0):
        raise Differs(f"feature {feature['name']}: one bucket has {largest} of {len(known)} values")
    return np.where(np.isnan(x), -1, np.digitize(x, borders)).tolist()


def id_columns(feature, values):
    """Each id gets a column at its first occurrence. A missing value is an id too, except in a one-hot feature."""
    power = {"sum": 0, "mean": 1, "sqrtn": 0.5}[feature.get("pool", "sum")]
    column_of, weights, rows, columns = {}, [], [], []
    for row, value in enumerate(values):
        if value is None and feature.get("kind") == "one_hot":
            continue
        ids = value if isinstance(value, list) else [value]
        for key in ids:
            weights.append(len(ids) ** -power)
            rows.append(row)
            columns.append(column_of.setdefault(key, len(column_of)))
    return scipy.sparse.coo_matrix((weights, (rows, columns)), (len(values), len(column_of)))


def columns_of(feature, truth, is_trained, model):
    values = truth[f"feature {feature['name']}"]
    if feature.get("kind") == "dense":
        return dense_column(feature, np.array(values, "float32").astype(float), is_trained)
    if "bucketize" in feature:
        values = buckets(feature, np.array(values, "float32"), is_trained, model)
    return id_columns(feature, values)


# ---- training. Labels and row weights have a column for each task.


def sampling_weights(config, labels, is_wanted, is_trained):
    """Checks which rows were trained. Only the choice among the negatives is left to mtps."""
    sampling = {"keep": 1, "sampled": 1, "tasks": BINARY_TASKS} | config["data"].get("negatives", {})
    is_negative = ~(labels[:, np.isin(list(config["tasks"]), sampling["tasks"])] > 0).any(1)
    same("the trained rows", is_trained, is_wanted & (is_trained | ~is_negative))
    n_kept, n_negatives = (is_trained & is_negative).sum(), (is_wanted & is_negative).sum()
    if n_negatives and binomtest(n_kept, n_negatives, sampling["keep"]).pvalue < LEAST_CHANCE:
        raise Differs(f"{n_kept} of {n_negatives} negatives are trained, instead of a share of {sampling['keep']}")
    share = 1 if "sampled negatives keep their weight" in wrong_rules else sampling["keep"] * sampling["sampled"]
    return is_trained / np.where(is_negative, share, 1)


def log_factor(z, w, rate):
    """The shift of the logits that brings their mean score to the rate."""
    return brentq(lambda shift: w @ expit(z + shift) - rate, -30, 30)


def fit_linear_model(config, x, labels, row_weights, n_trained):
    """Returns the coefficients, and the scores of all rows."""
    is_binary = np.isin(list(config["tasks"]), BINARY_TASKS)
    y, w = np.nan_to_num(labels), row_weights * ~np.isnan(labels)
    w /= np.maximum(w.sum(0), 1e-9)
    mean = (w * y).sum(0)
    if np.minimum(mean, 1 - mean)[is_binary].min() < RAREST_LABEL:
        raise Unsuitable("a label is constant")
    coefficients, bias = np.zeros((x.shape[1], len(mean))), np.where(is_binary, logit(mean), mean)
    for _ in range(config["train"]["epochs"]):
        z = x @ coefficients + bias
        gradient = w * np.where(is_binary, expit(z) - y, 2 * (z - y)) * n_trained / config["train"]["batch_size"]
        coefficients, bias = coefficients - x.T @ gradient, bias - gradient.sum(0)
    z = x @ coefficients + bias
    for k in np.flatnonzero(is_binary) if config["data"]["shuffle"] and "scores have no factor" not in wrong_rules else ():
        z[:, k] += log_factor(z[:, k], w[:, k], mean[k])
    return coefficients, np.where(is_binary, expit(z), z)


def compare_training(config, truth, ranks):
    tasks = list(config["tasks"])
    labels, row_weights = (np.array([truth[f"{what} {task}"] for task in tasks], float).T for what in ("label", "weight"))
    labels[np.ix_(truth["lacks_events"], np.isin(tasks, TASKS_OF_EVENTS))] = np.nan
    is_wanted, is_tested = np.array(truth["is_trained"]), np.array(truth["is_tested"])
    if np.isnan(labels[is_wanted & ~is_tested if (is_wanted & ~is_tested).any() else is_wanted]).all(0).any():
        raise Unsuitable("a task has no label in the training rows")
    if "valid" in config["data"] and not any(truth["is_validated"]):
        raise Unsuitable("no row is left for validation")
    model = train(config, "run", ranks=ranks)
    numbers = model.sparse["rid/keys"].astype(int)
    is_trained = np.isin(np.arange(len(labels)), numbers)
    if not config["data"]["one_pass"] and (is_trained & ~is_tested).sum() >= LEAST_UNTESTED_ROWS:
        is_wanted &= ~is_tested
    row_weights *= sampling_weights(config, labels, is_wanted, is_trained)[:, None]
    x = scipy.sparse.hstack([columns_of(feature, truth, is_trained, model) for feature in config["features"]]).tocsr()
    coefficients, scores = fit_linear_model(config, x, labels, row_weights, len(numbers))
    # rid is the first feature, so a row's number is also its column.
    same("the weights of the rows' numbers", model.sparse["rid/weights"], coefficients[numbers], *WEIGHT_TOLERANCE)
    got = predict("run", "--keep", "rid")
    same("the test rows", got.rid, np.flatnonzero(truth["is_tested"]))
    same("the test scores", got[tasks], scores[got.rid], *SCORE_TOLERANCE)


def change_future(dice, job):
    """Changes all outcomes from some row's time on, and other columns after it. No feature up to that time may change."""
    def features():
        return {int(row["features"]["rid"]): row["features"] for row in head(job.config)}

    # This needs no SQL of the counters, so it also covers the default prior and once_per.
    for counter in job.config["data"]["counters"]:
        counter.pop("prior", None)
        if "half_life" in counter and not counter.keys() & {"sum", "mean"}:
            counter["once_per"] = "usr"
    times = db.sql("select rid, ts from joined where ts is not null and not in_test_files order by rid").fetchall()
    before, (_, now) = features(), dice.choice(times)
    moves = job.log.event_log == "heartbeats"  # moved rows could turn a quiet night into an outage
    db.execute(f"""update log set click = 1 - click where ts >= '{now}';
                   update log set play = play + 5, tab = 2 - tab, city = 'Rome' where ts > '{now}';
                   update log set ts = ts + interval (rid % 3) hour where ts > '{now}' and {moves};
                   update rates set rate = 9 where since >= '{now}';
                   update events set kind = if(kind = 'buy', 'like', 'buy'), amount = 50 where ts >= '{now}'""")
    job.write_files()
    after = features()
    for number, time in times:
        if time <= now and (changed := [name for name, value in before[number].items() if value != after[number][name]]):
            raise Differs(f"the future changes {', '.join(changed)} of row {number}")


def check(seed):
    dice = random.Random(seed)
    log = Log(dice)
    job, ranks = Job(dice, log), draw_ranks(dice)
    compare_head(job.config, job.truth)
    compare_training(job.config, job.truth, ranks)
    if "parquet" not in log.formats.values():
        change_future(dice, job)
    options = [key for key in ("one_pass", "negatives") if job.config["data"].get(key)]
    return [log.formats["log"], log.event_log, f"split by {job.split}", *options] + ["several ranks"] * (ranks > 1)


if __name__ == "__main__":
    main(check, ["a counter sees rows of the same time", "the label window excludes its end", "as_of includes the row's time",
                 "an outage gives negatives", "sampled negatives keep their weight", "scores have no factor"], __doc__)
