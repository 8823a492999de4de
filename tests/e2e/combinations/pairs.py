"""The table of rules tells the truth.

    rules   Every pair that it refuses or ignores gets the row's message. Its page is up to date.
    SEEDS   Every other pair is in some job that `config check` accepts, that trains, and that exports. The seed
            decides how the pairs are packed into few jobs.
"""

import copy
import csv
import io
import itertools
import json
import os
import pathlib
import random
import shutil
import subprocess
import sys

import recipes
import table
from recipes import RECIPES, scope
from seeds import Broken, seed_range, verdict

USAGE = 64
REORDERED = 1e-5  # --project and --shared sum in another order


class Impossible(Exception):
    """The table refuses these traits together, or their recipes are alternatives."""


class Job:
    """Traits, each with the element that has it, and the keys that give them."""

    def __init__(self, keys=(), traits=()):
        self.keys, self.traits = dict(keys), set(traits)

    def names(self):
        return {trait for trait, _ in self.traits}

    def has(self, trait, element):
        return RECIPES[trait] is recipes.USUAL or (trait, element if scope(trait) != "JOB" else "") in self.traits

    def set(self, keys, element, force=False):
        """With force, a key gets the new value, unless it must be absent."""
        for pattern, value in keys.items():
            path = pattern.replace("@", element)
            if self.keys.get(path, value) != value and not force:
                raise Impossible
            self.keys[path] = None if self.keys.get(path, value) is None else value

    def check_exclusions(self):
        for trait, element in self.traits:
            if any(self.has(other, element) for other in EXCLUDED.get(trait, ())):
                raise Impossible

    def elements(self, trait):
        """Those that there are come first, so that traits meet in one element if they can."""
        if scope(trait) == "JOB":
            return [""]
        present = sorted({element for other, element in self.traits if scope(other) == scope(trait)})
        return [*present, f"{scope(trait).lower()}_{len(present)}"]

    def plus(self, trait, element=None, broken=None):
        """A job that also has the trait and what it needs. With a rule as `broken`, that rule need not hold."""
        if element is None or scope(trait) == "JOB":
            if trait in self.names() and not broken:
                return self
            return first_of(lambda e=e: self.put(trait, e, broken) for e in self.elements(trait))
        return self if self.has(trait, element) else self.put(trait, element, broken)

    def put(self, trait, element, broken):
        job, recipe = Job(self.keys, self.traits), RECIPES[trait]
        job.traits |= {(trait, element), *((other, "") for other in recipe.implies.split())}
        for other in recipe.adds.split():
            job = job.plus(other, element or None, broken)
        job.set(recipe.keys, element, force=bool(broken))
        for rule in NEEDS.get(trait, ()):
            if rule is not broken and not any(job.has(other, element) for other in rule.objects):
                job = first_of(lambda o=o, j=job: j.plus(o, element or None, broken) for o in rule.objects)
        if not broken:
            job.check_exclusions()
        return job

    def has_together(self, a, b):
        """Whether one element, or the job itself, has both."""
        return any((b, element) in self.traits for trait, element in self.traits if trait == a)

    def options(self, command="export"):
        paths = [path for path in self.keys if path.startswith("--") and (path == "--until") == (command == "train")]
        return [word for path in paths for word in (path, self.keys[path]) if word]


def first_of(attempts):
    for attempt in attempts:
        try:
            return attempt()
        except Impossible:
            continue
    raise Impossible


NEEDS, EXCLUDED = {}, {}
for row in table.RULES:
    for name in row.subjects:
        if row.effect == "NEEDS":
            NEEDS.setdefault(name, []).append(row)
        if row.effect == "EXCLUDES":
            EXCLUDED.setdefault(name, []).extend(row.objects)


