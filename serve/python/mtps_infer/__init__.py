"""Scores of trained multi-task models, from a bundle that `mtps export` wrote.

    import mtps_infer

    with mtps_infer.Model("bundles/kuairand") as model:
        model.inputs                      # raw columns that a row may have
        model.score([{"user_id": 7, "video_id": "4711", "tab": 1}])
        # [{"click": 0.3817, "like": 0.0102, ...}]
        model.score(rows, params={"a": 4})  # other weights for the named scores
        model.rank({"user_id": 7, "tab": 1, "hourmin": 1830}, [17, 4711, 5], top_k=2, by="click")
        # [{"index": 2, "scores": {"click": 0.52, "like": 0.0214, ...}}, {"index": 0, ...}]
        model.recommend(7, top_k=20, filter="duration < 60", max_per={"author": 2})
        # [{"id": "4711", "scores": {"click": 0.61, "next": 7.9, ...}}, ...]

A row is a mapping from names of inputs to values:

    str            a text
    bytes          a binary id, or a text of training data that was not UTF-8
    int, bool      its decimal text; True is 1
    float, Decimal the shortest text that reads back in its own precision; NaN and infinity are missing
    timedelta      a number of seconds
    date, datetime "2026-01-05", "2026-01-05 10:30:00": the text that pandas writes into a file
    Interval, Enum the text "(18, 30]", as from pandas.cut; the member's value
    numpy, Arrow   scalars as the Python value that they hold, arrays as lists
    list, tuple    (or a set) several of these; weighted items are pairs: ("a", 0.5) or {"id": "a", "weight": 0.5}
    dict           weights by id; or nested inputs: {"user": {"age": 3}} gives "user.age"
    None           missing, like an absent name; so are NaN, pandas.NA and NaT

Unknown names are an error. A table of pandas, polars or pyarrow is taken by its columns:

    model.score(frame[["user_id", "video_id"]])

The graphs that `mtps export --to onnx` and `--to triton` write take hashed keys instead of ids.
Model.onnx_inputs computes them for whole rows; key and cross_key do so for single ids.
If the bundle has f32 embedding rows, scores equal those of `mtps predict` bit for bit.

This is a thin layer over libmtps_infer (mtps.h), loaded by ctypes: from the path in
MTPS_INFER_LIBRARY, else the copy that came in the wheel, else where the system finds it.
A Model may be used by several threads, and pickles with its contents.
"""

import array
import ctypes
import datetime
import decimal
import difflib
import itertools
import math
import numbers
import operator
import os
import re
import threading
import time
import warnings
import types
import weakref
from collections.abc import Iterable, Mapping
from typing import Any, Optional

from . import _files, _names
from ._foreign import _cell, _collected, _columns, _is_missing, _python, _shortest_float, _time

__all__ = ["Error", "Model", "Recommendations", "cross_key", "key", "version"]


class Error(Exception):
    """An error of the inference library: its message, followed by a hint if there is one."""

    def __init__(self, status, text, hint="", row=None):
        super().__init__(f"{text} ({hint})" if hint else text)
        self.status, self.text, self.hint, self.row = status, text, hint, row

    def __reduce__(self) -> tuple[Any, ...]:
        """A process pool sends errors as pickles."""
        return type(self), (self.status, self.text, self.hint, self.row), vars(self)


class _Error(ctypes.Structure):
    _fields_ = [("text", ctypes.c_char * 1536), ("hint", ctypes.c_char * 512), ("row", ctypes.c_size_t)]


class _Info(ctypes.Structure):
    _fields_ = [
        ("name", ctypes.c_char_p),
        ("id", ctypes.c_char_p),
        ("path", ctypes.c_char_p),
        ("rows", ctypes.c_char_p),
        ("created_by", ctypes.c_char_p),
        ("projected", ctypes.c_int),
        ("version", ctypes.c_uint64),
        ("step", ctypes.c_uint64),
        ("n_rows", ctypes.c_uint64),
        ("bytes", ctypes.c_uint64),
    ]


class _Input(ctypes.Structure):
    _fields_ = [
        ("name", ctypes.c_char_p),
        ("is_list", ctypes.c_int),
        ("is_number", ctypes.c_int),
        ("is_weighted", ctypes.c_int),
    ]


class _Task(ctypes.Structure):
    _fields_ = [("name", ctypes.c_char_p), ("kind", ctypes.c_int)]


class _NamedScore(ctypes.Structure):
    _fields_ = [("name", ctypes.c_char_p), ("expression", ctypes.c_char_p)]


class _Param(ctypes.Structure):
    _fields_ = [("name", ctypes.c_char_p), ("value", ctypes.c_double)]


class _Value(ctypes.Structure):
    pass  # a value may be a list of values


class _Union(ctypes.Union):
    _fields_ = [
        ("text", ctypes.c_char_p),
        ("integer", ctypes.c_int64),
        ("real", ctypes.c_double),
        ("list", ctypes.POINTER(_Value)),
    ]


_Value._fields_ = [("kind", ctypes.c_int), ("n", ctypes.c_size_t), ("u", _Union)]


class _Request(ctypes.Structure):
    _fields_ = [
        ("user", ctypes.POINTER(_Value)),
        ("inputs", ctypes.POINTER(ctypes.c_size_t)),
        ("n_inputs", ctypes.c_size_t),
        ("candidates", ctypes.POINTER(_Value)),
        ("n_candidates", ctypes.c_size_t),
        ("params", ctypes.POINTER(ctypes.c_double)),
    ]


class _Limit(ctypes.Structure):
    _fields_ = [("column", ctypes.c_char_p), ("most", ctypes.c_size_t)]


class _Query(ctypes.Structure):
    _fields_ = [
        ("user", ctypes.POINTER(_Value)),
        ("top_k", ctypes.c_size_t),
        ("n_candidates", ctypes.c_size_t),
        ("by", ctypes.c_char_p),
        ("params", ctypes.POINTER(ctypes.c_double)),
        ("filter", ctypes.c_char_p),
        ("excluded", ctypes.POINTER(_Value)),
        ("n_excluded", ctypes.c_size_t),
        ("limits", ctypes.POINTER(_Limit)),
        ("n_limits", ctypes.c_size_t),
        ("keeps_seen", ctypes.c_int),
    ]


class _Recommendations(ctypes.Structure):
    _fields_ = [
        ("n", ctypes.c_size_t),
        ("items", ctypes.POINTER(_Value)),
        ("scores", ctypes.POINTER(ctypes.c_float)),
        ("by", ctypes.c_size_t),
        ("n_candidates", ctypes.c_size_t),
        ("is_popular", ctypes.c_int),
    ]


class _Exploration(ctypes.Structure):
    _fields_ = [
        ("temperature", ctypes.c_double),
        ("new_share", ctypes.c_double),
        ("new_if", ctypes.c_char_p),
        ("seed", ctypes.c_uint64),
    ]


class _PageOptions(ctypes.Structure):
    _fields_ = [("after", ctypes.c_char_p), ("explore", ctypes.POINTER(_Exploration))]


class _Related(ctypes.Structure):
    _fields_ = [("items", ctypes.POINTER(_Value)), ("n", ctypes.c_size_t), ("is_for_user", ctypes.c_int)]


