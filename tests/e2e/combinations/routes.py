"""A drawn configuration is refused with a reason, or it trains, resumes and scores alike by every route.

Only the first training may refuse it, and `config check` must then have said so too, unless the reason is in
the rows or in the checkpoint of a hot start. After that every command must succeed, except that an export
may say that it does not support the model.
"""

import contextlib
import copy
import csv
import io
import itertools
import json
import math
import os
import random
import struct
import subprocess
import sys
import urllib.error
import urllib.request

import dataset
import draw
import mtps_infer
import seeds
from seeds import Broken, Refused

MTPS = os.environ["MTPS"]
REFUSALS = (64, 65, 66, 78)
USAGE, STOPPED = 64, 75
PATIENCE = 150  # seconds after which a command counts as hung
# Ranking, --project and --shared sum in another order, and watch times magnify the difference. A training that
# has diverged, as its scores far above any label show, has such large sums that few of their digits agree.
REORDERED, REORDERED_DIVERGED, DIVERGED = 1e-5, 1e-2, 100

# Every pair of these has its own code somewhere, and should meet in some configuration that trains.
TRAITS = """features.pool.attention features.training_only features.cross features.bucketize features.width
    features.weight_split features.kind=one_hot features.table tasks.duration tasks.row_weight model.members
    model.cross model.funnel model.balance tables.admit tables.dtype=bf16 train.staleness train.precision=bf16
    data.joins data.joins.events data.counters data.negatives data.one_pass=True calibration ranking
    checkpoint.increments hot_start pretrain follow tasks.retrieve data.holdout""".split()
EXCLUSIVE = {("hot_start", "pretrain"), ("data.one_pass=True", "follow"), ("model.members", "tasks.retrieve")}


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


