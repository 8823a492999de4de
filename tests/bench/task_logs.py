"""Real logs with several tasks, for tests/bench/task_alone.py. tests/bench/data.md says where they come from."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass, replace
from pathlib import Path

import pandas as pd
import pyarrow as pa

DATASETS = Path(__file__).resolve().parents[2] / "datasets"


@dataclass(frozen=True)
class Log:
    rows: pd.DataFrame  # oldest first, or in random order if the log has no times
    features: list[str]  # the test's rows with one value of the first count as one sample
    tasks: list[str]  # binary; a hot start adds the last
    amount: str = ""  # a numeric label, which another hot start adds to all of them


def labelled(rows: pd.DataFrame, features: str, **labels: pd.Series) -> Log:
    columns = {task: label.astype(int) for task, label in labels.items()}
    return Log(rows[features.split()].assign(**columns), features.split(), list(labels))


def with_amount(log: Log, name: str, values: pd.Series) -> Log:
    return replace(log, rows=log.rows.assign(**{name: values}), amount=name)


def read(path: Path, time: str = "", sep: str = ",") -> pd.DataFrame:
    with path.open("rb") as file:
        rows = pd.read_csv(pa.CompressedInputStream(file, "zstd"), sep=sep, low_memory=False)
    rows = rows.sample(frac=1, random_state=1)
    return rows.sort_values(time, kind="stable") if time else rows


def kuairand(_: Path, further: tuple[str, ...] = ()) -> Log:
    r = read(DATASETS / "kuairand-pure/log_standard_20220425_to_0505.csv.zst", "time_ms")
    common = {"click": r.is_click, "long_view": r.long_view, "finish": r.play_time_ms >= r.duration_ms}
    rare = {task: r[f"is_{task}"] for task in (*further, "like")}
    return with_amount(labelled(r, "user_id video_id tab duration_ms", **common, **rare), "watch", r.play_time_ms)


def kuairand8(data: Path) -> Log:
    return kuairand(data, ("profile_enter", "comment", "follow", "forward"))


def census(_: Path) -> Log:
    r = read(DATASETS / "census-income/census-income.train.csv.zst")
    features = "age class_of_worker education major_occupation_code sex tax_filer_stat citizenship"
    return labelled(r, features, single=r.marital_stat == "Never married", income=r.income, losses=r.capital_losses > 0)


def movietweetings(data: Path) -> Log:
    r = read(data / "movietweetings/ratings.csv.zst", "timestamp")
    return with_amount(labelled(r, "user_id movie_id", good=r.rating >= 8, bad=r.rating <= 3), "stars", r.rating)


def ebnerd(data: Path) -> Log:
    r = read(data / "ebnerd-week1/train.csv.zst")  # a random split, because its articles live for hours
    return labelled(r, "user_id article_id device_type", click=r.click, long_read=r.long_read, end=r.read_to_end)


def taobao(data: Path) -> Log:
    r = read(data / "taobao-events/events.csv.zst", "time")
    return labelled(r, "user item", **{kind: r.event == kind for kind in ("cart", "fav", "buy")})


def bank(data: Path) -> Log:
    r = read(data / "bank-marketing/bank-full.csv.zst", sep=";")
    features = "balance age job marital education contact month campaign"
    log = labelled(r, features, owner=r.housing == "yes", signs=r.y == "yes", defaults=r.default == "yes")
    return with_amount(log, "seconds", r.duration)


def retail(data: Path) -> Log:
    r = read(data / "online-retail/invoices.csv.zst", "InvoiceDate").dropna(subset="CustomerID")
    r = r.assign(customer_id=r.CustomerID.astype(int))
    log = labelled(r, "customer_id StockCode Country", dozen=r.Quantity >= 12, one=r.Quantity == 1, back=r.Quantity < 0)
    return with_amount(log, "revenue", (r.Quantity * r.UnitPrice).clip(lower=0).round(2))


def movielens(data: Path) -> Log:
    r = read(data / "movielens-1m/ratings.csv.zst")[:500000]
    return labelled(r, "user_id movie_id", good=r.rating >= 4, best=r.rating == 5, worst=r.rating == 1)


LOGS: dict[str, Callable[[Path], Log]] = {
    log.__name__: log for log in (kuairand, kuairand8, census, movietweetings, ebnerd, taobao, bank, retail, movielens)
}
