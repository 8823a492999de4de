#!/usr/bin/env python3
"""Times the training of large networks (networks.py) on one core, against PyTorch and JAX.

Separate runs on a shared machine vary by a third. So all programs run at once, and take steps in turn while
the others are stopped. A step's cost is its processor time, and each ratio is taken within a round.
With --precision bf16, mtps and PyTorch (by autocast) multiply in bf16, and the peer f32 is mtps without it.
Run it with a Python that has the packages of requirements.txt.
"""

import argparse
import json
import os
import signal
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Generator
from contextlib import ExitStack, closing
from functools import partial
from pathlib import Path
from statistics import mean, median, quantiles
from typing import NamedTuple

from networks import BATCH, MOST_IDS, NETWORKS, TASKS
from workloads import write_generated

HERE = Path(__file__).resolve().parent
TOP = HERE.parents[2]
BUILD = TOP / "build"
PEERS = {"PyTorch": "torch_step.py", "JAX": "jax_step.py"}
DEFAULT_PEERS = {"f32": ["PyTorch", "JAX"], "bf16": ["PyTorch", "f32"]}  # by precision
WORKLOADS = ["wide", "wide-avx2", "cross", "cross-avx2", "large", "dlrm", "pairs"]
ONLY_AVX2 = {
    "GLIBC_TUNABLES": "glibc.cpu.hwcaps=-AVX512F",
    "ATEN_CPU_CAPABILITY": "avx2",
    "MKL_ENABLE_INSTRUCTIONS": "AVX2",
    "ONEDNN_MAX_CPU_ISA": "AVX2",
}
STEPS = "worker-0.jsonl"  # the file in which MTPS_PROFILE puts a line for each step
WARM_UP_ROUNDS, TURN_SECONDS, POLL_SECONDS = 3, 0.1, 0.005
IDS_A_FEATURE = 2000  # so few that mtps soon has all embedding rows, as the peers do from the start
Step = dict[str, float]  # the seconds of each phase
Command = Callable[[Path], list[str | Path]]  # a program's words, given a folder for its files


class Program(NamedTuple):
    name: str  # a peer, or the path of an mtps
    precision: str


def command(program: Program, workload: str, data: Path, folder: Path) -> list[str | Path]:
    network = workload.removesuffix("-avx2")
    if program.name == "peak":
        flags = ["-O3", "-ffp-contract=fast", "-march=native" if network == workload else "-march=haswell"]
        subprocess.run(["cc", *flags, "-I", TOP, HERE / "peak.c", "-o", folder / "peak"], check=True)
        return [folder / "peak", str(NETWORKS[network].multiply_adds), folder / STEPS]
    if program.name in PEERS:
        precision = ["--precision", program.precision] * (program.name == "PyTorch")
        return [sys.executable, HERE / PEERS[program.name], data, network, *precision, "--log-steps", folder / STEPS]
    settings = {
        "version": 1,
        "include": str(data / "networks.yaml"),
        "data": {"cache": str(data / "cache")},
        "train": {"batch_size": BATCH, "epochs": 1000, "precision": program.precision},
        "cluster": {"threads": 1},
    }
    (folder / "job.yaml").write_text(json.dumps(settings | NETWORKS[network].settings()))
    return [Path(program.name).resolve(), "train", "-q", folder / "job.yaml", "--run-dir", folder / "run"]


def parse_step(line: str) -> Step:
    step = json.loads(line)
    return {phase["name"]: phase["total_us"] / 1e6 for phase in step["phases"]} | {"serial": step["serial_us"] / 1e6}


def turns(words_for: Command, workload: str, data: Path) -> Generator[Step, None, None]:
    """Lets a program take at least one more step, stops it, and yields the mean of those steps."""
    with tempfile.TemporaryDirectory() as folder, tempfile.TemporaryFile("w+") as messages:
        log, seen = Path(folder, STEPS), 0
        variables = os.environ | {"MTPS_PROFILE": folder} | (ONLY_AVX2 if workload.endswith("-avx2") else {})
        words = words_for(Path(folder))
        process = subprocess.Popen(words, cwd=data, env=variables, stdout=messages, stderr=messages)
        try:
            while True:
                process.send_signal(signal.SIGCONT)
                time.sleep(TURN_SECONDS)
                while not log.exists() or not (lines := log.read_text().split("\n")[seen:-1]):
                    if process.poll() is not None:
                        messages.seek(0)
                        sys.exit(f"error: {words[0]} ended with code {process.returncode}:\n{messages.read()}")
                    time.sleep(POLL_SECONDS)
                process.send_signal(signal.SIGSTOP)
                seen += len(lines)
                steps = [parse_step(line) for line in lines]
                yield {phase: mean(step.get(phase, 0) for step in steps) for phase in steps[-1]}
        finally:
            process.kill()
            process.wait()


