"""Trains, changes something, resumes or hot-starts, and checks what became of the run (docs/internals/testing.md).

A run that is not refused must also print the right AUC, be about as good as a training from scratch, keep its old tasks'
quality, and serve the right counts.
"""

import argparse
import fnmatch
import functools
import json
import math
import os
import pathlib
import re
import shutil
import sys

import log
from changes import CARRIED, CONVERTED, REFUSED, RESET
from draw import draw
from runs import Broken, Folder, blocks_of, counters_of, require

AUC_TOLERANCE = 0.02
HOLDOUT_LOSS = 0.01  # A holdout's model has learnt fewer rows, and its test rows may have the tastes of an earlier day.
OLD_TASK_TOLERANCE = 0.005
LEAST_COLD_AUC = 0.7  # The best is about 0.85. A comparison with a model that has learnt nothing could not fail.
COUNTER_TOLERANCE = 5e-6  # relative; a counter is served as a float, and may have the longest half-life
PARTS = ("table/user", "table/item", "input/item", "input/price", "tower/click", "optimiser/sparse", "optimiser/dense")
_MISMATCH = 78
_SEEDS_OF_A_LOG = 25
_STATES = {"kept": CARRIED, "converted": CONVERTED, "fresh": RESET}
_NOT_LOADED = {"sparse": ("input/", "tower/", "optimiser/dense"), "sparse+shared": ("optimiser/dense",), "all": ()}
_log = functools.lru_cache(1)(log.Log)


# ---- outcomes ----


def expected_outcome(d, part):
    if not d.resumes and part.startswith(_NOT_LOADED[d.new["hot_start"]["mode"]]):
        return RESET
    return max((c.outcome for c in d.changes if part in c.parts), default=CARRIED)


def planned_outcome(plan, part):
    """What hot_start.json says. No change touches the feature `user`, so its parts stand for the optimisers."""
    kind, name = part.split("/")
    if kind == "counter":
        return CARRIED if any(s["name"] == part and s["action"] == "loaded" for s in plan["state"]) else RESET
    pattern = {
        "table": part,
        "input": f"*/layer0/w/{name}",
        "tower": f"{part}/layer0/w",
        "optimiser": "table/user" if name == "sparse" else "*/layer0/w/user",
    }[kind]
    target = next((t for t in plan["targets"] if fnmatch.fnmatch(t["name"], pattern)), None)
    require(target, f"the plan lacks {pattern}")
    if target["action"] == "initialised":
        return RESET
    if kind == "optimiser":
        return _STATES[target["state"]]
    axes = slice(kind == "table", None)  # A table may have any number of rows.
    return CARRIED if target["shape"][axes] == target["source_shape"][axes] else CONVERTED


def check_plan(d, folder):
    plan = json.loads((folder.path / "new/hot_start.json").read_text())
    parts = {*PARTS, *(f"counter/{name}" for name in counters_of(d.new)), *(p for c in d.changes for p in c.parts)}
    for part in sorted(parts - {p for c in d.changes for p in c.unchecked.split()}):
        planned, expected = planned_outcome(plan, part), expected_outcome(d, part)
        require(planned == expected, f"{part} is {planned.name.lower()}, but should be {expected.name.lower()}")


def check_retired_item(d, folder):
    """An embedding that the new run does not train shows whether the plan was followed."""
    if not blocks_of(d.new) <= set(log.DAYS[-1]):
        return
    old, new = (folder.embedding(name, "item", log.RETIRED_ITEM) for name in ("earlier", "new"))
    assert old, "the earlier run has rows of that item"
    if expected_outcome(d, "table/item") == RESET:
        require(not new, "the table `item` has kept an embedding of the earlier run")
    else:
        require(new and new[: len(old)] == old[: len(new)], f"an untrained embedding went from {old} to {new}")


def check_messages(changes, done):
    for change in changes:
        require(re.search(change.says, done.stderr), f"no message has `{change.says}`")


def check_refusal(d, folder, name, source):
    stored = folder.checkpoint_files("earlier")
    done = folder.train(name, d.new, source, _MISMATCH)
    done.stderr = done.stderr.partition("error: ")[2]
    check_messages(d.changes[:1], done)
    require(folder.checkpoint_files("earlier") == stored, "the refused run has changed the earlier checkpoints")
    require(not folder.checkpoint_files("new"), "the refused run has written a checkpoint")


