"""Times `mtps train` on prepared rows beside tests/bench/peers/gpu_step.py. Each timing runs alone."""

import contextlib
import functools
import itertools
import json
import os
import select
import shutil
import subprocess
import sys
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import IO, Any

import workloads
from runs import CPU, Config, Failure, Program, Run, Skip, Tally, expect

TOP = Path(__file__).resolve().parents[2]
PEERS = TOP / "tests/bench/peers"
WORKS, BATCHES, PRECISIONS, SYSTEMS = ("criteo", "w2", "deep"), (1024, 8192), ("f32", "bf16"), ("graph", "xla", "eager")
TIMED_ROWS = {1024: 8_000_000, 8192: 20_000_000}  # by batch
RANKS_ROWS = 500_000
OWN_S = 100  # the peers may not use the last seconds, in which mtps is timed

Rates = dict[tuple[str, int, str, str], float]  # rows a second by work, batch, precision and system


def measure(tally: Tally, name: str, function: Callable[[], str]) -> None:
    """A measurement that goes wrong counts as skipped."""
    try:
        tally.note("ok", name, function())
    except (Failure, Skip, OSError, subprocess.SubprocessError) as why:
        tally.skip(name, str(why))


class Peers(contextlib.ExitStack):
    """The processes of the peers, which compile in the background until they are timed."""

    def __init__(self, works: list[str], folder: Path, tally: Tally) -> None:
        super().__init__()
        self.folder, self.tally = folder / "peers", tally
        self.folder.mkdir()
        self.processes = {key: self.start(*key) for key in itertools.product(works, BATCHES, SYSTEMS)}

    def log(self, *key: object) -> Path:
        return self.folder / f"{'-'.join(map(str, key))}.log"

    def start(self, work: str, batch: int, system: str) -> subprocess.Popen[bytes]:
        one_thread = dict.fromkeys(("OMP_NUM_THREADS", "OPENBLAS_NUM_THREADS", "TORCHINDUCTOR_COMPILE_THREADS"), "1")
        command = ["nice", sys.executable, "-B", str(PEERS / "gpu_step.py"), work, str(batch), system]
        with self.log(work, batch, system).open("w") as log:
            pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "stderr": log}
            process = self.enter_context(subprocess.Popen(command, bufsize=0, env=os.environ | one_thread, **pipes))
        self.callback(process.kill)
        return process

    def answer(self, key: tuple[str, int, str], start: bytes, deadline: float) -> bytes:
        """Returns a peer's next line with this start. If there is none in time, the peer is ended and named."""
        process = self.processes[key]
        while is_in_time := select.select([process.stdout], [], [], max(deadline - time.monotonic(), 0))[0]:
            if not (line := process.stdout.readline()):
                break
            if line.startswith(start):
                return line
        process.kill()
        last_lines = self.log(*key).read_text().strip().splitlines()[-2:]
        self.tally.skip(" ".join(map(str, key)), "\n".join(last_lines)[-400:] if is_in_time else "the time is up")
        return b""

    def rates(self, deadline: float) -> Rates:
        """Waits until all have compiled, times one after the other, and ends them."""
        rates = {}
        for key in [key for key in self.processes if self.answer(key, b"ready", deadline - 2 * len(self.processes))]:
            work, batch, system = key
            self.processes[key].stdin.write(b"\n")
            for precision, rate in json.loads(self.answer(key, b"{", deadline) or "{}").items():
                rates[work, batch, precision, system] = rate
            self.processes[key].kill()
            self.processes[key].wait()
        self.close()
        return rates


def write_work(folder: Path, work: str) -> Config:
    """Writes the rows of a work, and returns its configuration."""
    if work == "criteo":
        subprocess.run([sys.executable, "-B", PEERS / "click_log.py", folder], check=True)
        return {"version": 1, "include": "dnn.yaml"}
    if work == "deep":
        workloads.write_generated(folder, "deep", 17, 2, 0, workloads.DEEP)
        return {"version": 1, "include": "deep.yaml"}
    data = {"dir": str(workloads.KUAIRAND)}
    return {"include": str(TOP / "configs/kuairand-w2.yaml"), "vars": data, "data": {"eval": None}}


