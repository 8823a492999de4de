"""What the job has really learnt and served, read from its checkpoint and its versions."""

import collections
import csv
import ctypes
import functools
import json
import math
import os
import struct
from typing import NamedTuple

from setup import COUNTER_UNIT, EDITION_UNIT, N_ALIVE, ROW_UNIT
from traffic import N_SLOTS, N_USERS, click_rate


class Trace(NamedTuple):
    """A row as training saw it (setup.py says how). None is a missing value."""

    times: int
    click: int | None
    like: int | None
    counter: int | None
    edition: int | None


def _table(job, name):
    text = job.ask("ckpt", "dump", "--table", name, "run") or ""
    return [line.split(",") for line in text.splitlines()[1:]]


def _label(weight):
    return None if weight in ("0", "-0") else int(weight[0] != "-")


def traces(job):
    """By the number of the row. A row that was learnt twice with other values has two."""
    found = collections.defaultdict(list)
    for key, count, _, click, *like in _table(job, "trace"):
        row, rest = divmod(int(key), ROW_UNIT)
        counter, edition = divmod(rest, COUNTER_UNIT)
        liked = _label(like[0]) if like else None
        found[row].append(Trace(int(count), _label(click), liked, counter - 1 if counter else None, edition or None))
    return dict(found)


def user_counts(job):
    """How often each user was learnt since its embedding row was made."""
    return {int(key): int(count) for key, count, *_ in _table(job, "user")}


def lists(job, model, users, *options):
    """What the checkpoint or a version recommends to each user, the best first. None if it gives no lists."""
    name = f"asked.{job.world.setup.format}"
    lines = ["user", *users] if name.endswith(".csv") else [json.dumps({"user": user}) for user in users]
    with open(os.path.join(job.root, name), "w") as file:
        file.writelines(f"{line}\n" for line in lines)
    text = job.ask("recommend", model, "-i", name, *options)
    if text is None:
        return None
    found = {user: [] for user in users}
    for line in csv.DictReader(text.splitlines()):
        found[int(line["user"])].append(int(line["item"]))
    return found


class Version(NamedTuple):
    inputs: frozenset  # a server refuses a request with any other
    loss: float  # of the task click, expected on healthy traffic of the first tick's items
    editions: tuple  # of each row of its side table
    vectors: tuple = ()  # the edition of each of its vectors


class _Value(ctypes.Structure):
    _fields_ = [("kind", ctypes.c_int), ("n", ctypes.c_size_t), ("integer", ctypes.c_int64)]


_MTPS_INTEGER = 2
_PROBES = [
    {"user": 7 * i % N_USERS, "item": i // 2, "hint": i % 2, "slot": i // 4 % N_SLOTS} for i in range(2 * N_ALIVE)
]


@functools.cache
def _library(path):
    lib = ctypes.CDLL(path)
    lib.mtps_n_inputs.restype = lib.mtps_n_tasks.restype = ctypes.c_size_t
    lib.mtps_find_score.restype = ctypes.c_ssize_t
    lib.mtps_input.restype = ctypes.POINTER(ctypes.c_char_p)  # its first member is the name
    return lib


@functools.cache
def _request(inputs):
    values = (_Value * (len(_PROBES) * len(inputs)))()
    for i, probe in enumerate(_PROBES):
        for j, name in enumerate(inputs):
            if name in probe:
                values[i * len(inputs) + j] = _Value(_MTPS_INTEGER, 0, probe[name])
    return values


def _bundle(path):
    """The header and the sections of a file, as docs/spec/bundle-format.md lays them out."""
    with open(path, "rb") as file:
        data = file.read()
    at = 64 + struct.unpack_from("<Q", data, 16)[0]
    header, sections = json.loads(data[64:at]), {}
    for name, kind, rows, cols, _ in header["sections"]:
        at += -at % 64
        size = rows * max(cols, 1) * int(kind[1:]) // 8
        sections[name] = data[at : at + size]
        at += size
    return header, sections


def files_of_version(job, number):
    own = f"served/{number}/model.mtps"
    header, _ = _bundle(os.path.join(job.root, own))
    return [own, *(f"served/parts/{part}.mtps" for key in ("row_parts", "side_parts") for part in header.get(key, ()))]


def _editions(job, number):
    served = os.path.join(job.root, "served")
    header, _ = _bundle(os.path.join(served, str(number), "model.mtps"))
    if not job.world.side or not header.get("side_parts"):
        return ()
    _, sections = _bundle(os.path.join(served, "parts", header["side_parts"][0] + ".mtps"))
    columns = header["joins"][0][1]
    offsets = memoryview(sections["join/0/offsets"]).cast("Q")
    cells = range(columns.index("edition"), len(offsets) - 1, len(columns))
    return tuple(int(sections["join/0/bytes"][offsets[i] : offsets[i + 1]]) for i in cells)


def _vectors(job, number):
    served, editions = os.path.join(job.root, "served"), {}
    header, _ = _bundle(os.path.join(served, str(number), "model.mtps"))
    for part in reversed(header["row_parts"]) if job.world.setup.has_vectors else ():
        _, sections = _bundle(os.path.join(served, "parts", part + ".mtps"))
        rows = memoryview(sections["table/content/rows"]).cast("f")
        removed = sections.get("table/content/removed")
        for i, key in enumerate(memoryview(sections["table/content/keys"]).cast("Q")):
            editions[key] = None if removed and removed[i] else round(rows[2 * i + 1] / EDITION_UNIT)
    return tuple(edition for edition in editions.values() if edition is not None)


def version(job, number):
    """Scores a version with the serving library. None if it cannot be loaded or does not answer."""
    lib, model, scorer = _library(job.program.library), ctypes.c_void_p(), ctypes.c_void_p()
    if lib.mtps_open(os.path.join(job.root, "served", str(number)).encode(), 0, ctypes.byref(model), None):
        return None
    inputs = tuple(lib.mtps_input(model, ctypes.c_size_t(i))[0].decode() for i in range(lib.mtps_n_inputs(model)))
    n_tasks = lib.mtps_n_tasks(model)
    n_ranking = n_tasks - sum(lib.mtps_find_score(model, name) >= 0 for name in (b"next", b"later"))
    scores = (ctypes.c_float * (len(_PROBES) * n_tasks))()
    failed = lib.mtps_scorer_create(model, ctypes.byref(scorer), None) or lib.mtps_score(
        scorer, _request(inputs), ctypes.c_size_t(len(_PROBES)), scores, None
    )
    lib.mtps_scorer_destroy(scorer)
    lib.mtps_close(model)
    if failed or not all(0 < score < 1 for i, score in enumerate(scores) if i % n_tasks < n_ranking):
        return None
    pairs = zip((click_rate(probe["item"]) for probe in _PROBES), scores[::n_tasks], strict=True)
    loss = -sum(p * math.log(score) + (1 - p) * math.log(1 - score) for p, score in pairs) / len(_PROBES)
    return Version(frozenset(inputs), loss, _editions(job, number), _vectors(job, number))