def check_best_checkpoint(d, folder, earlier, done):
    metric = d.new["train"]["early_stop"]["metric"]
    records = map(json.loads, (folder.path / "earlier/metrics.jsonl").read_text().splitlines())
    by_step = {r["step"]: r["tasks"]["click"][metric] for r in records if r["kind"] == "valid"}
    old, new = (by_step[json.loads(run.stdout)["best_step"]] for run in (earlier, done))
    loss = old - new if metric == "auc" else new - old
    require(loss <= 0, f"the best checkpoint is lost: its {metric} went from {old:.4f} to {new:.4f}")


# ---- figures and counters ----


def fresh_aucs(settings, rows, served):
    labels = {name: task["label"] for name, task in settings["tasks"].items() if "loss" not in task}
    return {t: log.auc(list(map(float, served[t])), map(int, rows[label])) for t, label in labels.items()}


def check_figures(d, folder, done, cold, fresh):
    result = json.loads(done.stdout)
    is_held_out = result.get("learnt", {}).get("eval", {}).get("held_out", True)
    if d.new["run"].get("all_learnt"):
        require(not is_held_out and "not held out" in done.stderr, "figures on learnt rows are shown as held out")
        printed = fresh
    else:
        require(is_held_out, "the figures are not held out, although some test rows are new")
        printed = {task: result["eval"][task]["auc"] for task in fresh}
    if d.new["run"].keys() & {"all_learnt", "test_files", "held_out"}:  # The cold start tests on other rows.
        cold_aucs = fresh_aucs(d.new, *folder.serve_fresh_rows("cold", d.new))
    else:
        cold_aucs = {task: json.loads(cold.stdout)["eval"][task]["auc"] for task in fresh}
    most_below = AUC_TOLERANCE + (HOLDOUT_LOSS if d.new["run"]["holdout"] else 0)
    for task, auc in printed.items():
        said = f"{task} has a printed AUC of {auc:.4f}"
        on_fresh_rows = f"{said}, but {fresh[task]:.4f} on fresh rows"
        require(auc <= fresh[task] + AUC_TOLERANCE, on_fresh_rows)
        stays_poor = d.new["run"].get("drowned") and not blocks_of(d.new) - blocks_of(d.earlier[-1])
        if not d.new["run"].get("overfits") and not stays_poor:  # The holdout's model may overfit far more than the final one.
            require(auc >= fresh[task] - most_below, on_fresh_rows)
            require(auc >= cold_aucs[task] - AUC_TOLERANCE, f"{said}, but {cold_aucs[task]:.4f} after a cold start")
        require(cold_aucs[task] >= LEAST_COLD_AUC, f"a cold start does not learn {task}: {cold_aucs[task]:.4f}")
    return f"AUC {printed['click']:.3f}, fresh rows {fresh['click']:.3f}, cold start {cold_aucs['click']:.3f}"


def check_counters(d, folder, rows, served):
    for name, counter in counters_of(d.new).items():
        runs = [d.new] if expected_outcome(d, f"counter/{name}") == RESET else [*d.earlier, d.new]
        values = log.counter_values(counter, folder.log.rows(set().union(*map(blocks_of, runs))))
        for group, value in sorted(set(zip(rows[counter["of"]], served[name], strict=True))):
            expected = values[int(group)]
            is_right = value and math.isclose(float(value), expected, rel_tol=COUNTER_TOLERANCE)
            require(is_right, f"the counter {name} of {counter['of']} {group} is {value}, but should be {expected}")


def check_model(d, folder, name, done, cold):
    rows, served = folder.serve_fresh_rows(name, d.new)
    check_counters(d, folder, rows, served)
    figures = check_figures(d, folder, done, cold, fresh_aucs(d.new, rows, served))
    check_messages(d.changes, done)
    return figures


# ---- a draw ----


def check_resume(d, folder, source, earlier):
    models = {c.model for c in d.changes}
    expected = folder.digest("earlier") if "earlier" in models else None
    has_checkpoint = bool(folder.checkpoint_files("earlier"))  # It may have paused in the holdout's training.
    done = folder.train("earlier", d.new, source)
    require(re.search(r"resum.*earlier/checkpoints", done.stderr) or not has_checkpoint, "the run began anew")
    cold = folder.train("cold", d.new)
    if models == {"uninterrupted"}:
        if source:
            folder.train("uninterrupted", d.new, source)
        expected = folder.digest("uninterrupted" if source else "cold")
    if expected:
        require(folder.digest("earlier") == expected, f"the model differs from that of the {min(models)} run")
    if any(c.outcome == CONVERTED for c in d.changes):
        check_best_checkpoint(d, folder, earlier, done)
    return check_model(d, folder, "earlier", done, cold)


