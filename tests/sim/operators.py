"""What people do to a followed job. Each is a fault in the sense of faults.py."""

import json

from faults import AFTERWARDS, HISTORY, fault, has_side, span, spoil
from writers import SparkStream

_LEARNT = ("learnt", "accepted", "not published")


def can_delete_files(w):
    return w.writer.keeps_files and not isinstance(w.writer, SparkStream)


def request(w, *arguments):
    """Accepts, rolls back or erases. A running job takes the request from its queue."""
    if not w.job.is_running:
        return w.job.command(*arguments)
    code = w.job.command(*arguments, "--queue")
    w.job.look()
    return code


def roll_back(w, passes, first, last):
    served = max(w.job.versions(), default=0)
    request(w, "passes", "rollback", "run", str(first), "--last", str(last))
    stays = [p["version"] for p in passes if p["pass"] < first and p.get("version")]
    if stays:
        w.rollbacks += [(max(stays), version) for version in w.job.versions() if version > served][:1]


@fault(weight=2, claims="run operator")
def rollback(w, rng):
    tick, _ = span(w, rng, earliest=5)
    yield tick
    passes = w.job.passes()
    learnt = [p["pass"] for p in passes if p["outcome"] in _LEARNT][1:]
    if not learnt or w.obstacles:
        return
    first = rng.choice(learnt[-4:])
    last = rng.choice([first, learnt[-1]])
    roll_back(w, passes, first, last)
    if rng.random() < 0.4:
        yield tick + 1
        w.accepted.add(first)
        request(w, "passes", "accept", "run", str(first))


@fault(has_side, weight=3, claims="side data run operator")
def wrong_side_table_and_rollback(w, rng):
    first, end = span(w, rng, longest=2, earliest=HISTORY)
    spoil(w.traffic.between(first - 3, end), "wrong grades")  # rows may wait before they are joined
    yield first
    known = len(w.job.passes())
    w.tell("the side table is rewritten with the grades upside down")
    w.harms.append(len(w.job.looks))
    w.side.rewrite(inverted=True)
    yield end
    w.tell("the side table is repaired")
    w.side.rewrite()
    passes = w.job.passes()
    if known and not w.obstacles and any(p["outcome"] in _LEARNT for p in passes[known:]):
        roll_back(w, passes, passes[known]["pass"], passes[-1]["pass"])


@fault(claims="operator")
def accept(w, rng):
    """Somebody accepts what the guard has set aside last, unless it repeats rows."""
    yield w.setup.n_ticks - rng.randint(5, 6)
    spoilt = {path for c in w.traffic.all_chunks() if c.spoilt and len(c.paths) == 1 for path in c.paths}
    for p in [p for p in w.job.passes() if p["outcome"] == "set aside" and spoilt >= set(p["files"])][-1:]:
        w.accepted.add(p["pass"])
        w.harms.append(len(w.job.looks))
        request(w, "passes", "accept", "run", str(p["pass"]))


@fault(weight=1.5, claims="run")
def erasure(w, rng):
    """A user without rows is erased. The job goes through all its steps, and must then go on as before."""
    tick, _ = span(w, rng, earliest=4)
    yield tick
    if w.job.passes() and not w.obstacles:
        request(w, "forget", "run", "--id", f"user={10**12}")


@fault(weight=2, claims="operator slot")
def new_configuration(w, rng):
    tick, _ = span(w, rng, earliest=4)
    how = rng.choice(["another learning rate", "a new feature", "no feature `slot`"])
    yield tick
    w.job.stop()
    w.tell(f"the job is started with {how}")
    c = w.configuration
    if how.startswith("another"):
        c["tables"]["default"]["optimizer"]["adagrad"]["lr"] = 0.15
    elif how.startswith("a new"):
        c["features"].append({"name": "pair", "cross": ["hint", "slot"]})
        for task in c["tasks"].values():  # Each version and checkpoint then has further tables.
            if "retrieve" not in task:
                task["own_dim"] = 1
    else:
        c["features"][1] = {"name": "hint"}
    c["hot_start"] = {"mode": "all"}
    w.job.configure(c)
    w.restarts += 1


@fault(weight=2, claims="operator")
def new_shape(w, rng):
    """The job is restarted with another batch size, lanes, staleness or wire, and without a hot start."""
    tick, _ = span(w, rng, earliest=4)
    shape = {"batch_size": rng.choice([48, 64, 96]), "lanes": rng.choice([1, 4, 8]), "staleness": rng.choice([0, 1])}
    wire = rng.choice(["f32", "bf16"])
    shape["network_staleness"] = rng.choice([0, shape["staleness"]])
    yield tick
    w.job.stop()
    w.tell(f"the job is started with {shape} and {wire} on the wire")
    w.configuration["train"] |= shape
    w.configuration.setdefault("cluster", {})["wire"] = wire
    w.job.configure(w.configuration)
    w.restarts += 1