class _Page(ctypes.Structure):
    _fields_ = [
        ("first_position", ctypes.c_size_t),
        ("probabilities", ctypes.POINTER(ctypes.c_double)),
        ("next", ctypes.c_char_p),
    ]


class _Feature(ctypes.Structure):
    _fields_ = [
        ("name", ctypes.c_char_p),
        ("kind", ctypes.c_int),
        ("is_list", ctypes.c_int),
        ("width", ctypes.c_size_t),
        ("key", ctypes.c_int),
        ("is_weighted", ctypes.c_int),
    ]


class _Column(ctypes.Structure):
    _fields_ = [
        ("keys", ctypes.POINTER(ctypes.c_int64)),  # as ONNX takes them
        ("offsets", ctypes.POINTER(ctypes.c_uint32)),
        ("numbers", ctypes.POINTER(ctypes.c_float)),
    ]


class _Shown(ctypes.Structure):
    _fields_ = [
        ("value", _Value),
        ("weights", ctypes.POINTER(ctypes.c_float)),
        ("unknown_items", ctypes.POINTER(ctypes.c_ubyte)),
        ("is_missing", ctypes.c_int),
        ("is_unknown", ctypes.c_int),
    ]


_TEXT, _INTEGER, _REAL, _LIST, _BYTES = 1, 2, 3, 4, 5
_USAGE, _DATA, _IO, _SKIP_BIG_CHECKS, _BF16, _MMAP = 64, 65, 74, 1, 2, 4
_PROBABILITY = 0
_DROP_SEEN = -2
_FEWEST_JUDGED_ROWS = 20  # fewer never get the warning of side tables, and asking for it slows a small call
_NO_ROW = ctypes.c_size_t(-1).value
_WORDS = ctypes.sizeof(_Value) // 8  # of a value: its kind, n and u
_SONAME = "libmtps_infer.so.0"


def _open():
    path = os.environ.get("MTPS_INFER_LIBRARY")
    if path:
        return ctypes.CDLL(path)
    packaged = os.path.join(os.path.dirname(__file__), _SONAME)
    if os.path.exists(packaged):
        return ctypes.CDLL(packaged)
    try:
        # As the loader finds it. ctypes.util.find_library needs gcc or ld for LD_LIBRARY_PATH.
        return ctypes.CDLL(_SONAME)
    except OSError as why:
        raise OSError(f"{why}: install libmtps_infer (then run ldconfig), or set MTPS_INFER_LIBRARY to its path") from None


def _load():
    lib = _open()
    pointer, size, u64 = ctypes.c_void_p, ctypes.c_size_t, ctypes.c_uint64
    error, floats, doubles = map(ctypes.POINTER, (_Error, ctypes.c_float, ctypes.c_double))
    for name, result, *arguments in (
        ("mtps_version", ctypes.c_char_p),
        ("mtps_open", ctypes.c_int, ctypes.c_char_p, ctypes.c_uint, ctypes.POINTER(pointer), error),
        ("mtps_close", None, pointer),
        ("mtps_describe", None, pointer, ctypes.POINTER(_Info)),
        ("mtps_n_inputs", size, pointer),
        ("mtps_input", ctypes.POINTER(_Input), pointer, size),
        ("mtps_n_optional_inputs", size, pointer),
        ("mtps_optional_input", ctypes.POINTER(_Input), pointer, size),
        ("mtps_scorer_set_wide_rows", None, pointer, ctypes.c_int),
        ("mtps_input_needs", ctypes.c_int, pointer, ctypes.c_int, ctypes.POINTER(ctypes.c_int), error),
        ("mtps_is_time_input", ctypes.c_int, pointer, size),
        ("mtps_n_event_inputs", size, pointer),
        ("mtps_event_input", ctypes.POINTER(_Input), pointer, size),
        ("mtps_log_column", ctypes.c_char_p, pointer, size),
        ("mtps_scorer_set_events", ctypes.c_int, pointer, ctypes.POINTER(_Value), size, error),
        ("mtps_model_warning", ctypes.c_char_p, pointer),
        ("mtps_scorer_events_warning", ctypes.c_char_p, pointer),
        ("mtps_scorer_counters_warning", ctypes.c_char_p, pointer),
        ("mtps_side_tables_warning", ctypes.c_int, pointer, ctypes.POINTER(_Value), size, ctypes.c_char_p, size),
        ("mtps_choose_user_input", ctypes.c_int, pointer, ctypes.POINTER(size), error),
        ("mtps_show_features", ctypes.c_int, pointer, ctypes.POINTER(_Value), ctypes.POINTER(_Shown), error),
        ("mtps_n_tasks", size, pointer),
        ("mtps_task", ctypes.POINTER(_Task), pointer, size),
        ("mtps_scorer_create", ctypes.c_int, pointer, ctypes.POINTER(pointer), error),
        ("mtps_scorer_destroy", None, pointer),
        ("mtps_n_features", size, pointer),
        ("mtps_feature", ctypes.POINTER(_Feature), pointer, size),
        ("mtps_value_key", u64, ctypes.POINTER(_Value)),
        ("mtps_cross_key", u64, u64, u64),
        ("mtps_make_keys", ctypes.c_int, pointer, ctypes.POINTER(_Value), size, ctypes.POINTER(_Column),
         ctypes.POINTER(ctypes.c_float), error),
        ("mtps_score", ctypes.c_int, pointer, ctypes.POINTER(_Value), size, ctypes.POINTER(ctypes.c_float), error),
        ("mtps_n_named_scores", size, pointer),
        ("mtps_named_score", ctypes.POINTER(_NamedScore), pointer, size),
        ("mtps_n_params", size, pointer),
        ("mtps_param", ctypes.POINTER(_Param), pointer, size),
        ("mtps_combine", ctypes.c_int, pointer, ctypes.POINTER(_Value), floats, size, doubles, floats, error),
        ("mtps_rank", ctypes.c_int, pointer, ctypes.POINTER(_Request), size, size, ctypes.POINTER(size), floats, error),
        ("mtps_find_user_input", ctypes.c_ssize_t, pointer),
        ("mtps_default_exploration", _Exploration),
        ("mtps_recommend_page", ctypes.c_int, pointer, *map(ctypes.POINTER, (_Query, _PageOptions, _Recommendations)), error),
        ("mtps_find_item_input", ctypes.c_ssize_t, pointer),
        ("mtps_similar", ctypes.c_int, pointer, *map(ctypes.POINTER, (_Related, _Query, _PageOptions, _Recommendations)), error),
        ("mtps_last_page", None, pointer, ctypes.POINTER(_Page)),
        ("mtps_vector_width", size, pointer),
        ("mtps_user_vector", ctypes.c_int, pointer, ctypes.POINTER(_Value), floats, error),
        ("mtps_choose_score", ctypes.c_int, pointer, ctypes.c_char_p, ctypes.POINTER(size), error),
        ("mtps_scorer_set_cache", None, pointer, size),
        ("mtps_warm_up", ctypes.c_int, pointer, pointer, error),
        ("mtps_scorer_warm_up", None, pointer),
        ("mtps_n_score_columns", size, pointer),
        ("mtps_score_column", ctypes.c_char_p, pointer, size),
        ("mtps_make_score_columns", ctypes.c_int, pointer, ctypes.POINTER(_Value), size, doubles, error),
    ):
        function = getattr(lib, name)
        function.restype, function.argtypes = result, arguments
    return lib


