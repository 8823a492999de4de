"""Takes embedding tables out of a checkpoint as frames, and passes frames to a run as its first embeddings."""

from __future__ import annotations

import contextlib
import csv
import hashlib
import json
import os
import struct
from collections.abc import Iterator, Mapping, Sequence
from typing import TYPE_CHECKING, Any, BinaryIO

from mtps import advice, frames, tables
from mtps.config import Data, assign, find, new_files, paths, texts
from mtps.program import Error, absolute, call, import_pandas
from mtps_infer import _files

if TYPE_CHECKING:
    import pandas

_MISSING = 66  # exit code
_FOLDER = os.path.join(".cache", "mtps", "vectors")  # beside stored frames


# ---- in ----


def start_keys(embeddings: Mapping[str, Any] | None, keys: Mapping[str, Any] | None) -> Mapping[str, Any] | None:
    """Adds to a call's keys the hot start from its embeddings, which are stored as a folder of vectors."""
    if embeddings is None:
        return keys
    if not isinstance(embeddings, Mapping) or not embeddings:
        raise TypeError('embeddings: expected a frame for each table, such as {"user_id": frame}')
    if (keys or {}).get("hot_start.from") is not None:
        raise ValueError("embeddings: the run has another start already, hot_start.from")
    files = {str(name): frames.write(_with_ids(str(name), frame)) for name, frame in embeddings.items()}
    folder = os.path.join(_FOLDER, hashlib.blake2b(json.dumps(sorted(files.items())).encode()).hexdigest()[:20])
    os.makedirs(folder, exist_ok=True)
    for name, path in files.items():
        stem = name.replace("%", "%25").replace("/", "%2F").replace(".", "%2E")
        with contextlib.suppress(FileExistsError):
            os.symlink(os.path.relpath(path, folder), os.path.join(folder, stem + frames.SUFFIX))
    return {**(keys or {}), "hot_start.from": folder}


def _with_ids(name: str, frame: Any) -> Any:
    """The table with its ids as a column. In pandas, a row of NaN stands for an id without a vector."""
    frame = tables.as_table(frame)
    if not tables.is_table(frame):
        raise TypeError(f"embeddings: {name} must be a frame, such as pandas.DataFrame(weights, index=ids)")
    if not hasattr(frame, "iloc") or {"id", "key", name} & set(frame.columns):
        return frame
    kinds = {column: dtype.kind for column, dtype in frame.dtypes.items() if column not in ("count", "last_step")}
    whole = [column for column, kind in kinds.items() if kind in "iu"]
    if whole and frame.index.name is None and "f" in kinds.values():
        raise ValueError(
            f"embeddings: {name}: the column {whole[0]!r} has whole numbers, so it may hold ids or weights; "
            f"pass frame.set_index({whole[0]!r}), or frame.astype(float) if the index has the ids"
        )
    return frame.dropna(how="all").rename_axis("id").reset_index()


# ---- out ----


def dump(
    checkpoint: str, table: str, ids: Any, data: Data | None, *options: str, home: str | None = None
) -> pandas.DataFrame:
    """The output of `mtps ckpt dump` with these further options; see Run.embeddings()."""
    words = ["ckpt", "dump", checkpoint, f"--table={table}", "--with-ids", *options]
    words += [] if data is None else [f"--data={absolute(path)}" for path in paths(data, [])]
    with _files.scratch() as folder:
        wanted = None
        if ids is not None and not isinstance(ids, (str, os.PathLike)):
            wanted, ids = list(ids), os.path.join(folder, "ids.csv")
            with open(ids, "w", encoding="utf-8", newline="") as file:
                csv.writer(file, quoting=csv.QUOTE_ALL).writerows([_id_text(value)] for value in ["id", *wanted])
        path = os.path.join(folder, "vectors.mtps-blocks")
        words += [] if ids is None else [f"--ids={absolute(ids)}"]
        call([*words, "-o", path], home=home, reword=advice.for_train)
        vectors = _read_blocks(path) if os.path.getsize(path) else _no_rows(checkpoint, table, home)
    if wanted is not None:
        vectors = vectors.reindex([_id_text(value) for value in wanted])
        vectors.index = import_pandas().Index(wanted, name="id")
    return vectors