@fault(weight=1.5, claims="run operator")
def run_directory_lost(w, rng):
    """The job starts in a new container. The old files may be gone too, but the served folder stays."""
    tick, _ = span(w, rng, earliest=HISTORY)
    yield tick
    w.job.stop()
    w.tell("the run directory is lost")
    w.disk.remove("run")
    w.job.first_look = len(w.job.looks)
    w.harms.append(w.job.first_look)
    if can_delete_files(w) and rng.random() < 0.7:
        w.tell("and so are the files of the log")
        for chunk in w.traffic.between(0, tick - 1):
            chunk.deleted = True
            for path in chunk.paths:
                w.disk.remove(path)


def hot_start(w, rng, passes):
    """The job goes on in an empty run directory, from the run `earlier`, whose files are deleted."""
    w.tell("the job is hot-started from another run, and the files of that run are deleted")
    for path in {path for p in passes for path in p["files"]}:
        w.disk.remove(path)
    if rng.random() < 0.5:
        w.tell("it has a new feature")
        w.configuration["features"].append({"name": "pair", "cross": ["hint", "slot"]})
    w.configuration["hot_start"] = {"from": "earlier", "mode": rng.choice(["sparse+shared", "all"])}
    w.job.configure(w.configuration)
    w.inherited, w.hot_start_look = passes, len(w.job.looks)
    w.restarts += 1


@fault(can_delete_files, weight=5, claims="run operator files events")
def hot_start_from_followed_run(w, rng):
    tick, _ = span(w, rng, earliest=4)
    yield tick
    was_free = not w.job.looks[-1].obstacles
    w.job.stop()
    passes = w.job.passes()
    # The rest of a file that the last pass has cut may wait for follow.min_rows. Deleting that file would lose it.
    if passes and was_free and not w.obstacles and w.job.journal("pass")[-1]["files"][-1]["complete"]:
        w.disk.rename("run", "earlier")
        hot_start(w, rng, passes)


@fault(lambda w: can_delete_files(w) and not w.events, weight=8, claims="run operator files data clock side")
def hot_start_from_finished_run(w, rng):
    """Somebody trains a new model on the whole log without --follow, and lets the job go on from that."""
    tick, _ = span(w, rng, earliest=4)
    yield tick
    if w.obstacles:
        return
    w.job.stop()
    w.disk.remove("run")
    w.job.first_look = len(w.job.looks)
    if w.job.command("train", "-c", "job.yaml", "--run-dir", "earlier", "--set", "follow=null") != 0:
        w.complaints.append((4, "job fails", "the log cannot be learnt without --follow"))
        return
    files = [path for chunk in w.traffic.between(0, tick - 1) for path in chunk.paths]
    rows = json.loads(w.disk.read("earlier/result.json"))["rows"]
    hot_start(w, rng, [{"pass": 1, "rows": rows, "outcome": "learnt", "is_accepted": False, "files": files}])


def trial(w, *arguments):
    """Runs a command whose configuration names the served folder, but whose command line does not."""
    before = w.job.versions()
    code = w.job.command(*arguments)
    if w.job.versions() != before:
        w.complaints.append((3, "trial published", f"mtps {arguments[0]} has published version {w.job.versions()[-1]}"))
    return code


@fault(lambda w: w.writer.keeps_files, weight=0.7)
def replay(w, rng):
    yield AFTERWARDS
    if rng.random() < 0.5:
        other = "tables.default.optimizer.adagrad.lr=0.001"
        trial(w, "train", "-c", "job.yaml", "--replay", "run", "--run-dir", "again", "--set", other)
        return
    code = trial(w, "train", "-c", "job.yaml", "--replay", "run", "--run-dir", "again")
    if code == 0 and w.job.ask("ckpt", "digest", "run").split()[0] != w.job.ask("ckpt", "digest", "again").split()[0]:
        w.complaints.append((1, "replay differs", "a replay gives another model"))
    if code != 0 and w.writer.keeps_files and not (w.side and w.side.edition > 1):  # It may need the raw files.
        w.complaints.append((1, "replay fails", f"a replay exits with {code}"))


@fault(lambda w: w.setup.writer in ("download", "flink"), claims="files")
def compare(w, rng):
    yield AFTERWARDS
    test = next(iter(w.traffic.chunks[-1][0].paths))
    vary = "train.batch_size=" + rng.choice(["4096,8192", "512,8192"])
    trial(w, "compare", "-c", "job.yaml", "--set", f"data.eval={test}", "--vary", vary, "--seeds", "1", "-q")