_lib = None
_lock = threading.Lock()


def _library():
    global _lib
    with _lock:
        if _lib is None:
            _lib = _load()
    return _lib


def version():
    """Version of the library."""
    return _library().mtps_version().decode()


def key(value: object, *, signed: bool = True) -> int:
    """The key of one id or category, as the signed 64-bit integer that an exported ONNX graph takes.

    With signed=False it is the unsigned integer that checkpoints and `mtps ckpt dump` have.
    None and NaN give the key of a missing value. A string is hashed exactly as written, so for a model
    with `data.values: normalized` use Model.onnx_inputs, which normalises it first."""
    item, keep = _Value(), []
    _fill(item, value, keep)
    return (ctypes.c_int64 if signed else ctypes.c_uint64)(_library().mtps_value_key(ctypes.byref(item))).value


def cross_key(first: int, second: int, *, signed: bool = True) -> int:
    """The key of a feature cross, from the keys of its two features in their configured order."""
    return (ctypes.c_int64 if signed else ctypes.c_uint64)(_library().mtps_cross_key(first % 2**64, second % 2**64)).value


def _check(status, error, place=""):
    if status:
        row = error.row if status == _DATA and error.row != _NO_ROW else None
        raise Error(status, place + error.text.decode("utf-8", "replace"), error.hint.decode("utf-8", "replace"), row)


class _Scorer:
    """Memory of one thread; destroyed with it."""

    def __init__(self, lib, model):
        self.lib, self.pointer, error = lib, ctypes.c_void_p(), _Error()
        _check(lib.mtps_scorer_create(model, ctypes.byref(self.pointer), ctypes.byref(error)), error)

    def __del__(self):
        if self.pointer:
            self.lib.mtps_scorer_destroy(self.pointer)


_TO_SCORE, _TO_RECOMMEND, _FOR_USER_VECTOR = range(3)  # enum mtps_request_kind
_REQUIRED = 2  # of enum mtps_need


class _Layout:
    """The names of the values that a row has, in the library's order, and others that it may have."""

    def __init__(self, entries: list[_Input], ignored: Iterable[str] = (), of_events: bool = False) -> None:
        self.ignored = set(ignored)
        self.row, self.unknown = ("event", "the log has no such column") if of_events else ("row", "the model has no such input")
        self.names = [_text(e.name) for e in entries]
        self.place = {name: i for i, name in enumerate(self.names)}
        self.place.update({column: self.place[name] for column, name in _names.numbered_inputs(self.names).items()})
        self.weighted = {_text(e.name) for e in entries if e.is_weighted}
        self.numbers = {_text(e.name) for e in entries if e.is_number}
        dotted = (*self.names, *self.ignored)
        self.objects = {name[:i] for name in dotted for i, c in enumerate(name) if c == "."}  # "a" of "a.b"

    def nearest(self, name: object) -> str:
        near = difflib.get_close_matches(name, self.names, 1) if isinstance(name, str) else []
        return f"did you mean {near[0]}?" if near else ""


class Recommendations(list[dict[str, Any]]):
    """The items of Model.recommend() or Model.similar(), best first. `by` names the score that has ordered them.
    `retrieved_by` is "model", or "popularity" for a user whom the model does not know.
    `next` is the `after` of the next page, and `first_position` counts from 1 over all pages.
    `seed` repeats an explored list, and is None for any other.
    `absent_inputs` names the inputs that the call has not given, and that were scored as missing."""

    by: str
    retrieved_by: str
    next: str
    first_position: int
    seed: Optional[int]
    absent_inputs: list[str]