def _id_text(value: Any) -> str:
    """An id as a log spells it. A column of whole numbers has floats if some are missing."""
    if import_pandas().isna(value):
        return "missing"
    if isinstance(value, bytes):
        return value.decode()
    return str(int(value) if isinstance(value, float) and value.is_integer() else value)


def _blocks(file: BinaryIO) -> Iterator[list[bytes]]:
    """The buffers of each block (data/writer/row_encoder.h): two each for the ids, counts, steps and vectors."""
    while file.read(16):
        yield [file.read(struct.unpack("=Q", file.read(8))[0]) for _ in range(8)]


def _read_blocks(path: str) -> pandas.DataFrame:
    import numpy

    ids: list[str] = []
    weights, n = numpy.empty(os.path.getsize(path) // 4, "float32"), 0  # the pages that stay unused cost nothing
    with open(path, "rb") as file:
        for ends, text, *_, floats in _blocks(file):
            # No UTF-8 has the byte 0xff, so it can separate the ids.
            marked = numpy.insert(numpy.frombuffer(text, "uint8"), numpy.frombuffer(ends, "int32")[:-1], 0xFF)
            ids += marked.tobytes().decode("utf-8", "surrogateescape").split("\udcff")
            weights[n : n + len(floats) // 4] = numpy.frombuffer(floats, "float32")
            n += len(floats) // 4
    return _frame(ids, weights[:n].reshape(len(ids), n // len(ids)))


def _no_rows(checkpoint: str, table: str, home: str | None) -> pandas.DataFrame:
    import numpy

    shown = json.loads(call(["ckpt", "show", checkpoint, "--json"], home=home))
    return _frame([], numpy.empty((0, next(t["dim"] for t in shown["tables"] if t["name"] == table)), "float32"))


def _frame(ids: list[str], weights: Any) -> pandas.DataFrame:
    pandas = import_pandas()
    names = [f"w{i}" for i in range(weights.shape[1])]
    return pandas.DataFrame(weights, pandas.Index(ids, name="id", dtype=str), names, copy=False)


# ---- out of an estimator ----


def training_files(settings: Mapping[str, Any]) -> list[str]:
    return [absolute(path) for path in texts(find(settings, "data.train.files") or ())]


def remaining(files: Sequence[str]) -> list[str]:
    """Those files of all trainings that can still name ids. The program reads no stored tables beside text files,
    so the last training decides. It warns of the vectors that stay without an id."""
    stored = [path for path in files if path.endswith(frames.SUFFIX)]
    if files[-1] not in stored:
        return [path for path in files if path == files[-1] or (path not in stored and os.path.exists(path))]
    if kept := list(filter(os.path.exists, stored)):
        return kept
    text = "embeddings: the model has only hashes of its ids, and its training rows are no longer in .cache/mtps"
    raise Error(text, "pass ids=[...], or rows that have them as data=X", _MISSING)


def _table_of(column: str, settings: Mapping[str, Any], tables: Sequence[str]) -> str:
    if column in tables:
        return column
    reading = (
        feature.get("table", name)
        for feature in settings["features"]
        for name in texts(feature.get("names") or feature.get("name", ()))
        if column in (name, feature.get("column"))
    )
    found = [table for table in dict.fromkeys(reading) if table in tables]
    if len(found) > 1:
        raise Error(f"embeddings: the column '{column}' has the tables {', '.join(found)}", "name one of them")
    if not found:
        hint = f"it has them for {', '.join(tables) or 'no column'}; Estimator(ids=[COLUMN]) reads a column as ids"
        raise Error(f"embeddings: the model has no embeddings for '{column}'", hint)
    return str(found[0])


def read(
    checkpoint: Mapping[str, bytes],
    settings: Mapping[str, Any],
    column: str,
    ids: Any,
    data: Data | None,
    options: Sequence[str],
) -> pandas.DataFrame:
    """checkpoint: the contents of its files
    options: further arguments of the program"""
    manifest = json.loads(checkpoint["MANIFEST.json"].decode("utf-8", "surrogateescape"))
    table = _table_of(column, settings, [entry["name"] for entry in manifest["tables"]])
    if data is not None:
        data = paths(data, [])
        keys = new_files(settings, "data.train", data)
        options = [*options, *(word for key, value in keys.items() for word in assign(key, value))]
    with _files.scratch() as folder:
        _files.write(folder, checkpoint)
        return dump(folder, table, ids, data, *options)
