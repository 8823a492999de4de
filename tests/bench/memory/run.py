#!/usr/bin/env python3
"""Compares the memory that mtps plans for a job with the peak of the job's fullest host.

The peak counts anonymous and shared pages, without those of files. It is sampled every 10 ms. A layout that
`mtps plan` has no option for is planned by `train --dry-run`. All ranks run on this machine, under Open MPI.
The exit code is 1 if a job exceeds its planned limit, or if its plan is far off.
"""

from __future__ import annotations

import argparse
import json
import os
import re
import shutil
import subprocess
import sys
import time
from collections import Counter
from dataclasses import replace
from pathlib import Path
from typing import Any

from jobs import CONFIG, JOBS, Job

MIB = 1 << 20
LEAST_RATIO, MOST_RATIO = 0.6, 1.15
MPIRUN = "--allow-run-as-root --oversubscribe --bind-to none --mca pml ob1 --mca btl self,tcp"
LOOPBACK = "--mca btl_tcp_if_include lo --mca oob_tcp_if_include lo"
# Notes a rank's host and process. Its arguments are the ranks on each host, and the command.
START_RANK = 'export BENCH_HOST=host$((${OMPI_COMM_WORLD_RANK:-0} / $0)); echo $BENCH_HOST $$ >>ranks; exec "$@"'


def used_bytes(pid: str) -> int:
    """Each shared page belongs to two ranks."""
    try:
        kib = dict(re.findall(r"Rss(\w+):\s+(\d+)", Path(f"/proc/{pid}/status").read_text()))
    except OSError:
        return 0
    return 1024 * int(kib.get("Anon", 0)) + 512 * int(kib.get("Shmem", 0))


class Benchmark:
    def __init__(self, program: Path, folder: Path) -> None:
        self.program, self.folder = str(program.resolve()), folder.resolve()
        self.library = str(self.folder / "host_name.so")
        self.folder.mkdir(parents=True, exist_ok=True)
        subprocess.run(["cc", "-shared", "-fPIC", "-o", self.library, Path(__file__).with_name("host_name.c"), "-ldl"], check=True)

    def folder_of(self, name: str) -> Path:
        return self.folder / re.sub(r"\W+", "-", name)

    def configure(self, job: Job) -> None:
        keys = {
            "data.train": job.log.write(self.folder),
            "data.eval": replace(job.log, rows=job.test_rows, day=2).write(self.folder),
            "data.cache": "cache",
            **job.keys,
        }
        if job.threads:
            keys.update({"cluster.threads": job.threads, "cluster.server_threads": job.threads})
        if job.starts_from:
            keys["hot_start.from"] = str(self.folder_of(job.starts_from) / "run")
        config = json.loads(json.dumps({**CONFIG, "run_dir": "run"}))
        for key, value in keys.items():
            *parents, name = key.split(".")
            section = config
            for parent in parents:
                section = section.setdefault(parent, {})
            section[name] = value
        Path("job.yaml").write_text(json.dumps({key: value for key, value in config.items() if value is not None}))

    def training(self, job: Job) -> list[str]:
        ranks = job.hosts * job.ranks
        launch = ["mpirun", *MPIRUN.split(), *LOOPBACK.split(), "-n", str(ranks)] if ranks > 1 else []
        rank = ["sh", "-c", START_RANK, str(job.ranks), "env", f"LD_PRELOAD={self.library}"]
        return [*launch, *rank, self.program, "train", "job.yaml"]

    def plan(self, job: Job) -> Any:
        command = [self.program, "plan", "job.yaml", f"--hosts={job.hosts}", f"--cores={job.threads}"]
        if job.ranks != min(job.hosts, 2):
            command = [*self.training(job), "--dry-run"]
        shutil.rmtree("cache", ignore_errors=True)
        with Path("plan.log").open("w") as log:
            return json.loads(subprocess.check_output([*command, "--json"], stderr=log))["peak_memory"]

    def measure(self, job: Job) -> int:
        for name in ("cache", "run"):
            shutil.rmtree(name, ignore_errors=True)
        if job.resumes:
            shutil.copytree(self.folder_of(job.resumes) / "run", "run")
        Path("ranks").write_text("")
        peak = 0
        with Path("train.log").open("w") as log, subprocess.Popen(self.training(job), stdout=log, stderr=log) as process:
            while process.poll() is None:
                hosts: Counter[str] = Counter()
                for host, pid in re.findall(r"(\w+) (\d+)\n", Path("ranks").read_text()):
                    hosts[host] += used_bytes(pid)
                peak = max([peak, *hosts.values()])
                time.sleep(0.01)
        if process.returncode:
            sys.exit(f"{job.name} has failed; see {Path('train.log').resolve()}")
        return peak

    def compare(self, job: Job, keeps_peak: bool) -> bool:
        self.folder_of(job.name).mkdir(exist_ok=True)
        os.chdir(self.folder_of(job.name))
        self.configure(job)
        plan, stored = self.plan(job), Path("peak")
        if not (keeps_peak and stored.exists()):
            stored.write_text(str(self.measure(job)))
        peak = int(stored.read_text())
        ratio = peak / plan["host"]
        is_good = LEAST_RATIO <= ratio <= MOST_RATIO and peak < plan["limit"]
        cells = [job.name, round(plan["host"] / MIB), round(peak / MIB), f"{ratio:.2f}", plan["limit"] // MIB]
        print("|", " | ".join(map(str, cells)), "|" if is_good else "| WRONG", flush=True)
        return bool(is_good)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("program", type=Path)
    parser.add_argument("folder", type=Path, help="for the logs, the runs and their peaks")
    parser.add_argument("--only", default="", metavar="REGEX", help="the jobs to run; a resume or a hot start needs its earlier job")
    parser.add_argument("--keep-peaks", action="store_true", help="plan again, but train only the jobs that the folder lacks")
    args = parser.parse_args()
    benchmark = Benchmark(args.program, args.folder)
    print("| job | planned, MiB | measured, MiB | ratio | planned limit, MiB |\n| --- | --- | --- | --- | --- |")
    results = [benchmark.compare(job, args.keep_peaks) for job in JOBS if re.search(args.only, job.name)]
    return 0 if results and all(results) else 1


if __name__ == "__main__":
    sys.exit(main())
