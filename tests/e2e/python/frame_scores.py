"""Scores tables with many kinds of columns in the library, and compares them with `mtps predict` on a Parquet file."""

import contextlib
import decimal
import os
import warnings

import mtps
import mtps_infer
import numpy as np
import pandas as pd
import pyarrow as pa
import pyarrow.parquet as pq
from refusal import refuses

N = 1500  # more than the first block
rng = np.random.default_rng(1)
draw = rng.integers(40, size=N)
is_gap = rng.random(N) < 0.1


def objects(values, gap=None):
    return pd.Series([gap if g else x for x, g in zip(values, is_gap)], dtype=object)  # noqa: B905


words = [f"ü{x}" * (1 + x % 9) for x in draw.tolist()]
times = pd.Series(pd.Timestamp("2026-03-01") + pd.to_timedelta(draw * 25_200_250, "ms")).mask(is_gap)
FRAME = pd.DataFrame({
    "text": objects(words), "nan_text": objects(words, np.nan), "string": objects(words).astype("string"),
    "arrow": objects(words).astype("string[pyarrow]"), "level": objects(words).astype("category"),
    "whole": objects(draw.tolist()).astype("Int64"), "huge": draw.astype("uint64") + np.uint64(2**63),
    "flag": objects((draw > 9).tolist()).astype("boolean"), "narrow_id": (draw / 10).astype("float32"),
    "money_id": objects(decimal.Decimal(x) / 20 for x in draw.tolist()), "day": objects(times.fillna(times.min()).dt.date),
    "time": times, "zoned": times.dt.tz_localize("UTC").dt.tz_convert("America/New_York"),
    "narrow": (draw / 7).astype("float32"), "money": objects(decimal.Decimal(x) / 4 for x in draw.tolist()),
    "span": times - times.min(), "tags": objects([w, "a|b", None] for w in words),
    "seen": objects(np.arange(x, x + x % 4) for x in draw), "vector": objects(np.float32([x / 3, -x]) for x in draw),
    "liked": objects([{"id": w, "weight": x / 8}] for w, x in zip(words, draw.tolist())),  # noqa: B905
    "user": objects({"age": x, "city": str(x)} for x in draw.tolist()),
})  # fmt: skip
IDS = [*FRAME.columns[:13], "user.city"]
JOB = {
    "features": [
        {"names": IDS}, {"names": ["narrow", "money", "span", "user.age"], "kind": "dense"},
        {"name": "exact", "expr": "narrow_id == 0.7", "kind": "dense"}, {"name": "hour", "expr": "hour(zoned)"},
        {"names": ["tags", "seen"], "split": "|"}, {"name": "vector", "kind": "dense", "width": 2},
        {"name": "liked", "split": "|", "weight_split": ":"},
    ],
    "tables": {"default": {"dim": 4, "init": {"normal": 0.3}}},
    "tasks": {"click": "click"}, "model": "dnn", "train": {"epochs": 1},
    "ranking": {"scores": {"paid": "click * coalesce(money, 1)"}},
}  # fmt: skip


def cached_files():
    return sorted(os.path.join(folder, name) for folder, _, names in os.walk(".cache") for name in names)


def assert_scores(got, want, what):
    np.testing.assert_array_equal(np.float32(got), np.float32(want), what)


def refusal(call):
    try:
        call()
    except mtps_infer.Error as error:
        return error.row, error.text
    raise AssertionError("the call has not failed")


table = pa.Table.from_pandas(FRAME, preserve_index=False)
pq.write_table(table.append_column("click", pa.array(draw % 2)), "rows.parquet")
run = mtps.train(JOB, "rows.parquet", run_dir="run", progress=False)
model, before = run.model(), cached_files()
want = run.predict("rows.parquet")
assert want.click.nunique() > 40 and not want.isna().any().any()

# Short tables and long ones take different routes, and a slice begins inside its buffers.
tables = {"pandas": FRAME, "pyarrow": table, "chunks": pa.concat_tables([table[:700], table[700:]])}
with contextlib.suppress(ImportError):
    import polars

    tables["polars"] = polars.from_arrow(table)
warnings.filterwarnings("error", "absent inputs")  # a null struct is an unknown value
gap = int(is_gap.argmax())
for name, rows in tables.items():
    for first, end in (0, N), (3, 4), (5, 9), (13, 200), (gap, gap + 1):
        assert_scores(pd.DataFrame(model.score(rows[first:end])), want[first:end], f"{name}[{first}:{end}]")
with warnings.catch_warnings(record=True) as caught:
    warnings.simplefilter("always")
    model.score(FRAME.assign(user=objects({"age": x} for x in draw.tolist())))