class Trial:
    def __init__(self, seed, config, folder, args):
        self.seed, self.config, self.folder, self.args = seed, config, folder, args
        self.dice = random.Random(seed)
        self.reordered = REORDERED
        counters = config["data"].get("counters", [])
        self.counters = [counter["name"] for counter in counters if "others" not in counter]
        # No file has the values of a list without times, so every bundle needs its states.
        self.states = ["--with-counters"] if any("others" in counter for counter in counters) else []
        # A command in a bundle's configuration is run only if the user gives the configuration.
        self.trust = ["-c", "job.yaml"] if any(key.endswith(".command") for key in draw.keys_of(config)) else []

    def mtps(self, *words, codes=(0,), may_refuse=False, ranks=1):
        launcher = [os.path.join(os.environ["TOP"], "launch", "local.sh"), str(ranks)] if ranks > 1 else []
        command = f"`mtps {' '.join(words)}`" + f" on {ranks} ranks" * (ranks > 1)
        with subprocess.Popen([*launcher, MTPS, *words], cwd=self.folder, stdin=subprocess.DEVNULL, text=True,
                              stdout=subprocess.PIPE, stderr=subprocess.PIPE, errors="replace") as process:
            try:
                out, err = process.communicate(timeout=PATIENCE)
            except subprocess.TimeoutExpired:
                process.terminate()
                process.kill()
                raise Broken(f"{command} hangs") from None
        errors = [line for line in err.splitlines() if line.startswith("error: ")]
        if may_refuse and process.returncode in REFUSALS and len(errors) == 1:
            raise Refused(errors[0], process.returncode)
        if process.returncode not in codes:
            raise Broken(f"{command} ends with {process.returncode}: {errors or (out + err)[-500:]}")
        return out

    def write(self, name, config):
        (self.folder / name).write_text(json.dumps(config, indent=1))

    def digest(self, run):
        return json.loads(self.mtps("ckpt", "digest", run, "--json"))["digest"]

    # ---- training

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

    def train(self):
        dataset.write(self.folder, self.config)
        self.write("job.yaml", self.config)
        if "hot_start" in self.config:
            self.train_earlier_model()
        objection = self.check_configuration()
        try:
            self.mtps("train", "job.yaml", "--run-dir", "whole", "--publish", "published", may_refuse=True)
        except Refused as reason:
            if reason.code == USAGE and not objection and not self.trust:  # the check runs no command
                raise Broken(f"config check accepts what train refuses: {reason}") from None
            if any(self.folder.glob("whole/checkpoints/step-*")):
                raise Broken(f"the configuration is refused only after training: {reason}") from None
            raise
        if objection:
            raise Broken(f"config check refuses what train accepts: {objection}")

    def check_decisions(self):
        """A dry run decides as the run did, and as its first training. A resume keeps the decisions."""
        def stored(run):
            return json.loads((self.folder / run / "decisions.json").read_text())["decisions"]

        dry = json.loads(self.mtps("train", "job.yaml", "--run-dir", "dry", "--dry-run", "--json"))
        pairs = [("the dry run", dry["decisions"], stored("whole"))]
        if "follow" in self.config:
            # The job takes what depends on rows from its first pass, and the dry run from all files.
            pairs = [("the dry run", *({name: d for name, d in side.items() if name.startswith(("train.", "cluster."))}
                                       for side in pairs[0][1:]))]
        else:
            pairs.append(("the resumed run", stored("parts"), stored("whole")))
        if (self.folder / "whole/holdout").exists():
            pairs.append(("the dry first training", dry["holdout"]["decisions"], stored("whole/holdout")))
        for route, got, want in pairs:
            for name in got.keys() | want.keys() | {"train.batch_size"}:
                if name not in got or got[name] != want.get(name):
                    raise Broken(f"{route} decides {name} as {got.get(name)} instead of {want.get(name)}")

    def resume(self):
        """A run that is stopped, and goes on with other threads or on several ranks, ends with the same bits."""
        train = ("train", "job.yaml", "--run-dir", "parts")
        step = self.dice.randint(1, 5)
        stop = ("--set", f"train.max_steps={step}") if "follow" in self.config else ("--until", str(step))
        self.mtps(*train, *stop, codes=(0, STOPPED))
        # With `auto`, a followed job takes its lanes from its workers at every start, and lanes shape the bits.
        keeps_lanes = "follow" not in self.config or self.config["train"].get("lanes", "auto") != "auto"
        ranks = 3 if keeps_lanes and self.dice.random() < 0.12 else 1
        self.mtps(*train, "--set", f"cluster.threads={self.dice.randint(1, 3)}", ranks=ranks)
        if self.digest("parts") != self.digest("whole"):
            raise Broken("the resumed run has another digest")

    # ---- scoring

    def predict(self, *model):
        """The scores of the asked rows, and the values of their counters."""
        keep = ["--keep", ",".join(self.counters)] if self.counters else []
        rows = list(csv.DictReader(io.StringIO(self.mtps("predict", *model, "-i", "asked.txt", *keep, *self.trust))))
        kept = [{name: row.pop(name) for name in self.counters} for row in rows]
        return rows, [{name: json.loads(v) if v.startswith("[") else v for name, v in row.items()} for row in kept]

    def export(self, folder, *options, may_refuse=False):
        self.mtps("export", "whole", "-o", folder, *options, *self.states, may_refuse=may_refuse)
        return folder

    def check_published(self, want):
        if "follow" in self.config and self.config.get("guard", {}).get("models", "enforce") == "enforce":
            return  # the guard may have held back the last model, or one of its tasks
        keys = self.config.get("publish", {})
        options = [f"--{key.replace('_', '-')}={keys[key]}" for key in ("rows", "min_count", "max_age") if key in keys]
        if "shared" in keys:
            options += ["--shared", ",".join(keys["shared"])]
        if keys.get("project"):
            options.append("--project")
        if keys.get("with_counters") and not self.states:
            options.append("--with-counters")
        if set(options) - {"--rows=f32"}:
            want = self.predict("--bundle", self.export("as-published", "--with-joins", *options))[0]
        compare("the published version", self.predict("--bundle", "published")[0], want)

    def check_other_exports(self, want):
        with contextlib.suppress(Refused):
            option = self.dice.choice([["--project"], ["--shared", "user"]])
            faster = self.export("faster", *option, may_refuse=True)
            compare(f"a bundle with {option[0]}", self.predict("--bundle", faster)[0], want, self.reordered)
        with contextlib.suppress(Refused):
            self.export("onnx", "--to", "onnx", may_refuse=True)
            if self.args.onnx and "eval" in self.config["data"]:
                report = self.mtps("verify-export", "--ckpt", "whole", "--bundle", "bundle", "--json")
                if "onnx_rows" not in json.loads(report):
                    raise Broken(f"ONNX was not checked: {report}")

    @contextlib.contextmanager
    def server(self):
        """Gives a function that sends a request to the model, or asks for its description."""
        command = [MTPS, "serve", "--bundle", "m=bundle", "--port", "0", "--threads", "1", "--json", "-q"]
        with subprocess.Popen(command, cwd=self.folder, stdout=subprocess.PIPE, text=True) as process:
            try:
                line = process.stdout.readline()
                if not line:
                    raise Broken(f"the server ends with {process.wait()}")
                url = json.loads(line)["url"]

                def ask(path, body=None):
                    request = urllib.request.Request(url + path, body and json.dumps(body).encode(),
                                                     {"Content-Type": "application/json"})
                    try:
                        with urllib.request.urlopen(request, timeout=PATIENCE) as answer:
                            return json.load(answer)
                    except urllib.error.HTTPError as error:
                        raise Broken(f"{path} answers {error.code}: {error.read()}") from None
                    except OSError as error:
                        raise Broken(f"{path} does not answer: {error}") from None

                yield ask
            finally:
                process.terminate()
        if process.returncode:
            raise Broken(f"the server ends with {process.returncode}")

    def check_requests(self, want, counters):
        # Only `mtps predict` writes the conditional scores of a funnel, such as like|click.
        want = [{name: score for name, score in row.items() if "|" not in name} for row in want]
        with self.server() as ask:
            inputs = {tensor["name"] for tensor in ask("/v2/models/m")["inputs"]}
            rows = [{k: v for k, v in {**row, **more}.items() if k in inputs and v}
                    for row, more in zip(dataset.ASKED, counters, strict=True)]
            compare(":predict", ask("/v1/models/m:predict", {"instances": rows})["predictions"], want)
            # A request to rank has one user, so it is compared with whole rows of that user.
            shared = self.dice.choice([{"user"}, {"user", "seen", "page", "shown"}, inputs - {"item"}])
            user = {k: v for k, v in rows[1].items() if k in shared}
            candidates = [{k: v for k, v in row.items() if k not in shared} for row in rows]
            whole = ask("/v1/models/m:predict", {"instances": [{**user, **c} for c in candidates]})["predictions"]
            ranked = ask("/v1/models/m:rank", {"user": user, "candidates": candidates, "by": "click"})["ranking"]
            self.check_ranking(":rank", ranked, whole)
        if self.args.no_library:
            return
        try:
            with mtps_infer.Model(str(self.folder / "bundle")) as model:
                compare("the library", model.score(rows), want)
                for again in ("", " from its cache"):
                    self.check_ranking("the library's ranking" + again, model.rank(user, candidates, by="click"), whole)
        except mtps_infer.Error as error:
            raise Broken(f"the library fails: {error}") from None

    def check_ranking(self, route, ranked, whole):
        clicks = [entry["scores"]["click"] for entry in ranked]
        if clicks != sorted(clicks, reverse=True):
            raise Broken(f"{route} is not in order")
        compare(route, [entry["scores"] for entry in sorted(ranked, key=lambda e: e["index"])], whole, self.reordered)

    def run(self):
        self.train()
        self.resume()
        self.check_decisions()
        want, counters = self.predict("--ckpt", "whole")
        if not all(0 <= float(row["click"] or "nan") <= 1 for row in want) or len(want) != len(dataset.ASKED):
            raise Broken("the checkpoint does not give a probability for each row")
        if any(abs(float(score or "inf")) > DIVERGED for row in want for score in row.values()):
            print(f"      seed {self.seed} has diverged", flush=True)
            self.reordered = REORDERED_DIVERGED
        of_bundle = self.predict("--bundle", self.export("bundle", "--with-joins"))[0]
        # With states, the counters that have times go on from training. The checkpoint's start at zero.
        counts_on = self.states and self.counters
        if counts_on:
            want = of_bundle
        compare("the bundle", of_bundle, want)
        self.check_published(want)
        self.check_other_exports(want)
        if not counts_on and all(all(row.values()) for row in want):  # the server refuses a model whose scores overflow
            self.check_requests(want, counters)


def check_pairs(trained, n_seeds):
    pairs = set(itertools.combinations(TRAITS, 2)) - EXCLUSIVE
    met = set()
    for config in trained:
        keys = set(draw.keys_of(config))
        met |= pairs & set(itertools.combinations([trait for trait in TRAITS if trait in keys], 2))
    needed = 1 if n_seeds >= 1000 else 0.7 if n_seeds >= 15 else 0
    rest = sorted(pairs - met) if len(met) < needed * len(pairs) else ""
    return seeds.verdict(not rest, f"{len(met)} of {len(pairs)} pairs of traits were trained together {rest}")


def main():
    parser = seeds.parser()
    parser.add_argument("--onnx", action="store_true")
    parser.add_argument("--no-library", action="store_true")
    args = parser.parse_args()
    well, trained = seeds.run(args, "routes", lambda *drawn: Trial(*drawn, args).run(), to_train=True)
    return check_pairs(trained, len(args.seeds)) and well


if __name__ == "__main__":
    sys.exit(not main())
