"""Damage to what the job has stored. Each is a fault in the sense of faults.py."""

import json
import os
from dataclasses import dataclass, field

import observe
from faults import HISTORY, fault, span


@dataclass
class Damage:
    path: str
    look: int  # the first one after it
    # Each checkpoint that was written later, and whether it could be read with all its bases.
    checkpoints: dict = field(default_factory=dict)
    must_be_reported: bool = False  # The job cannot go on without meeting it.


def damage(w, rng, path):
    how = rng.choice(["has a flipped bit", "has a flipped bit", "is cut off", "is deleted"])
    data = bytearray(w.disk.read(path))
    at = rng.randrange(len(data))
    w.tell(f"{path} {how}" + f" at byte {at}" * (how != "is deleted"))
    data[at] ^= 4
    if how == "is deleted":
        w.disk.remove(path)
    else:
        w.disk.write(path, data[:at] if how == "is cut off" else data)
    w.damages.append(Damage(path, len(w.job.looks)))
    return w.damages[-1]


def checkpoints(w):
    """The manifest of each checkpoint by its folder, the oldest first."""
    names = sorted(os.listdir(w.disk.path("run/checkpoints"))) if w.disk.exists("run/checkpoints") else []
    manifests = [f"run/checkpoints/{name}/MANIFEST.json" for name in names if name.removeprefix("step-").isdigit()]
    return {os.path.dirname(path): w.disk.read(path) for path in manifests if w.disk.exists(path)}


@fault(weight=4, claims="run")
def checkpoint_damaged(w, rng):
    """It is the newest checkpoint or one of its bases. An older full checkpoint stays sound."""
    w.configuration["checkpoint"] |= {"increments": rng.choice([0, 2, 3]), "increments_share": 10}
    w.configuration["follow"]["checkpoint_passes"] = 1
    w.job.configure(w.configuration)
    first, _ = span(w, rng, earliest=HISTORY)
    yield first
    if rng.random() < 0.4:
        w.job.stop()
    listed = json.loads(w.job.ask("ckpt", "ls", "run", "--json") or "[]")
    full = [i for i, checkpoint in enumerate(listed) if "base" not in checkpoint]
    if len(full) < 2:
        return
    folder = rng.choice(listed[full[-1] :])["path"]
    is_base = folder != listed[-1]["path"]
    names = [name for name in sorted(os.listdir(w.disk.path(folder))) if name.startswith("sparse") or not is_base]
    found = damage(w, rng, f"{folder}/{rng.choice(names)}")
    found.must_be_reported = not w.job.is_running and not w.obstacles
    known = checkpoints(w)
    for tick in range(first + 1, first + 4):
        yield tick
        now = checkpoints(w)
        for path in [path for path in now if now[path] != known.get(path)]:
            found.checkpoints[path] = w.job.ask("ckpt", "verify", path) is not None
        known = now


@fault(weight=2)
def version_damaged(w, rng):
    """It is the newest version's own file or one of its parts."""
    tick, _ = span(w, rng, earliest=4)
    yield tick
    if rng.random() < 0.3:
        w.job.stop()
    w.intact_versions = {number: observe.version(w.job, number) for number in w.job.versions()}
    if w.intact_versions:
        damage(w, rng, rng.choice(observe.files_of_version(w.job, max(w.intact_versions))))
