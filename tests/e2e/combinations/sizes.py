"""Takes jobs of large sizes (large_jobs.py) from training to serving. It is meant for a build with sanitizers. Without
them, a bad access shows only as a crash, or as results that differ between two layouts.

Each job must train the same bits on one thread and on many, and its bundle must give the run's scores. In the build of
the preset asan, set ASAN_OPTIONS=detect_leaks=0 and UBSAN_OPTIONS=halt_on_error=1."""

import csv
import http
import json
import math
import os
import sys
from unittest import mock

import large_jobs
import seeds
from routes import compare_metrics
from seeds import Broken
from served import ServerFailed, serving
from trial import MTPS, STOPPED, Trial, compare, sets

WITH_AMX = os.path.join(os.environ["BUILD"], "bin", "mtps_with_amx")
REORDERED = 1e-4  # the difference in a score whose thousands of terms are added in another order
ROUNDED = 0.2  # the same after rounding to 8 bits, which a norm may magnify
EXPORTS = [([], 0)] * 3 + [(["--project"], REORDERED)] * 2 + [(["--rows=f16"], ROUNDED), (["--rows=int8"], ROUNDED)]
# New memory is filled with NaN, so that reading it spoils the results. The other options save time.
SANITIZER = ":malloc_fill_byte=255:max_malloc_fill_size=1048576:malloc_context_size=0:quarantine_size_mb=4"


