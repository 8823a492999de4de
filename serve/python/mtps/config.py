"""Turns a configuration (a draft, a dict or a file) and its data into command-line arguments."""

from __future__ import annotations

import hashlib
import json
import os
import re
from collections.abc import Iterable, Mapping
from typing import Any, Optional, Union

from mtps import frames
from mtps.program import Error, absolute, call

_FOLDER = os.path.join(".cache", "mtps", "configs")
# A stored frame is recognized by its contents. As in JSON Lines, it may lack members that some training rows lack.
_FORMATS = {".csv": "csv", ".tsv": "tsv", ".jsonl": "jsonl", ".ndjson": "jsonl", frames.SUFFIX: "jsonl"}
_COMPRESSED = (".gz", ".zst", ".lz4", ".xz", ".bz2")
OPERATIONAL = ("log", "cluster", "checkpoint")  # sections that do not tell one train() call from another

Data = Any  # a table of pandas, polars or pyarrow, a path or pattern, or a list of them
Texts = Union[str, Iterable[str]]


class Config:
    """The YAML text of a configuration. Print it, edit `text`, save it, or pass it to train()."""

    def __init__(self, text: str, name: str = "model") -> None:
        self.text, self.name = text, name

    def save(self, path: Union[str, os.PathLike[str]]) -> None:
        with open(path, "w", encoding="utf-8") as file:
            file.write(self.text)

    def __str__(self) -> str:
        return self.text

    __repr__ = __str__


ConfigLike = Union[Config, Mapping[str, Any], str, "os.PathLike[str]"]


def init(
    data: Data,
    label: Union[Texts, Mapping[str, str], None] = None,
    eval: Optional[Data] = None,
    *,
    user: Optional[str] = None,
    item: Optional[str] = None,
    group: Optional[str] = None,
    time: Optional[str] = None,
    session: Optional[str] = None,
    event: Optional[str] = None,
    goal: Optional[str] = None,
    ids: Texts = (),
    columns: Texts = (),
    rows: Optional[int] = None,
    join: Texts = (),
    quick: bool = False,
    each_class: bool = False,
    dates: Optional[str] = None,
    progress: Optional[bool] = None,
) -> Config:
    """Drafts a configuration for the data with `mtps init`. Its comments explain each choice.

    data: the training rows; categorical columns become ids, and other types are inferred from the values
    label: columns or expressions to predict, or {task name: expression}
    eval: evaluation rows; by default a part of data is held out
    user, item, group, time, session, event: the columns with these roles; by default they are detected
    goal: for retrieval, the kind of event that matters most
    ids: columns that are ids, even if their values look like numbers or times
    columns: the names of the columns, for files without a header line
    rows: how many rows to inspect
    join: side tables, each as "FILE:KEY"
    quick: choose layer sizes and learning rates by rule of thumb, without trial runs
    each_class: make one task for each class of a multi-class label
    dates: "day_first" or "month_first", for dates such as 05/03/2026; by default the values decide
    progress: False shows only warnings"""
    words = ["init", *(f"--data={path}" for path in paths(data))]
    if eval is not None:
        words += [f"--eval={path}" for path in paths(eval)]
    if isinstance(label, Mapping):
        label = [f"{name}={expression}" for name, expression in label.items()]
    words += [f"--label={text}" for text in texts(label or ())]
    if frames.is_table(data):
        labels = texts(label or ())
        words += [f"--ids={listed([name])}" for name in frames.categories(data) if name not in labels]
    words += [f"--join={text}" for text in texts(join)]
    named = dict(user=user, item=item, group=group, time=time, session=session, event=event, goal=goal, rows=rows, dates=dates)
    named.update(ids=listed(texts(ids)) or None, columns=listed(texts(columns)) or None)
    words += [f"--{name}={value}" for name, value in named.items() if value is not None]
    words += ["--quick"] * quick + ["--each-class"] * each_class
    return Config(call(words, progress))


def texts(value: Texts) -> list[str]:
    return [value] if isinstance(value, str) else list(value)


def listed(names: Iterable[str]) -> str:
    """Joins names with commas, quoting those that contain a comma or a quote."""
    return ",".join('"{}"'.format(name.replace('"', '""')) if set(name) & {",", '"'} else name for name in names)


