"""Turns a configuration (a draft, a dict or a file) and its data into command-line arguments."""

from __future__ import annotations

import functools
import hashlib
import json
import os
import re
import threading
from collections.abc import Iterable, Mapping
from typing import Any, Optional, Union

from mtps import advice, frames, notices, per_call, tables, upgrade
from mtps.program import Error, Reword, absolute, call, without_warnings
from mtps_infer import _foreign

_FOLDER = os.path.join(".cache", "mtps", "configs")
# A stored frame is recognized by its contents. As in JSON Lines, it may lack members that some training rows lack.
_FORMATS = {".csv": "csv", ".tsv": "tsv", ".jsonl": "jsonl", ".ndjson": "jsonl", frames.SUFFIX: "jsonl"}
_COMPRESSED = (".gz", ".zst", ".lz4", ".xz", ".bz2")
_DRAFT_HEADER = "# Drafted by mtps init from"
OPERATIONAL = ("log", "cluster", "checkpoint")  # sections that do not tell one train() call from another

Data = Any  # a table of pandas, polars or pyarrow, a row, a path or pattern, or a list of them
Texts = Union[str, Iterable[str]]
Label = Union[Texts, Mapping[str, str]]
Joins = Union[str, Mapping[str, Data], Iterable[Union[str, tuple[Data, str]]]]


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
    label: Optional[Label] = None,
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
    drop: Texts = (),
    columns: Texts = (),
    rows: Optional[int] = None,
    join: Joins = (),
    quick: bool = False,
    each_class: bool = False,
    dates: Optional[str] = None,
    encoding: Optional[str] = None,
    progress: Optional[bool] = None,
) -> Config:
    """Drafts a configuration for the data with `mtps init`. Its comments explain each choice.

    data: the training rows; categorical columns become ids, and other types are inferred from the values
    label: columns or expressions to predict, or {task name: expression}
    eval: evaluation rows; by default a part of data is held out
    user, item, group, time, session, event: the columns with these roles; by default they are detected
    goal: for retrieval, the kind of event that matters most
    ids: columns that are ids, even if their values look like numbers or times
    drop: columns to leave out of the draft, for example because they leak a label
    columns: the names of the columns, for files without a header line
    rows: how many rows to inspect
    join: side tables, as {key: table or path}, or each as "FILE:KEY" or (table or path, key)
    quick: choose layer sizes and learning rates by rule of thumb, without trial runs
    each_class: make one task for each class of a multi-class label
    dates: "day_first" or "month_first", for dates such as 05/03/2026; by default the values decide
    encoding: that of text files that are not UTF-8, such as "cp1252" or "gbk"
    progress: False shows only warnings"""
    named: dict[str, Any] = dict(user=user, item=item, group=group, time=time, session=session, event=event, goal=goal)
    named.update(rows=rows, dates=dates, ids=ids, columns=columns, join=join, quick=quick, each_class=each_class)
    return draft(data, label, advice.for_init, progress, eval=eval, drop=drop, encoding=encoding, **named)


@notices.once()
def draft(
    data: Data,
    label: Optional[Label],
    reword: Reword,
    progress: Optional[bool],
    *,
    eval: Optional[Data] = None,
    ids: Texts = (),
    drop: Texts = (),
    columns: Texts = (),
    join: Joins = (),
    quick: bool = False,
    each_class: bool = False,
    **named: Any,
) -> Config:
    """init(), with messages in the terms of its caller."""
    data, sides = tables.as_table(data), joined(join)
    words = ["init", *(f"--data={path}" for path in paths(data))]
    if eval is not None:
        words += [f"--eval={path}" for path in paths(eval)]
    if isinstance(label, Mapping):
        label = [f"{name}={expression}" for name, expression in label.items()]
    words += [f"--label={text}" for text in texts(label or ())]
    labels, dropped = texts(label or ()), texts(drop)
    for table in filter(tables.is_table, [data, *(table for table, _ in sides)]):
        words += [f"--ids={listed([name])}" for name in frames.categories(table) if name not in labels + dropped]
    words += [f"--join={text}" for _, text in sides]
    named.update(ids=listed(texts(ids)) or None, drop=listed(dropped) or None, columns=listed(texts(columns)) or None)
    words += [f"--{name}={value}" for name, value in named.items() if value is not None]
    words += ["--quick"] * quick + ["--each-class"] * each_class
    notices.reword_errors()
    return Config(call(words, progress, reword=reword))


