#!/usr/bin/env python3
"""Measures a mapped bundle whose features f0 to f9 each have the ids from 0 up to some number.

  large_serving.py log IDS ROWS >zipf.csv     training rows with Zipf-distributed ids
  large_serving.py measure BUNDLE IDS         the bytes read for a cold id, and ranking with little memory

A bundle knows its frequent rows only from training, so its model should have learnt such a log.
A request ranks 200 candidates, and the user has the features that the candidates lack.
The script limits memory itself, and needs no privileges: between requests it evicts the bundle's pages
in the order of the file, and counts that time. Unlike the kernel, it does not spare pages that are used often.
MTPS_INFER_LIBRARY names libmtps_infer.so. The script needs NumPy.
"""
import argparse
import ctypes as c
import mmap
import os
import statistics
import sys
import time
from collections.abc import Callable
from pathlib import Path

import numpy as np

FEATURES, CANDIDATES, TOP_K, MTPS_MMAP, MTPS_INTEGER = 10, 200, 10, 4, 2
BATCH = 10  # requests between two evictions
STRIPE = 2 << 20  # bytes that are evicted together; no folio is larger
LIBC = c.CDLL(None)
RANDOM = np.random.default_rng()
Draw = Callable[[tuple[int, ...]], np.ndarray]


def zipf(ids: int, exponent: float) -> Draw:
    """Id k is about as likely as (k + 1) ** -exponent; the distribution is the continuous one."""

    def draw(shape: tuple[int, ...]) -> np.ndarray:
        u, rest = RANDOM.random(shape), 1 - exponent
        ranks = (1 + u * ((ids + 1) ** rest - 1)) ** (1 / rest) if rest else (ids + 1.0) ** u
        return np.minimum(ranks.astype(np.int64), ids) - 1

    return draw


def write_log(draw: Draw, rows: int) -> None:
    print(*(f"f{k}" for k in range(FEATURES)), "click", "like", sep=",")
    for first in range(0, rows, 100_000):
        n = min(100_000, rows - first)
        table = np.hstack([draw((n, FEATURES)), RANDOM.random((n, 2)) < [0.25, 0.05]])
        sys.stdout.write(("%d," * (FEATURES + 1) + "%d\n") * n % tuple(table.ravel().tolist()))


def values(ids: np.ndarray) -> np.ndarray:
    """An array of struct mtps_value."""
    result = np.zeros((*ids.shape, 3), np.int64)
    result[..., 0], result[..., 2] = MTPS_INTEGER, ids
    return result


class Ranker:
    """The bundle, mapped from a cold cache."""

    def __init__(self, file: Path, candidate_ids: int) -> None:
        with file.open("rb") as f:
            os.fsync(f.fileno())
            os.posix_fadvise(f.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)
        self.lib = c.CDLL(os.environ.get("MTPS_INFER_LIBRARY", "libmtps_infer.so"))
        self.model, self.scorer, self.error = c.c_void_p(), c.c_void_p(), c.create_string_buffer(4096)
        self.must(self.lib.mtps_open(bytes(file), MTPS_MMAP, c.byref(self.model), self.error))
        self.must(self.lib.mtps_scorer_create(self.model, c.byref(self.scorer), self.error))
        places = [self.lib.mtps_find_input(self.model, b"f%d" % k) for k in range(FEATURES - candidate_ids, FEATURES)]
        if self.lib.mtps_n_inputs(self.model) != FEATURES or min(places) < 0:
            sys.exit(f"{file}: expected a model whose inputs are f0 to f9")
        self.inputs = np.array(places, np.int64)

    def must(self, status: int) -> None:
        if status:
            sys.exit(self.error.value.decode())

    def close(self) -> None:
        self.lib.mtps_scorer_destroy(self.scorer)
        self.lib.mtps_close(self.model)

    def rank(self, draw: Draw, n: int) -> float:
        """Returns the seconds that the library has taken for n requests."""
        users, candidates = values(draw((n, FEATURES))), values(draw((n, CANDIDATES, len(self.inputs))))
        users[:, self.inputs] = 0
        requests = [
            (c.c_size_t * 6)(u.ctypes.data, self.inputs.ctypes.data, len(self.inputs), v.ctypes.data, CANDIDATES, 0)
            for u, v in zip(users, candidates, strict=True)
        ]
        by, top_k, order = c.c_size_t(0), c.c_size_t(TOP_K), (c.c_size_t * TOP_K)()
        start = time.perf_counter()
        for request in requests:
            self.must(self.lib.mtps_rank(self.scorer, request, by, top_k, order, None, self.error))
        return time.perf_counter() - start

    def ids_per_request(self) -> int:
        return FEATURES + (CANDIDATES - 1) * len(self.inputs)


def bytes_read() -> int:
    return int(Path("/proc/self/io").read_text().split("read_bytes:")[1].split()[0])


