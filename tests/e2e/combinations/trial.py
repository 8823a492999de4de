"""One drawn configuration in its folder, and the commands that the checks of guarantees.py run on it."""

import copy
import csv
import io
import json
import math
import os
import struct
import subprocess

import dataset
import draw
import everyday
from seeds import Broken, Refused

MTPS = os.environ["MTPS"]
REFUSALS = (64, 65, 66, 78)
USAGE, STOPPED = 64, 75
PATIENCE = 150  # seconds after which a command counts as hung


class DoesNotApply(Exception):
    """The configuration does not meet the conditions of a guarantee."""


def single(text):
    """A score as the float32 that it stands for. CSV and JSON have no infinity, so that is None, like a missing one."""
    if text in ("", None) or not math.isfinite(float(text)):
        return None
    return struct.unpack("f", struct.pack("f", float(text)))[0]


def compare(route, got, want, tolerance=0):
    if len(got) != len(want) or not want:
        raise Broken(f"{route} scores {len(got)} rows instead of {len(want)}")
    for n, (a, b) in enumerate(zip(got, want, strict=True)):
        if a.keys() != b.keys():
            raise Broken(f"{route} has the scores {list(a)} instead of {list(b)}")
        for name in b:
            x, y = single(a[name]), single(b[name])
            if x != y and (None in (x, y) or abs(x - y) > tolerance * max(1, abs(y))):
                raise Broken(f"{route} gives {x} instead of {y} for {name} of row {n}")


def sets(keys):
    return [f"--set={key}={value if isinstance(value, str) else json.dumps(value)}" for key, value in keys.items()]