def joined(join: Joins) -> list[tuple[Data, str]]:
    """Each side table, with its text for --join. Tables are written to files."""
    entries = [(data, key) for key, data in join.items()] if isinstance(join, Mapping) else join
    sides: list[tuple[Data, str]] = []
    for entry in [entries] if isinstance(entries, str) or tables.is_table(entries) else entries:
        if isinstance(entry, str):
            sides.append((None, entry))
            continue
        if not isinstance(entry, (tuple, list)) or len(entry) != 2 or not isinstance(entry[1], str):
            raise TypeError('join: a side table needs its key, as in join={"item_id": items}')
        table = _with_key_columns(tables.as_table(entry[0]), entry[1])
        files = paths(table)
        if len(files) != 1:
            raise ValueError(f"join: the side table of {entry[1]} must be one table or path, but has {len(files)}")
        sides.append((table, f"{files[0]}:{entry[1]}"))
    return sides


def _with_key_columns(table: Data, key: str) -> Data:
    """A side table of pandas often has its key as the index."""
    levels = getattr(getattr(table, "index", None), "names", ())
    names = [name for name in key.split(",") if name in levels and name not in tables.names_of(table)]
    return table.reset_index(names) if names else table


def texts(value: Texts) -> list[str]:
    return [value] if isinstance(value, str) else list(value)


def listed(names: Iterable[str]) -> str:
    """Joins names with commas, quoting those that contain a comma or a quote."""
    return ",".join('"{}"'.format(name.replace('"', '""')) if set(name) & {",", '"'} else name for name in names)


def paths(data: Data, left_out: Optional[list[str]] = None, home: str = "") -> list[str]:
    """The file paths of the data. Tables are written to files first; see frames.write for the other arguments."""
    data = tables.as_table(data)
    if tables.is_table(data):
        if not len(data):
            raise Error("the table has no rows", "pass a table with at least one row", 66)
        return [_stored(data) if left_out is None else frames.write(data, left_out, home)]
    if isinstance(data, (str, os.PathLike)):
        return [os.fspath(data)]
    if not isinstance(data, Iterable):
        raise TypeError(f"a table or a path is expected, not {type(data).__name__}")
    items = [tables.as_table(item) for item in _grouped(list(data))]
    filled = [item for item in items if not tables.is_table(item) or len(item)]
    return [path for item in filled or items for path in paths(item, left_out, home)]


def _stored(table: Data) -> str:
    """frames.write(), once for a table in each call. The call holds the table, so that no other one gets its id."""
    return per_call.value(("table", id(table)), lambda: (frames.write(table), table))[0]


def _grouped(items: list[Data]) -> list[Data]:
    """Rows from an iterator are one table."""
    return [items] if tables.are_rows(items) else items


def with_files(value: Any, key: object = "") -> Any:
    """A part of a configuration, with the path of a file in place of each table."""
    is_files = str(key).rpartition(".")[2] == "files"
    value = tables.as_table(value) if is_files else _foreign._collected(value)
    if tables.is_table(value):
        return paths(value)[0]
    if isinstance(value, Mapping):
        return {name: with_files(member, name) for name, member in value.items()}
    return [with_files(item) for item in value] if isinstance(value, (list, tuple)) else value


def _has_table(value: Any, key: object = "") -> bool:
    if isinstance(value, Mapping):
        return any(_has_table(member, name) for name, member in value.items())
    if isinstance(value, (list, tuple)):
        return (str(key).rpartition(".")[2] == "files" and tables.are_rows(value)) or any(map(_has_table, value))
    return _foreign._is_lazy(value) or tables.is_table(value)


