"""The checks of training on a card: one for each case of cases.py, and some of stops and faults."""

import functools
import math
import re
import signal
from dataclasses import dataclass
from pathlib import Path

import agreement
from cases import BASE, CASES, ROWS, Case, write_rows
from runs import CPU, STOPPED, Config, Program, Run, Skip, Tally, expect, merged

# The largest difference of an array from the CPU's, as a share of what it has learnt (agreement.py).
TOLERANCE = {"f32": 0.1, "bf16": 0.3}
LOSS_TOLERANCE = 0.01
ON_HOST = {"tables.default.evict.max_rows": 10**8}  # a limit keeps the tables on the host, even if it is never reached
RANKS = ("--workers=2", "--servers=1")
DIVERGED, FULL, FAILED = 70, 71, 74


@dataclass(frozen=True)
class Trial:
    """The runs of one check, which share a folder."""

    program: Program
    folder: Path

    def train(self, name: str, config: Config, *words: str, code: int = 0, **variables: str) -> Run:
        return self.program.train(self.folder / name, config, *words, code=code, **variables)

    def reference(self, config: Config) -> Run:
        """Trains on the CPU, and keeps the checkpoint of the first step too."""
        self.train("cpu", config, CPU, "--until=1", code=STOPPED)
        return self.train("cpu", config, CPU)

    def expect_close(self, run: Run, cpu: Run, config: Config) -> str:
        error, name = agreement.largest_error(run.checkpoints[-1], cpu.checkpoints[-1], cpu.checkpoints[0])
        limit = TOLERANCE[config["train"].get("precision", "f32")]
        expect(error <= limit, f"{run.folder.name}: {name} differs from the CPU's by {error:.3g}, above {limit}")
        for key in ("step", "updates", "skipped", "rows"):
            got, want = run.progress[-1][key], cpu.progress[-1][key]
            expect(got == want, f"{run.folder.name}: '{key}' is {got}, and {want} on the CPU")
        return f"within {error:.1e} of the CPU ({name})"

    def expect_equal(self, run: Run, first: Run) -> None:
        digests = {self.program.output("ckpt", "digest", each.folder).split()[0] for each in (run, first)}
        if len(digests) > 1:
            details = agreement.unequal(run.checkpoints[-1], first.checkpoints[-1])
            expect(False, f"{run.folder.name} has other bits than {first.folder.name}; {details}")

    def need_emulator(self) -> None:
        if not self.program.emulator:
            raise Skip("only the emulated card can be made to do this")


def expect_same_losses(run: Run, cpu: Run) -> None:
    """Compares the mean losses of each progress record that both runs have."""
    wanted = {record["step"]: record["loss"] for record in cpu.progress}
    for record in run.progress:
        for task, want in wanted[record["step"]].items():
            got = record["loss"][task]
            is_close = got == want or (got and want and math.isclose(got, want, rel_tol=LOSS_TOLERANCE))
            expect(is_close, f"the loss of {task} at step {record['step']} is {got}, and {want} on the CPU")


def check_case(t: Trial, case: Case, has_mpirun: bool) -> str:
    if case.is_large and t.program.emulator:
        raise Skip("it is too large for the emulated card")
    config = merged(case.config, {"log.every": "1 steps"})
    source = t.train("source", BASE, CPU) if "hot_start" in config else None
    cpu, card = t.reference(config), t.train("card", config)
    closeness = t.expect_close(card, cpu, config)
    expect_same_losses(card, cpu)
    if source:
        agreement.expect_frozen(case.frozen, card.checkpoints[-1], source.checkpoints[-1])
    # A progress line makes the host wait for the card, so the other runs have none before their last step.
    config = merged(config, {"log.every": "1000 steps"})
    t.expect_equal(t.train("again", config), card)
    stopped = t.train("resumed", config, "--until=4", code=STOPPED)
    stopped.expect(stopped.checkpoints[-1].name.endswith("0004"), "it has not stopped at step 4")
    t.expect_equal(t.train("resumed", config), card)
    if has_mpirun and config["train"]["lanes"] > 1:
        t.expect_equal(t.train("ranks", config, *RANKS), card)
        return f"{closeness}; equal bits again, resumed and on ranks"
    t.expect_equal(t.train("host", merged(config, ON_HOST)), card)
    return f"{closeness}; equal bits again, resumed and with tables on the host"