class Timings:
    """The runs of mtps. They share a folder, and so a cache of prepared rows."""

    def __init__(self, program: Program, folder: Path) -> None:
        self.program, self.folder = program, folder
        self.configs: dict[str, Config] = {}
        self.rates: Rates = {}

    def config(self, work: str, rows: int, batch: int = 1024, precision: str = "f32", **more: Any) -> Config:
        train = {"batch_size": batch, "precision": precision, "epochs": 1000, "max_steps": rows // batch}
        return self.configs[work] | {"train": train, "log": {"every": "5 s"}} | more

    def fresh(self, name: str) -> Path:
        shutil.rmtree(self.folder / name, ignore_errors=True)
        return self.folder / name

    def prepare(self, work: str) -> str:
        self.configs[work] = write_work(self.folder, work)
        run = self.program.train(self.folder / f"prepare_{work}", self.config(work, 1024), CPU)
        return f"{run.result['data']['training']['rows_kept']:,} rows are prepared"

    def rate(self, config: Config, *words: str) -> tuple[float, str]:
        """Returns the rows a second, and a text with the shares of the step's stages."""
        result = self.program.train(self.fresh("timed"), config, *words).result
        stages = ", ".join(f"{stage} {seconds:.2f}" for stage, seconds in result["times"].items())
        return result["samples_per_s"], f"{result['samples_per_s']:,.0f} rows/s; seconds: {stages}"

    def steps(self, work: str, batch: int, precision: str) -> str:
        rate, text = self.rate(self.config(work, TIMED_ROWS[batch], batch, precision))
        self.rates[work, batch, precision, "mtps"] = rate
        return text

    def ranks(self, work: str) -> str:
        if not self.program.has_mpirun():
            raise Skip("there is no mpirun")
        config, layout = self.config(work, RANKS_ROWS), ("--workers=2", "--servers=1")
        card, cpu = self.rate(config, *layout)[0], self.rate(config, *layout, CPU)[0]
        return f"2 workers and a server train {card:,.0f} rows/s, {card / cpu:.2f} times those without a card (goal: 1)"

    def seconds_to_step(self, work: str, *words: str) -> float:
        run, began = Run(self.fresh("started")), time.monotonic()
        with self.program.training(run, self.config(work, 2048, log={"every": "1 steps"}), *words) as process:
            self.program.wait_for_progress(run, process)
            seconds = time.monotonic() - began
            self.program.wait(run, process)
        return seconds

    def start(self, work: str) -> str:
        card, cpu = self.seconds_to_step(work), self.seconds_to_step(work, CPU)
        return f"the first step ends after {card:.2f} s, {card - cpu:.2f} s later than on the CPU (goal: 2)"

    def memory(self, work: str) -> str:
        query = ["nvidia-smi", "--query-gpu=index,memory.used", "--format=csv,noheader,nounits", "--loop-ms=20"]
        with subprocess.Popen(query, stdout=subprocess.PIPE, text=True) as watcher:
            try:
                first = watcher.stdout.readline()
                run = self.program.train(self.fresh("watched"), self.config(work, 2_000_000, 8192))
            finally:
                watcher.terminate()
            used = peak_bytes(first, watcher.stdout)
        tables = json.loads((run.checkpoints[-1] / "MANIFEST.json").read_text())["tables"]
        held = sum(4 * t["rows"] * (t["dim"] + sum(slot["width"] for slot in t["slots"])) for t in tables)
        return f"{used / 1e9:.2f} GB for {held / 1e9:.2f} GB of tables and slots (goal: {1.5 * held / 1e9 + 2:.2f})"


def peak_bytes(first: str, rest: IO[str]) -> int:
    """Returns the largest rise of any card's memory, from lines of nvidia-smi with a card's number and its MiB."""
    samples: dict[str, list[int]] = {}
    for card, _, used in (line.strip().partition(", ") for line in (first, *rest) if line.endswith("\n")):
        if used.isdigit():
            samples.setdefault(card, []).append(int(used))
    expect(samples, "nvidia-smi reports no memory")
    return max(max(used) - used[0] for used in samples.values()) << 20


def print_table(rates: Rates) -> None:
    def cell(above: float, below: float = 1e6) -> str:
        return f"{above / below:9.2f}" if above and below else f"{'-':>9}"

    print("\nMillion rows a second, and mtps over the faster of graph and xla (goal: 2) and over eager (goal: 10)")
    print(f"{'':19}" + "".join(f"{title:>9}" for title in ("mtps", *SYSTEMS, "/faster", "/eager")))
    for row in itertools.product(WORKS, BATCHES, PRECISIONS):
        own, graph, xla, eager = each = [rates.get((*row, system), 0) for system in ("mtps", *SYSTEMS)]
        if any(each):
            cells = [*map(cell, each), cell(own, max(graph, xla)), cell(own, eager)]
            print("{:8}{:5} {:5}".format(*row) + "".join(cells))


def run(program: Program, folder: Path, works: list[str], peers: Peers, tally: Tally) -> None:
    folder.mkdir()
    timings = Timings(program, folder)
    with ThreadPoolExecutor() as pool:
        list(pool.map(lambda work: measure(tally, work, functools.partial(timings.prepare, work)), works))
    rates = peers.rates(program.deadline - (OWN_S if works else 0))
    if rates:
        tally.note("ok", "peers", f"{len(rates)} settings are timed")
    works = [work for work in works if work in timings.configs]
    for row in itertools.product(works, BATCHES, PRECISIONS):
        measure(tally, " ".join(map(str, row)), functools.partial(timings.steps, *row))
    for work, function in itertools.product(works[:1], (timings.start, timings.memory, timings.ranks)):
        measure(tally, f"{work} {function.__name__}", functools.partial(function, work))
    print_table(rates | timings.rates)