def file_of(config: ConfigLike) -> str:
    """The path of a configuration. A draft or dict is saved, so that errors can point to its lines."""
    if isinstance(config, (str, os.PathLike)):
        return os.fspath(config)
    if isinstance(config, Config):
        name, text = config.name, config.text
    elif isinstance(config, Mapping):
        name, text = "model", json.dumps(_absolute(with_files(config)), indent=2, ensure_ascii=False, default=_plain)
    else:
        raise TypeError(f"a configuration must be a path, a dict or the result of init(), not {type(config).__name__}")
    folder = os.path.join(_FOLDER, hashlib.blake2b(text.encode(), digest_size=6).hexdigest())
    path = os.path.join(folder, f"{name}.yaml")
    per_call.value(("configuration", path), lambda: _save(path, text))
    return path


def _save(path: str, text: str) -> None:
    os.makedirs(os.path.dirname(path), exist_ok=True)
    # Another process of a parallel search may be reading the same file.
    own = f"{path}.{os.getpid()}-{threading.get_ident()}"
    with open(own, "w", encoding="utf-8") as file:
        file.write(text)
    os.replace(own, path)


def _absolute(config: Mapping[str, Any]) -> dict[str, Any]:
    """Makes includes absolute: those of a dict are relative to the current folder, not to its saved copy."""
    out = dict(config)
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
    return ["--set", f"{key}={json.dumps(with_files(value, key), ensure_ascii=False, default=_plain)}"]


def source_keys(key: str, data: Data) -> dict[str, Any]:
    """The keys that replace the files of a source such as `data.train`. Its other keys stay."""
    files = paths(data)
    stems = {re.sub("|".join(re.escape(end) + "$" for end in _COMPRESSED), "", path) for path in files}
    formats = {_FORMATS.get(os.path.splitext(stem)[1]) for stem in stems}
    known = formats.pop() if len(formats) == 1 else None
    return {f"{key}.files": files, **({f"{key}.format": known} if known else {})}


def new_files(settings: Mapping[str, Any], key: str, data: Data) -> dict[str, Any]:
    """The same for a source of these settings. The format of a stored table says nothing about the new files."""
    was_table = any(path.endswith(frames.SUFFIX) for path in find(settings, f"{key}.files") or ())
    return {**({f"{key}.format": None} if was_table else {}), **source_keys(key, data)}


def source(key: str, data: Data) -> list[str]:
    """source_keys() as arguments; none if data is None."""
    keys = {} if data is None else source_keys(key, data)
    return [word for name, value in keys.items() for word in assign(name, value)]


def _is_needless(key: str, later: Iterable[str]) -> bool:
    """Whether a later section replaces a key that this package has derived. The program would warn of that key, which
    helps only if it stands for the caller's rows or model."""
    return not key.endswith((".files", "hot_start.from")) and any(key.startswith(f"{name}.") for name in later)


def overridden(derived: Mapping[str, Any], own: Mapping[str, Any]) -> dict[str, Any]:
    """The keys that this package has derived for a call, followed by the caller's own."""
    later = own.keys() - derived.keys()
    return {key: value for key, value in {**derived, **own}.items() if key in own or not _is_needless(key, later)}


def arguments(config: ConfigLike, changes: Optional[Mapping[str, Any]], sources: Mapping[str, Data]) -> list[str]:
    words, changes = ["-c", file_of(config)], changes or {}
    for name, data in sources.items():
        keys = {} if data is None else source_keys(f"data.{name}", data)
        words += [word for key in keys if not _is_needless(key, changes) for word in assign(key, keys[key])]
    for key, value in changes.items():
        words += assign(key, value)
    return words


def settings_of(config: ConfigLike, *options: str) -> Any:
    """The keys as a dict, for reading: a number such as 4M becomes a text, which mtps would not take back."""
    if isinstance(config, Config):  # unlike a file, a text cannot change during a call
        key = ("settings", config.name, config.text, options)
        return per_call.value(key, lambda: _get_quietly(*options, "-c", file_of(config)))
    return _get_quietly(*options, "-c", file_of(config))


def _get_quietly(*words: str) -> Any:
    """`mtps config get` without the warnings, which training gives too."""
    return json.loads(call(["config", "get", *words], reword=without_warnings))


def stored_settings(run: str) -> Any:
    """Those of a run directory. They are empty if it is damaged, which training reports."""
    try:
        return _get_quietly("-c", os.path.join(run, "config.yaml"))
    except Error:
        return {}


