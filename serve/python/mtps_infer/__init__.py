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

import ctypes
import difflib
from collections.abc import Iterable, Mapping
from typing import Any, Optional

from . import _foreign, _library, _lists, _rows
from ._bundle import Bundle
from ._library import DATA, FOR_USER_VECTOR, PACKED, TO_RECOMMEND, TO_SCORE, USAGE, Error, library
from ._lists import Recommendations
from ._rows import Rows

__all__ = ["Error", "Model", "Recommendations", "cross_key", "key", "version"]


def version() -> str:
    """Version of the library."""
    return _library.text_of(library().mtps_version())


def key(value: object, *, signed: bool = True) -> int:
    """The key of one id or category, as the signed 64-bit integer that an exported ONNX graph takes.

    With signed=False it is the unsigned integer that checkpoints and `mtps ckpt dump` have.
    None and NaN give the key of a missing value. A string is hashed exactly as written, so for a model
    with `data.values: normalized` use Model.onnx_inputs, which normalises it first."""
    return (ctypes.c_int64 if signed else ctypes.c_uint64)(library().mtps_value_key(_rows.scalar(value))).value


def cross_key(first: int, second: int, *, signed: bool = True) -> int:
    """The key of a feature cross, from the keys of its two features in their configured order."""
    return (ctypes.c_int64 if signed else ctypes.c_uint64)(library().mtps_cross_key(first % 2**64, second % 2**64)).value


