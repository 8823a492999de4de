"""The types and functions of mtps.h, through ctypes."""

from __future__ import annotations

import ctypes
import functools
import os
from typing import Any, Optional

TEXT, INTEGER, REAL, LIST, BYTES = 1, 2, 3, 4, 5  # enum mtps_kind
USAGE, DATA, IO = 64, 65, 74  # of enum mtps_status
TO_SCORE, TO_RECOMMEND, FOR_USER_VECTOR = range(3)  # enum mtps_request_kind
RECORDS, EVENTS, PACKED, SKIP_UNKNOWN = 1, 2, 4, 8  # enum mtps_batch_flags
NO_ROW = ctypes.c_size_t(-1).value
_SONAME = "libmtps_infer.so.0"


class Error(Exception):
    """An error of the inference library: its message, followed by a hint if there is one."""

    __module__ = "mtps_infer"

    def __init__(self, status: int, text: str, hint: str = "", row: Optional[int] = None) -> None:
        super().__init__(f"{text} ({hint})" if hint else text)
        self.status, self.text, self.hint, self.row = status, text, hint, row

    def __reduce__(self) -> tuple[Any, ...]:
        """A process pool sends errors as pickles."""
        return type(self), (self.status, self.text, self.hint, self.row), vars(self)


class Fault(ctypes.Structure):
    _fields_ = [("text", ctypes.c_char * 1536), ("hint", ctypes.c_char * 512), ("row", ctypes.c_size_t)]


class Info(ctypes.Structure):
    _fields_ = [
        ("name", ctypes.c_char_p), ("id", ctypes.c_char_p), ("path", ctypes.c_char_p), ("rows", ctypes.c_char_p),
        ("created_by", ctypes.c_char_p), ("projected", ctypes.c_int), ("version", ctypes.c_uint64),
        ("step", ctypes.c_uint64), ("n_rows", ctypes.c_uint64), ("bytes", ctypes.c_uint64),
    ]


class Input(ctypes.Structure):
    _fields_ = [
        ("name", ctypes.c_char_p), ("is_list", ctypes.c_int), ("is_number", ctypes.c_int),
        ("is_weighted", ctypes.c_int),
    ]


class Task(ctypes.Structure):
    _fields_ = [("name", ctypes.c_char_p), ("kind", ctypes.c_int)]


class NamedScore(ctypes.Structure):
    _fields_ = [("name", ctypes.c_char_p), ("expression", ctypes.c_char_p)]


class Param(ctypes.Structure):
    _fields_ = [("name", ctypes.c_char_p), ("value", ctypes.c_double)]


class Value(ctypes.Structure):
    pass  # a value may be a list of values


class _Union(ctypes.Union):
    _fields_ = [
        ("text", ctypes.c_char_p), ("integer", ctypes.c_int64), ("real", ctypes.c_double),
        ("list", ctypes.POINTER(Value)),
    ]


Value._fields_ = [("kind", ctypes.c_int), ("n", ctypes.c_size_t), ("u", _Union)]


class Request(ctypes.Structure):
    _fields_ = [
        ("user", ctypes.POINTER(Value)), ("inputs", ctypes.POINTER(ctypes.c_size_t)), ("n_inputs", ctypes.c_size_t),
        ("candidates", ctypes.POINTER(Value)), ("n_candidates", ctypes.c_size_t),
        ("params", ctypes.POINTER(ctypes.c_double)),
    ]


class Limit(ctypes.Structure):
    _fields_ = [("column", ctypes.c_char_p), ("most", ctypes.c_size_t)]


class Query(ctypes.Structure):
    _fields_ = [
        ("user", ctypes.POINTER(Value)), ("top_k", ctypes.c_size_t), ("n_candidates", ctypes.c_size_t),
        ("by", ctypes.c_char_p), ("params", ctypes.POINTER(ctypes.c_double)), ("filter", ctypes.c_char_p),
        ("excluded", ctypes.POINTER(Value)), ("n_excluded", ctypes.c_size_t), ("limits", ctypes.POINTER(Limit)),
        ("n_limits", ctypes.c_size_t), ("keeps_seen", ctypes.c_int),
    ]