def check_old_tasks(d, folder, done):
    """The change costs no old task much, and one that restarts nothing costs next to nothing."""
    if d.unchanged == d.new or d.new["run"].get("all_learnt"):
        return ""
    changed = json.loads(done.stdout)["eval"]
    unchanged = json.loads(folder.train("unchanged", d.unchanged, "earlier").stdout)["eval"]
    has_new_rows = blocks_of(d.new) - blocks_of(d.earlier[-1])  # A second pass overfits, the more so at a higher rate.
    is_harmless = has_new_rows and all(c.outcome == CARRIED for c in d.changes)
    tolerance = OLD_TASK_TOLERANCE if is_harmless else AUC_TOLERANCE
    gains = []
    for task, keys in d.unchanged["tasks"].items():
        if "loss" in keys or d.new["tasks"].get(task, {}).get("label") != keys["label"]:
            continue
        auc, without = changed[task]["auc"], unchanged[task]["auc"]
        require(auc >= without - tolerance, f"{task} has an AUC of {auc:.4f}, but {without:.4f} without the change")
        gains.append(auc - without)
    return f", worst old task {min(gains):+.4f}" if gains else ""


def hot_start(d, folder):
    """A changed model is refused if most of its rows are learnt, and about half of a grown file's are. The user then
    follows the hint."""
    try:
        return folder.train("new", d.new, "earlier")
    except Broken as reason:
        is_changed = any(c.relearns or c.outcome != CARRIED for c in d.changes)
        if not is_changed or "would be learnt a second time" not in str(reason):
            raise
    d.new["hot_start"]["relearn"] = True
    return folder.train("new", d.new, "earlier")


def check_hot_start(d, folder):
    done = hot_start(d, folder)
    figures = check_model(d, folder, "new", done, folder.train("cold", d.new))
    check_retired_item(d, folder)
    check_plan(d, folder)
    return figures + check_old_tasks(d, folder, done)


def check(d, folder):
    """Returns a summary, or raises Broken."""
    source = "oldest" if len(d.earlier) > 1 else None
    if source:
        folder.train(source, d.earlier[0])
    earlier = folder.train("earlier", d.earlier[-1], source)
    if d.changes[0].outcome == REFUSED:
        check_refusal(d, folder, *(("earlier", source) if d.resumes else ("new", "earlier")))
        return "refused"
    return check_resume(d, folder, source, earlier) if d.resumes else check_hot_start(d, folder)


def passes(seed, keep):
    d, path = draw(seed), pathlib.Path(f"seed-{seed}").resolve()
    title = f"seed {seed}, {'resume' if d.resumes else 'hot start'} ({'; '.join(c.name for c in d.changes)})"
    path.mkdir()
    try:
        print(f"ok    {title}: {check(d, Folder(path, _log(seed // _SEEDS_OF_A_LOG)))}", flush=True)
        return True
    except Broken as fault:
        print(f"FAIL  {title}: {fault}", flush=True)
        if keep:
            shutil.copytree(path, os.path.join(keep, path.name), dirs_exist_ok=True)
        return False
    finally:
        shutil.rmtree(path)


def seed_range(text):
    first, _, last = text.partition("..")
    return range(int(first), int(last or first) + 1)


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("seeds", type=seed_range, nargs="+")
    parser.add_argument("--keep")
    args = parser.parse_args()
    seeds = [seed for some in args.seeds for seed in some]
    failed = [seed for seed in seeds if not passes(seed, args.keep)]
    print(f"{len(seeds) - len(failed)} of {len(seeds)} draws pass, in {sum(os.times()[:4]):.0f} s of processor time")
    if failed:
        places = " ".join(f"{key}={os.environ[key]}" for key in ("MTPS", "TOP"))
        print(f"to run one alone: {places} {os.path.dirname(__file__)}/changes.sh {failed[0]} --keep $PWD")
    return bool(failed)


if __name__ == "__main__":
    sys.exit(main())
