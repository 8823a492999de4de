"""The cases of processes.sh."""

import contextlib
import json
import os
import pathlib
import pickle
import shutil
import signal
import subprocess
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from unittest import mock

import mtps
import numpy as np
import pandas as pd
from mtps import notices
from mtps.program import call
from refusal import heard, refuses

CONFIG = {"features": ["video", "shop"], "model": "lr", "train": {"batch_size": 32}, "cluster": {"threads": 1}}
ENDLESS = {"train.epochs": 10**6, "log.every": "8 steps"}
random = np.random.default_rng(1)
X = pd.DataFrame({"video": random.integers(20, size=400), "shop": random.integers(5, size=400)})
y = pd.Series(1 * (random.random(400) < 0.2 + 0.6 * (X.video % 2)), name="click")


def starts(function, *arguments, **options):
    """The result, and the first word of each start of the program."""
    pathlib.Path("starts").write_text("")
    with mock.patch.dict(os.environ, MTPS_PROGRAM=os.path.abspath("counting")):
        return function(*arguments, **options), pathlib.Path("starts").read_text().split()


def children(pid):
    found = []
    for thread in os.listdir(f"/proc/{pid}/task"):
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):  # the thread has just ended
            found += map(int, pathlib.Path(f"/proc/{pid}/task/{thread}/children").read_text().split())
    return found


def training_of(pid):
    """Waits until that Python's endless fit trains, and returns the ids of its fork server and of the training."""
    while not any(path.stat().st_size for path in pathlib.Path("scratch").glob("*/run/metrics.jsonl")):
        time.sleep(0.02)
    (server,) = children(pid)
    return server, *children(server)


def is_running(pid):
    try:
        return pathlib.Path(f"/proc/{pid}/stat").read_text().split()[2] != "Z"
    except OSError:
        return False


def test_a_fit_starts_the_program_once():
    model, words = starts(mtps.Estimator(CONFIG).fit, X, y)
    assert words == ["--fork-server"] and not children(os.getpid()), words
    kept, words = starts(mtps.Estimator(CONFIG).fit, X, y, run_dir="kept")
    assert words == ["--fork-server", "train"] and os.path.exists("kept/report.html"), words
    assert (model.predict_proba(X) == kept.predict_proba(X)).all()


def test_commands_share_nothing_but_their_server():
    pathlib.Path("other folder").mkdir()
    for folder, seed in (".", 1), ("other folder", 22):
        keys = {**CONFIG, "seed": seed, "data": {"train": "a.csv"}, "tasks": ["click"]}
        pathlib.Path(folder, "é.yaml").write_text(json.dumps(keys))
    words = ["config", "get", "--written", "-c", "é.yaml", "seed"]
    with notices.once():
        assert call(words, home="other folder") == "22\n"
        assert refuses(mtps.Error, "nowhere.yaml", call, ["config", "get", "-c", "nowhere.yaml"]).code == 66
        refuses(mtps.Error, "no folder", call, words, home="no folder")
        assert call(words) == "1\n"
        (server,) = children(os.getpid())
        os.kill(server, signal.SIGKILL)
        while is_running(server):
            time.sleep(0.02)
        assert call(words) == "1\n"


def test_an_ended_fit_leaves_no_process():
    for kind, text, end in [
        (KeyboardInterrupt, "", lambda: training_of(os.getpid()) and os.kill(os.getpid(), signal.SIGINT)),
        (mtps.Error, "SIGKILL", lambda: os.kill(training_of(os.getpid())[1], signal.SIGKILL)),
    ]:
        threading.Thread(target=end).start()
        refuses(kind, text, mtps.Estimator(CONFIG, set=ENDLESS).fit, X, y)
        assert not children(os.getpid()) and not os.listdir("scratch")
    pathlib.Path("fit.pickle").write_bytes(pickle.dumps((mtps.Estimator(CONFIG, set=ENDLESS), X, y)))
    script = "import pickle; model, X, y = pickle.load(open('fit.pickle', 'rb')); model.fit(X, y)"
    with subprocess.Popen([sys.executable, "-c", script]) as kernel:
        pids = training_of(kernel.pid)
        kernel.kill()
    while any(map(is_running, pids)):
        time.sleep(0.02)


