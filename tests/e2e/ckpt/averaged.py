"""Checks train.average_weights in a first run, in hot starts and in a followed job."""

import json
import os
import subprocess
from pathlib import Path

import h5py
import numpy as np

BATCH, FIRST_STEPS, NIGHT_STEPS = 8, 112, 5
CONFIG = {
    "data": {"train": "first.csv", "eval": "test.csv", "cache": "cache"}, "features": ["user", "price"],
    "tasks": {"click": "click"}, "cluster": {"threads": 1, "wire": "f32"},
    "model": {"type": "ple", "experts": {"layers": [40, 30]}, "towers": {"layers": [5]}},
    "train": {"batch_size": BATCH, "epochs": 1, "lanes": 2, "staleness": 0, "optimizer": {"adam": {"lr": 0.003}}},
}
ON = "train.average_weights=true"
EVERY_STEP = ["checkpoint.every=1 steps", "checkpoint.keep=50"]
FOLLOW = ["data.eval=null", "follow.complete=rename", "follow.stop_when_idle=0"]
LIKE = "tasks.like={label: like}"
MISMATCH = 78  # exit code


def mtps(*words, code=0):
    done = subprocess.run([os.environ["MTPS"], *words], capture_output=True, text=True, check=False)
    assert done.returncode == code, (words, done.returncode, done.stderr)
    return done.stdout


def train(run, *keys, options=(), code=0):
    mtps("train", "m.yaml", "--run-dir", run, *options, *(f"--set={key}" for key in keys), code=code)
    return run


def night(run, source, *keys):
    return train(run, "data.train=night.csv", f"hot_start={{from: {source}, mode: all}}", *keys)


def arrays(run, group="tensor", step=None):
    folder = max(Path(run).glob("checkpoints/step-" + ("*" if step is None else f"{step:012}")))
    found = {}
    with h5py.File(folder / "dense.h5") as file:
        file[group].visititems(lambda name, item: found.update({name: item[:]} if isinstance(item, h5py.Dataset) else {}))
    return found


def distance(a, b):
    assert a.keys() == b.keys()
    return max(np.abs(a[name] - b[name]).max() for name in a)


def mean_of(start, run, t_of_steps):
    mean = {name: values.astype(float) for name, values in start.items()}
    for step, t in t_of_steps.items():
        mean = {name: mean[name] + 10 / (t + 9) * (values - mean[name]) for name, values in arrays(run, step=step).items()}
    return mean


def clicks(model, *options):
    mtps("predict", model, "-i", "test.csv", "-o", "scores.csv", *options)
    return np.genfromtxt("scores.csv", delimiter=",", names=True)["click"]


def write_files():
    dice = np.random.default_rng(1)
    Path("m.yaml").write_text(json.dumps(CONFIG))
    for name, n in ("first", BATCH * FIRST_STEPS), ("night", BATCH * NIGHT_STEPS), ("test", 50):
        rows = (f"u{u},{dice.random():.3f},{int(dice.random() < u / 9)},{u % 2}\n" for u in dice.integers(9, size=n))
        Path(f"{name}.csv").write_text("user,price,click,like\n" + "".join(rows))


def first_run():
    train("plain", "train.max_steps=100")
    train("plain", *EVERY_STEP)
    train("mean", ON, options=["--publish", "published"])
    assert distance(arrays("mean", "slot/raw"), arrays("plain")) == 0
    want = mean_of(arrays("plain", step=100), "plain", {t: t for t in range(101, FIRST_STEPS + 1)})
    assert distance(arrays("mean"), want) < 1e-6 and distance(arrays("plain"), want) > 1e-3
    mtps("ckpt", "verify", "mean")


