"""Runs the configurations and commands of earlier releases anew, and compares the outcomes with theirs.

    released_anew.py stored N          in the unpacked stored/N.tar.*: trains its runs again
    released_anew.py scripts           runs SCRIPTS, and compares with stored/outcomes.jsonl
    released_anew.py record RELEASE    rewrites that release's lines of the file; MTPS must be its program

The expected values never come from the program under test.
Exit codes, tasks, rows, steps and the steps of checkpoints must equal those of the newest release. Each metric is
compared with the best of all releases that trained on the same rows. A new training need not have the old bits, so a
metric may be a little worse, and any amount better.
"""

import json
import os
import random
import shlex
import subprocess
import sys
import tempfile
from pathlib import Path

MTPS = os.environ["MTPS"]
OUTCOMES = Path(__file__).resolve().parent / "stored" / "outcomes.jsonl"
# By how much a metric may fall, and by what share an error may grow.
MAY_FALL = {"auc": 0.02, "recall@20": 0.02}
# The best error of an amount is often that of a release in which it drowned the other task.
MAY_GROW = {"logloss": 0.02, "rmse": 0.05}

# The options of `mtps train` behind the stored runs. Archives 2 and 3 list theirs in variants.txt.
STORED = {
    "4": ["graph -c graph.yaml", "counted -c counted.yaml"],  # not pairs, whose defaults changed in 0.5.0
    "5": ["chain -c chain.yaml --until 30"],
    "6": ["half -c half.yaml", "lists -c lists.yaml"],
    "7": ["short short.yaml", "grown grown.yaml", "lists lists.yaml", "auto auto.yaml --until 200"],
    "8": ["rank rank.yaml --set train.epochs=3"],
    "9": ["swept swept.yaml --until 20"],
    "10": ["added added.yaml --until 5"],  # not rare, whose second epoch came from a resume
    "11": ["added added.yaml --until 5"],  # not moved, whose rate changed in a resume
    "12": ["mean mean.yaml --until 150", "added added.yaml --until 20", "held held.yaml"],
    "13": ["base base.yaml", "grown grown.yaml --until 20", "two two.yaml"],
    "14": ["base base.yaml", "lines lines.yaml", "padded padded.yaml"],
    "15": ["base base.yaml", "imported base.yaml --from vectors/ --data next.csv"],
    "16": ["base base.yaml", "lanes lanes.yaml --until 20", "lr lr.yaml --until 40", "weighted weighted.yaml"],
}

CONFIG = """version: 2
data: {train: {files: [day1.csv]}, eval: {files: [test.csv]}}
features: [{names: [user_id, video_id]}]
tables: {default: {dim: 4, optimizer: {adagrad: {lr: 0.1}}}}
model: {type: share_bottom, bottom: {layers: [16]}, towers: {layers: [8]}}
train: {batch_size: 32, optimizer: {adam: {lr: 0.01}}}
tasks:
  click: {label: click}
"""
TRAIN = "train -c m.yaml --run-dir run"
HOT = "train -c m.yaml --run-dir next --set 'hot_start={from: run, mode: all}'"
DRAFT = "init --data clicks.csv --label click --quick -o draft.yaml"
RELEASES = [f"0.{minor}.0" for minor in range(6, 17)]


def watch(keys):
    return f"  watch: {{{keys}}}\n"


