"""Trains the default MMoE on real logs with five seeds, and compares each task's AUC on the card with the CPU's."""

import functools
import io
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pandas as pd
from runs import CPU, Config, Program, Skip, Tally, expect
from task_alone import CUTS, Quality, standard_error
from task_logs import LOGS

SEEDS = (11, 12, 13, 14, 15)
LARGEST_LOSS = 0.001  # of AUC, unless the error of the difference is larger


def scores(program: Program, folder: Path, config: Config, words: tuple[str, ...], seed: int) -> pd.DataFrame:
    run = program.train(folder / f"{'cpu' if words else 'card'}{seed}", config | {"seed": seed}, *words)
    return pd.read_csv(io.StringIO(program.output("predict", run.folder, folder / "test.csv")))


def check_log(program: Program, folder: Path, data: Path | None, pool: ThreadPoolExecutor) -> str:
    try:
        log = LOGS[folder.name](data or Path("DATA"))
    except FileNotFoundError as missing:
        raise Skip(f"there is no {missing.filename}; --data names the folder") from None
    folder.mkdir(parents=True)
    cut = len(log.rows) * CUTS["test"][0] // 100
    log.rows[:cut].to_csv(folder / "train.csv", index=False)
    log.rows[cut:].to_csv(folder / "test.csv", index=False)
    test = log.rows[cut:].reset_index(drop=True)
    config = {"data": {"train": "train.csv"}, "features": log.features, "tasks": log.tasks, "model": "mmoe"}
    train = functools.partial(scores, program, folder, config | {"cluster": {"threads": 1}})
    started = [pool.map(functools.partial(train, words), SEEDS) for words in ((), (CPU,))]
    on_card, on_cpu = map(list, started)
    parts, losers = [], []
    for task in log.tasks:
        card, cpu = Quality(test, task, on_card), Quality(test, task, on_cpu)
        gain, error = (card.aucs - cpu.aucs).mean(), standard_error(card.aucs - cpu.aucs, card.parts - cpu.parts)
        parts.append(f"{task} {gain:+.4f} ± {error:.4f}")
        if not gain >= -max(LARGEST_LOSS, error):
            losers.append(task)
    expect(not losers, f"the card loses AUC in {', '.join(losers)}: {', '.join(parts)}")
    return f"AUC over the CPU's: {', '.join(parts)}"


def run(program: Program, folder: Path, data: Path | None, tally: Tally) -> None:
    with ThreadPoolExecutor(tally.jobs) as pool:
        tally.check_all({name: functools.partial(check_log, program, folder / name, data, pool) for name in LOGS})
