#!/usr/bin/env python3
"""Times mtps from Python and through the server, beside what a user would take instead.

Usage: tests/bench/interfaces.py [--rounds N] [PATTERN...], with patterns of rows such as 'py-fit-*'.
MTPS names the program, by default that of build/release. It needs the modules lightgbm, numpy, pandas and pyarrow.
Times are processor time on one core, with child processes. Each call begins with an empty cache of prepared data.

To add a row, yield it from one of the functions in GROUPS. Make its inputs in a function with @fixture."""

import argparse
import atexit
import concurrent.futures
import fnmatch
import functools
import http.client
import json
import os
import resource
import shutil
import statistics
import subprocess
import sys
import tempfile
import time
import warnings
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any, NamedTuple

TOP = Path(__file__).resolve().parents[2]
PROGRAM = Path(shutil.which(os.environ.get("MTPS", "")) or TOP / "build/release/bin/mtps").resolve()
os.environ.update(MTPS_PROGRAM=str(PROGRAM), MTPS_PYTHON=sys.executable)
os.environ.setdefault("MTPS_INFER_LIBRARY", str(PROGRAM.parents[1] / "serve/libmtps_infer.so"))
os.sched_setaffinity(0, {max(os.sched_getaffinity(0))})  # the libraries count the cores when they are imported
sys.path.append(str(TOP / "serve/python"))

import lightgbm  # noqa: E402
import mtps  # noqa: E402
import mtps_infer  # noqa: E402
import numpy as np  # noqa: E402
import pandas as pd  # noqa: E402
import pyarrow.csv  # noqa: E402
import pyarrow.parquet  # noqa: E402

SIZES = {"small": 1_000, "large": 300_000}
LARGE, TABLE_ROWS = SIZES["large"], 3_000_000
IDS, NUMBERS = ["user", "item", *(f"c{i}" for i in range(8))], [f"x{i}" for i in range(10)]
JOB = {
    "features": [{"names": IDS}, {"names": NUMBERS, "kind": "dense"}],
    "tasks": {"click": "click"},
    "model": "dnn",
    "train": {"epochs": 1, "batch_size": 512},
}
# Other ways in which frames hold their columns. The model reads neither the lists nor the time.
KINDS: dict[str, Callable[[pd.DataFrame], pd.DataFrame]] = {
    "float32": lambda t: t.astype(dict.fromkeys(NUMBERS, "float32")),
    "categories": lambda t: t.astype(dict.fromkeys(IDS, "category")),
    "missing": lambda t: t.assign(**{c: t[c].astype(object).where(t.index % 50 > 0, None) for c in IDS[1:]}),
    "lists": lambda t: t.assign(seen=(t.user.to_numpy()[:, None] + np.arange(20)).tolist()),
    "zoned-time": lambda t: t.assign(time=pd.date_range("2026-01-01", periods=len(t), freq="s", tz="UTC")),
}


# ---- measuring ----

FIXTURE_SECONDS: list[float] = []


def own_seconds() -> float:
    """The processor time of this process and its finished children, without that of fixtures."""
    children = resource.getrusage(resource.RUSAGE_CHILDREN)
    return time.process_time() + children.ru_utime + children.ru_stime - sum(FIXTURE_SECONDS)


def fixture(make: Callable[..., Any]) -> Callable[..., Any]:
    """Makes each result once, when a row first needs it, and stops the clock meanwhile."""

    @functools.cache
    def untimed(*arguments: Any) -> Any:
        start, value = own_seconds(), make(*arguments)
        shutil.rmtree(".cache", ignore_errors=True)
        FIXTURE_SECONDS.append(own_seconds() - start)
        return value

    return untimed


class Job(NamedTuple):
    """A call that is timed. It may write `out` and `out.*`, which are deleted before the next one."""

    label: str
    call: Callable[[], object]
    clock: Callable[[], float] = own_seconds

    def seconds(self) -> float:
        for path in [Path(".cache"), *Path().glob("out"), *Path().glob("out.*")]:
            shutil.rmtree(path, ignore_errors=True)
            path.unlink(missing_ok=True)
        start = self.clock()
        self.call()
        return self.clock() - start


Row = tuple[str, Job, Job]  # a name, the interface, and its peer


def measure(name: str, ours: Job, peer: Job, rounds: int) -> str:
    """A line of the table. The two jobs take turns, and the ratio is the median of the rounds' ratios."""
    pairs = [(ours.seconds(), peer.seconds()) for _ in range(rounds)]
    ratios = sorted(own / other for own, other in pairs)
    own_ms, peer_ms = (1000 * statistics.median(pair[side] for pair in pairs) for side in (0, 1))
    ratio = f"{statistics.median(ratios):.2f} ({ratios[0]:.2f} to {ratios[-1]:.2f})"
    return f"| {name} | {ours.label} | {own_ms:.0f} | {peer.label} | {peer_ms:.0f} | {ratio} |"