# A name: the end of m.yaml, and commands.
SCRIPTS = {
    "a weight that makes up for seconds": (watch("label: seconds, loss: mse, weight: 0.001"), [TRAIN]),
    "a larger weight": (watch("label: seconds, loss: mse, weight: 0.01"), [TRAIN]),
    "a smaller weight": (watch("label: seconds, loss: mse, weight: 0.0001"), [TRAIN]),
    "a weight for huber": (watch("label: seconds, loss: huber, weight: 0.1"), [TRAIN]),
    "a weight for a formula": (
        watch("label: seconds, loss: mse, weight: 0.02, loss_expression: abs(label - prediction)"), [TRAIN]),
    "a weight for small labels": (watch("label: seconds / 1000, loss: mse, weight: 1000"), [TRAIN]),
    "labels of the usual size": (watch("label: seconds / 20, loss: mse"), [TRAIN]),
    "no weight": (watch("label: 1000 * seconds, loss: mse"), [TRAIN]),
    "a weight above 1": (watch("label: seconds, loss: mse, weight: 3"), [TRAIN]),
    "half the weight": (watch("label: seconds, loss: mse, weight: 0.5"), [TRAIN]),
    "log_mse": (watch("label: seconds, loss: log_mse"), [TRAIN]),
    "a weight for log_mse": (watch("label: seconds, loss: log_mse, weight: 0.1"), [TRAIN]),
    "weighted_logistic": (watch("label: seconds, loss: weighted_logistic"), [TRAIN]),
    "a weight for tweedie": (watch("label: seconds, loss: tweedie, weight: 0.2"), [TRAIN]),
    "a bare task": ("  like:\n", [TRAIN]),
    "periods of checkpoints": (
        "checkpoint: {every: 50 steps}\n",
        [f"{TRAIN} --until 70", TRAIN, f"{TRAIN} --set train.epochs=2", f"{TRAIN} --set tables.default.dim=8"]),
    "the next day": ("", [TRAIN, f"{HOT} --set data.train.files=[day2.csv]"]),
    "a growing log": ("", [TRAIN, f"{HOT} --set data.train.files=[day1.csv,day2.csv]"]),
    "an added task": ("", [TRAIN, f"{HOT} --set data.train.files=[day2.csv] --set tasks.like.label=like"]),
    # A newer draft is another model, so it has no --run-dir, and only exit codes are compared.
    "a draft": (
        "",
        [DRAFT, "train -c draft.yaml", "eval runs/draft", "predict runs/draft -o a.csv", "importance runs/draft",
         "export runs/draft -o bundle", "eval bundle", "predict --bundle bundle -o b.csv",
         "verify-export runs/draft --bundle bundle", "ckpt merge runs/draft -o merged", "eval merged",
         "train -c draft.yaml --set name=paused --until 3", "eval runs/paused",
         "train -c draft.yaml --set name=split --set 'data.eval.where=time > 1709500000' --dry-run"]),
}  # fmt: skip


def write_logs(folder):
    draw = random.Random(1).random  # its sequence is the same in every version of Python
    keen, appeal, loved = ([draw() for _ in range(30)] for _ in range(3))
    for day, name in enumerate(["day1", "day2", "test"]):
        lines = ["time,user_id,video_id,click,like,seconds"]
        for n in range(4000):
            user, video = int(30 * draw()), int(30 * draw())
            click, like = draw() < keen[user] * appeal[video], draw() < 0.5 * loved[video] ** 2
            time, seconds = 1709251200 + 86400 * day + 20 * n, 100 * loved[video] * (0.5 + draw())
            lines.append(f"{time},u{user},v{video},{click:d},{like:d},{seconds:.1f}")
        (folder / f"{name}.csv").write_text("\n".join(lines) + "\n")
    (folder / "clicks.csv").write_text("".join(line.rsplit(",", 2)[0] + "\n" for line in lines))


def outcome_of(run):
    lines = [json.loads(line) for line in (run / "metrics.jsonl").read_text().splitlines()]
    outcome = {"checkpoints": sorted({line["step"] for line in lines if line["kind"] == "checkpoint"})}
    if (run / "result.json").exists():
        result = json.loads((run / "result.json").read_text())
        tasks = result.get("eval", {})  # a run without test rows has none
        outcome |= {"rows": result["rows"], "steps": result["steps"], "tasks": sorted(tasks)}
        outcome["quality"] = {
            f"{task} {metric}": round(value, 5)
            for task, metrics in tasks.items()
            for metric, value in metrics.items()
            if metric in MAY_FALL | MAY_GROW
        }
    return outcome


