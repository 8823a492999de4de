"""How all peers are timed."""

import time
from collections.abc import Callable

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