class Model:
    """An open bundle: a file, the folder of a version, or a folder of versions.
    `mtps fetch` makes such a folder from an address in object storage.

    `inputs` are the columns that a row should have. `optional_inputs` are those that the bundle
    provides; a value that a row has for one is used in place of the bundle's. An input that a row does not name is
    scored as missing, with a warning. It is an Error if the export has left out its side table or its counter.

    A bundle with counters takes `events`: the user's latest rows of the log, as rows or a table. They
    move that user's counters for one call. `event_inputs` are the columns that are read of them.

    `named_scores` maps the name of each named score to its expression, and `params` has the
    bundle's values of their parameters.

    close(), or the end of a `with`, frees the model once no score() call is running.
    Otherwise the garbage collector frees it.

    The file is read into memory. With mmap=True it is mapped, so processes share its pages,
    but it must not be overwritten while the model is open. Its large tables are then checked
    as they are used, so a damaged page raises Error in the call that needs it.

    rank_cache limits the bytes in which each thread keeps the items that it has ranked (32 MiB).

    earlier is the open Model that this one is to replace, and that other threads may go on using. The items
    that it has ranked lately are computed ahead, so that the first calls of rank() are as fast as later ones.

    A pickle or a copy has the whole bundle, even if its files have been deleted since it was opened.
    """

    def __init__(self, path, check_all=True, precision="f32", mmap=False, rank_cache=None, earlier=None):
        path = os.fsencode(path)
        if b"\0" in path:
            raise ValueError("mtps_infer.Model: the path contains a NUL character")
        if rank_cache is not None and not 0 <= operator.index(rank_cache) <= _NO_ROW:
            raise ValueError(f"mtps_infer.Model: rank_cache {rank_cache} is not a number of bytes")
        if earlier is not None and not isinstance(earlier, Model):
            raise TypeError(f"mtps_infer.Model: earlier must be a Model, not {type(earlier).__name__}")
        self._rank_cache, self._precision = rank_cache, precision
        lib = self._lib = _library()
        self._lock = threading.Lock()  # of what close() takes away
        self._scorers = threading.local()
        self._spare_scorers: list[_Scorer] = []  # warm, for threads that have none yet
        self._all_scorers: weakref.WeakSet[_Scorer] = weakref.WeakSet()
        self._model, error = ctypes.c_void_p(), _Error()
        if precision not in ("f32", "bf16"):
            raise ValueError(f"mtps_infer.Model: precision {precision!r} is neither 'f32' nor 'bf16'")
        flags = (0 if check_all else _SKIP_BIG_CHECKS) | (_BF16 if precision == "bf16" else 0) | (_MMAP if mmap else 0)
        self._quiet_until = self._tables_quiet_until = 0.0
        self._stale_advice = ""  # what the model's owner advises for stale counters, in place of commands
        _check(lib.mtps_open(path, flags, ctypes.byref(self._model), ctypes.byref(error)), error)
        n = range(lib.mtps_n_inputs(self._model))
        entries = [lib.mtps_input(self._model, i).contents for i in n]
        self.inputs = [_text(e.name) for e in entries]
        self.lists = [_text(e.name) for e in entries if e.is_list]
        optional = [lib.mtps_optional_input(self._model, i).contents for i in range(lib.mtps_n_optional_inputs(self._model))]
        self.optional_inputs = [_text(e.name) for e in optional]
        self._wide, own = _Layout(entries + optional), _Layout(optional)
        self._optional_names = {*own.names, *own.objects}
        tasks = [lib.mtps_task(self._model, i).contents for i in range(lib.mtps_n_tasks(self._model))]
        self.tasks = [_text(t.name) for t in tasks]
        self.probability_tasks = [_text(t.name) for t in tasks if t.kind == _PROBABILITY]
        features = (lib.mtps_feature(self._model, i).contents for i in range(lib.mtps_n_features(self._model)))
        self._features = [(_text(f.name), f.width, f.is_weighted) for f in features]
        self._user_place, self._vector_width = lib.mtps_find_user_input(self._model), lib.mtps_vector_width(self._model)
        self._item_place = lib.mtps_find_item_input(self._model)
        self._describe()
        self._files: Optional[_files.Files] = _files.Files(self.info["path"], self.info["id"])
        self._describe_named_scores()
        self._describe_events()
        self._needs = [self._needs_of(kind) for kind in (_TO_SCORE, _TO_RECOMMEND, _FOR_USER_VECTOR)]
        warning = lib.mtps_model_warning(self._model)
        if warning:
            warnings.warn(warning.decode("utf-8", "replace"), stacklevel=2)
        if earlier is not None:
            self._warm_up(earlier)

    def __getstate__(self) -> dict[str, Any]:
        files = self._files
        if files is None:
            raise ValueError("the model is closed")
        try:
            contents = files.read()
        except OSError as why:
            raise Error(_IO, f"the model cannot be pickled: {why}", "open it again from a copy that does not change") from None
        public = {name: value for name, value in vars(self).items() if not name.startswith("_") and name != "params"}
        return {"files": contents, "precision": self._precision, "rank_cache": self._rank_cache, "attributes": public}

    def __setstate__(self, state: Mapping[str, Any]) -> None:
        with _files.restored(state["files"]) as path:
            Model.__init__(self, path, precision=state["precision"], rank_cache=state["rank_cache"])
        vars(self).update(state["attributes"])

    def _warm_up(self, earlier: "Model") -> None:
        with earlier._lock:
            if not earlier._model:
                raise ValueError("mtps_infer.Model: the earlier model is closed; close it after this one is open")
            model, n_threads = earlier._model, len(earlier._all_scorers)
            # A scorer keeps the model's memory, should another thread close it meanwhile.
            _holder = next(iter(earlier._all_scorers), None) or _Scorer(self._lib, model)
        error = _Error()
        _check(self._lib.mtps_warm_up(self._model, model, ctypes.byref(error)), error)
        self._spare_scorers = [self._new_scorer() for _ in range(n_threads)]
        for scorer in self._spare_scorers:
            self._lib.mtps_scorer_warm_up(scorer.pointer)

    def _new_scorer(self) -> _Scorer:
        scorer = _Scorer(self._lib, self._model)
        if self._rank_cache is not None:
            self._lib.mtps_scorer_set_cache(scorer.pointer, self._rank_cache)
        self._all_scorers.add(scorer)
        return scorer

    def _describe_named_scores(self) -> None:
        lib, model = self._lib, self._model
        named = (lib.mtps_named_score(model, i).contents for i in range(lib.mtps_n_named_scores(model)))
        self.named_scores = {_text(s.name): _text(s.expression) for s in named}
        params = (lib.mtps_param(model, i).contents for i in range(lib.mtps_n_params(model)))
        self._params = {_text(p.name): p.value for p in params}
        self.params = types.MappingProxyType(self._params)
        self._score_columns = [_text(lib.mtps_score_column(model, i)) for i in range(lib.mtps_n_score_columns(model))]

    def _describe_events(self) -> None:
        lib, model = self._lib, self._model
        entries = [lib.mtps_event_input(model, i).contents for i in range(lib.mtps_n_event_inputs(model))]
        columns = itertools.takewhile(lambda name: name is not None, (lib.mtps_log_column(model, i) for i in itertools.count()))
        self._events = _Layout(entries, map(_text, columns), of_events=True)
        self.event_inputs = list(self._events.names)
        self._times = {name for i, name in enumerate(self.inputs) if lib.mtps_is_time_input(model, i)}

    def _needs_of(self, kind: int) -> dict[int, int]:
        """The mtps_need of each place that such a request should fill."""
        needs, error = (ctypes.c_int * max(len(self.inputs), 1))(), _Error()
        _check(self._lib.mtps_input_needs(self._model, kind, needs, ctypes.byref(error)), error)
        return {place: need for place, need in enumerate(needs) if need}

    def _absent(self, kind: int, given: list[float], n_rows: int) -> list[str]:
        """The inputs that fewer than n_rows rows have; a required one is an Error. given has that number for each place."""
        absent = [place for place in self._needs[kind] if given[place] < n_rows]
        for place in absent:
            if self._needs[kind][place] == _REQUIRED:
                text = f"{self.inputs[place]}: the request lacks this input, whose side table or counter was left out of the bundle"
                raise Error(_DATA, text, "give it in every row, as None where it is unknown, or open a whole bundle")
        return [self.inputs[place] for place in absent]

    def _check_given(self, kind: int, given: list[float], n_rows: int, depth: int = 3) -> None:
        """For results that cannot name the absent inputs themselves."""
        if names := ", ".join(self._absent(kind, given, n_rows)):
            warnings.warn(f"absent inputs are scored as missing: {names}; give None for an unknown value", stacklevel=depth)

    def _new_counts(self) -> list[float]:
        return [0] * len(self._wide.names)

    def _read_whole(self, rows: Any) -> tuple[Any, int, bool, Any]:
        """_read() for rows that should have all inputs."""
        given = self._new_counts()
        values, n_rows, wide, keep = self._read(rows, given=given)
        self._check_given(_TO_SCORE, given, n_rows, depth=4)
        return values, n_rows, wide, keep

    def _describe(self):
        info = _Info()
        self._lib.mtps_describe(self._model, ctypes.byref(info))
        values = ((name, getattr(info, name)) for name, _ in _Info._fields_)
        self.info = {name: _text(value) if isinstance(value, bytes) else value for name, value in values}

    def close(self):
        """Closes the model; closing twice is harmless. Afterwards score() raises ValueError."""
        with self._lock:
            model, self._model = self._model, None
            self._scorers = threading.local()  # those in use go when their score() ends
            self._spare_scorers = []
            self._files = None
        if model:
            self._lib.mtps_close(model)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.close()

    def __del__(self):
        if getattr(self, "_model", None):
            self.close()

    def score(self, rows, params=None, events=None):
        """Scores an iterable of rows or a table, and returns a dict with the tasks and named scores for each row.

        params maps some parameters of the named scores to other values. A missing named score is NaN.
        Raises Error if a value is not valid for its input, and TypeError if a row is not a mapping."""
        numbers = self._param_values(params)
        values, n_rows, wide, _keep = self._read_whole(rows)
        scorer = self._scorer(wide, events)  # kept until the end: close() may come in another thread
        n = len(self.tasks)
        scores, error = (ctypes.c_float * max(n_rows * n, 1))(), _Error()
        _check(self._lib.mtps_score(scorer.pointer, values, n_rows, scores, ctypes.byref(error)), error)
        m, names = len(self.named_scores), [*self.tasks, *self.named_scores]
        named = (ctypes.c_float * max(n_rows * m, 1))()
        if m:
            _check(self._lib.mtps_combine(scorer.pointer, values, scores, n_rows, numbers, named, ctypes.byref(error)), error)
        self._warn_of_stale_counters(scorer)
        if n_rows >= _FEWEST_JUDGED_ROWS:
            self._warn_of_side_tables(scorer, values, n_rows)
        return [dict(zip(names, scores[r * n : (r + 1) * n] + named[r * m : (r + 1) * m])) for r in range(n_rows)]

    def rank(
        self, user: Any, candidates: Any, top_k: Any = None, by: Any = None, params: Any = None, item: Any = None,
        events: Any = None,
    ) -> list[dict[str, Any]]:
        """Returns the best top_k candidates in order, each as {"index": its place, "scores": as of score()}.

        user is a row with what all candidates have in common, or None. candidates are rows, a table,
        a mapping from inputs to columns, or bare ids.
        Ids are values of the input `item`, by default the only one for which the user has no value,
        apart from the time.
        `by` is a named score or a task, by default the first named score or the only task.
        Equal scores keep their order, and NaN comes last. Scores agree with score() within 1e-6."""
        names = [*self.tasks, *self.named_scores]
        if top_k is not None and operator.index(top_k) < 0:
            raise ValueError(f"top_k: expected a whole number that is not negative, not {top_k}")
        place, numbers = self._score_place(by), self._param_values(params)
        given = self._new_counts()
        own, _keep_user = self._read_user({} if user is None else user, given)
        given = [math.inf if count else 0 for count in given]  # all candidates share them
        inputs, values, n, _keep = self._read_candidates(candidates, own, item, given)
        self._check_given(_TO_SCORE, given, n)
        request = _Request(own, (ctypes.c_size_t * len(inputs))(*inputs), len(inputs), values, n, numbers)
        wide = any(i >= len(self.inputs) for i in inputs) or any(v.kind for v in own[len(self.inputs) :])
        k, width, scorer = n if top_k is None else min(operator.index(top_k), n), len(names), self._scorer(wide, events)
        order, scores, error = (ctypes.c_size_t * k)(), (ctypes.c_float * (k * width))(), _Error()
        _check(self._lib.mtps_rank(scorer.pointer, request, place, k, order, scores, ctypes.byref(error)), error)
        self._warn_of_stale_counters(scorer)
        return [{"index": order[i], "scores": dict(zip(names, scores[i * width : (i + 1) * width]))} for i in range(k)]

    def recommend(
        self, user: Any, top_k: int = 20, *, context: Any = None, events: Any = None, by: Any = None, params: Any = None,
        candidates: Any = None, filter: Any = None, exclude: Any = (), max_per: Any = None, keep_seen: bool = False,
        drop_seen: bool = False, after: Optional[str] = None, explore: Any = None,
    ) -> Recommendations:
        """Returns the best top_k items of the whole catalogue, each as {"id": a text, "scores": as of score()}.

        user is a value of data.user, or a row without the item's inputs. context adds further inputs to it.
        The retrieval task finds `candidates` items (up to 200), which are then ranked by `by`: by default the first
        named score, or else that task. The first call computes the vectors of all items.
        filter is an expression over the item's columns that must be true, and exclude has ids.
        max_per maps columns of the item to the most items that may have the same value in them.
        Items that the user has seen are left out unless keep_seen is set, here or in the model's configuration.
        drop_seen leaves them out even if the model allows repeats.
        after is the `next` of the previous page, whose items and those before it are left out.
        explore samples the list, and gives each item a "probability". It is a mapping that may have temperature,
        new_share, new_if and seed; {} takes the defaults and a random seed."""
        seen = _keeps_seen(keep_seen, drop_seen)
        return self._list(None, user, top_k, context, events, by, params, candidates, filter, exclude, max_per, seen, after, explore)

    def similar(
        self, items: Any, top_k: int = 20, *, user: Any = None, context: Any = None, events: Any = None, by: Any = None,
        params: Any = None, candidates: Any = None, filter: Any = None, exclude: Any = (), max_per: Any = None,
        keep_seen: bool = False, drop_seen: bool = False, after: Optional[str] = None, explore: Any = None,
    ) -> Recommendations:
        """Returns the top_k items that go with the given ones, which are left out themselves.

        items is one item, or a list or a table of them with the newest last. An item is an id, or a row with its
        columns, which can describe a new one. With a user, the candidates are ranked for that user.
        The other arguments and the result are those of recommend()."""
        items = _collected(items)
        if not hasattr(items, "columns"):
            items = items if hasattr(items, "items") and not hasattr(items, "to_list") else _python(items)
            is_one = isinstance(items, (str, bytes, Mapping)) or not isinstance(items, Iterable)
            name = self._wide.names[max(self._item_place, 0)]  # the library refuses a model without a catalogue
            items = [item if hasattr(item, "items") else {name: item} for item in ([items] if is_one else items)]
        try:
            values, n, _, _keep = self._read(items, wide=True)
        except Error as e:
            raise Error(e.status, f"items: {e.text.replace('row', 'item', 1) if e.row is not None else e.text}", e.hint) from None
        related = _Related(values, n, user is not None)
        seen = _keeps_seen(keep_seen, drop_seen)
        return self._list(related, user, top_k, context, events, by, params, candidates, filter, exclude, max_per, seen, after, explore)

    def _list(
        self, related: Optional[_Related], user: Any, top_k: int, context: Any, events: Any, by: Any, params: Any,
        candidates: Any, filter: Any, exclude: Any, max_per: Any, keeps_seen: int, after: Optional[str], explore: Any,
    ) -> Recommendations:
        options = _PageOptions(_name("after", after), None if explore is None else ctypes.pointer(_exploration(explore)))
        given = self._new_counts()
        own, wide, _keep_user = self._read_asking_user(user, context, given)
        excluded, n_excluded, _keep_ids = _read_ids(exclude)
        if not isinstance(max_per or {}, Mapping):
            raise TypeError(f"max_per: a mapping from columns to numbers is expected, not {type(max_per).__name__}")
        limits = [_Limit(_name("max_per", column), _count("max_per", most)) for column, most in (max_per or {}).items()]
        query = _Query(
            own, _count("top_k", top_k), _count("candidates", candidates or 0), _name("by", by), self._param_values(params),
            _name("filter", filter), excluded, n_excluded, (_Limit * len(limits))(*limits), len(limits), keeps_seen,
        )
        scorer, found, error = self._scorer(wide or related is not None, events), _Recommendations(), _Error()
        if related is None:
            status = self._lib.mtps_recommend_page(scorer.pointer, query, options, found, ctypes.byref(error))
        else:
            status = self._lib.mtps_similar(scorer.pointer, related, query, options, found, ctypes.byref(error))
        error.row = _NO_ROW
        _check(status, error)
        self._warn_of_stale_counters(scorer)
        result = self._last_list(scorer, found, options)
        result.absent_inputs = self._absent(_TO_RECOMMEND, given, 1) if related is None or user is not None else []
        return result

    def _last_list(self, scorer: _Scorer, found: _Recommendations, options: _PageOptions) -> Recommendations:
        names, page = [*self.tasks, *self.named_scores], _Page()
        width = len(names)
        self._lib.mtps_last_page(scorer.pointer, page)
        result = Recommendations(
            {"id": _shown_value(found.items[i]), "scores": dict(zip(names, found.scores[i * width : (i + 1) * width]))}
            for i in range(found.n)
        )
        result.by, result.retrieved_by = names[found.by], "popularity" if found.is_popular else "model"
        result.next, result.first_position = page.next.decode(), page.first_position
        result.seed = options.explore.contents.seed if options.explore else None
        if options.explore:
            for i, item in enumerate(result):
                item["probability"] = page.probabilities[i]
        return result

    def user_vector(self, user: Any, *, context: Any = None, events: Any = None) -> list[float]:
        """The user's vector, to search an index of those that `mtps export --item-vectors` writes.

        The arguments are those of recommend()."""
        given = self._new_counts()
        own, wide, _keep = self._read_asking_user(user, context, given)
        scorer, vector, error = self._scorer(wide, events), (ctypes.c_float * max(self._vector_width, 1))(), _Error()
        status = self._lib.mtps_user_vector(scorer.pointer, own, vector, ctypes.byref(error))
        error.row = _NO_ROW
        _check(status, error)
        self._check_given(_FOR_USER_VECTOR, given, 1)
        self._warn_of_stale_counters(scorer)
        return list(vector)

    def _read_asking_user(self, user: Any, context: Any, given: list[float]) -> tuple[Any, bool, Any]:
        """The values of a user and a context as one row, whether it is wide, and what pointers lead to."""
        if user is not None and not hasattr(user, "items"):
            if self._user_place < 0:
                error, place = _Error(), ctypes.c_size_t()
                with self._lock:
                    status = self._lib.mtps_choose_user_input(self._model, ctypes.byref(place), ctypes.byref(error))
                raise Error(status, "user: " + error.text.decode("utf-8", "replace"), error.hint.decode("utf-8", "replace"))
            user = {self.inputs[self._user_place]: user}
        if context is not None and not hasattr(context, "items"):
            raise TypeError(f"context: a mapping from inputs to values is expected, not {type(context).__name__}")
        row, more = ({} if part is None else dict(part.items()) for part in (user, context))
        for name in row.keys() & more.keys():
            raise Error(_DATA, f"user: the context has the input {name} too")
        values, keep = self._read_user({**row, **more}, given)
        return values, any(v.kind for v in values[len(self.inputs) :]), keep

    def features(self, rows: Any, events: Any = None) -> list[dict[str, dict[str, Any]]]:
        """The values that score() makes of these rows, after side tables, counters and expressions.

        Each row gets a dict from the names of features to {"value": ..., "missing": bool, "unknown": bool}.
        A value is unknown if it has an id without an embedding row, or a level that training has not kept.
        A list of ids also has "unknown_items", and a weighted one "weights"."""
        values, n_rows, wide, _keep = self._read(rows)
        scorer, width = self._scorer(wide, events), self._width(wide)
        shown, error, result = (_Shown * max(len(self._features), 1))(), _Error(), []
        for r in range(n_rows):
            status = self._lib.mtps_show_features(scorer.pointer, values[r * width], shown, ctypes.byref(error))
            error.row = r
            _check(status, error, f"row {r}: ")
            result.append({feature[0]: _shown_feature(one) for feature, one in zip(self._features, shown)})
        return result

    def _score_place(self, by: Any) -> int:
        name = None if by is None else str(by).replace("\0", "\\0").encode("utf-8", "replace")
        place, error = ctypes.c_size_t(), _Error()
        with self._lock:
            if not self._model:
                raise ValueError("the model is closed")
            _check(self._lib.mtps_choose_score(self._model, name, ctypes.byref(place), ctypes.byref(error)), error)
        return place.value

    def _read_user(self, user: Any, given: list[float]) -> tuple[Any, Any]:
        if not hasattr(user, "items"):
            raise TypeError(f"user: a mapping from inputs to values is expected, not {type(user).__name__}")
        try:
            values, _, _, keep = self._read([user], wide=True, given=given)
        except Error as e:
            raise Error(e.status, f"user: {e.text.removeprefix('row 0: ')}", e.hint) from None
        return values, keep

    def _read_candidates(self, candidates: Any, user: Any, item: Any, given: list[float]) -> tuple[list[int], Any, int, Any]:
        """The inputs that they have, their values of these, their number, and what pointers lead to."""
        candidates = _collected(candidates)
        if isinstance(candidates, (str, bytes)) or not (isinstance(candidates, Iterable) or hasattr(candidates, "columns")):
            raise TypeError(f"candidates: ids, rows, columns or a table are expected, not {type(candidates).__name__}")
        if isinstance(candidates, Mapping):
            candidates = _rows_of(candidates)
        if not hasattr(candidates, "columns"):
            candidates = list(_python(candidates))
            if candidates and all(type(c) is int and -(2**63) <= c < 2**63 for c in candidates):
                words = array.array("q", [_INTEGER, 0, 0]) * len(candidates)  # spares ctypes a call for each id
                words[2::_WORDS] = array.array("q", candidates)
                place = self._wide.place[self._item_input(user, item)]
                given[place] = math.inf
                return [place], _values_of(words), len(candidates), None
            if not all(hasattr(c, "items") for c in candidates):
                name = self._item_input(user, item)
                candidates = [c if hasattr(c, "items") else {name: c} for c in candidates]
        values, n, wide, keep = self._read(candidates, given=given)
        inputs, packed = _given_inputs(values, n, self._width(wide))
        return inputs, packed, n, keep

    def _item_input(self, user: Any, item: Any) -> str:
        """The name of the input that bare ids are values of, given the user's values."""
        if item is not None and item not in self._wide.place:
            raise Error(_USAGE, f"item: {item}: the model has no such input", self._wide.nearest(item))
        absent = [name for name, value in zip(self.inputs, user) if not value.kind and name not in self._times]
        left = absent if item is None else [item]
        if not left:
            raise Error(_USAGE, "candidates: these ids cannot be matched to an input, "
                                "because the user's values already fill every input")
        if len(left) > 1:
            raise Error(_USAGE, "candidates: these ids could belong to several inputs",
                        f"set item to one of {', '.join(left)}")
        return str(left[0])

    def _param_values(self, params: Any) -> Any:
        """The values of all parameters as the library takes them; None stands for those of the bundle."""
        if params is None:
            return None
        if not isinstance(params, Mapping):
            raise TypeError(f"params: a mapping from names to numbers is expected, not {type(params).__name__}")
        numbers = dict(self._params)
        for name, value in params.items():
            if name not in numbers:
                hint = f"its parameters are {', '.join(numbers)}" if numbers else ""
                raise Error(_USAGE, f"params: {name}: the model has no such parameter", hint)
            try:
                numbers[name] = float(value)
            except (TypeError, ValueError, OverflowError):
                numbers[name] = math.nan
            if not math.isfinite(numbers[name]):
                raise Error(_USAGE, f"params: {name}: expected a finite number, not {value!r}")
        return (ctypes.c_double * max(len(numbers), 1))(*numbers.values())

    def onnx_inputs(self, rows, events=None):
        """The inputs of the exported ONNX graph for these rows, as a dict of numpy arrays.

            inputs = model.onnx_inputs(rows)
            session.run(None, {i.name: inputs[i.name] for i in session.get_inputs()})

        Keys are int64 [rows]; the keys of a list feature are concatenated, with NAME.offsets and,
        if its items have weights, NAME.weights;
        numbers are float32 [rows, width]. Tasks that predict a time also get TASK.duration.
        The columns that named scores read are columns/NAME, float64 [rows]."""
        import numpy as np

        values, n_rows, wide, _keep = self._read_whole(rows)
        scorer = self._scorer(wide, events)
        columns, error = (_Column * max(len(self._features), 1))(), _Error()
        durations = np.zeros((n_rows, len(self.tasks)), np.float32)
        to = durations.ctypes.data_as(ctypes.POINTER(ctypes.c_float))
        _check(self._lib.mtps_make_keys(scorer.pointer, values, n_rows, columns, to, ctypes.byref(error)), error)
        inputs = {f"{task}.duration": durations[:, k : k + 1].copy() for k, task in enumerate(self.tasks)}
        numbers = np.zeros((n_rows, len(self._score_columns)))
        to = numbers.ctypes.data_as(ctypes.POINTER(ctypes.c_double))
        _check(self._lib.mtps_make_score_columns(scorer.pointer, values, n_rows, to, ctypes.byref(error)), error)
        inputs.update({f"columns/{name}": numbers[:, i].copy() for i, name in enumerate(self._score_columns)})

        def copy(pointer, *shape):
            return np.ctypeslib.as_array(pointer, shape).copy() if pointer and 0 not in shape else np.zeros(shape, pointer._type_)

        for (name, width, is_weighted), column in zip(self._features, columns):
            n_keys = n_rows
            if width:
                inputs[name] = copy(column.numbers, n_rows, width)
                continue
            if column.offsets:
                offsets = inputs[f"{name}.offsets"] = copy(column.offsets, n_rows + 1).astype(np.int64)
                n_keys = int(offsets[-1])
            inputs[name] = copy(column.keys, n_keys)
            if is_weighted:
                inputs[f"{name}.weights"] = copy(column.numbers, n_keys)
        return inputs

    def _width(self, wide: bool) -> int:
        return len(self._wide.names if wide else self.inputs)

    def _read(self, rows, wide=False, given=None):
        """Values of all rows and inputs, the number of rows, whether they are wide, and what pointers lead to."""
        if isinstance(rows, (Mapping, str, bytes)):
            raise TypeError(f"score() takes a list of rows, not {type(rows).__name__}: score([row])")
        table = _columns(rows)
        for name, _ in table or ():
            if name not in self._wide.place and name not in self._wide.objects:
                # A table of pyarrow takes no list of names in brackets.
                choice = "table.select(model.inputs)" if type(rows).__module__.startswith("pyarrow") else "table[model.inputs]"
                raise Error(_DATA, f"{name}: the model has no such input", f"pass only the input columns: {choice}")
        rows = [] if table else _mappings(rows, "row")
        if self._optional_names and not wide:
            wide = any(not self._optional_names.isdisjoint(row.keys()) for row in ([dict(table)] if table else rows))
        values, n_rows, keep = _read_rows(self._wide, self._width(wide), table, rows, given)
        return values, n_rows, wide, keep

    def _read_events(self, events: Any) -> tuple[Any, int, Any]:
        if isinstance(events, (Mapping, str, bytes)):
            raise TypeError(f"events: a list of rows or a table is expected, not {type(events).__name__}")
        table = _columns(events)
        rows = [] if table else _mappings(events, "event")
        if not self.event_inputs:  # the library says why it takes none
            return (_Value * 1)(), len(table[0][1]) if table else len(rows), None
        return _read_rows(self._events, len(self.event_inputs), table, rows)

    def _warn_of_stale_counters(self, scorer: _Scorer) -> None:
        """The text changes with the age, so Python's own filter would let every call warn."""
        warning = self._lib.mtps_scorer_counters_warning(scorer.pointer)
        if warning and time.monotonic() >= self._quiet_until:
            self._quiet_until = time.monotonic() + 3600
            text = warning.decode("utf-8", "replace")
            if self._stale_advice:
                text = text.partition(", with `mtps ")[0] + self._stale_advice
            warnings.warn(text, stacklevel=3)

    def _warn_of_side_tables(self, scorer: _Scorer, values: Any, n_rows: int) -> None:
        if time.monotonic() < self._tables_quiet_until:
            return
        text = ctypes.create_string_buffer(1024)
        if self._lib.mtps_side_tables_warning(scorer.pointer, values, n_rows, text, len(text)):
            self._tables_quiet_until = time.monotonic() + 3600
            # The key identifies a data frame, whose file the caller has never seen.
            warnings.warn(re.sub(r" \.cache/mtps/frames/\w+\.frame", "", text.value.decode("utf-8", "replace")), stacklevel=3)

    def _scorer(self, wide, events):
        """This thread's scorer, which has nothing left of its last call."""
        values, n_events, _keep = (None, 0, None) if events is None else self._read_events(events)
        with self._lock:
            if not self._model:
                raise ValueError("the model is closed")
            if not hasattr(self._scorers, "scorer"):
                self._scorers.scorer = self._spare_scorers.pop() if self._spare_scorers else self._new_scorer()
            scorer = self._scorers.scorer
        self._lib.mtps_scorer_set_wide_rows(scorer.pointer, wide)
        if n_events or self.event_inputs:
            error = _Error()
            _check(self._lib.mtps_scorer_set_events(scorer.pointer, values, n_events, ctypes.byref(error)), error)
            warning = self._lib.mtps_scorer_events_warning(scorer.pointer) if n_events else None
            if warning:
                warnings.warn(warning.decode("utf-8", "replace"), stacklevel=3)
        return scorer


