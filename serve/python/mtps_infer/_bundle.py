"""The life of an open bundle: its description, its pickle, its threads' scorers and its warnings."""

from __future__ import annotations

import array
import ctypes
import itertools
import math
import operator
import os
import re
import threading
import time
import types
import warnings
import weakref
from collections.abc import Mapping
from typing import Any, Optional, TypeVar

from . import _files, _rows
from ._library import DATA, EVENTS, FOR_USER_VECTOR, IO, NO_ROW, TO_RECOMMEND, TO_SCORE, USAGE
from ._library import Error, Fault, Info, Scorer, check, library, text_of
from ._rows import Layout, Rows

_SKIP_BIG_CHECKS, _BF16, _MMAP = 1, 2, 4  # enum mtps_open_flags
_PROBABILITY = 0  # of enum mtps_task_kind
_REQUIRED = 2  # of enum mtps_need
_ZERO = array.array("f", [0])
_Self = TypeVar("_Self")


class Bundle:
    """What all requests to a Model share."""

    def __init__(
        self, path: Any, check_all: bool = True, precision: str = "f32", mmap: bool = False,
        rank_cache: Optional[int] = None, earlier: Optional[Bundle] = None,
    ) -> None:
        path = os.fsencode(path)
        if b"\0" in path:
            raise ValueError("mtps_infer.Model: the path contains a NUL character")
        if rank_cache is not None and not 0 <= operator.index(rank_cache) <= NO_ROW:
            raise ValueError(f"mtps_infer.Model: rank_cache {rank_cache} is not a number of bytes")
        if earlier is not None and not isinstance(earlier, Bundle):
            raise TypeError(f"mtps_infer.Model: earlier must be a Model, not {type(earlier).__name__}")
        self._rank_cache, self._precision = rank_cache, precision
        lib = self._lib = library()
        self._lock = threading.Lock()  # of what close() takes away
        self._scorers = threading.local()
        self._spare_scorers: list[Scorer] = []  # warm, for threads that have none yet
        self._all_scorers: weakref.WeakSet[Scorer] = weakref.WeakSet()
        self._model: Any = ctypes.c_void_p()
        error = Fault()
        if precision not in ("f32", "bf16"):
            raise ValueError(f"mtps_infer.Model: precision {precision!r} is neither 'f32' nor 'bf16'")
        flags = (0 if check_all else _SKIP_BIG_CHECKS) | (_BF16 if precision == "bf16" else 0) | (_MMAP if mmap else 0)
        self._quiet_until = self._tables_quiet_until = 0.0
        self._stale_advice = ""  # what the model's owner advises for stale counters, in place of commands
        check(lib.mtps_open(path, flags, ctypes.byref(self._model), error), error)
        self._describe_inputs()
        self._describe()
        self._files: Optional[_files.Files] = _files.Files(self.info["path"], self.info["id"])
        self._describe_named_scores()
        self._describe_events()
        self._needs = [self._needs_of(kind) for kind in (TO_SCORE, TO_RECOMMEND, FOR_USER_VECTOR)]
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
            raise Error(IO, f"the model cannot be pickled: {why}", "open it again from a copy that does not change") from None
        public = {name: value for name, value in vars(self).items() if not name.startswith("_") and name != "params"}
        return {"files": contents, "precision": self._precision, "rank_cache": self._rank_cache, "attributes": public}

    def __setstate__(self, state: Mapping[str, Any]) -> None:
        with _files.restored(state["files"]) as path:
            Bundle.__init__(self, path, precision=state["precision"], rank_cache=state["rank_cache"])
        vars(self).update(state["attributes"])

    def _warm_up(self, earlier: Bundle) -> None:
        with earlier._lock:
            if not earlier._model:
                raise ValueError("mtps_infer.Model: the earlier model is closed; close it after this one is open")
            model, n_threads = earlier._model, len(earlier._all_scorers)
            # A scorer keeps the model's memory, should another thread close it meanwhile.
            _holder = next(iter(earlier._all_scorers), None) or Scorer(model)
        error = Fault()
        check(self._lib.mtps_warm_up(self._model, model, error), error)
        self._spare_scorers = [self._new_scorer() for _ in range(n_threads)]
        for scorer in self._spare_scorers:
            self._lib.mtps_scorer_warm_up(scorer.pointer)

    def _new_scorer(self) -> Scorer:
        scorer = Scorer(self._model)
        if self._rank_cache is not None:
            self._lib.mtps_scorer_set_cache(scorer.pointer, self._rank_cache)
        self._all_scorers.add(scorer)
        return scorer

    def _describe_inputs(self) -> None:
        lib = self._lib
        n = range(lib.mtps_n_inputs(self._model))
        entries = [lib.mtps_input(self._model, i).contents for i in n]
        self.inputs = [text_of(e.name) for e in entries]
        self.lists = [text_of(e.name) for e in entries if e.is_list]
        optional = [lib.mtps_optional_input(self._model, i).contents for i in range(lib.mtps_n_optional_inputs(self._model))]
        self.optional_inputs = [text_of(e.name) for e in optional]
        self._wide = Layout(entries + optional)
        tasks = [lib.mtps_task(self._model, i).contents for i in range(lib.mtps_n_tasks(self._model))]
        self.tasks = [text_of(t.name) for t in tasks]
        self.probability_tasks = [text_of(t.name) for t in tasks if t.kind == _PROBABILITY]
        features = (lib.mtps_feature(self._model, i).contents for i in range(lib.mtps_n_features(self._model)))
        self._features = [(text_of(f.name), f.width, f.is_weighted) for f in features]
        self._user_place, self._vector_width = lib.mtps_find_user_input(self._model), lib.mtps_vector_width(self._model)
        self._item_place = lib.mtps_find_item_input(self._model)

    def _describe_named_scores(self) -> None:
        lib, model = self._lib, self._model
        named = (lib.mtps_named_score(model, i).contents for i in range(lib.mtps_n_named_scores(model)))
        self.named_scores = {text_of(s.name): text_of(s.expression) for s in named}
        params = (lib.mtps_param(model, i).contents for i in range(lib.mtps_n_params(model)))
        self._params = {text_of(p.name): p.value for p in params}
        self.params = types.MappingProxyType(self._params)
        self._outputs = [*self.tasks, *self.named_scores]
        self._score_columns = [text_of(lib.mtps_score_column(model, i)) for i in range(lib.mtps_n_score_columns(model))]

    def _describe_events(self) -> None:
        lib, model = self._lib, self._model
        entries = [lib.mtps_event_input(model, i).contents for i in range(lib.mtps_n_event_inputs(model))]
        columns = itertools.takewhile(lambda name: name is not None, (lib.mtps_log_column(model, i) for i in itertools.count()))
        self._events = Layout(entries, map(text_of, columns))
        self.event_inputs = list(self._events.names)
        self._times = {name for i, name in enumerate(self.inputs) if lib.mtps_is_time_input(model, i)}

    def _needs_of(self, kind: int) -> dict[int, int]:
        """The mtps_need of each place that such a request should fill."""
        needs, error = (ctypes.c_int * max(len(self.inputs), 1))(), Fault()
        check(self._lib.mtps_input_needs(self._model, kind, needs, error), error)
        return {place: need for place, need in enumerate(needs) if need}

    def _absent(self, kind: int, *parts: Rows) -> list[str]:
        """The inputs that each of these parts of a request lacks on some row. A required one is an Error."""
        absent = list(self._needs[kind])
        for rows in parts:
            absent = [place for place in absent if rows.given[place] < rows.n and rows.lacks(place)]
        for place in absent:
            if self._needs[kind][place] == _REQUIRED:
                text = f"{self.inputs[place]}: the request lacks this input, whose side table or counter was left out of the bundle"
                raise Error(DATA, text, "give it in every row, as None where it is unknown, or open a whole bundle")
        return [self.inputs[place] for place in absent]

    def _check_given(self, kind: int, *parts: Rows, depth: int = 3) -> None:
        """Warns of absent inputs, for results that cannot name them themselves."""
        if names := ", ".join(self._absent(kind, *parts)):
            warnings.warn(f"absent inputs are scored as missing: {names}; give None for an unknown value", stacklevel=depth)

    def _describe(self) -> None:
        info = Info()
        self._lib.mtps_describe(self._model, ctypes.byref(info))
        values = ((name, getattr(info, name)) for name, _ in Info._fields_)
        self.info = {name: text_of(value) if isinstance(value, bytes) else value for name, value in values}

    def close(self) -> None:
        """Closes the model; closing twice is harmless. Afterwards score() raises ValueError."""
        with self._lock:
            model, self._model = self._model, None
            self._scorers = threading.local()  # those in use go when their score() ends
            self._spare_scorers = []
            self._files = None
        if model:
            self._lib.mtps_close(model)

    def __enter__(self: _Self) -> _Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def __del__(self) -> None:
        if getattr(self, "_model", None):
            self.close()

    def _score_place(self, by: Any) -> int:
        name = None if by is None else str(by).replace("\0", "\\0").encode("utf-8", "replace")
        place, error = ctypes.c_size_t(), Fault()
        with self._lock:
            if not self._model:
                raise ValueError("the model is closed")
            check(self._lib.mtps_choose_score(self._model, name, ctypes.byref(place), error), error)
        return place.value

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
                raise Error(USAGE, f"params: {name}: the model has no such parameter", hint)
            try:
                numbers[name] = float(value)
            except (TypeError, ValueError, OverflowError):
                numbers[name] = math.nan
            if not math.isfinite(numbers[name]):
                raise Error(USAGE, f"params: {name}: expected a finite number, not {value!r}")
        return (ctypes.c_double * max(len(numbers), 1))(*numbers.values())

    def _warn_of_stale_counters(self, scorer: Scorer, depth: int = 3) -> None:
        """The text changes with the age, so Python's own filter would let every call warn."""
        warning = self._lib.mtps_scorer_counters_warning(scorer.pointer)
        if warning and time.monotonic() >= self._quiet_until:
            self._quiet_until = time.monotonic() + 3600
            text = warning.decode("utf-8", "replace")
            if self._stale_advice:
                text = text.partition(", with `mtps ")[0] + self._stale_advice
            warnings.warn(text, stacklevel=depth)

    def _warn_of_side_tables(self, text: bytes) -> None:
        if time.monotonic() >= self._tables_quiet_until:
            self._tables_quiet_until = time.monotonic() + 3600
            # The key identifies a data frame, whose file the caller has never seen.
            warnings.warn(re.sub(r" \.cache/mtps/frames/\w+\.frame", "", text.decode("utf-8", "replace")), stacklevel=4)

    def _scorer(self, wide: bool, events: Any, depth: int = 3) -> Scorer:
        """This thread's scorer, which has nothing left of its last call. The caller keeps it until its own end,
        because close() may come in another thread."""
        if events is not None and isinstance(events, (Mapping, str, bytes)):
            raise TypeError(f"events: a list of rows or a table is expected, not {type(events).__name__}")
        rows = None if events is None else _rows.of(self._events, events, "event", EVENTS)
        with self._lock:
            if not self._model:
                raise ValueError("the model is closed")
            if not hasattr(self._scorers, "scorer"):
                self._scorers.scorer = self._spare_scorers.pop() if self._spare_scorers else self._new_scorer()
            scorer: Scorer = self._scorers.scorer
        if self.optional_inputs:
            self._lib.mtps_scorer_set_wide_rows(scorer.pointer, wide)
        if rows and rows.n:
            read = rows.read(scorer)
            scorer.call(self._lib.mtps_scorer_set_events, read.values, rows.n)
            if warning := self._lib.mtps_scorer_events_warning(scorer.pointer):
                warnings.warn(warning.decode("utf-8", "replace"), stacklevel=depth)
        elif self.event_inputs:
            scorer.call(self._lib.mtps_scorer_set_events, None, 0)
        return scorer

    def _score(self, rows: Rows, params: Any, events: Any) -> tuple[array.array[float], array.array[float]]:
        """The tasks and the named scores, row after row."""
        numbers, scorer, warning = self._param_values(params), self._scorer(True, events, 4), None
        tasks, named = _ZERO * (rows.n * len(self.tasks)), _ZERO * (rows.n * len(self.named_scores))
        for batch in rows.blocks():
            scorer.call(self._lib.mtps_score_batch, batch, numbers, tasks.buffer_info()[0], named.buffer_info()[0])
            warning = batch.warning
        self._check_given(TO_SCORE, rows, depth=4)
        self._warn_of_stale_counters(scorer, 4)
        if warning:
            self._warn_of_side_tables(warning)
        return tasks, named
