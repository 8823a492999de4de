"""Compares the checkpoints of two runs, array by array."""

import fnmatch
import re
from pathlib import Path

import h5py
import numpy as np
from runs import expect

Arrays = dict[str, np.ndarray]
ROUNDING = 1e-5  # of an array's own size: the part of its difference that f32 explains, however little it has learnt


def read(checkpoint: Path) -> Arrays:
    """Returns the tensors, tables and optimiser state of a checkpoint with one sparse file."""
    arrays = {}

    def take(name: str, item: h5py.HLObject) -> None:
        if isinstance(item, h5py.Dataset):
            arrays[name] = item[()]

    for name in ("dense.h5", "sparse-00000-of-00001.h5"):
        with h5py.File(checkpoint / name, "r") as file:
            file.visititems(take)
    return arrays


def aligned(name: str, arrays: Arrays, like: Arrays) -> np.ndarray:
    """Returns an array with the rows that it has in `like`. Embedding rows that `arrays` lacks are 0."""
    if not name.startswith("table/"):
        return arrays[name]
    keys = name.partition("/slot/")[0].removesuffix("/weights") + "/keys"
    values = np.zeros_like(like[name])
    if keys in arrays:
        _, there, here = np.intersect1d(like[keys], arrays[keys], return_indices=True)
        values[there] = arrays[name][here]
    return values


def size(values: np.ndarray) -> float:
    return float(np.sqrt(np.mean(np.square(values, dtype="f8"))))


def movements(now: Arrays, before: Arrays) -> dict[str, float]:
    """Returns how far each array of floats has moved, as a root mean square.

    A bias of one value may return to where it was by chance. So an array counts as having moved at least half as far as
    its whole layer.
    """
    moves = {name: now[name] - aligned(name, before, now) for name in now if now[name].dtype.kind == "f"}
    layers: dict[str, list[str]] = {}
    for name in (name for name in moves if moves[name].size):
        layers.setdefault(re.sub(r"/(b|w|w/.*)$", "", name), []).append(name)
    moved = {}
    for names in layers.values():
        least = size(np.concatenate([moves[name].ravel() for name in names])) / 2
        moved |= {name: max(size(moves[name]), least) for name in names}
    return moved


def largest_error(card: Path, cpu: Path, early: Path) -> tuple[float, str]:
    """Returns the largest difference of an array from the CPU's, and that array's name.

    A difference is measured against how far the CPU has moved the array since the checkpoint `early`, so that initial
    values hide no fault. Keys, counts and last steps must be equal.
    """
    got, want, before = read(card), read(cpu), read(early)
    expect(got.keys() == want.keys(), f"only one processor stores {sorted(got.keys() ^ want.keys())}")
    for name in (name for name in want if want[name].dtype.kind != "f"):
        expect(np.array_equal(got[name], want[name]), f"{name} differs from the CPU's")
    errors = []
    for name, moved in movements(want, before).items():
        expect(np.isfinite(got[name]).all(), f"{name} is not finite")
        excess = size(got[name] - want[name]) - ROUNDING * size(want[name])
        errors.append((0.0 if excess <= 0 else excess / moved if moved else np.inf, name))
    return max(errors)


def unequal(a: Path, b: Path) -> str:
    """Names some arrays whose bits differ."""
    first, second = read(a), read(b)
    names = [name for name in first | second if not np.array_equal(first.get(name), second.get(name))]
    return f"{len(names)} of {len(first)} arrays differ: {', '.join(names[:4] + names[4:][-2:])}"


def expect_frozen(patterns: tuple[str, ...], checkpoint: Path, source: Path) -> None:
    now, then = read(checkpoint), read(source)
    for pattern in patterns:
        names = fnmatch.filter(then, pattern)
        expect(names, f"no array matches {pattern}")
        for name in names:
            expect(aligned(name, now, then).tobytes() == then[name].tobytes(), f"the frozen {name} has changed")