class Found(ctypes.Structure):
    _fields_ = [
        ("n", ctypes.c_size_t), ("items", ctypes.POINTER(Value)), ("scores", ctypes.POINTER(ctypes.c_float)),
        ("by", ctypes.c_size_t), ("n_candidates", ctypes.c_size_t), ("is_popular", ctypes.c_int),
    ]


class Exploration(ctypes.Structure):
    _fields_ = [
        ("temperature", ctypes.c_double), ("new_share", ctypes.c_double), ("new_if", ctypes.c_char_p),
        ("seed", ctypes.c_uint64),
    ]


class PageOptions(ctypes.Structure):
    _fields_ = [("after", ctypes.c_char_p), ("explore", ctypes.POINTER(Exploration))]


class Related(ctypes.Structure):
    _fields_ = [("items", ctypes.POINTER(Value)), ("n", ctypes.c_size_t), ("is_for_user", ctypes.c_int)]


class Page(ctypes.Structure):
    _fields_ = [
        ("first_position", ctypes.c_size_t), ("probabilities", ctypes.POINTER(ctypes.c_double)),
        ("next", ctypes.c_char_p),
    ]


class Feature(ctypes.Structure):
    _fields_ = [
        ("name", ctypes.c_char_p), ("kind", ctypes.c_int), ("is_list", ctypes.c_int), ("width", ctypes.c_size_t),
        ("key", ctypes.c_int), ("is_weighted", ctypes.c_int),
    ]


class Column(ctypes.Structure):
    _fields_ = [
        ("keys", ctypes.POINTER(ctypes.c_int64)),  # as ONNX takes them
        ("offsets", ctypes.POINTER(ctypes.c_uint32)),
        ("numbers", ctypes.POINTER(ctypes.c_float)),
    ]


class Shown(ctypes.Structure):
    _fields_ = [
        ("value", Value), ("weights", ctypes.POINTER(ctypes.c_float)),
        ("unknown_items", ctypes.POINTER(ctypes.c_ubyte)), ("is_missing", ctypes.c_int), ("is_unknown", ctypes.c_int),
    ]


class Batch(ctypes.Structure):
    _fields_ = [
        ("bytes", ctypes.c_char_p), ("n_bytes", ctypes.c_size_t), ("flags", ctypes.c_uint), ("noun", ctypes.c_char_p),
        ("first_row", ctypes.c_size_t), ("given", ctypes.c_void_p), ("values", ctypes.POINTER(Value)),
        ("n_rows", ctypes.c_size_t), ("width", ctypes.c_size_t), ("inputs", ctypes.POINTER(ctypes.c_size_t)),
        ("memory", ctypes.c_void_p), ("warning", ctypes.c_char_p),
    ]


def _open() -> ctypes.CDLL:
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