# ---- inputs ----


def command(*words: str) -> None:
    done = subprocess.run([PROGRAM, *words], capture_output=True, text=True, check=False)
    if done.returncode:
        sys.exit(f"mtps {' '.join(words)}: {done.stderr}")


@fixture
def log(n: int, kind: str = "") -> pd.DataFrame:
    """A click log with ten ids and ten numbers."""
    if kind:
        return KINDS[kind](log(n))
    rng = np.random.default_rng(1)
    user, item = rng.integers(n // 20, size=n), rng.zipf(1.2, n) % (n // 50)
    codes = [item, *(rng.integers(5 * i, size=n) for i in range(1, 9))]
    rows = pd.DataFrame({"user": user, **{c: np.char.add("v", codes[i].astype(str)) for i, c in enumerate(IDS[1:])}})
    rows[NUMBERS] = rng.normal(size=(n, len(NUMBERS))).round(4)
    logit = np.sin(user) + np.cos(item) + rows.x0 - rows.x1 * rows.x2
    return rows.assign(click=(logit + rng.logistic(size=n) > 1) * 1)


@fixture
def inputs(n: int, kind: str = "") -> pd.DataFrame:
    return log(n, kind)[IDS + NUMBERS]


@fixture
def log_file(n: int, suffix: str = "csv") -> str:
    path = f"{n}.{suffix}"
    (log(n).to_parquet if suffix == "parquet" else log(n).to_csv)(path, index=False)
    return path


@fixture
def job_file(n: int, suffix: str = "csv") -> str:
    path = f"{n}-{suffix}.yaml"
    Path(path).write_text(json.dumps({**JOB, "data": {"train": log_file(n, suffix)}}))
    return path


@fixture
def trained_run() -> str:
    command("train", job_file(LARGE), "--run-dir=run")
    return "run"


@fixture
def bundle() -> str:
    command("export", trained_run(), "-o", "bundle")
    return "bundle"


def boost(n: int) -> lightgbm.Booster:
    rows = lightgbm.Dataset(inputs(n, "categories"), log(n).click)
    return lightgbm.train({"objective": "binary", "verbose": -1, "num_threads": 1}, rows)


# ---- the rows ----


def fits(size: str) -> Iterator[Row]:
    n = SIZES[size]
    shell = Job("mtps train", lambda: command("train", job_file(n), "--run-dir=out"))
    trees = Job("LightGBM's fit", lambda: boost(n))

    def fit(model: mtps.Estimator, held_out: int = 0) -> None:
        x, y = inputs(n), log(n).click
        model.fit(x[held_out:], y[held_out:], eval_set=[(x[:held_out], y[:held_out])] if held_out else None)

    yield f"py-train-{size}", Job("mtps.train", lambda: mtps.train(JOB, log(n), run_dir="out", progress=False)), shell
    yield f"py-fit-config-{size}", Job("fit with a configuration", lambda: fit(mtps.Estimator(JOB))), shell
    yield f"py-fit-eval-set-{size}", Job("fit with eval_set", lambda: fit(mtps.Estimator(JOB), n // 5)), shell
    yield f"py-fit-quick-{size}", Job("fit with a quick draft", lambda: fit(mtps.Estimator(quick=True))), trees
    yield f"py-fit-trials-{size}", Job("fit with a draft's trials", lambda: fit(mtps.Estimator())), trees


def frame_of_kind(kind: str) -> Row:
    def train(rows: Any) -> None:
        mtps.train(JOB, rows, run_dir="out", progress=False)

    def through_file() -> None:
        log(LARGE, kind).to_parquet("out.parquet")
        train("out.parquet")

    ours = Job("mtps.train", lambda: train(log(LARGE, kind)))
    return f"py-train-{kind}-large", ours, Job("the same through to_parquet", through_file)


def training() -> Iterator[Row]:
    for size in SIZES:
        yield from fits(size)
    yield from map(frame_of_kind, KINDS)
    prepare = Job("mtps data prepare", lambda: command("data", "prepare", job_file(LARGE, "parquet")))
    read = Job("pyarrow's read", lambda: pyarrow.parquet.read_table(log_file(LARGE, "parquet")))
    yield "prepare-parquet-large", prepare, read


def scoring() -> Iterator[Row]:
    shell = Job("mtps predict", lambda: command("predict", trained_run(), log_file(LARGE), "-o", "out.csv"))
    estimator = fixture(lambda: mtps.Estimator(JOB).fit(inputs(LARGE), log(LARGE).click))
    model = fixture(lambda: mtps_infer.Model(bundle()))
    yield "py-predict-estimator-large", Job("predict_proba", lambda: estimator().predict_proba(inputs(LARGE))), shell
    narrow = Job("predict_proba", lambda: estimator().predict_proba(inputs(LARGE, "float32")))
    yield "py-predict-estimator-float32-large", narrow, shell
    yield "py-predict-bundle-large", Job("Model.score", lambda: model().score(inputs(LARGE))), shell
    yield "py-predict-run-large", Job("Run.predict", lambda: mtps.Run(trained_run()).predict(inputs(LARGE))), shell


@fixture
def feed_run() -> str:
    """A run that retrieves and ranks, with a side table of the items and three counters."""
    rows = log(LARGE)[["user", "item", "c1", "click"]].assign(time=1_767_225_600 + np.arange(LARGE))
    items = pd.DataFrame({"item": rows.item.unique()})
    items.assign(author=items.index % 500, length=items.index / 7).to_csv("items.csv", index=False)
    rows.to_csv("feed.csv", index=False)
    counters = [
        {"name": "shown", "of": "user", "half_life": "1 d"},
        {"name": "rate", "of": "item", "mean": "click", "half_life": "1 d"},
        {"name": "clicked", "of": "user", "last": 20, "value": "item", "where": "click"},
    ]
    sides = {"user_side": {"of": ["user", "clicked"]}, "item_side": {"of": ["item", "author"]}}
    job = {
        **JOB,
        "data": {"user": "user", "time": "time", "joins": [{"files": ["items.csv"], "key": "item"}], "counters": counters},
        "features": [
            {"names": ["user", "item", "author", "c1"]},
            {"names": ["length", "shown", "rate"], "kind": "dense"},
            {"name": "clicked", "table": "item"},
        ],
        "tasks": {"click": "click", "next": {"label": "click", "retrieve": {"item": "item", **sides}}},
    }
    return str(mtps.train(job, "feed.csv", run_dir="feed", progress=False).folder)


@fixture
def feed_bundle() -> str:
    return str(mtps.Run(feed_run()).export("feed-bundle", with_counters=True))


@fixture
def server() -> tuple[int, http.client.HTTPConnection]:
    """The process id of a server with one thread, and a connection to it."""
    words = [str(PROGRAM), "serve", f"m={bundle()}", f"feed={feed_bundle()}", "--port=0", "--threads=1", "--json", "-q"]
    child = subprocess.Popen(words, stdout=subprocess.PIPE)
    atexit.register(child.terminate)
    assert child.stdout
    return child.pid, http.client.HTTPConnection("127.0.0.1", json.loads(child.stdout.readline())["port"])


def server_seconds() -> float:
    threads = Path(f"/proc/{server()[0]}/task").glob("*/schedstat")
    return sum(int(path.read_text().split()[0]) for path in threads) / 1e9


def post(route: str, body: bytes, connection: Any = None) -> None:
    connection = connection or server()[1]
    connection.request("POST", f"/v1/models/{route}", body, {"Content-Type": "application/json"})
    answer = connection.getresponse()
    text = answer.read()
    if answer.status != http.HTTPStatus.OK:
        sys.exit(f"the server has refused a request: {text!r}")


def serving() -> Iterator[Row]:
    """Only the server's time counts, and not that of its client."""
    body = fixture(lambda: json.dumps({"instances": inputs(LARGE)[:200].to_dict("records")}).encode())
    ours = Job("mtps serve", lambda: [post("m:predict", body()) for _ in range(100)], server_seconds)
    yield "serve-100-requests-of-200", ours, Job("json.loads", lambda: [len(json.loads(body())) for _ in range(100)])
    one = fixture(lambda: json.dumps({"instances": inputs(LARGE)[:1].to_dict("records")}).encode())

    def post_on(n_connections: int) -> None:
        def ask(connection: http.client.HTTPConnection) -> None:
            for _ in range(1600 // n_connections):
                post("m:predict", body, connection)
            connection.close()

        body, port = one(), server()[1].port
        with concurrent.futures.ThreadPoolExecutor(n_connections) as pool:
            list(pool.map(ask, [http.client.HTTPConnection("127.0.0.1", port) for _ in range(n_connections)]))

    alone = Job("one connection", lambda: post_on(1), server_seconds)
    yield "serve-16-connections", Job("mtps serve", lambda: post_on(16), server_seconds), alone


def feeds() -> Iterator[Row]:
    """Ranking and recommending with counters and a side table, for 200 users."""
    model = fixture(lambda: mtps_infer.Model(feed_bundle()))
    users = [{"user": user, "c1": "v1"} for user in range(200)]

    def served(verb: str, **members: Any) -> Job:
        def ask() -> None:
            for user in users:
                own = {"context": user} if verb == "predict" else {"user": user}
                post(f"feed:{verb}", json.dumps({**own, **members}).encode())

        return Job(f"mtps serve, :{verb}", ask, server_seconds)

    def lists(size: str, n: int) -> Iterator[Row]:
        ids = [f"v{i}" for i in range(n)]
        rank = served("rank", candidates=ids, item="item", top_k=10, by="click")
        yield f"serve-rank-{size}", rank, served("predict", inputs={"item": ids})
        ours = Job("Model.rank", lambda: [model().rank(user, ids, 10, "click", item="item") for user in users])
        yield f"py-rank-{size}", ours, rank
        ours = Job("Model.recommend", lambda: [len(model().recommend(user, n, by="click")) for user in users])
        yield f"py-recommend-{size}", ours, served("recommend", top_k=n, by="click")

    yield from lists("small", 10)
    yield from lists("large", 1000)
    rows = fixture(lambda: (feed_run(), pd.read_csv("feed.csv").drop(columns=["click", "time"]))[1])
    shell = Job("mtps predict", lambda: command("predict", feed_run(), "feed.csv", "-o", "out.csv"))
    yield "py-predict-counters-large", Job("Model.score", lambda: model().score(rows())), shell


@fixture
def table_run() -> str:
    """A run whose table `ids` has TABLE_ROWS embedding rows of 16 weights."""
    ids = pd.DataFrame(np.arange(TABLE_ROWS).reshape(-1, 3), columns=["a", "b", "c"])
    ids.assign(click=ids.a % 2).to_csv("ids.csv", index=False)
    keys = {"features": [{"names": ["a", "b", "c"], "table": "ids"}], "tables": {"ids": {"dim": 16}}}
    return str(mtps.train({**JOB, **keys}, "ids.csv", run_dir="table", progress=False).folder)


@fixture
def dumped_table() -> pyarrow.Table:
    command("ckpt", "dump", table_run(), "--table=ids", "-o", "dump.csv")
    types = {"key": "uint64", **{f"w{i}": "float32" for i in range(16)}}
    return pyarrow.csv.read_csv("dump.csv", convert_options=pyarrow.csv.ConvertOptions(column_types=types))


@fixture
def vectors() -> pyarrow.Table:
    """Two million ids with 32 weights each, which are also in the folder `vectors`."""
    rng, n, dim = np.random.default_rng(1), 2_000_000, 32
    ends = np.arange(0, dim * n + 1, dim, dtype="int32")
    lists = pyarrow.ListArray.from_arrays(ends, rng.standard_normal(dim * n, dtype="float32"))
    table = pyarrow.table({"id": rng.permutation(n), "vector": lists})
    os.mkdir("vectors")
    pyarrow.parquet.write_table(table, "vectors/item.parquet")
    return table


@fixture
def vector_folder() -> str:
    vectors()
    return "vectors"


@fixture
def imported_vectors() -> str:
    command("ckpt", "import", vector_folder(), "-o", "imported")
    return "imported"


def tables() -> Iterator[Row]:
    yield (
        "vectors-in",
        Job("mtps ckpt import", lambda: command("ckpt", "import", vector_folder(), "-o", "out")),
        Job("pyarrow's read_table", lambda: pyarrow.parquet.read_table(f"{vector_folder()}/item.parquet")),
    )
    yield (
        "vectors-out",
        Job("mtps ckpt dump", lambda: command("ckpt", "dump", imported_vectors(), "--with-ids", "-o", "out/")),
        Job("pyarrow's write_table", lambda: pyarrow.parquet.write_table(vectors(), "out.parquet")),
    )
    write = Job("pyarrow's write_csv", lambda: pyarrow.csv.write_csv(dumped_table(), "out.csv"))
    dump = Job("mtps ckpt dump", lambda: command("ckpt", "dump", table_run(), "--table=ids", "-o", "out.csv"))
    yield "table-dump", dump, write
    yield "table-py-embeddings", Job("Run.embeddings", lambda: mtps.Run(table_run()).embeddings("ids")), write


GROUPS = (training, scoring, serving, feeds, tables)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("patterns", nargs="*", default=["*"], metavar="PATTERN")
    parser.add_argument("--rounds", type=int, default=5)
    args = parser.parse_args()
    rows = [row for group in GROUPS for row in group() if any(fnmatch.fnmatch(row[0], p) for p in args.patterns)]
    if not rows:
        parser.error("no row matches these patterns")
    warnings.simplefilter("ignore")
    print("| row | interface | ms | peer | ms | ratio (range) |\n" + "| --- " * 6 + "|")
    with tempfile.TemporaryDirectory() as folder:
        os.chdir(folder)
        for row in rows:
            print(measure(*row, args.rounds), flush=True)


if __name__ == "__main__":
    main()