def find(tree: Any, key: str) -> Any:
    """The value of a key such as data.joins.0.files in the result of settings_of(), or None."""
    for name in key.split("."):
        tree = tree[int(name)] if isinstance(tree, list) else (tree or {}).get(name)
    return tree


def with_changes(config: ConfigLike, changes: Mapping[str, Any]) -> Config:
    """The configuration with all keys, after these have been set."""
    return Config(json.loads(call(["config", "show", "--json", *arguments(config, changes, {})]))["text"])


def unresolved(text: str) -> str:
    """A condition as it was written. In a run's configuration, one with newest() is followed by its limit."""
    return text.split(" #= ")[0]


def hash_of(text: str) -> str:
    return hashlib.blake2b(text.encode("utf-8", "surrogateescape"), digest_size=16).hexdigest()


def _id_of(keys: Mapping[str, Any]) -> str:
    return hash_of(json.dumps({key: keys[key] for key in keys if key not in OPERATIONAL}))


class Setup:
    """The command-line arguments for a configuration, its data and its overridden keys."""

    def __init__(self, config: ConfigLike, changes: Optional[Mapping[str, Any]], **sources: Data) -> None:
        sources = {name: tables.as_table(data) for name, data in sources.items()}
        self._given = {*(changes or ()), *(f"data.{name}.files" for name, data in sources.items() if data is not None)}
        split = self._validation_split(config, changes or {}, sources)
        self.has_drafted_validation = "data.valid.where" in split and isinstance(config, Config)
        # The program takes no fraction beside files. splits.py removes the filters, which a begun run may need.
        changes = {**{key: None for key in split if key != "data.valid.where"}, **(changes or {})}
        self.words = arguments(config, changes, sources)
        self._config = config
        self._written = json.loads(call(["config", "get", "--written", *self.words]))
        has_table = any(map(tables.is_table, sources.values())) or _has_table([config, changes])
        if has_table and self.has_default("data", "values"):
            self.words += assign("data.values", "normalized")
        self.settings: Any = _get_quietly(*self.words)
        self.name = str(self.settings["name"])

    def _validation_split(self, config: ConfigLike, changes: Mapping[str, Any], sources: Mapping[str, Data]) -> list[str]:
        """The keys that choose validation rows among the training rows, although the call passes its own."""
        if not self.passes("valid"):
            return []
        others = {key: value for key, value in changes.items() if not key.startswith("data.valid")}
        words = arguments(config, others, {**sources, "valid": None})
        try:
            own = _get_quietly("data.valid", *words)
        except Error:  # the configuration has no such rows
            return []
        keys = [f"data.valid.{name}" for name in ("fraction", "by", "where") if find(own, name) and not own.get("files")]
        return [key for key in keys if not self.sets(key)]

    @functools.cached_property
    def has_draft_header(self) -> bool:
        """Whether the configuration itself has the first comment of a draft. A run's config.yaml has none."""
        if isinstance(self._config, Mapping):
            return False
        with open(file_of(self._config), encoding="utf-8-sig", errors="replace") as file:
            return any(line.startswith(_DRAFT_HEADER) for line in file)

    def sets(self, key: str) -> bool:
        """Whether the call gives this key, or a section that has it."""
        return any(f"{key}.".startswith(f"{name}.") for name in self._given)

    def passes(self, role: str) -> bool:
        """Whether the call gives the rows of train, eval or valid."""
        return self.sets(f"data.{role}.files")

    def ids(self) -> list[str]:
        """Hashes of the settings that affect the model. The first covers all keys, so a written default does
        not change it. The others cover only the written ones, so a new key or default does not."""
        return [_id_of(keys) for keys in (self.settings, self._written, upgrade.as_drafted(self._written))]

    def has_made(self, stored: list[str]) -> bool:
        """Whether a run with these ids is the result of this call."""
        written = upgrade.as_in_dict(self._written, stored) if isinstance(self._config, Mapping) else self._written
        return bool({*self.ids(), _id_of(written)} & {*stored})

    def has_default(self, group: str, key: str) -> bool:
        return key not in self._written.get(group, {})

    def frequent_logs(self) -> list[str]:
        """Logs every second unless log.every is set, for live progress and for the curves of short runs."""
        return assign("log.every", "1 s") if self.has_default("log", "every") else []