def _count(what: str, value: Any) -> int:
    if operator.index(value) < 0:
        raise ValueError(f"{what}: expected a whole number that is not negative, not {value}")
    return min(operator.index(value), _NO_ROW)


def _name(what: str, text: Any) -> Any:
    """A text as the library takes it; None stays None."""
    if text is not None and not isinstance(text, str):
        raise TypeError(f"{what}: a text is expected, not {type(text).__name__}")
    if text and "\0" in text:
        raise ValueError(f"{what}: the text contains a NUL character")
    return None if text is None else text.encode("utf-8", "surrogateescape")


def _keeps_seen(keep_seen: bool, drop_seen: bool) -> int:
    if keep_seen and drop_seen:
        raise ValueError("keep_seen and drop_seen are opposites; set only one of them")
    return _DROP_SEEN if drop_seen else int(bool(keep_seen))


def _exploration(members: Any) -> _Exploration:
    if not isinstance(members, Mapping):
        raise TypeError(f"explore: a mapping is expected, not {type(members).__name__}; {{}} explores with the defaults")
    how: _Exploration = _library().mtps_default_exploration()
    how.seed = int.from_bytes(os.urandom(8), "little") >> 11  # as many bits as a float holds
    for name, value in members.items():
        if name not in ("temperature", "new_share", "new_if", "seed"):
            raise ValueError(f"explore: {name}: there is no such member; it has temperature, new_share, new_if and seed")
        if value is None:
            continue
        if name == "new_if":
            how.new_if = _name("explore: new_if", value)
            continue
        if name == "seed" and not (isinstance(value, numbers.Integral) and 0 <= int(value) < 2**63):
            raise ValueError(f"explore: {name}: expected a whole number from 0 to 2^63 - 1, not {value!r}")
        if not isinstance(value, numbers.Real):
            raise TypeError(f"explore: {name}: expected a number, not {type(value).__name__}")
        setattr(how, name, value)
    return how