class Folder:
    """The files of a job, and the commands that are run on them."""

    def __init__(self, job):
        self.job, self.config, self.path = job, recipes.configuration(job.keys), pathlib.Path("job")
        shutil.rmtree(self.path, ignore_errors=True)
        self.path.mkdir()
        (self.path / "job.yaml").write_text(json.dumps(self.config))

    def run(self, *words):
        return subprocess.run([os.environ["MTPS"], *words], cwd=self.path, stdin=subprocess.DEVNULL, capture_output=True,
                              text=True, timeout=150, check=False)

    def must(self, *words):
        done = self.run(*words)
        if done.returncode:
            raise Broken(f"`mtps {' '.join(words)}` ends with {done.returncode}: {done.stderr[-400:]}")
        return done.stdout

    def train(self):
        recipes.write_data(self.path, self.config)
        if self.config.get("hot_start", {}).get("from"):
            earlier = copy.deepcopy(self.config)
            del earlier["hot_start"]
            earlier.pop("pretrain", None)
            (self.path / "earlier.yaml").write_text(json.dumps(earlier))
            self.must("train", "earlier.yaml", "--run-dir", "earlier")
        self.must("train", "job.yaml", "--run-dir", "run", *self.job.options("train"))


# ---- what the table refuses or ignores


def cases(rule):
    """Each job that breaks the rule, with the words that mtps must say."""
    def label(trait):
        return table.LABELS[trait].replace("`", "")

    lacks = rule.effect == "NEEDS"
    for subject, others in itertools.product(rule.subjects, [rule.objects] if lacks else [[o] for o in rule.objects]):
        job = Job().plus(subject, broken=rule)
        element = next(e for trait, e in job.traits if trait == subject)
        if lacks:
            for other in others:
                job.keys |= {path.replace("@", element): value for path, value in recipes.WITHOUT.get(other, {}).items()}
        else:
            job = job.plus(others[0], element or None, broken=rule)
            job.set(RECIPES[subject].keys, element, force=True)
        yield job, f"{label(subject)} {table.VERBS[rule.effect]} {' or '.join(map(label, others))}, because {rule.reason}"


def check_case(rule, job, words):
    folder = Folder(job)
    compares = "COMPARE" in job.names()
    if rule.stage == "COMPILING" or compares:
        recipes.write_data(folder.path, folder.config)
    refuses = rule.effect in ("EXCLUDES", "NEEDS")
    if rule.stage == "EXPORTING":
        folder.train()
        commands = [("export", "run", "-o", "models", *job.options())]
        if job.options() == ["--to", "onnx"] and words not in folder.must("config", "check", "job.yaml"):
            raise Broken("config check does not say that the model cannot go to ONNX")
    elif compares:
        commands = [("compare", "-c", "job.yaml", "--seeds", "2")]
    else:
        commands = [("train", "job.yaml", *job.options("train"))] if refuses else []
        if not job.options("train"):
            commands.append(("config", "check", "job.yaml"))
    for command in commands:
        done = folder.run(*command)
        may_follow = "only 'mtps train --follow' takes" in done.stderr
        is_right = done.returncode == (USAGE if refuses and not may_follow else 0) and words in done.stderr
        if not is_right or done.returncode and rule.hint not in done.stderr:
            raise Broken(f"`mtps {command[0]}` ends with {done.returncode}: {done.stderr[-400:]}")


def check_rules():
    page = pathlib.Path(os.environ["TOP"], "docs/reference/combinations.md").read_text()
    well = verdict(page == subprocess.check_output([sys.executable, table.__file__], text=True),
                   "docs/reference/combinations.md is what table.py prints")
    unused = table.LABELS.keys() - {trait for rule in table.RULES for trait in rule.subjects + rule.objects}
    well &= verdict(not unused, f"every trait has a rule {' '.join(unused)}")
    n = 0
    for rule in table.RULES:
        scopes = {scope(trait) for trait in rule.objects} - {"JOB"}
        if any(scopes - {scope(subject)} for subject in rule.subjects):
            well = verdict(False, f"the objects of {rule.subjects} belong to its element or to the job")
        for job, words in cases(rule):
            n += 1
            well &= holds(words, job, lambda r=rule, j=job, w=words: check_case(r, j, w))
    return verdict(well, f"{n} cases of {len(table.RULES)} rules get their messages")


