"""What the scripts of this folder share: cases with a sentence each, logs, and runs of mtps."""
import glob
import json
import os
import random
import signal
import subprocess
import sys
import time

from store import Store

MTPS, TOP = os.environ["MTPS"], os.environ["TOP"]
PATIENCE = 150
HEADER = "time,user,item,note,click\n"
IDLE = ("--follow", "--set", "follow.stop_when_idle=0s")
failed = []


def check(sentence, ok, *details):
    print("ok   " if ok else "FAIL ", sentence, flush=True)
    if not ok:
        failed.append(sentence)
        for detail in details:
            print("      " + str(detail)[-1500:].replace("\n", "\n      "))


def until(condition):
    end = time.monotonic() + PATIENCE
    while not condition():
        if time.monotonic() > end:
            return False
        time.sleep(0.05)
    return True


def rows(first, n, note=8):
    """Rows of one length for each `note`, a second apart. Nothing reads the note."""
    r = random.Random(first)
    made = []
    for i in range(first, first + n):
        user, item = r.randrange(100, 300), r.randrange(100, 200)
        click = int(r.random() < 0.2 + 0.3 * (item % 2) + 0.2 * (user % 2))
        made.append(f"{1700000000 + i},{user},{item},{r.getrandbits(4 * note):0{note}x},{click}\n")
    return "".join(made)


def write(path, data):
    os.makedirs(os.path.dirname(path) or ".", exist_ok=True)
    with open(path, "wb") as f:
        f.write(data.encode() if isinstance(data, str) else data)


def config(name, data, **more):
    job = {"version": 2, "name": name, "data": data, "features": [{"names": ["user", "item"]}],
           "tasks": {"click": {"label": "click"}}, "model": {"type": "lr"}, "train": {"batch_size": 512, "epochs": 1, "lanes": 2}}
    write(name + ".json", json.dumps({**job, **more}))
    return name + ".json"


def mtps(store, *words, ranks=0, **env):
    launcher = [TOP + "/launch/local.sh", str(ranks)] if ranks else []
    return subprocess.run([*launcher, MTPS, *words], env=store.environment(**{"MTPS_PYTHON": sys.executable, **env}),
                          stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=2 * PATIENCE, check=False)


def digest(store, run):
    result = mtps(store, "ckpt", "digest", run, "--json")
    return json.loads(result.stdout)["digest"] if not result.returncode else None


def errors(result):
    return [line for line in result.stderr.splitlines() if line.startswith("error: ")]


class Job:
    def __init__(self, store, name, data, **more):
        self.name = name
        with open(name + ".log", "w") as log:
            self.process = subprocess.Popen([MTPS, "train", "-c", config(name, data, **more), "--run-dir", name, "--follow"],
                                            env=store.environment(), stdin=subprocess.DEVNULL, stdout=log, stderr=log)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.process.kill()
        self.process.wait()

    def text(self, path=None):
        path = path or self.name + ".log"
        if not os.path.exists(path):
            return ""
        with open(path) as f:
            return f.read()

    def journal(self):
        return "".join(map(self.text, sorted(glob.glob(self.name + "/journal/*"))))

    def awaits(self, sentence, text, where=None):
        where = where or self.journal
        until(lambda: text in where() or self.process.poll() is not None)
        check(sentence, text in where(), self.text())

    def stop(self):
        self.process.send_signal(signal.SIGTERM)
        return self.process.wait(PATIENCE)


def run_cases(cases, prepare):
    """Runs the cases that the command line names, or all. Each gets what prepare() gives."""
    for case in cases:
        if case.__name__ in sys.argv[1:] or not sys.argv[1:]:
            case(prepare())
    sys.exit(bool(failed))


def main(cases):
    """Runs cases that share one S3 server."""
    with Store() as store:
        def healthy_store():
            store.set(delay=0, fail=0, down=0)
            store.before_request = None
            return store

        run_cases(cases, healthy_store)