class Trial:
    """`config` has the keys of job.yaml. `log` is an everyday.Log, or None for the files of dataset.py."""

    def __init__(self, seed, config, folder, args):
        self.seed, self.config, self.folder, self.args = seed, config, folder, args
        self.program = args.old or MTPS
        self.log = everyday.Log(seed) if everyday.kind_of(seed) else None
        self.asked, self.asked_rows = ("asked.csv", self.log.asked()) if self.log else ("asked.txt", dataset.ASKED)
        self.write_files()
        counters = self.config["data"].get("counters", [])
        self.counters = [counter["name"] for counter in counters if "others" not in counter]
        # No file has the values of a list without times, so every bundle needs its states.
        self.states = ["--with-counters"] if any("others" in counter for counter in counters) else []
        # A command in a bundle's configuration is run only if the user gives the configuration.
        has_command = not self.log and any(key.endswith(".command") for key in draw.keys_of(config))
        self.trust = ["-c", "job.yaml"] * has_command

    def write_files(self):
        if self.log:
            self.log.write(self.folder)
        else:
            dataset.write(self.folder, self.config)
        if "init" in self.config:
            self.mtps("init", *self.config["init"], "-o", "job.yaml")
            self.config = json.loads(self.mtps("config", "get", "job.yaml", "--written"))
        else:
            self.write("job.yaml", self.config)

    def mtps(self, *words, codes=(0,), may_refuse=False, ranks=1):
        launcher = [os.path.join(os.environ["TOP"], "launch", "local.sh"), str(ranks)] if ranks > 1 else []
        command = f"`mtps {' '.join(words)}`" + f" on {ranks} ranks" * (ranks > 1)
        with subprocess.Popen([*launcher, self.program, *words], cwd=self.folder, stdin=subprocess.DEVNULL, text=True,
                              stdout=subprocess.PIPE, stderr=subprocess.PIPE, errors="replace") as process:
            try:
                out, err = process.communicate(timeout=PATIENCE)
            except subprocess.TimeoutExpired:
                process.terminate()
                process.kill()
                raise Broken(f"{command} hangs") from None
        self.code, self.messages = process.returncode, err
        with open(self.folder / "transcript.txt", "a") as transcript:
            print(f"{command} ends with {self.code}\n{err}{out[:2000]}", file=transcript)
        errors = [line for line in err.splitlines() if line.startswith("error: ")]
        # Each mistake in a configuration gets a line of its own.
        is_clear = len(errors) == 1 or errors and all(".yaml:" in line for line in errors)
        if may_refuse and process.returncode in REFUSALS and is_clear:
            raise Refused(errors[0], process.returncode)
        if process.returncode not in codes:
            raise Broken(f"{command} ends with {process.returncode}: {errors or (out + err)[-500:]}")
        return out

    def write(self, name, config):
        (self.folder / name).write_text(json.dumps(config, indent=1))

    def digest(self, run):
        return json.loads(self.mtps("ckpt", "digest", run, "--json"))["digest"]

    def decisions(self, run):
        return json.loads((self.folder / run / "decisions.json").read_text())["decisions"]

    # ---- training

    def train(self, run, *words, **how):
        threads = ["--set=cluster.threads=1"] if self.log else []
        return self.mtps("train", "job.yaml", "--run-dir", run, *threads, *words, **how)

    def pause(self, run, step, *words):
        stop = f"--set=train.max_steps={step}" if "follow" in self.config else f"--until={step}"
        self.train(run, stop, *words, codes=(0, STOPPED))

    def train_earlier_model(self):
        """The model of a hot start lacks a task and a feature, if the configuration can do without them."""
        earlier = copy.deepcopy(self.config)
        draw.drop(earlier, "hot_start", "follow", "calibration")
        draw.drop(earlier["tasks"], "mse", "odds", "watch", "next", "later")
        if earlier["model"]["type"] != "two_tower":
            earlier["features"] = [f for f in earlier["features"] if draw.name_of(f) not in ("tags", "vector")]
        self.write("earlier.yaml", earlier)
        self.mtps("train", "earlier.yaml", "--run-dir", "earlier", "--set", "train.max_steps=4", may_refuse=True)

    def check_configuration(self):
        """Gives the reason if `config check` refuses it."""
        try:
            self.mtps("config", "check", "job.yaml", "--set", "follow.publish=published", may_refuse=True)
        except Refused as reason:
            return str(reason)
        return None

    def train_whole(self):
        """Only this training may refuse the configuration, and never a short file or a draft. `config check` must
        then have said so too, unless the reason is in the rows or in the checkpoint of a hot start."""
        if "hot_start" in self.config:
            self.train_earlier_model()
        objection = self.check_configuration()
        try:
            self.train("whole", "--publish", "published", may_refuse=not self.log)
        except Refused as reason:
            if reason.code == USAGE and not objection and not self.trust:  # the check runs no command
                raise Broken(f"config check accepts what train refuses: {reason}") from None
            if any(self.folder.glob("whole/checkpoints/step-*")):
                raise Broken(f"the configuration is refused only after training: {reason}") from None
            raise
        except Broken:
            if self.log or "error: training diverged" not in self.messages:
                raise
            raise Refused("its drawn rates make the training diverge, and mtps says so") from None
        if objection:
            raise Broken(f"config check refuses what train accepts: {objection}")

    # ---- scoring

    def predict(self, *model, ranks=1):
        """The scores of the asked rows, and the values of their counters."""
        keep = ["--keep", ",".join(self.counters)] if self.counters else []
        out = self.mtps("predict", *model, "-i", self.asked, *keep, *self.trust, ranks=ranks)
        rows = list(csv.DictReader(io.StringIO(out)))
        kept = [{name: row.pop(name) for name in self.counters} for row in rows]
        return rows, [{name: json.loads(v) if v.startswith("[") else v for name, v in row.items()} for row in kept]

    def export(self, folder, *options, run="whole", may_refuse=False):
        states = [] if "--with-counters" in options else self.states or ["--without-counters"]
        tables = [] if "--with-joins" in options else ["--without-joins"]
        self.mtps("export", run, "-o", folder, *options, *states, *tables, may_refuse=may_refuse)
        return folder

    def export_all(self, run):
        return self.export(f"{run}.bundle", "--with-joins", *["--with-counters"] * bool(self.counters), run=run)