def paths(data: Data, left_out: Optional[list[str]] = None) -> list[str]:
    """The file paths of the data. Tables are written to files first; see frames.write for left_out."""
    if frames.is_table(data):
        if not len(data):
            raise Error("the table has no rows", "pass a table with at least one row", 66)
        return [frames.write(data, left_out)]
    if isinstance(data, (str, os.PathLike)):
        return [os.fspath(data)]
    if isinstance(data, Mapping) or not isinstance(data, Iterable):
        raise TypeError(f"a table or a path is expected, not {type(data).__name__}")
    items = list(data)
    filled = [item for item in items if not frames.is_table(item) or len(item)]
    return [path for item in filled or items for path in paths(item, left_out)]


def file_of(config: ConfigLike) -> str:
    """The path of a configuration. A draft or dict is saved, so that errors can point to its lines."""
    if isinstance(config, (str, os.PathLike)):
        return os.fspath(config)
    if isinstance(config, Config):
        name, text = config.name, config.text
    elif isinstance(config, Mapping):
        name, text = "model", json.dumps(_absolute(config), indent=2, ensure_ascii=False, default=_plain)
    else:
        raise TypeError(f"a configuration must be a path, a dict or the result of init(), not {type(config).__name__}")
    folder = os.path.join(_FOLDER, hashlib.blake2b(text.encode(), digest_size=6).hexdigest())
    os.makedirs(folder, exist_ok=True)
    path = os.path.join(folder, f"{name}.yaml")
    with open(path, "w", encoding="utf-8") as file:
        file.write(text)
    return path


def _absolute(config: Mapping[str, Any]) -> dict[str, Any]:
    """Makes includes absolute: those of a dict are relative to the current folder, not to its saved copy."""
    out: dict[str, Any] = {"version": 1, **config}
    if "include" in out:
        out["include"] = [absolute(path) for path in texts(out["include"])]
    return out


def _plain(value: Any) -> Any:
    if hasattr(value, "tolist"):  # numpy
        return value.tolist()
    if isinstance(value, os.PathLike):
        return os.fspath(value)
    raise TypeError(f"a configuration cannot hold a value of type {type(value).__name__}")


def assign(key: str, value: Any) -> list[str]:
    """The arguments that set one key. The value is written as JSON, which is valid YAML."""
    return ["--set", f"{key}={json.dumps(value, ensure_ascii=False, default=_plain)}"]


def source(key: str, data: Data) -> list[str]:
    """The arguments that replace the files of a source such as `data.train`, keeping its other keys."""
    if data is None:
        return []
    files = paths(data)
    stems = {re.sub("|".join(re.escape(end) + "$" for end in _COMPRESSED), "", path) for path in files}
    formats = {_FORMATS.get(os.path.splitext(stem)[1]) for stem in stems}
    words = assign(f"{key}.files", files)
    known = formats.pop() if len(formats) == 1 else None
    return words + (assign(f"{key}.format", known) if known else [])


def _hash(text: str) -> str:
    return hashlib.blake2b(text.encode("utf-8", "surrogateescape"), digest_size=16).hexdigest()


class Setup:
    """The command-line arguments for a configuration, its data and its overridden keys."""

    def __init__(self, config: ConfigLike, changes: Optional[Mapping[str, Any]], **sources: Data) -> None:
        self.words = ["-c", file_of(config)]
        for name, data in sources.items():
            self.words += source(f"data.{name}", data)
        for key, value in (changes or {}).items():
            self.words += assign(key, value)
        self._yaml = json.loads(call(["config", "show", "--json", *self.words]))["text"]
        self._written = json.loads(call(["config", "get", "--written", *self.words]))
        if any(frames.is_table(data) for data in sources.values()) and self.has_default("data", "values"):
            self.words += assign("data.values", "normalized")
        found = re.search(r'^name: ("(?:[^"\\]|\\.)*"|.*)$', self._yaml, re.M)
        text = found[1] if found else "model"
        self.name: str = json.loads(text) if text.startswith('"') else text

    def ids(self) -> tuple[str, str]:
        """Two hashes of the settings that affect the model. The first covers all keys, so a written default does
        not change it. The second covers only the written ones, so a new key or default does not."""
        every = re.sub(rf"^({'|'.join(OPERATIONAL)}):\n(  .*\n)*", "", self._yaml, flags=re.M)
        written = {key: value for key, value in self._written.items() if key not in OPERATIONAL}
        return _hash(every), _hash(json.dumps(written))

    def has_default(self, group: str, key: str) -> bool:
        return key not in self._written.get(group, {})

    def frequent_logs(self) -> list[str]:
        """Logs every second unless log.every is set, for live progress and for the curves of short runs."""
        return assign("log.every", "1 s") if self.has_default("log", "every") else []