def _read_ids(ids: Any) -> tuple[Any, int, list[Any]]:
    """The values of the ids to exclude, their number, and what pointers lead to."""
    if isinstance(ids, (str, bytes)) or not isinstance(ids, (Iterable, type(None))):
        raise TypeError(f"exclude: a list of ids is expected, not {type(ids).__name__}")
    listed = [] if ids is None else list(_python(ids))
    values = (_Value * len(listed))()
    keep: list[Any] = []
    for i, one in enumerate(listed):
        try:
            _fill(values[i], one, keep, 0)
        except ValueError as why:
            raise Error(_DATA, f"exclude: id {i}: {why}") from None
    return values, len(listed), keep


def _mappings(rows: Any, what: str) -> list[Any]:
    listed = list(rows)
    for r, row in enumerate(listed):
        if not isinstance(row, Mapping) and not hasattr(row, "items"):  # a Series of pandas has them, too
            raise TypeError(f"{what} {r}: a mapping from inputs to values is expected, not {type(row).__name__}")
    return listed


def _read_rows(layout: _Layout, width: int, table: Any, rows: list[Any], given: Any = None) -> tuple[Any, int, list[Any]]:
    """The values of a table's columns or else of rows, the number of rows, and what pointers lead to.

    given, unless it is None, counts the rows that name each place."""
    n_rows = len(table[0][1]) if table else len(rows)
    values = (_Value * max(n_rows * width, 1))()
    keep: list[Any] = []

    def fill(row: int, name: Any, value: Any) -> None:
        place = layout.place.get(name) if isinstance(name, str) else None
        if place is None and isinstance(name, str) and name in layout.objects:
            members = _python(value)
            if isinstance(members, Mapping):
                for inner, member in members.items():
                    fill(row, f"{name}.{inner}", member)
            if isinstance(members, Mapping) or _is_missing(members):
                return
        if place is None and name in layout.ignored:
            return
        if place is None:
            raise Error(_DATA, f"{layout.row} {row}: {name}: {layout.unknown}", layout.nearest(name), row=row)
        if given is not None:
            given[place] += 1
        try:
            _fill(values[row * width + place], value, keep, 2 if name in layout.weighted else 1)
        except ValueError as why:
            raise Error(_DATA, f"{layout.row} {row}: {name}: {why}", row=row) from None

    for name, column in table or ():
        for row, value in enumerate(column):
            fill(row, name, value)
    for r, mapping in enumerate(rows):
        for name, value in mapping.items():
            fill(r, name, value)
    return values, n_rows, keep


