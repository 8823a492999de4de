"""The workloads whose instructions are counted, and their data.

Valgrind emulates each lane of a fused multiply-add in software, so batches are smaller than in real jobs. Every
workload computes on one thread, because a thread that waits at a barrier spins.
"""

import random
import subprocess
import time
from collections import Counter
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import callgrind

TOP = Path(__file__).resolve().parents[3]
ONE_THREAD = ["--set=cluster.threads=1", "--set=cluster.server_threads=1"]
# The code that packs and unpacks messages. That of the transport polls, so its count depends on timing.
PACKING = r"common/net/(?!transport|wake|progress|mpi)|bfloat16|ps/join|ps/rank/(?!run)|worker/client/client\.c"
FILES, FILE_ROWS, N_COUNTS, N_IDS = 4, 4096, 13, 26
COLUMNS = ["click", *(f"I{j + 1}" for j in range(N_COUNTS)), *(f"C{j + 1}" for j in range(N_IDS))]
CLICK_CONFIG = f"""version: 2
name: click
data: {{format: tsv, header: false, columns: [{", ".join(COLUMNS)}], train: {{files: [../log]}}}}
features: [{{names: [C1..26]}}, {{names: [I1..13], kind: dense, transform: [log1p]}}]
tables: {{default: {{dim: 16, optimizer: {{adagrad: {{lr: 0.05, initial_accumulator: 1e-6}}}}}}}}
tasks: {{click: {{label: click}}}}
model: {{type: lr}}
train: {{batch_size: 1024, epochs: 1}}
"""
CLICK = ["train", "-q", "-c", "../click.yaml", "--run-dir", "run", *ONE_THREAD]
KUAIRAND = ["train", "-q", "-c", "../kuairand.yaml", "--run-dir", "run", "--set=vars.dir=../kuairand", *ONE_THREAD]
KUAIRAND += ["--set=vars.last=20220425", "--set=data.eval=null", "--set=data.cache=../cache"]


def click_row(rng: random.Random) -> str:
    """A row like those of peers/click_log.py. Only random() is promised to stay the same in every Python."""
    counts = ["" if rng.random() < 0.2 else str(int(1 / (1.001 - rng.random()))) for _ in range(N_COUNTS)]
    ranks = [int((10 ** (1 + j % 6)) ** rng.random()) for j in range(N_IDS)]
    ids = [f"{(rank * N_IDS + j) * 0x9E3779B1 % 2**32:08x}" for j, rank in enumerate(ranks)]
    return "\t".join([str(int(rng.random() < 0.1 + 0.3 * (ranks[0] % 2))), *counts, *ids]) + "\n"


def write_data(folder: Path) -> None:
    rng = random.Random(1)
    (folder / "log").mkdir()
    for number in range(FILES):
        (folder / "log" / f"part-{number}.tsv").write_text("".join(click_row(rng) for _ in range(FILE_ROWS)))
    (folder / "click.yaml").write_text(CLICK_CONFIG)
    (folder / "kuairand.yaml").symlink_to(TOP / "configs/kuairand-w2.yaml")
    (folder / "kuairand").symlink_to(TOP / "datasets/kuairand-pure")


@dataclass
class Bench:
    """Runs the commands of one workload in a folder of its own, beside the data."""

    programs: Path
    folder: Path
    environment: dict[str, str]

    @property
    def mtps(self) -> Path:
        return self.programs / "mtps"

    def run(self, *command: str | Path) -> str:
        return subprocess.run(command, check=True, **self.how_to_start()).stdout

    def how_to_start(self) -> dict[str, Any]:
        streams = {"stdin": subprocess.DEVNULL, "stdout": subprocess.PIPE, "stderr": subprocess.PIPE}
        return {"cwd": self.folder, "env": self.environment, "text": True, **streams}

    def count(self, *arguments: str) -> Counter[str]:
        """Counts a whole command of mtps, on all its threads."""
        self.run(*callgrind.command(), self.mtps, *arguments)
        return callgrind.functions(self.folder / "profile", self.mtps)

    def count_step(self, *arguments: str) -> Counter[str]:
        """Counts the first step of a training, and ends the job there, since the rest would take much longer."""
        self.run(self.mtps, *arguments, "--run-dir", "prepared")  # fills the cache at full speed
        command = [*callgrind.command(calls_of="trainer_step"), str(self.mtps), *arguments]
        profile = self.folder / "profile.1"
        with subprocess.Popen(command, **self.how_to_start()) as job:
            while job.poll() is None and not callgrind.is_complete(profile):
                time.sleep(0.1)
            job.kill()
            if not callgrind.is_complete(profile):
                raise subprocess.CalledProcessError(job.wait(), command, stderr=job.communicate()[1])
        return callgrind.functions(profile, self.mtps)


Counts = dict[str, Counter[str]]  # for each row of the table, the instructions of its functions


def kuairand_step(bench: Bench) -> Counts:
    return {"kuairand_step": bench.count_step(*KUAIRAND, "--set=train.batch_size=256", "--set=train.max_steps=2")}


def network(layers: str, batch: int) -> list[str]:
    model = f"--set=model={{type: dnn, bottom: {{layers: {layers}}}, towers: {{layers: []}}}}"
    return [*CLICK, model, "--set=data.train.files=[../log/part-0.tsv]", f"--set=train.batch_size={batch}"]


def click_step(bench: Bench) -> Counts:
    return {"click_step": bench.count_step(*network("[400, 400, 400]", 64), "--set=train.max_steps=2")}


def one_pass(bench: Bench) -> Counts:
    return {"one_pass": bench.count(*CLICK, "--set=data.one_pass=true")}


def follow(bench: Bench) -> Counts:
    keys = ["--set=follow.complete=rename", "--set=follow.stop_when_idle=0s"]
    return {"follow": bench.count(*CLICK, "--follow", "--publish", "versions", *keys)}


def messages(bench: Bench) -> Counts:
    """A worker and a server exchange 8 steps, with the settings that are advised for several hosts."""
    keys = ["--set=cluster.wire=bf16", "--set=train.staleness=1", "--set=train.max_steps=8"]
    valgrind = callgrind.command("profile.%p")
    bench.run(bench.mtps, "launch", "--local", "2", *valgrind, bench.mtps, *network("[32]", 32), *keys)
    ranks = [callgrind.functions(profile, bench.mtps, PACKING) for profile in bench.folder.glob("profile.*")]
    return {"messages": sum(ranks, Counter())}


def rank(bench: Bench) -> Counts:
    program = bench.programs / "bench_rank_twice"
    bench.run(bench.mtps, *KUAIRAND, "--set=train.max_steps=8")
    bench.run(bench.mtps, "export", "--ckpt", "run", "-o", "bundle", "--with-joins")
    bench.run(*callgrind.command(calls_of="mtps_rank"), program, "bundle")
    empty, warm = (callgrind.functions(bench.folder / f"profile.{call}", program) for call in (1, 2))
    return {"rank_empty": empty, "rank_warm": warm}


def predict(bench: Bench) -> Counts:
    bench.run(bench.mtps, *CLICK)
    return {"predict": bench.count("predict", "run", "../log", "-o", "scores.csv", "--set=data.cache=new", *ONE_THREAD)}


WORKLOADS: dict[str, Callable[[Bench], Counts]] = {
    workload.__name__: workload for workload in (kuairand_step, click_step, one_pass, follow, messages, rank, predict)
}