def every_route_scores_with_the_mean():
    mtps("export", "mean", "-o", "bundle")
    want = clicks("bundle")
    assert np.abs(want - clicks("plain")).max() > 1e-3
    for got in clicks("mean"), clicks("published"), clicks("mean", "--set=train.average_weights=false"):
        assert np.abs(got - want).max() < 1e-6
    labels = np.genfromtxt("test.csv", delimiter=",", names=True)["click"]
    reported = json.loads(Path("mean/result.json").read_text())["eval"]["click"]["logloss"]
    assert abs(reported + np.log(np.where(labels, want, 1 - want)).mean()) < 1e-5


def resuming():
    train("parts", ON, "train.max_steps=104")
    train("parts", code=MISMATCH)
    train("parts", ON, "cluster.threads=2")
    assert distance(arrays("parts"), arrays("mean")) == 0


def nights():
    plain = arrays(night("plain-2", "plain", *EVERY_STEP))
    limited = dict.fromkeys(range(1, NIGHT_STEPS + 1), 12 * NIGHT_STEPS)
    for source in "mean", "plain":
        run = night(f"{source}-on", source, ON)
        assert distance(arrays(run, "slot/raw"), plain) == 0
        assert distance(arrays(run), mean_of(arrays(source), "plain-2", limited)) < 1e-6
    assert distance(arrays(night("mean-off", "mean")), plain) == 0


def added_task():
    want = clicks("mean")
    for i, keys in enumerate([[ON, LIKE, "train.max_steps=0"], [LIKE, "train.max_steps=0"],
                              [ON, LIKE, "hot_start.new_task.only_new=1000"], [LIKE, "hot_start.new_task.only_new=1000"],
                              [ON, 'hot_start.lr_scale={"*": 0}'], ['hot_start.lr_scale={"*": 0}']]):
        assert np.abs(clicks(night(f"kept-{i}", "mean", *keys)) - want).max() < 1e-6, keys
    run = night("added", "mean", ON, LIKE)
    assert distance(arrays(run, "slot/raw"), arrays(night("plain-added", "plain", LIKE))) == 0
    assert distance(arrays(run), arrays(run, "slot/raw")) < 0.1, "a gate stays closed in the mean"
    assert arrays(run, "slot/mean_updates")["tower/like/layer0/w"] == NIGHT_STEPS


def followed_job():
    keys = ["data.train=log", *FOLLOW]
    Path("log").mkdir()
    for name in "first.csv", "night.csv":
        Path("log", name).write_text(Path(name).read_text())
        train("follows-plain", *keys, options=["--follow"])
        train("follows", ON, *keys, options=["--follow", "--publish", "versions"])
        assert distance(arrays("follows", "slot/raw"), arrays("follows-plain")) == 0
    assert distance(arrays("follows"), arrays("follows-plain")) > 1e-3
    assert np.abs(clicks("versions") - clicks("follows")).max() < 1e-6


def guard():
    """A high rate makes the raw weights clearly worse than their mean, which is no harm of a pass."""
    dice = np.random.default_rng(2)
    Path("watched").mkdir()
    for i in range(12):
        pairs = zip(dice.integers(9, size=1000), dice.normal(size=1000), strict=True)
        rows = (f"u{u},{x:.3f},{u / 3 + x + dice.normal(0, 0.3):.3f}\n" for u, x in pairs)
        Path(f"watched/{i:02}.csv").write_text("user,price,click\n" + "".join(rows))

    def harmful_passes(run, *keys):
        train(run, *keys, *FOLLOW, "data.train=watched", "tasks.click={label: click, loss: mse}",
              "features=[user, {name: price, kind: dense}]", "train.optimizer.adam.lr=0.03", options=["--follow"])
        return {line.split()[0] for line in mtps("passes", "list", run).splitlines() if "before the pass" in line}

    plain, mean = harmful_passes("guarded-plain"), harmful_passes("guarded", ON)
    assert mean and mean <= plain, (mean, plain)


if __name__ == "__main__":
    write_files()
    for check in first_run, every_route_scores_with_the_mean, resuming, nights, added_task, followed_job, guard:
        check()