def check_moves(t: Trial) -> str:
    t.train("moved", BASE, "--until=3", code=STOPPED)
    t.train("moved", BASE, CPU, "--until=7", code=STOPPED)
    return "a run goes to the CPU and back, and ends " + t.expect_close(t.train("moved", BASE), t.reference(BASE), BASE)


def check_saving(t: Trial) -> str:
    config = merged(BASE, {"data.valid": {"fraction": 0.2}, "train.epochs": 2})
    often = {"checkpoint": {"every": "2 steps", "increments": 3, "increments_share": 10}, "train.eval_every": "3 steps"}
    t.train("often", merged(config, often), "--until=6", code=STOPPED)
    t.expect_equal(t.train("often", merged(config, often)), t.train("seldom", config))
    return "validations and incremental checkpoints change no bit"


def check_signal(t: Trial) -> str:
    config = merged(BASE, {"train.epochs": 100_000, "log.every": "5 steps"})
    run = Run(t.folder / "signalled")
    with t.program.training(run, config) as process:
        t.program.wait_for_progress(run, process)
        process.send_signal(signal.SIGTERM)
        t.program.wait(run, process, STOPPED)
    step = int(run.checkpoints[-1].name.removeprefix("step-"))
    t.expect_equal(run, t.train("until", config, f"--until={step}", code=STOPPED))
    return f"SIGTERM saves the exact state of step {step}"


def spoilt(rows: str) -> Config:
    """Returns a configuration in which these rows have a number so large that their step is not finite."""
    huge = {"name": "huge", "kind": "dense", "expr": f"if({rows}, 1e37, 0)", "transform": []}
    return merged(BASE, {
        "features": [*BASE["features"], huge],
        "model": {"type": "share_bottom", "bottom": {"layers": []}, "towers": {"layers": []}},
        "tasks.watch": {"label": "watch", "loss": "mse"},
        "data.shuffle": False,
        "train.batch_size": 32,
        "train.lanes": 2,
        "train.schedule": {"warmup_steps": 12},
    })  # fmt: skip


def skipped_steps(run: Run) -> list[str]:
    return re.findall(r"step \d+ skipped.*|training diverged.*", run.log)


def check_skipped_steps(t: Trial) -> str:
    config = spoilt("row == 70 or row == 100 or row == 300")
    cpu, card = t.reference(config), t.train("card", config)
    card.expect(card.result["skipped"] == 3, f"it has skipped {card.result['skipped']} steps instead of 3")
    card.expect(skipped_steps(card) == skipped_steps(cpu) != [], f"the CPU says {skipped_steps(cpu)}")
    t.expect_equal(t.train("host", merged(config, ON_HOST)), card)
    return "three steps are skipped, and the run ends " + t.expect_close(card, cpu, config)


def check_divergence(t: Trial) -> str:
    config = spoilt("row >= 100")
    cpu, card = t.train("cpu", config, CPU, code=DIVERGED), t.train("card", config, code=DIVERGED)
    card.expect(skipped_steps(card) == skipped_steps(cpu) != [], f"the CPU says {skipped_steps(cpu)}")
    return skipped_steps(card)[-1]


def run(program: Program, folder: Path, tally: Tally) -> None:
    folder.mkdir()
    for name, n in ROWS.items():
        write_rows(folder / name, n)
    if not (has_mpirun := program.has_mpirun()):
        tally.skip("ranks", "there is no mpirun, so a limit on the rows keeps the tables on the host")
    checks = {name: functools.partial(check_case, case=case, has_mpirun=has_mpirun) for name, case in CASES.items()}
    checks |= {
        "run_moves": check_moves,
        "run_saving": check_saving,
        "run_signal": check_signal,
        "run_skipped_steps": check_skipped_steps,
        "run_divergence": check_divergence,
    }
    tally.check_all({name: functools.partial(check, Trial(program, folder / name)) for name, check in checks.items()})