assert ["missing: user.city;" in str(warning.message) for warning in caught] == [True]
warnings.filterwarnings("ignore", "absent inputs are scored as missing: user")
records = [{name: FRAME[name].iloc[i] for name in FRAME} for i in range(50)]
assert_scores(pd.DataFrame(model.score(records)), want[:50], "dicts")
assert_scores(pd.DataFrame(model.score([row])[0] for row in records), want[:50], "single dicts")
mixed = FRAME.assign(whole=objects([x, str(x), float(x), np.int8(x)][i % 4] for i, x in enumerate(draw.tolist())))
assert_scores(pd.DataFrame(model.score(mixed)), want, "mixed objects")

# The chunks of a column may have dictionaries that pyarrow cannot merge, as the categoricals of several days do.
for extra in [None], range(1, 81):
    chunks = []
    for first in range(0, N, 500):
        coded = table["text"][first : first + 500].combine_chunks().dictionary_encode()
        unused = pa.array([x and f"{first} {x}" for x in extra], coded.dictionary.type)
        chunks.append(pa.DictionaryArray.from_arrays(coded.indices.cast("int8"), pa.concat_arrays([coded.dictionary, unused])))
    days = table.set_column(0, "text", pa.chunked_array(chunks))
    assert_scores(pd.DataFrame(model.score(days)), want, "dictionaries in chunks")
    assert_scores(run.predict(days), want, "dictionaries in chunks, in Run.predict")
sparse = FRAME.astype({"narrow_id": "Sparse[float32]"})
sparse["whole"] = pd.arrays.SparseArray(objects(draw.tolist(), np.nan), dtype=pd.SparseDtype("int64", np.nan))
assert_scores(pd.DataFrame(model.score(sparse)), want, "sparse columns")

# Times with a zone and categories are read in lists and structs as they are in dicts.
zoned, level = table["zoned"].combine_chunks(), table["text"].combine_chunks().dictionary_encode()
ends, gaps = pa.array(np.sort(rng.integers(N, size=N + 1)), "int32"), pa.array(is_gap)
for city in zoned, level:
    user = pa.StructArray.from_arrays([pa.array(draw), city], ["age", "city"], mask=gaps)
    nested = table.drop(["user", "seen"]).append_column("user", user)
    nested = nested.append_column("seen", pa.ListArray.from_arrays(ends, city, mask=gaps))
    cells = FRAME.assign(user=user.to_pylist(), seen=nested["seen"].to_pylist())
    for rows in [nested, polars.from_arrow(nested)] if "polars" in tables else [nested]:
        assert model.features(rows[3:]) == model.features(cells[3:]), city.type

# A message counts rows from the start of the table, whichever step finds the fault.
for name, value, why in ("money", "cheap", "not a number"), ("tags", [["a"]], "a list in a list"), ("text", 1j, "complex"):
    faulty = FRAME.assign(**{name: pd.Series([value if i == 1300 else x for i, x in enumerate(FRAME[name])], dtype=object)})
    row, text = refusal(lambda: model.score(faulty))  # noqa: B023
    assert row == 1300 and text.startswith(f"row 1300: {name}: ") and why in text, text


class Untouchable:
    def __float__(self):
        raise AssertionError("a column that the model does not read was converted")


# Columns that the model does not read are not converted, and no call leaves a file in the cache.
wide = pd.concat([FRAME, pd.DataFrame({f"junk{i}": [Untouchable()] * N for i in range(60)})], axis=1)
assert_scores(run.predict(wide), want, "Run.predict")
assert cached_files() == before
plain_junk = pd.DataFrame(0, FRAME.index, [f"junk{i}" for i in range(60)])
assert_scores(run.predict(pd.concat([FRAME, plain_junk, plain_junk.junk0], axis=1)), want, "a repeated name")
refuses(mtps.Error, "did you mean", run.predict, pd.concat([FRAME, plain_junk], axis=1).rename(columns={"text": "Text"}))
features = [{"names": ["text", "user.age"]}, {"name": "narrow", "kind": "dense"}]
estimator = mtps.Estimator({"features": features, "model": "dnn"}).fit(FRAME[["text", "user", "narrow"]], draw % 2)
plain = [{"text": row["text"], "user.age": (row["user"] or {}).get("age"), "narrow": row["narrow"]} for row in records]
assert_scores(estimator.predict_proba(wide)[:50, 1], [row["y"] for row in estimator.model_.score(plain)], "Estimator")

# Rows with only nulls train nothing, as in a Parquet file, but each keeps its place among the scores.
full = FRAME[["text", "whole", "narrow", "time"]].assign(click=(draw % 2).astype(float))[:200]
gappy = full.reindex([-1, *range(100), -2, -3, *range(100, 200)])
job = {
    "data": {"skip_empty_rows": True}, "features": [{"names": ["text", "whole"]}, {"name": "narrow", "kind": "dense"}],
    "tasks": {"click": "click"}, "model": "lr", "train": {"batch_size": 16},
}  # fmt: skip
clean = mtps.train(job, full, run_dir="full", progress=False).predict(gappy)
assert list(clean.index) == list(gappy.index) and not clean.isna().any().any()
assert_scores(mtps.train(job, gappy, run_dir="gappy", progress=False).predict(gappy), clean, "empty rows")
