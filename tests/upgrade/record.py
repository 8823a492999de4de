"""Runs commands and Python calls with one release, and records what a user would see of them."""

import collections
import csv
import json
import multiprocessing
import os
import re
import subprocess
import sys
import tempfile
import warnings
from dataclasses import dataclass

from team import children_seconds
from trial import PATIENCE, STOPPED

# These members of a JSON result differ between two runs of one program.
VOLATILE = re.compile(r"^result\.(.*\.)?(seconds|samples_per_s|wall_s|times)\b")
MESSAGE = re.compile(r"(?:[\d:]+ +)?(?:warning|error): (.*)|[\d:.]+ [WE] \S+ +\S+ +(.*)")


@dataclass(frozen=True)
class Release:
    program: str
    version: str
    packages: str  # the folder that holds mtps and mtps_infer
    library: str


class Failed(Exception):
    """A command has failed, so the rest of its step cannot run. The record has its exit code."""


def flattened(value, name):
    if isinstance(value, dict | list) and value:
        for key, inner in value.items() if isinstance(value, dict) else enumerate(value):
            yield from flattened(inner, f"{name}.{key}")
    elif not VOLATILE.search(name):
        yield name, value


def named_figure(line):
    """Splits a line such as "click auc 0.74", so that its difference has a size."""
    found = re.fullmatch(r"(\D+)\s(-?\d+\.\d+)", line)
    return (found[1], float(found[2])) if found else (line, True)