def measure(commands: list[Command], workload: str, data: Path, rounds: int) -> list[list[Step]]:
    """Returns each program's step in each round."""
    with ExitStack() as stack:
        running = [stack.enter_context(closing(turns(words_for, workload, data))) for words_for in commands]
        taken = [[next(program) for program in running] for _ in range(WARM_UP_ROUNDS + rounds)]
    return [list(steps) for steps in zip(*taken[WARM_UP_ROUNDS:], strict=True)]


def speedup(own: list[Step], other: list[Step]) -> str:
    ratios = [sum(b.values()) / sum(a.values()) for a, b in zip(own, other, strict=True)]
    low, middle, high = quantiles(ratios, method="inclusive")
    return f"{middle:.2f} ({low:.2f} to {high:.2f})"


def profile(steps: list[Step]) -> str:
    return ", ".join(f"{phase} {1e3 * median(step.get(phase, 0) for step in steps):.1f}" for phase in steps[-1])


def processor() -> str:
    """Returns the processor's name, with those of its instruction sets that decide the speed of products."""
    lines = (line.partition(":") for line in Path("/proc/cpuinfo").read_text().splitlines())
    facts = {name.strip(): value.strip() for name, _, value in lines}
    sets = [name for name in ("avx2", "avx512f", "avx512_bf16", "amx_bf16") if name in facts.get("flags", "").split()]
    return ", ".join([facts.get("model name", os.uname().machine), *sets])


def main() -> None:
    known = [name + suffix for name in NETWORKS for suffix in ("", "-avx2")]
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--mtps", default=os.getenv("MTPS", str(BUILD / "release/bin/mtps")))
    parser.add_argument("--precision", choices=list(DEFAULT_PEERS), default="f32")
    parser.add_argument("--peers", nargs="*", help="PyTorch, JAX, peak (peak.c, in f32), f32, or the path of another mtps")
    parser.add_argument("--workloads", nargs="+", choices=known, default=WORKLOADS)
    parser.add_argument("--rounds", type=int, default=15)
    parser.add_argument("--dir", type=Path, default=BUILD / "peers", help="keeps the rows for later runs")
    args = parser.parse_args()
    if args.rounds <= 1:
        parser.error("--rounds must be at least 2")
    if args.peers is None:
        args.peers = DEFAULT_PEERS[args.precision]
    if "JAX" in args.peers and args.precision != "f32":
        parser.error("JAX is timed only in f32; leave it out of --peers")
    data = args.dir.resolve()
    if not (data / "networks.npz").exists():
        data.mkdir(parents=True, exist_ok=True)
        write_generated(data, "networks", MOST_IDS, TASKS, 0, "", IDS_A_FEATURE)
    os.sched_setaffinity(0, {max(os.sched_getaffinity(0))})
    print(f"medians and quartiles of {args.rounds} rounds in {args.precision}, on {processor()}")
    print("| workload", "mtps, samples/s", *(f"times as fast as {peer}" for peer in args.peers), "phases, ms |", sep=" | ")
    for workload in args.workloads:
        # XLA's matrix products use AVX-512 in spite of --xla_cpu_max_isa.
        peers = [peer for peer in args.peers if peer != "JAX" or not workload.endswith("-avx2")]
        programs = [Program(args.mtps, "f32") if name == "f32" else Program(name, args.precision) for name in [args.mtps, *peers]]
        own, *others = measure([partial(command, program, workload, data) for program in programs], workload, data, args.rounds)
        ratios = {peer: speedup(own, other) for peer, other in zip(peers, others, strict=True)}
        rate = round(BATCH / median(sum(step.values()) for step in own))
        print(f"| {workload}", rate, *(ratios.get(peer, "") for peer in args.peers), f"{profile(own)} |", sep=" | ", flush=True)


if __name__ == "__main__":
    main()
