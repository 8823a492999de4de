"""What the scripts of this folder share: cases with a sentence each, logs, and runs of mtps."""
import json
import os
import random
import subprocess
import sys
import time

from store import Store

MTPS, TOP = os.environ["MTPS"], os.environ["TOP"]
PATIENCE = 150
HEADER = "time,user,item,note,click\n"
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


def main(cases):
    """Runs the cases that the command line names, or all."""
    with Store() as store:
        for case in cases:
            if case.__name__ in sys.argv[1:] or not sys.argv[1:]:
                store.set(delay=0, fail=0, down=0)
                store.before_request = None
                case(store)
    sys.exit(bool(failed))
