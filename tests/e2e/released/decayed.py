"""Looks for subnormal numbers in a folder with one version of a bundle.

decayed.py count BUNDLE   prints how many it stores
decayed.py score BUNDLE   fails unless it scores and ranks requests.csv as in scores.csv, without meeting one
"""

import array
import csv
import ctypes
import platform
import sys
from pathlib import Path

import bundle_keys
import mtps_infer

# The word of fenv_t with the processor's flags, and those for a subnormal result or (only on x86) operand.
WORD, FLAGS = (1, 0x08) if platform.machine() == "aarch64" else (7, 0x12)
DEFAULT_ENVIRONMENT = ctypes.c_void_p(-1)


def count(bundle):
    (path,) = Path(bundle).glob("*/model.mtps")
    header, sections = bundle_keys.read(path)
    floats = (array.array("f", sections[name]) for name, kind, *_ in header["sections"] if kind == "f32")
    print(sum(0 < abs(x) < 2**-126 for section in floats for x in section))


def score(bundle):
    rows = [{k: v for k, v in row.items() if k != "click"} for row in csv.DictReader(Path("requests.csv").open())]
    wanted = [float(row["click"]) for row in csv.DictReader(Path("scores.csv").open())]
    assert max(wanted) - min(wanted) > 0.3, "the model has learnt nothing"
    libm, environment = ctypes.CDLL("libm.so.6"), (ctypes.c_uint32 * 8)()
    with mtps_infer.Model(bundle) as model:
        libm.fesetenv(DEFAULT_ENVIRONMENT)
        scored = [row["click"] for row in model.score(rows)]
        ranked = [model.rank({"user": row.pop("user")}, [row], by="click")[0]["scores"]["click"] for row in rows]
        libm.fegetenv(environment)
    assert not environment[WORD] & FLAGS, "scoring has met a subnormal number"
    for got in (scored, ranked):
        assert all(abs(a - b) <= 1e-6 for a, b in zip(got, wanted, strict=True))


if __name__ == "__main__":
    {"count": count, "score": score}[sys.argv[1]](sys.argv[2])