def execute(words, folder):
    threads = ["--set", "cluster.threads=1"] if words[0] == "train" else []
    done = subprocess.run([MTPS, *words, *threads], cwd=folder, capture_output=True, text=True, check=False)
    if done.returncode not in (0, 75, 78):
        print(shlex.join(words), done.stderr[-500:], file=sys.stderr)
    return done.returncode


def run_script(ending, commands):
    outcomes = []
    with tempfile.TemporaryDirectory() as name:
        folder = Path(name)
        write_logs(folder)
        (folder / "m.yaml").write_text(CONFIG + ending)
        for words in map(shlex.split, commands):
            outcome = {"exit": execute(words, folder)}
            if "--run-dir" in words and outcome["exit"] in (0, 75):
                run = folder / words[words.index("--run-dir") + 1]
                outcome |= outcome_of(run)
            outcomes.append(outcome)
    return outcomes


def differences(what, then, now):
    for key in sorted(then.keys() - {"quality"}):
        if then[key] != now.get(key):
            yield f"{what}: {key} was {then[key]}, and is {now.get(key)}"
    for name, old in then.get("quality", {}).items():
        new, metric = now.get("quality", {}).get(name, float("nan")), name.split()[-1]
        if not (new >= old - MAY_FALL[metric] if metric in MAY_FALL else new <= old * (1 + MAY_GROW[metric])):
            yield f"{what}: {name} was {old}, and is {new}"


def chose_smaller_batch(run):
    """A file that counts no steps may get more of them."""
    file = run / "decisions.json"
    batch = json.loads(file.read_text())["decisions"].get("train.batch_size") if file.exists() else None
    return bool(batch) and batch["value"] < 1024 and batch["reason"] != "the configuration sets it"


def check_stored(archive):
    for line in STORED.get(archive) or Path("variants.txt").read_text().splitlines():
        name, *options = line.split()
        # That release measured a test whose counters began at zero.
        config = ["-c", "config.yaml", "--set", "data.eval_counters=separate"] if archive == "2" else []
        then = {"exit": 75 if "--until" in options else 0} | outcome_of(Path("runs", name))
        now = {"exit": execute(["train", *config, *options, "--run-dir", f"anew/{name}"], ".")}
        if now["exit"] == then["exit"]:
            now |= outcome_of(Path("anew", name))
        if chose_smaller_batch(Path("anew", name)):
            then = {key: value for key, value in then.items() if key not in ("steps", "checkpoints")}
        if (archive, name) == ("3", "fm"):  # its rate has changed, and no model ranks these clicks but by luck
            del then["quality"]["click auc"]
        yield from differences(name, then, now)


def recorded():
    lines = map(json.loads, OUTCOMES.read_text().splitlines())
    return {(release, name): outcomes for release, name, outcomes in lines}


def best_of(outcomes):
    """The newest outcome, with the best value of each metric among the outcomes of the same work."""
    newest = outcomes[-1]
    rivals = [o["quality"] for o in outcomes if "quality" in o and o["rows"] == newest.get("rows")]
    quality = {
        name: (max if name.split()[-1] in MAY_FALL else min)(rival[name] for rival in rivals if name in rival)
        for name in newest.get("quality", {})
    }
    return newest | {"quality": quality}


def check_scripts():
    known = recorded()
    for name, (ending, commands) in SCRIPTS.items():
        released = (known[release, name] for release in RELEASES)
        for command, now, *then in zip(commands, run_script(ending, commands), *released, strict=True):
            yield from differences(f"{name}, mtps {command}", best_of(then), now)


def record(release):
    if release not in subprocess.check_output([MTPS, "version"], text=True).splitlines()[0]:
        sys.exit(f"MTPS is not release {release}")
    known = {key: outcomes for key, outcomes in recorded().items() if key[0] != release}
    known |= {(release, name): run_script(*script) for name, script in SCRIPTS.items()}
    OUTCOMES.write_text("".join(json.dumps([*key, known[key]]) + "\n" for key in sorted(known)))
    return []


if __name__ == "__main__":
    action = {"stored": check_stored, "scripts": check_scripts, "record": record}[sys.argv[1]]
    sys.exit("\n".join(action(*sys.argv[2:])) or 0)