def test_an_interrupt_ends_the_command_that_gives_the_rows():
    # Python misses a signal that comes just before a blocking read, so the command waits until that read sleeps.
    pid = os.getpid()
    until_asleep = f"until grep -q '^State:.S' /proc/{pid}/status; do sleep 0.02; done"
    command = ["sh", "-c", f"echo $$ >query; {until_asleep}; kill -INT {pid}; exec sleep 600", "{file}"]
    X.assign(click=y).to_csv("rows.csv", index=False)
    config = {**CONFIG, "tasks": ["click"], "data": {"train": {"command": command}}}
    refuses(KeyboardInterrupt, "", mtps.Estimator(config).fit, "rows.csv")
    if is_running(pid := int(pathlib.Path("query").read_text())):
        os.kill(pid, signal.SIGKILL)
        raise AssertionError("the command has outlived the fit")


def test_a_fit_ends_whatever_its_caller_does_with_signals():
    before = signal.signal(signal.SIGTERM, signal.SIG_IGN)
    mtps.Estimator(CONFIG).fit(X, y)
    signal.signal(signal.SIGTERM, before)
    mask = signal.pthread_sigmask(signal.SIG_BLOCK, signal.valid_signals())
    mtps.Estimator(CONFIG).fit(X, y)
    signal.pthread_sigmask(signal.SIG_SETMASK, mask)
    assert not children(os.getpid())


def test_a_rank_that_removes_the_size_of_its_job_fits_alone():
    pathlib.Path("alone.pickle").write_bytes(pickle.dumps((mtps.Estimator(CONFIG), X, y)))
    script = "import os, pickle; del os.environ['PMI_SIZE']; e, X, y = pickle.load(open('alone.pickle', 'rb')); e.fit(X, y)"
    subprocess.run([sys.executable, "-c", script], env={**os.environ, "PMI_SIZE": "2", "PMI_RANK": "1"}, check=True)


def test_importances_wait_until_they_are_read():
    shops = pd.DataFrame({"video": range(20), "shop": np.arange(20) % 2})
    joined = {**CONFIG, "data": {"joins": [{"files": shops, "key": "video"}]}}
    rows = X[["video"]].assign(click=y)
    rows[200:].to_csv("valid.csv", index=False)

    def fit(valid):
        return mtps.Estimator(joined, label="click").fit(rows[:200], eval_set=[(valid, None)])

    of_file, words = starts(fit, "valid.csv")
    assert "importance" in words, "the file may change"
    os.remove("valid.csv")
    wanted = of_file.feature_importances_
    assert wanted[0] > 0.1
    (model, words), other = starts(fit, rows[200:]), fit(rows[200:])
    assert "importance" not in words
    shutil.rmtree(".cache")
    os.mkdir("elsewhere")
    os.chdir("elsewhere")
    assert (model.feature_importances_ == wanted).all() and not os.listdir()
    stored = pickle.dumps(other)
    os.chdir("..")
    for own in model, pickle.loads(stored):
        figures, words = starts(getattr, own, "feature_importances_")
        assert (figures == wanted).all() and not words
    shops.to_csv("shops.csv", index=False)
    joined["data"] = {"joins": [{"command": ["cat", "shops.csv"], "format": "csv", "key": "video"}]}
    of_command = fit(rows[200:])
    os.remove("shops.csv")
    assert of_command.feature_importances_[0] > 0.1
    joined["data"] = {"joins": [{"files": shops, "key": "video"}], "cache": os.path.abspath("own cache")}
    model = fit(rows[200:])
    shutil.rmtree("own cache")
    with ThreadPoolExecutor(3) as pool:
        figures, words = starts(lambda: list(pool.map(getattr, [model] * 3, ["feature_importances_"] * 3)))
    assert (np.array(figures) == wanted).all() and words == ["importance"] and not os.path.exists("own cache")
    with heard() as said:
        fit(rows[200:].assign(click=1))
    assert "no two labels of click differ" in said.getvalue()


signal.signal(signal.SIGINT, signal.default_int_handler)  # a background job ignores it
test_a_fit_starts_the_program_once()
test_commands_share_nothing_but_their_server()
test_importances_wait_until_they_are_read()
test_an_interrupt_ends_the_command_that_gives_the_rows()
test_a_fit_ends_whatever_its_caller_does_with_signals()
test_a_rank_that_removes_the_size_of_its_job_fits_alone()
test_an_ended_fit_leaves_no_process()