# ---- what the table allows


def job_of(traits, start=None):
    job = start or Job()
    try:
        for trait in traits:
            job = job.plus(trait)
    except Impossible:
        return None
    return job


def pack(smallest, traits, dice):
    """Each job begins with a pair that no job has yet, and takes the traits that bring the most others."""
    lacking = {trait: set() for trait in traits}
    for a, b in smallest:
        lacking[a].add(b)
        lacking[b].add(a)
    while any(lacking.values()):
        rest = dice.sample(traits, len(traits))
        first = max(rest, key=lambda trait: len(lacking[trait]))
        job = smallest[frozenset((first, dice.choice(sorted(lacking[first]))))]
        while rest:
            names = job.names()
            best = max(rest, key=lambda trait, names=names: (len(lacking[trait] & names), len(lacking[trait])))
            rest.remove(best)
            job = job_of([best], job) or job
        for a, b in itertools.permutations(job.names(), 2):
            if b in lacking[a] and (job.has_together(a, b) or not smallest[frozenset((a, b))].has_together(a, b)):
                lacking[a].remove(b)
        yield job


def clicks(folder, *model):
    trust = ["-c", "job.yaml"] * ("STREAM" in folder.job.names())
    return [float(row["click"]) for row in csv.DictReader(io.StringIO(folder.must("predict", *model, "-i", "asked.txt", *trust)))]


def check_job(job):
    folder, names = Folder(job), job.names()
    recipes.write_data(folder.path, folder.config)
    has_onnx = json.loads(folder.must("config", "check", "job.yaml", "--json"))["onnx"]
    if has_onnx != (not names & {"TEXT_SCORE", "NAME_CLASH"}):
        raise Broken(f"config check says {has_onnx} of ONNX")
    folder.train()
    if "DELTA" in names:
        base = Job({path: value for path, value in job.keys.items() if path != "--delta-from"})
        folder.must("export", "run", "-o", "models", "--version", "1", *base.options())
    folder.must("export", "run", "-o", "models", "--version", "2", *job.options())
    if "ONNX" in names:
        return
    got, want = clicks(folder, "--bundle", "models"), clicks(folder, "--ckpt", "run")
    # The counters of a bundle with states go on from training.
    tolerance = 1 if "TIMED_COUNTER" in names else 0.01 if "ROUNDED_ROWS" in names else REORDERED
    if not want or not all(abs(x - y) <= tolerance for x, y in zip(got, want, strict=True)):
        raise Broken("the bundle does not give the checkpoint's scores")


def check_allowed(seed):
    traits = [trait for trait in RECIPES if trait not in recipes.NOT_TRAINED]
    every = list(itertools.combinations(traits, 2))
    pairs = {frozenset(pair): job for pair in every if (job := job_of(pair) or job_of(pair[::-1]))}
    jobs = list(pack(pairs, traits, random.Random(seed)))
    results = [holds(f"job {n} of seed {seed}", job, lambda job=job: check_job(job)) for n, job in enumerate(jobs)]
    # The others are refused, or are values of one key. Recipes that clash by mistake would add to them.
    return verdict(all(results) and len(pairs) > 0.95 * len(every),
                   f"{len(pairs)} of {len(every)} pairs are allowed, and work in {len(jobs)} jobs")


def holds(name, job, check):
    try:
        check()
    except Broken as fault:
        verdict(False, f"{name}: {fault}")
        print(f"      configuration: {json.dumps(recipes.configuration(job.keys))}\n      export: {' '.join(job.options())}")
        return False
    return True


if __name__ == "__main__":
    missing = table.LABELS.keys() - RECIPES.keys()
    if not verdict(not missing, f"every trait has a recipe in recipes.py {' '.join(missing)}"):
        sys.exit(1)
    results = [check_rules() if word == "rules" else all([check_allowed(seed) for seed in seed_range(word)])
               for word in sys.argv[1:]]
    sys.exit(not all(results))
