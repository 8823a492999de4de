"""Finds the checkpoint that is a run's model, and tells one model from another."""

from __future__ import annotations

import glob
import json
import os
import re

from mtps.config import OPERATIONAL, hash_of


def checkpoint_of(run: str) -> str:
    """The folder of the best checkpoint, or else the newest. Empty if the run has none."""
    folder = os.path.join(run, "checkpoints")
    found = sorted(glob.glob(os.path.join(glob.escape(folder), "step-*")))
    try:
        with open(os.path.join(folder, "best.json"), encoding="utf-8") as file:
            best = os.path.join(folder, json.load(file)["checkpoint"])
    except (OSError, ValueError, KeyError):
        best = ""
    return best if best in found else max(found, default="")


def identity(run: str) -> str:
    """A hash of all that decides the run's scores, which is the same if a training is repeated.
    Empty if the run has no model. It reads only a manifest, so any call can afford it."""
    checkpoint = checkpoint_of(run)
    try:
        with open(os.path.join(checkpoint or run, "MANIFEST.json"), encoding="utf-8", errors="surrogateescape") as file:
            manifest = json.load(file)
    except (OSError, ValueError):
        return ""
    # The digest covers the weights. Statistics, the calibration and the counters are in the other files.
    others = [entry["sha256"] for entry in manifest["files"] if entry["role"] in ("state", "counters")]
    # The hash names the folders of stored runs, so it stays one of the stored text.
    config = re.sub(rf"^({'|'.join(OPERATIONAL)}):\n(  .*\n)*", "", manifest["config"], flags=re.M)
    return hash_of(json.dumps([manifest["digest"], others, config]))
