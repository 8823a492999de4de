"""How all peers are timed."""

import itertools
import json
import time
from collections.abc import Callable
from pathlib import Path

WARM_UP_STEPS = 10


def samples_per_second(step: Callable[[int], object], batch: int, seconds: float) -> int:
    """Calls step(0), step(1), ... for so many seconds, after a warm-up that is not timed."""
    for i in range(WARM_UP_STEPS):
        step(i)
    steps, start = 0, time.perf_counter()
    while (elapsed := time.perf_counter() - start) < seconds:
        step(WARM_UP_STEPS + steps)
        steps += 1
    return round(steps * batch / elapsed)


def log_steps(step: Callable[[int], object], path: Path) -> None:
    """Takes steps until the process is killed, and writes their processor times as mtps does with MTPS_PROFILE."""
    with path.open("w") as log:
        for i in itertools.count():
            start = time.process_time()
            step(i)
            print(json.dumps({"serial_us": 1e6 * (time.process_time() - start), "phases": []}), file=log, flush=True)