class LargeTrial(Trial):
    def __init__(self, job, folder):
        self.job, self.dice, self.config, self.folder = job, job.dice, job.config, folder
        self.log, self.asked, self.counters, self.states, self.trust = None, "asked.csv", [], [], []
        has_amx = job.is_bf16 and job.chance(0.6) and os.uname().machine == "x86_64"
        self.program = WITH_AMX if has_amx and "GLIBC_TUNABLES" not in os.environ else MTPS
        self.threads = f"--set=cluster.threads={job.sizes['threads']}"
        job.write(folder)
        self.write("job.yaml", self.config)
        self.write_asked_rows()

    def write_asked_rows(self):
        """The first rows are candidates for the user with the longest lists. The test rows follow."""
        with open(self.folder / "test.csv") as file:
            rows = list(csv.DictReader(file))
        only_items = self.job.kind in large_jobs.ONLY_RETRIEVAL
        self.user = {name: rows[0][name] for name in self.job.columns
                     if name != "item" and (name in ("user", "l0") or only_items or self.job.chance(0.5))}
        self.candidates = [{name: row[name] for name in self.job.columns if name not in self.user}
                           for row in rows[:max(2, 1200 // self.job.sizes["list"])]]
        with open(self.folder / self.asked, "w") as file:
            writer = csv.DictWriter(file, list(self.job.columns), extrasaction="ignore")
            writer.writeheader()
            writer.writerows([self.user | candidate for candidate in self.candidates] + rows)

    def mtps(self, *words, **how):
        self.messages = ""
        try:
            return super().mtps(*words, **how)
        except Broken as fault:
            raise Broken(f"{fault}\n{self.messages[-8000:]}") from None

    def check_training(self):
        """One thread gives the bits of many, which may resume the run, and may do so on three ranks."""
        self.train("whole", "--set=cluster.threads=1")
        if "skipped: a loss" in self.messages:
            raise Broken(f"the gradients are not finite: {self.messages}")
        if self.job.chance(0.3):
            self.train("run", "--until=1", "--set=cluster.threads=2", codes=(STOPPED,))
        ranks = 3 if self.job.chance(0.08) and "threads" not in self.job.large else 1
        self.train("run", self.threads, f"--set=cluster.server_threads={self.dice.choice([1, 2, 8])}", ranks=ranks)
        if self.digest("whole") != self.digest("run"):
            raise Broken("the model depends on the threads")

    def add_task(self):
        task = {"label": "added"}
        if self.job.kind in large_jobs.ONLY_RETRIEVAL:
            task["retrieve"] = {}
        elif self.job.kind != "two_tower":
            task |= self.job.some_of(0.3, own_dim=self.dice.choice([1, 17, 64]))
        self.train("hot", self.threads, *sets({"tasks.added": task, "hot_start": {"from": "run", "mode": "all"}}))
        return "hot"

    def check_bundle(self, run):
        """A bundle has the scores and the metrics of its run. Returns its scores."""
        form, tolerance = self.dice.choice(EXPORTS)
        parts = ["--with-joins"] * bool(self.job.vectors) + ["--with-counters"] * self.job.retrieves
        try:
            self.export("bundle", *parts, *form, run=run, may_refuse=form == ["--project"])
        except seeds.Refused:  # not every model has a layer to project into
            self.export("bundle", *parts, run=run)
            tolerance = 0
        scores, _ = self.predict("--bundle", "bundle")
        if not all(math.isfinite(float(score or "nan")) for row in scores for score in row.values()):
            raise Broken("a score is not finite")
        compare(f"the bundle {form}", scores, self.predict(run, self.threads)[0], tolerance)
        if tolerance == 0 and run == "run":
            compare_metrics(self, run, "bundle", "test.csv")
        return scores

    def check_server(self, scores):
        in_bf16 = self.job.is_bf16 and self.job.chance(0.6)
        request = {"user": self.user, "candidates": self.candidates, "by": next(iter(self.job.tasks))}
        want = [{name: row[name] for name in row if "|" not in name} for row in scores]  # only the tasks of a funnel
        with serving([f"m={self.folder}/bundle", "--threads=1", *["--precision=bf16"] * in_bf16]) as client:
            for cache in "an empty", "a warm":
                ranking = sorted(ask(client, "rank", request)["ranking"], key=lambda entry: entry["index"])
                compare(f":rank with {cache} cache", [entry["scores"] for entry in ranking],
                        want[:len(self.candidates)], ROUNDED if in_bf16 else REORDERED)
            if self.job.retrieves:
                row = self.user | self.candidates[0]
                context = {name: value for name, value in row.items() if name not in ("user", "item")}
                top_k = self.dice.choice([1, 20, 1000])
                ask(client, "recommend", {"user": row["user"], "context": context, "top_k": top_k})


def ask(client, verb, request):
    status, reply = client.ask(verb, request)
    if status != http.HTTPStatus.OK:
        raise Broken(f":{verb} replies {status}: {reply[:500]}")
    return json.loads(reply)


def check(seed, _config, folder):
    job, began = large_jobs.draw(seed), sum(os.times()[:4])
    t = LargeTrial(job, folder)
    variables = {"MTPS": t.program, "MTPS_PARAM_ZONES": "1", "ASAN_OPTIONS": os.getenv("ASAN_OPTIONS", "") + SANITIZER}
    if job.chance(0.4) and t.program == MTPS:
        variables["GLIBC_TUNABLES"] = "glibc.cpu.hwcaps=-AVX512F"
    with mock.patch.dict(os.environ, variables):
        t.check_training()
        scores = t.check_bundle(t.add_task() if job.chance(0.2) else "run")
        try:
            t.check_server(scores)
        except ServerFailed as fault:
            raise Broken(fault) from None
    traits = [job.kind, *(f"{name} {size}" for name, size in job.large.items()), *["AMX"] * (t.program == WITH_AMX)]
    traits += ["no AVX-512"] * ("-AVX512F" in (os.environ | variables).get("GLIBC_TUNABLES", ""))
    seeds.verdict(True, f"seed {seed}: {', '.join(traits)} ({sum(os.times()[:4]) - began:.1f} s of CPU time)")


if __name__ == "__main__":
    well, _ = seeds.run(seeds.parser().parse_args(), "sizes", check, True, lambda seed: large_jobs.draw(seed).config)
    sys.exit(not well)
