"""Ranks with the versions that rank_versions.sh has exported."""

import math
import threading

from mtps_infer import Model

USER = {"user": "u4", "day": 1}
IDS = [f"i{i * 7 % 90}" for i in range(150)] + [" i3 ", "NULL", None, 17]


def scores(model, candidates):
    ranked = sorted(model.rank(USER, {"item": candidates}), key=lambda entry: entry["index"])
    return [entry["scores"]["click"] for entry in ranked]


def refused(kind, part, **options):
    try:
        Model("versions/2", **options)
    except kind as error:
        assert part in str(error), error
    else:
        raise AssertionError(f"no error with {part}")


fresh = Model("whole/2", rank_cache=0)
want = scores(fresh, IDS)
of_rows = fresh.score([USER | {"item": item} for item in IDS])
assert all(math.isclose(got, row["click"], abs_tol=1e-6) for got, row in zip(want, of_rows, strict=True))
# A real number among the ids sends all of them through the row parser.
assert [scores(fresh, [item, 0.5])[0] for item in IDS] == want

old = Model("versions/1")
assert scores(old, IDS) != want
new = Model("versions/2", earlier=old)
old.close()
assert scores(new, IDS) == want
in_thread = []
thread = threading.Thread(target=lambda: in_thread.extend(scores(new, IDS)))
thread.start()
thread.join()
assert in_thread == want
assert scores(Model("versions/2", earlier=Model("versions/1")), IDS) == want

refused(ValueError, "the earlier model is closed", earlier=old)
refused(TypeError, "earlier must be a Model", earlier="versions/1")