class MemoryLimit:
    """Keeps at most `limit` bytes of a file that this process has mapped in the page cache."""

    def __init__(self, file: Path, limit: int) -> None:
        maps = Path("/proc/self/maps").read_text().splitlines()
        self.address = next(int(m.split("-")[0], 16) for m in maps if m.endswith(f" {file.resolve()}"))
        self.file, self.size, self.limit = file, file.stat().st_size, limit
        self.pages = np.zeros((-(-self.size // STRIPE), STRIPE // mmap.PAGESIZE), np.uint8)
        self.stripe, self.left = 0, 0

    def enforce(self) -> float:
        """Makes room for as much as was read since the last call. Returns the seconds of evicting."""
        if LIBC.mincore(c.c_void_p(self.address), c.c_size_t(self.size), c.c_void_p(self.pages.ctypes.data)):
            sys.exit(f"{self.file}: mincore has failed")
        cached = (self.pages & 1).sum(axis=1, dtype=np.int64) * mmap.PAGESIZE
        growth, self.left = cached.sum() - self.left, cached.sum()
        start = time.perf_counter()
        with self.file.open("rb") as f:
            while self.left > max(self.limit - growth, self.limit // 2):
                at = self.stripe * STRIPE
                LIBC.madvise(c.c_void_p(self.address + at), c.c_size_t(min(STRIPE, self.size - at)), mmap.MADV_DONTNEED)
                os.posix_fadvise(f.fileno(), at, STRIPE, os.POSIX_FADV_DONTNEED)
                self.left -= cached[self.stripe]
                self.stripe = (self.stripe + 1) % len(cached)
        return time.perf_counter() - start


def measure_cold(file: Path, args: argparse.Namespace) -> None:
    Ranker(file, args.candidate_ids).close()  # the library's own pages are read now
    before, start = bytes_read(), time.perf_counter()
    ranker = Ranker(file, args.candidate_ids)
    opened, seconds = bytes_read(), time.perf_counter() - start
    print(f"opening: {seconds:.3f} s, {(opened - before) / 2**20:.1f} of {file.stat().st_size / 2**20:.0f} MiB read")
    n = max(1, 2000 // ranker.ids_per_request())
    seconds, ids = ranker.rank(lambda shape: RANDOM.integers(args.ids, size=shape), n), n * ranker.ids_per_request()
    print(f"a cold id: {(bytes_read() - opened) / ids / 1024:.1f} KiB read, {1e6 * seconds / ids:.1f} us ({ids} ids)")
    ranker.close()


def measure_ranking(file: Path, args: argparse.Namespace, fits: bool) -> tuple[float, float]:
    """Returns requests a second and bytes read for an id, after as long a time of warming up."""
    ranker, draw = Ranker(file, args.candidate_ids), zipf(args.ids, args.exponent)
    memory = MemoryLimit(file, file.stat().st_size // 4)
    if fits:
        with file.open("rb", buffering=0) as f:
            while f.read(1 << 20):
                pass
    for _ in ("warming up", "measuring"):
        n, seconds, before = 0, 0.0, bytes_read()
        while seconds < args.seconds:
            n += BATCH
            seconds += ranker.rank(draw, BATCH) + (0 if fits else memory.enforce())
    ranker.close()
    return n / seconds, (bytes_read() - before) / n / ranker.ids_per_request()


def measure(args: argparse.Namespace) -> None:
    file = args.bundle
    if file.is_dir():
        file = max(file.glob("**/model.mtps"), key=lambda path: int(path.parent.name))
    measure_cold(file, args)
    ratios = []
    for _ in range(args.rounds):
        whole, _ = measure_ranking(file, args, True)
        quarter, read = measure_ranking(file, args, False)
        ratios.append(quarter / whole)
        print(f"requests a second: {whole:.0f} in memory, {quarter:.0f} with a quarter ({read:.0f} bytes read for an id)")
    if ratios:
        print(f"ranking with a quarter as memory, exponent {args.exponent}: {statistics.median(ratios):.2f}")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    commands = parser.add_subparsers(dest="command", required=True)
    log, timing = commands.add_parser("log"), commands.add_parser("measure")
    timing.add_argument("bundle", type=Path)
    for command in log, timing:
        command.add_argument("ids", type=int, help="of each feature")
        command.add_argument("--exponent", type=float, default=1.2)
    log.add_argument("rows", type=int)
    timing.add_argument("--candidate-ids", type=int, default=5, choices=range(1, FEATURES + 1))
    timing.add_argument("--rounds", type=int, default=3)
    timing.add_argument("--seconds", type=float, default=10)
    args = parser.parse_args()
    if args.command == "log":
        write_log(zipf(args.ids, args.exponent), args.rows)
    else:
        measure(args)


if __name__ == "__main__":
    main()
