"""Run by growth.sh, which has written four days of 500 rows."""

import itertools
import json
import os
import re
import subprocess
from pathlib import Path

import h5py
import numpy as np

CONFIG = {
    "version": 2, "data": {"train": "[12].csv", "time": "ts"}, "features": ["user", "item"], "tasks": ["click"],
    "cluster": {"threads": 1}, "tables": {"default": {"dim": 4}}, "train": {"batch_size": 64, "lanes": 2},
    "model": {"type": "mmoe", "experts": {"layers": [8]}, "towers": {"layers": [4]}},
}
INITIAL = {"adagrad": 1e-7, "rowwise_adagrad": 1e-7, "ftrl": 0}  # sums of squares
OPTIMIZER, WIDER, WINDOW = "tables.default.optimizer=", "tables.default.dim=8", "data.train=[2.csv, 3.csv]"
ROWWISE, NO_STEP = OPTIMIZER + "rowwise_adagrad", "train.max_steps=0"
STOPPED, MISMATCH = 75, 78  # exit codes
FOLLOW = ["--follow", "follow.complete=rename", "follow.stop_when_idle=0"]
numbers = itertools.count()


def mtps(command, *words, code=0, ranks=0):
    """Gives the log. A word that is no option is a key."""
    launch = [f"{os.environ['TOP']}/launch/local.sh", str(ranks)] if ranks else []
    words = [word if word.startswith("--") else f"--set={word}" for word in words]
    done = subprocess.run([*launch, os.environ["MTPS"], command, "m.yaml", *words], capture_output=True, text=True, check=False)
    assert done.returncode == code, (words, done.returncode, done.stderr)
    return done.stderr


def train(*words, run=None, **how):
    run = run or Path(f"run{next(numbers)}")
    Path("said").write_text(mtps("train", f"--run-dir={run}", *words, **how))
    return run


def hot(source, *words, **how):
    return train(WINDOW, f"hot_start={{from: {source}, mode: all, resize: pad, relearn: false}}", *words, **how)


def skipped(run):
    return json.loads((run / "decisions.json").read_text())["decisions"]["rows.skipped"]["value"]


def digest(run):
    return subprocess.check_output([os.environ["MTPS"], "ckpt", "digest", run]).split()[0]


def table(run):
    """Gives the weights and the slots of the table `item`, in the order of the keys."""
    with h5py.File(max(run.glob("checkpoints/step-*/sparse-*.h5"))) as file:
        group = file["table/item"]
        order = np.argsort(group["keys"][:])
        arrays = {"w": group["weights"], **group["slot"]}
        return {name.replace("accumulator", "n"): array[:][order] for name, array in arrays.items()}


def a_grown_model_skips_learnt_rows():
    old = train()
    for keys, n_skipped in (
        (["model.experts.count=6"], 500),
        ([WIDER, 'features=[{names: ["*e*"], except: [user]}]'], 0),  # the task learns the source's scores
        ([WIDER, "data.one_pass=true"], 500),
        ([WIDER, "data.train=2.csv"], 500),
        ([WIDER, "hot_start.relearn=null"], 500),
        ([WIDER, "hot_start.relearn=true"], 0),
    ):
        assert skipped(hot(old, *keys)) == n_skipped, keys
    retrieves = ["model=null", "data.user=user", "tasks={click: {label: click, retrieve: {item: item}}}"]
    assert skipped(hot(train(*retrieves), *retrieves, WIDER)) == 0


def a_wider_attention_keeps_its_scores_or_learns_all_rows():
    def scores(run):
        """Without the factor, which each run measures."""
        lines = subprocess.check_output([os.environ["MTPS"], "predict", run, "-i", "4.csv", "-o", "-"], text=True)
        odds = 1 / (1 / np.array(lines.split()[1:], float) - 1)
        with h5py.File(max(run.glob("checkpoints/step-*/train_state.h5"))) as file:
            return 1 / (1 + file["state/factor/click"][0] / odds)

    features = 'features=[item, {name: user, split: " ", max_len: 2, pool: %s}]'
    pooled = [features % "{attention: {target: item}}", "model.members=2"]
    old = train(*pooled)
    still = [*pooled, WIDER, "train.optimizer={adam: {lr: 1e-12}}", OPTIMIZER + "{adagrad: {lr: 1e-12}}"]
    np.testing.assert_allclose(scores(hot(old, *still)), scores(old), atol=2e-6)
    np.testing.assert_allclose(scores(hot(old, *still, "hot_start.relearn=true")), scores(old), atol=2e-6)
    written = [features % "sum", "model={towers: {layers: [4]}, blocks: [{name: a, attention: {target: item}, of: user}]}"]
    old = train(*written)
    assert skipped(hot(old, *written, WIDER)) == 0
    assert skipped(hot(old, *written, "model.towers.layers=[8]")) == 500


