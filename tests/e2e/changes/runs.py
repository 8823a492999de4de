"""Runs the program with the settings of a draw, in the draw's folder."""

import csv
import json
import os
import shutil
import subprocess

from draw import edited
from log import day_of, start_of

_PAUSED = 75


class Broken(Exception):
    """The property does not hold."""


def require(holds, sentence):
    if not holds:
        raise Broken(sentence)


def blocks_of(settings):
    return {block for blocks in settings["run"]["files"].values() for block in blocks}


def counters_of(settings):
    return settings["data"]["counters"] if settings["run"]["counters"] else {}


def _configuration(settings, source):
    run = settings["run"]
    counters = counters_of(settings)
    unused = settings["data"]["counters"].keys() - counters.keys()
    edits = {
        "run": None,
        "features": [{"name": name} | keys for name, keys in settings["features"].items() if name not in unused],
        "data.counters": [{"name": name} | keys for name, keys in counters.items()],
    }
    edits |= {"hot_start.from": source} if source else {"hot_start": None}
    if run.get("follows"):
        edits["follow"] = {"stop_when_idle": 0, "complete": "rename"}
    elif run["holdout"]:
        blocks = run.get("held_out", [max(blocks_of(settings))])
        edits["data.holdout"] = " or ".join(f"(ts >= {start_of(b)} and ts < {start_of(b + 1)})" for b in blocks)
    else:
        edits["data.eval"] = "test"
    return edited(settings, edits)


class Folder:
    def __init__(self, path, log):
        self.path, self.log = path, log

    def mtps(self, *arguments, codes=(0,)):
        command = [os.environ["MTPS"], *arguments]
        done = subprocess.run(command, cwd=self.path, capture_output=True, text=True, check=False)
        with open(self.path / "transcript", "a") as file:
            print("$ mtps", *arguments, "\n" + done.stderr, file=file)
        last_lines = " ".join(done.stderr.splitlines()[-2:])
        require(done.returncode in codes, f"mtps {' '.join(arguments)} exits with {done.returncode}: {last_lines}")
        return done

    def _fill(self, name, texts):
        """Other files of the folder are deleted, and an unchanged file is left alone."""
        folder = self.path / name
        folder.mkdir(exist_ok=True)
        for path in folder.iterdir():
            if path.name not in texts:
                path.unlink()
        for file, text in texts.items():
            if not (folder / file).exists() or (folder / file).read_text() != text:
                (folder / file).write_text(text)

    def train(self, name, settings, source=None, code=0):
        """Trains in the run directory `name`. With a `source`, it is a hot start."""
        run = settings["run"]
        tests = {file: self.log.csv(blocks) for file, blocks in run.get("test_files", {}).items()}
        self._fill(settings["data"]["train"], {file: self.log.csv(blocks) for file, blocks in run["files"].items()})
        self._fill("test", tests or {"later.csv": self.log.test_csv(day_of(max(blocks_of(settings))))})
        (self.path / f"{name}.yaml").write_text(json.dumps(_configuration(settings, source), indent=1))
        options = ["--follow"] if run.get("follows") else []
        if "until" in run:
            options, code = ["--until", str(run["until"])], _PAUSED
        if run.get("verbose"):
            options.append("--verbose")
        return self.mtps("train", "-c", f"{name}.yaml", "--run-dir", name, "--json", *options, codes=[code])

    def digest(self, name):
        return self.mtps("ckpt", "digest", name).stdout

    def checkpoint_files(self, name):
        return {path: path.read_bytes() for path in (self.path / name).glob("checkpoints/*/*")}

    def embedding(self, name, table, key):
        lines = csv.reader(self.mtps("ckpt", "dump", "--table", table, name).stdout.splitlines())
        return next((line[3:] for line in lines if line[0] == str(key)), None)

    def serve_fresh_rows(self, name, settings):
        """The columns of fresh rows, with the scores and the counters that the run's bundle gives them."""
        text, counters = self.log.fresh_csv(day_of(max(blocks_of(settings)))), counters_of(settings)
        (self.path / "fresh.csv").write_text(text)
        shutil.rmtree(self.path / "bundle", ignore_errors=True)
        self.mtps("export", name, "-o", "bundle", *(["--with-counters"] if counters else []))
        keep = ["--keep", ",".join(counters)] if counters else []
        self.mtps("predict", "--bundle", "bundle", "-i", "fresh.csv", "-o", "scores.csv", *keep)
        return _columns(text), _columns((self.path / "scores.csv").read_text())


def _columns(text):
    return {column[0]: column[1:] for column in zip(*csv.reader(text.splitlines()), strict=True)}