class Model(Bundle):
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

    def score(self, rows: Any, params: Any = None, events: Any = None) -> list[dict[str, float]]:
        """Scores an iterable of rows or a table, and returns a dict with the tasks and named scores for each row.

        params maps some parameters of the named scores to other values. A missing named score is NaN.
        Raises Error if a value is not valid for its input, and TypeError if a row is not a mapping."""
        tasks, named = self._score(self._rows_of(rows), params, events)
        columns = _lists.columns_of(tasks, len(self.tasks)) + _lists.columns_of(named, len(self.named_scores))
        return _lists.by_name(self._outputs, columns)

    def rank(
        self, user: Any, candidates: Any, top_k: Any = None, by: Any = None, params: Any = None, item: Any = None,
        events: Any = None,
    ) -> list[dict[str, Any]]:
        """Returns the best top_k candidates in order, each as {"index": its place, "scores": as of score()}.

        user is a row with what all candidates have in common, or None. candidates are rows, a table,
        a mapping from inputs to columns, or bare ids.
        Ids are values of the input `item`, by default the only one for which the user has no value,
        apart from the time.
        `by` is a named score or a task, by default the first named score, or else the model's first task.
        Equal scores keep their order, and NaN comes last. Scores agree with score() within 1e-6."""
        most = None if top_k is None else _lists.count("top_k", top_k)
        place, numbers, scorer = self._score_place(by), self._param_values(params), self._scorer(False, events)
        shared, own = self._read_user(scorer, {} if user is None else user)
        rows = self._candidates(candidates, own, item)
        read = rows.read(scorer, PACKED)
        self._check_given(TO_SCORE, shared, rows)
        if read.width and read.inputs[read.width - 1] >= len(self.inputs):
            self._lib.mtps_scorer_set_wide_rows(scorer.pointer, True)
        request = _library.Request(own.values, read.inputs, read.width, read.values, rows.n, numbers)
        k, width = rows.n if most is None else min(most, rows.n), len(self._outputs)
        order, scores = (ctypes.c_size_t * k)(), (ctypes.c_float * (k * width))()
        scorer.call(self._lib.mtps_rank, request, place, k, order, scores)
        self._warn_of_stale_counters(scorer)
        named = _lists.by_name(self._outputs, _lists.columns_of(scores, width))
        return [{"index": index, "scores": row} for index, row in zip(order[:], named)]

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
        seen = _lists.keeps_seen(keep_seen, drop_seen)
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
        items = _foreign._collected(items)
        if not hasattr(items, "columns"):
            items = items if hasattr(items, "items") and not hasattr(items, "to_list") else _foreign._python(items)
            is_one = isinstance(items, (str, bytes, Mapping)) or not isinstance(items, Iterable)
            name = self._wide.names[max(self._item_place, 0)]  # the library refuses a model without a catalogue
            items = [item if hasattr(item, "items") else {name: item} for item in ([items] if is_one else items)]
        try:
            read = _rows.of(self._wide, items, "item").read(self._scorer(True, None))
        except Error as e:
            raise Error(e.status, f"items: {e.text}", e.hint) from None
        related = _library.Related(read.values, read.n_rows, user is not None)
        seen = _lists.keeps_seen(keep_seen, drop_seen)
        return self._list(related, user, top_k, context, events, by, params, candidates, filter, exclude, max_per, seen, after, explore)

    def _list(
        self, related: Optional[_library.Related], user: Any, top_k: int, context: Any, events: Any, by: Any, params: Any,
        candidates: Any, filter: Any, exclude: Any, max_per: Any, keeps_seen: int, after: Optional[str], explore: Any,
    ) -> Recommendations:
        how = None if explore is None else ctypes.pointer(_lists.exploration(explore))
        options, found = _library.PageOptions(_lists.encoded("after", after), how), _library.Found()
        scorer = self._scorer(related is not None, events)
        rows, own = self._read_user(scorer, self._asking_user(user, context))
        excluded, limits = _rows.scalars(exclude), _lists.limits(max_per)
        query = _library.Query(
            own.values, _lists.count("top_k", top_k), _lists.count("candidates", candidates or 0), _lists.encoded("by", by),
            self._param_values(params), _lists.encoded("filter", filter), excluded, len(excluded), limits, len(limits), keeps_seen,
        )
        if related is None:
            _call_without_rows(scorer, self._lib.mtps_recommend_page, query, options, found)
        else:
            _call_without_rows(scorer, self._lib.mtps_similar, related, query, options, found)
        self._warn_of_stale_counters(scorer)
        result = _lists.last_list(scorer, found, options, self._outputs)
        result.absent_inputs = self._absent(TO_RECOMMEND, rows) if related is None or user is not None else []
        return result

    def user_vector(self, user: Any, *, context: Any = None, events: Any = None) -> list[float]:
        """The user's vector, to search an index of those that `mtps export --item-vectors` writes.

        The arguments are those of recommend()."""
        scorer, vector = self._scorer(False, events), (ctypes.c_float * max(self._vector_width, 1))()
        rows, own = self._read_user(scorer, self._asking_user(user, context))
        _call_without_rows(scorer, self._lib.mtps_user_vector, own.values, vector)
        self._check_given(FOR_USER_VECTOR, rows)
        self._warn_of_stale_counters(scorer)
        return vector[:]

    def _asking_user(self, user: Any, context: Any) -> dict[str, Any]:
        """A user and a context as one row."""
        if user is not None and not hasattr(user, "items"):
            if self._user_place < 0:
                error, place = _library.Fault(), ctypes.c_size_t()
                with self._lock:
                    status = self._lib.mtps_choose_user_input(self._model, ctypes.byref(place), ctypes.byref(error))
                raise Error(status, "user: " + error.text.decode("utf-8", "replace"), error.hint.decode("utf-8", "replace"))
            user = {self.inputs[self._user_place]: user}
        if context is not None and not hasattr(context, "items"):
            raise TypeError(f"context: a mapping from inputs to values is expected, not {type(context).__name__}")
        row, more = ({} if part is None else dict(part.items()) for part in (user, context))
        for name in row.keys() & more.keys():
            raise Error(DATA, f"user: the context has the input {name} too")
        return {**row, **more}

    def features(self, rows: Any, events: Any = None) -> list[dict[str, dict[str, Any]]]:
        """The values that score() makes of these rows, after side tables, counters and expressions.

        Each row gets a dict from the names of features to {"value": ..., "missing": bool, "unknown": bool}.
        A value is unknown if it has an id without an embedding row, or a level that training has not kept.
        A list of ids also has "unknown_items", and a weighted one "weights"."""
        scorer = self._scorer(True, events)
        read, shown, result = self._rows_of(rows).read(scorer), (_library.Shown * max(len(self._features), 1))(), []
        for r in range(read.n_rows):
            status = self._lib.mtps_show_features(scorer.pointer, read.values[r * read.width], shown, scorer.error)
            scorer.error.row = r
            _library.check(status, scorer.error, f"row {r}: ")
            result.append({feature[0]: _shown_feature(one) for feature, one in zip(self._features, shown)})
        return result

    def _rows_of(self, rows: Any) -> Rows:
        if type(rows) is not list and isinstance(rows, (Mapping, str, bytes)):
            raise TypeError(f"score() takes a list of rows, not {type(rows).__name__}: score([row])")
        return _rows.of(self._wide, rows)

    def _read_user(self, scorer: _library.Scorer, user: Any) -> tuple[Rows, _library.Batch]:
        """Also makes the scorer's rows wide if the user has an optional input."""
        if not hasattr(user, "items"):
            raise TypeError(f"user: a mapping from inputs to values is expected, not {type(user).__name__}")
        try:
            rows = _rows.of(self._wide, [user], "")
            read = rows.read(scorer)
        except Error as e:
            raise Error(e.status, f"user: {e.text}", e.hint) from None
        if self.optional_inputs and any(rows.given[len(self.inputs) : len(self._wide.names)]):
            self._lib.mtps_scorer_set_wide_rows(scorer.pointer, True)
        return rows, read

    def _candidates(self, candidates: Any, user: _library.Batch, item: Any) -> Rows:
        if type(candidates) is not list:
            candidates = _foreign._collected(candidates)
            if _foreign._is_table(candidates):
                return _rows.of(self._wide, candidates)
            if isinstance(candidates, (str, bytes)) or not isinstance(candidates, Iterable):
                raise TypeError(f"candidates: ids, rows, columns or a table are expected, not {type(candidates).__name__}")
            if isinstance(candidates, Mapping):
                return _rows.of_columns(self._wide, candidates)
            candidates = list(_foreign._python(candidates))
        are_rows = {hasattr(kind, "items") for kind in set(map(type, candidates))}
        if False not in are_rows:
            return _rows.of(self._wide, candidates)
        name = self._item_input(user, item)
        if True not in are_rows:
            return Rows(self._wide, {name: candidates})
        return _rows.of(self._wide, [c if hasattr(c, "items") else {name: c} for c in candidates])

    def _item_input(self, user: _library.Batch, item: Any) -> str:
        """The name of the input that bare ids are values of, given the user's values."""
        if item is not None:
            if item in self._wide.names or item in self._wide.numbered:
                return item
            near = difflib.get_close_matches(item, self._wide.names, 1) if isinstance(item, str) else []
            raise Error(USAGE, f"item: {item}: the model has no such input", f"did you mean {near[0]}?" if near else "")
        values = user.values[: len(self.inputs)]
        left = [name for name, value in zip(self.inputs, values) if not value.kind and name not in self._times]
        if not left:
            raise Error(USAGE, "candidates: these ids cannot be matched to an input, "
                                "because the user's values already fill every input")
        if len(left) > 1:
            raise Error(USAGE, "candidates: these ids could belong to several inputs",
                        f"set item to one of {', '.join(left)}")
        return str(left[0])

    def onnx_inputs(self, rows: Any, events: Any = None) -> dict[str, Any]:
        """The inputs of the exported ONNX graph for these rows, as a dict of numpy arrays.

            inputs = model.onnx_inputs(rows)
            session.run(None, {i.name: inputs[i.name] for i in session.get_inputs()})

        Keys are int64 [rows]; the keys of a list feature are concatenated, with NAME.offsets and,
        if its items have weights, NAME.weights;
        numbers are float32 [rows, width]. Tasks that predict a time also get TASK.duration.
        The columns that named scores read are columns/NAME, float64 [rows]."""
        import numpy as np

        rows, scorer = self._rows_of(rows), self._scorer(True, events)
        read, n_rows = rows.read(scorer), rows.n
        self._check_given(TO_SCORE, rows)
        columns = (_library.Column * max(len(self._features), 1))()
        durations = np.zeros((n_rows, len(self.tasks)), np.float32)
        to = durations.ctypes.data_as(ctypes.POINTER(ctypes.c_float))
        scorer.call(self._lib.mtps_make_keys, read.values, n_rows, columns, to)
        inputs = {f"{task}.duration": durations[:, k : k + 1].copy() for k, task in enumerate(self.tasks)}
        numbers = np.zeros((n_rows, len(self._score_columns)))
        to = numbers.ctypes.data_as(ctypes.POINTER(ctypes.c_double))
        scorer.call(self._lib.mtps_make_score_columns, read.values, n_rows, to)
        inputs.update({f"columns/{name}": numbers[:, i].copy() for i, name in enumerate(self._score_columns)})

        def copy(pointer: Any, *shape: int) -> Any:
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


def _call_without_rows(scorer: _library.Scorer, function: Any, *arguments: Any) -> None:
    """Calls a function whose errors are about no row."""
    status = function(scorer.pointer, *arguments, scorer.error)
    scorer.error.row = _library.NO_ROW
    _library.check(status, scorer.error)


def _shown_value(value: _library.Value) -> Any:
    if value.kind == _library.TEXT:  # it may contain NUL, where u.text would end
        return _library.text_of(ctypes.string_at(value.u.list, value.n))
    if value.kind == _library.LIST:
        return [_shown_value(item) for item in value.u.list[: value.n]]
    return _foreign._shortest_float(value.u.real, "f") if value.kind == _library.REAL else None


def _shown_feature(shown: _library.Shown) -> dict[str, Any]:
    value = _shown_value(shown.value)
    feature = {"value": value, "missing": bool(shown.is_missing), "unknown": bool(shown.is_unknown)}
    if shown.unknown_items:
        feature["unknown_items"] = [item for i, item in enumerate(value) if shown.unknown_items[i]]
    if shown.weights:
        feature["weights"] = [_foreign._shortest_float(weight, "f") for weight in shown.weights[: len(value)]]
    return feature