def _shown_value(value: _Value) -> Any:
    if value.kind == _TEXT:  # it may contain NUL, where u.text would end
        return _text(ctypes.string_at(value.u.list, value.n))
    if value.kind == _LIST:
        return [_shown_value(item) for item in value.u.list[: value.n]]
    return _shortest_float(value.u.real, "f") if value.kind == _REAL else None


def _shown_feature(shown: _Shown) -> dict[str, Any]:
    value = _shown_value(shown.value)
    feature = {"value": value, "missing": bool(shown.is_missing), "unknown": bool(shown.is_unknown)}
    if shown.unknown_items:
        feature["unknown_items"] = [item for i, item in enumerate(value) if shown.unknown_items[i]]
    if shown.weights:
        feature["weights"] = [_shortest_float(weight, "f") for weight in shown.weights[: len(value)]]
    return feature


def _rows_of(columns: Mapping[Any, Any]) -> list[dict[Any, Any]]:
    """The candidates in a mapping from inputs to columns."""
    lists = {}
    for name, column in columns.items():
        if isinstance(column, (Mapping, str, bytes)) or not isinstance(column, Iterable):
            raise TypeError(f"candidates: {name}: a column of values is expected, not {type(column).__name__}")
        lists[name] = list(_python(column))
    if len({len(values) for values in lists.values()}) > 1:
        lengths = ", ".join(f"{name} has {len(values)}" for name, values in lists.items())
        raise Error(_DATA, f"candidates: the columns differ in length: {lengths}")
    return [dict(zip(lists, row)) for row in zip(*lists.values())]


