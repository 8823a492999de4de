"""Checks that files of equal size and time keep their own rows in one cache, on a disk and in a store."""

import csv
import io
import os
import shutil
import subprocess
from unittest import mock

import everyday
from seeds import Broken
from trial import sets

WRITTEN = 1767582000  # the time of every file
TO_PARQUET = """
import os, sys, pyarrow.csv, pyarrow.parquet
for path in sys.argv[1:]:
    pyarrow.parquet.write_table(pyarrow.csv.read_csv(path), path[:-3] + "parquet", compression="none", use_dictionary=False)
    os.remove(path)
"""


def store_without_checksums(folder):
    """The variables that make the folder the remote `plain`. Like a bucket of multipart uploads, it has no checksums."""
    return {"RCLONE_CONFIG": os.devnull, "RCLONE_CONFIG_PLAIN_TYPE": "chunker", "RCLONE_CONFIG_PLAIN_REMOTE": str(folder),
            "RCLONE_CONFIG_PLAIN_HASH_TYPE": "none"}


def stamp(paths):
    if len({path.stat().st_size for path in paths}) != 1:
        raise Broken(f"the drawn files differ in size: {paths}")
    for path in paths:
        os.utime(path, (WRITTEN, WRITTEN))


def kept(t, column, *words, ranks=1):
    out = t.mtps("predict", "whole", "--keep", column, *words, ranks=ranks)
    return [row[column] for row in csv.DictReader(io.StringIO(out))]


def check_logs(t, places, in_parquet):
    """Two folders have parts of the same names, which differ only in the ids of their rows."""
    rows, n_parts = t.asked_rows[:t.dice.randint(20, 120)], t.dice.randint(2, 5)
    ids = {}
    for name in "ab":
        shutil.rmtree(t.folder / "parts" / name, ignore_errors=True)
        parts = [[row | {"id": f"{name}{part}-{n:03}"} for n, row in enumerate(rows)] for part in range(n_parts)]
        ids[name] = [row["id"] for part in parts for row in part]
        for number, part in enumerate(parts):
            everyday.write_rows(t.folder / f"parts/{name}/{number}.csv", part)
    if in_parquet:
        subprocess.run([os.environ["MTPS_PYTHON"], "-c", TO_PARQUET, *t.folder.glob("parts/[ab]/*")], check=True)
    stamp(list(t.folder.glob("parts/[ab]/*")))
    for place in places:
        for name, written in ids.items():
            scored = kept(t, "id", "-i", f"{place}/{name}/", ranks=3 if t.dice.random() < 0.1 else 1)
            if scored != written:
                raise Broken(f"{place}/{name} has {len(written)} rows, of which {len({*scored} & {*written})} were scored")


def check_side_tables(t, places):
    """Two copies of the side table differ only in the first letter of their shops."""
    for letter in "xy":
        table = shutil.copytree(t.folder / "items", t.folder / "parts" / letter)
        everyday.rewrite(table.iterdir(), lambda row, letter=letter: row | {"shop": letter + row["shop"][1:]})
    for path in (t.folder / "items").iterdir():
        stamp([t.folder / "parts" / letter / path.name for letter in "xy"])
    for place in places:
        for letter in "xy":
            shops = kept(t, "shop", "-i", t.asked, *sets({"data.joins.0.files": [f"{place}/{letter}/"]}))
            if {shop[0] for shop in shops if shop} != {letter}:
                raise Broken(f"the side table {place}/{letter} gives the shops {sorted(set(shops))}")


def equal_parts(t):
    (t.folder / "parts").mkdir()
    places = ["parts", *["rclone://plain/parts"] * t.args.store]
    with mock.patch.dict(os.environ, store_without_checksums(t.folder)):
        check_logs(t, places, in_parquet=False)
        if t.args.store:
            check_logs(t, places, in_parquet=True)
        if t.config["data"].get("joins"):
            check_side_tables(t, places)