def a_night_with_the_whole_log_trains_from_scratch():
    night = ["retrain", "--hot", "--test=4.csv", "--publish=served", "guard.tolerance=0.5"]
    mtps(*night)
    log = mtps(*night, "data.train=[1.csv, 2.csv, 3.csv]", "model.experts.count=6")
    assert "trained from scratch" in log, log


def sums_of_squares_carry_over():
    for then, members in itertools.product(INITIAL, (1, 2)):
        old = train(OPTIMIZER + then, f"model.members={members}")
        learnt = np.broadcast_to(table(old)["n"] - INITIAL[then], table(old)["w"].shape)
        for now, dim in itertools.product(INITIAL.keys() - {then}, (4, 16)):
            new = table(hot(old, OPTIMIZER + now, f"model.members={members}", f"tables.default.dim={dim}", NO_STEP))
            sums = np.pad(learnt.reshape(-1, members, 4), [(0, 0), (0, 0), (0, dim - 4)]).reshape(new["w"].shape)
            sums = sums.mean(axis=1, keepdims=True) if now == "rowwise_adagrad" else sums
            # The tolerances allow for rounding to f32, also of the initial value.
            np.testing.assert_allclose(new["n"], INITIAL[now] + sums, rtol=1e-5, atol=1e-13, err_msg=f"{then} {now} {dim}")
            if now == "ftrl":
                np.testing.assert_allclose(-new["z"] / (1e-4 + np.sqrt(new["n"])), new["w"], rtol=1e-5)


def linear_sums_follow_their_tasks():
    old = train("model={type: lr}", OPTIMIZER + "adagrad")
    new = hot(old, "model={type: lr}", "tasks={skip: 1 - click, click: click}", OPTIMIZER + "ftrl", NO_STEP)
    np.testing.assert_allclose(table(new)["n"], (table(old)["n"] - INITIAL["adagrad"]) * [0, 1], rtol=1e-5)


def any_layout_gives_the_same_bits():
    old = train()
    run = hot(old, WIDER, ROWWISE, "--servers=2", "--until=3", ranks=4, code=STOPPED)
    assert digest(hot(old, WIDER, ROWWISE, run=run)) == digest(hot(old, WIDER, ROWWISE, "cluster.threads=2"))


def padded_weights_take_usual_steps():
    def largest_step(run):
        """Gives the largest weight that reads an added unit of the tower, in learning rates. It has started at 0."""
        with h5py.File(max(run.glob("checkpoints/step-*/dense.h5"))) as file:
            return np.abs(file["tensor/tower/click/layer1/w"][4:]).max() / 0.001

    # With this beta2, the correction of the first updates has ended in the old run.
    adam = "train.optimizer={adam: {lr: 0.001, beta1: 0, beta2: 0.9}}"
    old, step = train(adam, "train.epochs=4"), [adam, "model.towers.layers=[8]", "train.max_steps=1"]
    assert 0 < largest_step(hot(old, *step)) < 2.5


def a_replay_repeats_the_hot_start():
    old = train()
    job = hot(old, ROWWISE, *FOLLOW)
    assert digest(hot(old, ROWWISE, f"--replay={job}")) == digest(job)


def hints_after_lr_lead_to_a_model():
    run = train("model={type: lr}")
    assert "hot_start.from" not in mtps("train", f"--run-dir={run}", code=MISMATCH)
    assert "hot_start.from" in mtps("train", f"--run-dir={run}", "model={type: lr}", "seed=5", code=MISMATCH)
    log = mtps("train", WINDOW, f"hot_start.from={run}", code=MISMATCH)
    assert "(linear) table" in log, log
    train(WINDOW, f"hot_start.from={run}", re.search(r"hint: set (\S+)", log)[1])
    run = train(*FOLLOW, "model={type: lr}")
    assert "hot_start.mode=none" in mtps("train", *FOLLOW, f"--run-dir={run}", code=MISMATCH)


Path("m.yaml").write_text(json.dumps(CONFIG))
a_grown_model_skips_learnt_rows()
padded_weights_take_usual_steps()
a_wider_attention_keeps_its_scores_or_learns_all_rows()
a_night_with_the_whole_log_trains_from_scratch()
sums_of_squares_carry_over()
linear_sums_follow_their_tasks()
any_layout_gives_the_same_bits()
a_replay_repeats_the_hot_start()
hints_after_lr_lead_to_a_model()