@functools.cache
def library() -> ctypes.CDLL:
    lib = _open()
    pointer, size, u64 = ctypes.c_void_p, ctypes.c_size_t, ctypes.c_uint64
    to: Any = ctypes.POINTER
    error, floats, doubles = map(to, (Fault, ctypes.c_float, ctypes.c_double))
    functions: Any = (
        ("mtps_version", ctypes.c_char_p),
        ("mtps_open", ctypes.c_int, ctypes.c_char_p, ctypes.c_uint, to(pointer), error),
        ("mtps_close", None, pointer),
        ("mtps_describe", None, pointer, to(Info)),
        ("mtps_n_inputs", size, pointer),
        ("mtps_input", to(Input), pointer, size),
        ("mtps_n_optional_inputs", size, pointer),
        ("mtps_optional_input", to(Input), pointer, size),
        ("mtps_scorer_set_wide_rows", None, pointer, ctypes.c_int),
        ("mtps_input_needs", ctypes.c_int, pointer, ctypes.c_int, to(ctypes.c_int), error),
        ("mtps_is_time_input", ctypes.c_int, pointer, size),
        ("mtps_n_event_inputs", size, pointer),
        ("mtps_event_input", to(Input), pointer, size),
        ("mtps_log_column", ctypes.c_char_p, pointer, size),
        ("mtps_scorer_set_events", ctypes.c_int, pointer, to(Value), size, error),
        ("mtps_model_warning", ctypes.c_char_p, pointer),
        ("mtps_scorer_events_warning", ctypes.c_char_p, pointer),
        ("mtps_scorer_counters_warning", ctypes.c_char_p, pointer),
        ("mtps_choose_user_input", ctypes.c_int, pointer, to(size), error),
        ("mtps_show_features", ctypes.c_int, pointer, to(Value), to(Shown), error),
        ("mtps_n_tasks", size, pointer),
        ("mtps_task", to(Task), pointer, size),
        ("mtps_scorer_create", ctypes.c_int, pointer, to(pointer), error),
        ("mtps_scorer_destroy", None, pointer),
        ("mtps_n_features", size, pointer),
        ("mtps_feature", to(Feature), pointer, size),
        ("mtps_value_key", u64, to(Value)),
        ("mtps_cross_key", u64, u64, u64),
        ("mtps_make_keys", ctypes.c_int, pointer, to(Value), size, to(Column),
         to(ctypes.c_float), error),
        ("mtps_read_batch", ctypes.c_int, pointer, to(Batch), error),
        ("mtps_free_batch", None, to(Batch)),
        ("mtps_score_batch", ctypes.c_int, pointer, to(Batch), doubles, pointer, pointer, error),
        ("mtps_n_named_scores", size, pointer),
        ("mtps_named_score", to(NamedScore), pointer, size),
        ("mtps_n_params", size, pointer),
        ("mtps_param", to(Param), pointer, size),
        ("mtps_rank", ctypes.c_int, pointer, to(Request), size, size, to(size), floats, error),
        ("mtps_find_user_input", ctypes.c_ssize_t, pointer),
        ("mtps_default_exploration", Exploration),
        ("mtps_recommend_page", ctypes.c_int, pointer, *map(to, (Query, PageOptions, Found)), error),
        ("mtps_find_item_input", ctypes.c_ssize_t, pointer),
        ("mtps_similar", ctypes.c_int, pointer, *map(to, (Related, Query, PageOptions, Found)), error),
        ("mtps_last_page", None, pointer, to(Page)),
        ("mtps_vector_width", size, pointer),
        ("mtps_user_vector", ctypes.c_int, pointer, to(Value), floats, error),
        ("mtps_choose_score", ctypes.c_int, pointer, ctypes.c_char_p, to(size), error),
        ("mtps_scorer_set_cache", None, pointer, size),
        ("mtps_warm_up", ctypes.c_int, pointer, pointer, error),
        ("mtps_scorer_warm_up", None, pointer),
        ("mtps_n_score_columns", size, pointer),
        ("mtps_score_column", ctypes.c_char_p, pointer, size),
        ("mtps_make_score_columns", ctypes.c_int, pointer, to(Value), size, doubles, error),
    )
    for name, result, *arguments in functions:
        function = getattr(lib, name)
        function.restype, function.argtypes = result, arguments
    return lib


def check(status: int, error: Fault, place: str = "") -> None:
    if status:
        row = error.row if status == DATA and error.row != NO_ROW else None
        raise Error(status, place + error.text.decode("utf-8", "replace"), error.hint.decode("utf-8", "replace"), row)


def text_of(name: bytes) -> str:
    """Names of data that is not UTF-8 come out as os.fsdecode has them, never as an error."""
    return name.decode("utf-8", "surrogateescape")


class Scorer:
    """The memory of one thread, which is destroyed with it. It keeps the model's memory too."""

    def __init__(self, model: ctypes.c_void_p) -> None:
        self.lib, self.pointer, self.error = library(), ctypes.c_void_p(), Fault()
        check(self.lib.mtps_scorer_create(model, ctypes.byref(self.pointer), self.error), self.error)

    def call(self, function: Any, *arguments: Any) -> None:
        """Calls a function that takes a scorer first and an error last."""
        if status := function(self.pointer, *arguments, self.error):
            check(status, self.error)

    def __del__(self) -> None:
        if getattr(self, "pointer", None):
            self.lib.mtps_scorer_destroy(self.pointer)