def _values_of(words: Any) -> Any:
    return (_Value * (len(words) // _WORDS)).from_buffer(words)


def _given_inputs(values: Any, n_rows: int, n_inputs: int) -> tuple[list[int], Any]:
    """The inputs that some row has, and the rows with only those."""
    words, step = array.array("q", bytes(values)), _WORDS * n_inputs
    inputs = [i for i in range(n_inputs) if any(words[_WORDS * i :: step])]
    packed = array.array("q", [0]) * (_WORDS * len(inputs) * n_rows)
    for column, i in enumerate(inputs):
        for word in range(_WORDS):
            packed[_WORDS * column + word :: _WORDS * len(inputs)] = words[_WORDS * i + word :: step]
    return inputs, _values_of(packed)


def _text(name):
    """Names of data that is not UTF-8 come out as os.fsdecode has them, never as an error."""
    return name.decode("utf-8", "surrogateescape")


def _pair(item: Any) -> Any:
    """An item of a weighted list may be a struct of two members: the id, then the weight."""
    item = _python(item)
    return list(item.values()) if isinstance(item, Mapping) and len(item) == 2 else item


def _fill(to, value, keep, depth=1):
    """depth: levels of lists. ValueError says what is wrong with the value."""
    value = _cell(value)
    if depth == 2 and isinstance(value, Mapping):  # from ids to weights
        value = list(value.items())
    if isinstance(value, (list, tuple)):
        if not depth:
            raise ValueError("a list in a list is not supported")
        items = (_Value * max(len(value), 1))()
        for item, v in zip(items, value):
            _fill(item, _pair(v) if depth == 2 else v, keep, depth - 1)
        keep.append(items)
        to.kind, to.n, to.u.list = _LIST, len(value), items
    elif isinstance(value, (str, bytes, bytearray)):
        text = _encode(value) if isinstance(value, str) else bytes(value)
        keep.append(text)
        to.kind, to.n, to.u.text = _TEXT if isinstance(value, str) else _BYTES, len(text), text
    elif _is_missing(value):
        return
    elif isinstance(value, (datetime.date, datetime.time)):
        _fill(to, _time(str(value)), keep)
    else:
        _fill_number(to, value, keep)


def _encode(text):
    try:
        return text.encode()
    except UnicodeEncodeError as why:
        raise ValueError(f"character {why.start} (U+{ord(text[why.start]):04X}) cannot be encoded as UTF-8: pass bytes instead") from None


def _fill_number(to, value, keep):
    if isinstance(value, decimal.Decimal) and value.is_finite() and value == value.to_integral_value():
        value = int(value)  # a float would lose digits
    elif isinstance(value, decimal.Decimal) and value.is_finite() and decimal.Decimal(repr(float(value))) != value:
        _fill(to, format(value, "f").rstrip("0"), keep)
        return
    try:
        number = operator.index(value)  # int, bool
    except TypeError:
        if not hasattr(value, "__float__"):
            raise ValueError(f"a value of type {type(value).__name__} is not supported") from None
        number = float(value)
        if math.isfinite(number):
            to.kind, to.u.real = _REAL, number
        return
    if -(2**63) <= number < 2**63:
        to.kind, to.u.integer = _INTEGER, number
    else:
        _fill(to, str(number), keep)