class Record:
    """One step with one release. A fact's name is "COMMAND: WHAT", such as "train: exit code" or "predict 2: scores.click".

    `drawn` has what the seed and the step have drawn, for the report and for intended.py.
    `settings` has the keys that the step's runs have stored, such as "tasks.like.loss". They are not compared, but show causes."""

    def __init__(self, release, folder, drawn):
        self.release, self.folder = release, folder
        self.facts, self.seconds, self.drawn, self.transcript = {}, {}, drawn, []
        self.command, self.counts, self.settings = "", collections.Counter(), {}
        self.has_sound_input, self.is_published = True, False  # a night sets these for outcomes.py

    def begin(self, command):
        self.counts[command] += 1
        self.command = command + f" {self.counts[command]}" * (self.counts[command] > 1)

    def note(self, what, value):
        """Dicts and lists give a fact for each member. A tuple is one fact, such as a column of scores."""
        for name, inner in flattened(value, what):
            self.facts[f"{self.command}: {name}"] = self.plain(inner) if isinstance(inner, str) else inner

    def failures(self):
        return [name for name, value in self.facts.items()
                if name.endswith((": exit code", ": raises")) and value not in (0, STOPPED, "nothing")]

    def plain(self, text):
        text = text.replace(f"{self.folder}/", "").replace(self.release.program, "mtps")
        return re.sub(re.escape(tempfile.gettempdir()) + r"/[\w.-]+", "TMP", text)

    def note_message(self, text):
        self.facts[f"{self.command}: says {self.plain(text)}"] = True

    def note_messages(self, text):
        for found in filter(None, map(MESSAGE.fullmatch, text.splitlines())):
            self.note_message(found[1] or found[2])

    def note_table(self, text, place=""):
        header, *rows = list(csv.reader(text.splitlines())) or [[]]
        self.note(f"rows written{place}", len(rows))
        self.note(f"header{place}", ",".join(header))
        self.note(f"scores{place}", dict(zip(header, zip(*rows, strict=False), strict=False)))

    def note_versions(self, folder):
        self.note("published versions", " ".join(sorted(path.name for path in self.folder.glob(f"{folder}/[0-9]*"))))

    def written_keys(self, path):
        done = self.execute([self.release.program, "config", "get", path, "--written"])
        return {} if done.returncode else json.loads(done.stdout)

    def note_settings(self, run):
        self.settings |= {name[1:]: value for name, value in flattened(self.written_keys(f"{run}/config.yaml"), "")}

    def note_run(self, run):
        """The settings, decisions, checkpoints and digest of a run directory."""
        self.note_settings(run)
        for path in self.folder.glob(f"{run}/decisions.json"):
            self.note("decisions", {name: d["value"] for name, d in json.loads(path.read_text())["decisions"].items()})
        checkpoints = sorted(path.name for path in self.folder.glob(f"{run}/checkpoints/step-*"))
        # A followed job postpones a checkpoint while it writes another, so only its last one is certain.
        self.note("checkpoints", " ".join(checkpoints[-1:] if (self.folder / run / "journal").exists() else checkpoints))
        done = self.execute([self.release.program, "ckpt", "digest", run, "--json"])
        self.note("digest", None if done.returncode else json.loads(done.stdout)["digest"])

    def note_draft(self, path):
        """Gives the written keys. Features are recorded one by one, however the file groups them."""
        config = self.written_keys(path)
        features = {name: {key: value for key, value in entry.items() if key != "names"} | {"name": name}
                    for entry in config["features"] for name in entry.get("names") or [entry["name"]]}
        self.note("draft", config | {"features": features, "order of features": " ".join(features)})
        return config

    def execute(self, words):
        done = subprocess.run(["timeout", "-k", "10", str(PATIENCE), *words], cwd=self.folder, stdin=subprocess.DEVNULL,
                              capture_output=True, text=True, errors="replace", check=False)
        self.transcript.append(f"$ {' '.join(words)}\n{done.stderr}{done.stdout[:2000]}exit code {done.returncode}\n")
        return done

    def mtps(self, *words, ranks=1, script=None):
        """On each rank, the shell runs `script` with the command as its arguments."""
        program = self.release.program
        launcher = [program, "launch", "--local", str(ranks)] * (ranks > 1) + ["sh", "-c", script, "sh"] * bool(script)
        self.begin(words[0])
        began = children_seconds()
        done = self.execute([*launcher, program, *words])
        if ranks == 1:  # a rank polls while it waits, so its time depends on the machine's load
            self.seconds[self.command] = children_seconds() - began
        self.note("exit code", done.returncode)
        self.note_messages(done.stderr)
        if ranks > 1 and words[0] != "train":  # the ranks' lines may come in any order
            self.note("lines printed", done.stdout.count("\n"))
        elif done.stdout.startswith("{"):
            self.note("result", json.loads(done.stdout))
        elif words[0] in ("predict", "recommend") and done.stdout:
            self.note_table(done.stdout)
        else:
            self.note("printed", dict(map(named_figure, self.plain(done.stdout).splitlines())))
        return done

    # ---- Python

    def call(self, name, function):
        """Inside `python`: gives the function's result, or None after an exception."""
        self.begin(name)
        result = None
        with warnings.catch_warnings(record=True) as caught:
            warnings.simplefilter("always")
            try:
                result = function()
                self.note("raises", "nothing")
            except Exception as error:
                self.note("raises", type(error).__name__)
                self.note_message(str(error))
        for warning in caught:
            self.note_message(str(warning.message))
        return result

    def in_child(self, script, output, pipe):
        os.chdir(self.folder)
        os.environ.update(MTPS_PROGRAM=self.release.program, MTPS_INFER_LIBRARY=self.release.library)
        sys.path.insert(0, self.release.packages)
        sys.stdout = sys.stderr = output
        script()
        output.flush()
        pipe.send((self.facts, self.drawn, self.settings))

    def python(self, script):
        """Calls script() in a forked process, which imports this release's packages but has pandas loaded already."""
        context, began = multiprocessing.get_context("fork"), children_seconds()
        reader, writer = context.Pipe(duplex=False)
        with tempfile.TemporaryFile("w+") as output:
            child = context.Process(target=self.in_child, args=(script, output, writer))
            child.start()
            writer.close()
            try:
                if reader.poll(PATIENCE):
                    self.facts, self.drawn, self.settings = reader.recv()
                else:
                    child.kill()
            except EOFError:
                pass  # the exit code tells of it
            child.join()
            output.seek(0)
            printed = output.read().splitlines()
        self.begin("python")
        self.seconds[self.command] = children_seconds() - began
        self.note("exit code", child.exitcode)
        for line in printed:
            self.note_message(line)
        self.transcript += [f"{name} = {value}" for name, value in self.facts.items() if not isinstance(value, tuple)]
