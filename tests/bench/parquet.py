#!/usr/bin/env python3
"""Processor time of preparing a click log from Parquet and from TSV.

usage: parquet.py MTPS FOLDER [REPEATS]

FOLDER has part-*.tsv (a label, 13 counts, 26 ids; no header) and lr.yaml. The Python that runs
this script needs pyarrow. The time of Parquet includes the decoder's processes. Bare decoding is
a process that imports pyarrow and reads all batches. Each figure is the lowest of REPEATS runs."""

import glob
import os
import resource
import subprocess
import sys
import tempfile

import pyarrow as pa
import pyarrow.csv as csv
import pyarrow.parquet as pq

TYPES = {
    "click": pa.int64(),
    **{f"I{i}": pa.int64() for i in range(1, 14)},
    **{f"C{i}": pa.string() for i in range(1, 27)},
}
DECODE = """
import glob, sys, pyarrow.parquet as pq
for path in glob.glob(sys.argv[1]):
    for _ in pq.ParquetFile(path).iter_batches(8192, use_threads=False): pass
"""


def convert(folder: str, to: str) -> int:
    rows = 0
    for path in glob.glob(os.path.join(folder, "part-*.tsv")):
        table = csv.read_csv(
            path,
            csv.ReadOptions(column_names=list(TYPES)),
            csv.ParseOptions(delimiter="\t"),
            csv.ConvertOptions(column_types=TYPES),
        )
        pq.write_table(table, os.path.join(to, os.path.basename(path).replace(".tsv", ".parquet")))
        rows += len(table)
    return rows


def seconds(command: list[str], folder: str) -> float:
    """User and system time of a command and of all processes that it waits for."""
    before = resource.getrusage(resource.RUSAGE_CHILDREN)
    environment = {**os.environ, "MTPS_PYTHON": sys.executable, "OPENBLAS_NUM_THREADS": "1"}
    subprocess.run(command, cwd=folder, env=environment, check=True, stdout=subprocess.DEVNULL)
    after = resource.getrusage(resource.RUSAGE_CHILDREN)
    return after.ru_utime + after.ru_stime - before.ru_utime - before.ru_stime


def prepare(mtps: str, folder: str, files: str) -> float:
    with tempfile.TemporaryDirectory() as cache:
        keys = (f"data.cache={cache}", f'data.train.files=["{files}"]', "cluster.threads=1")
        return seconds([mtps, "data", "prepare", "-q", "-c", "lr.yaml", *(f"--set={key}" for key in keys)], folder)


def main() -> None:
    if len(sys.argv) not in (3, 4):
        sys.exit(__doc__)
    mtps, folder, repeats = os.path.abspath(sys.argv[1]), sys.argv[2], int([*sys.argv, 3][3])
    with tempfile.TemporaryDirectory() as converted:
        rows = convert(folder, converted)
        files = os.path.join(converted, "*.parquet")
        runs = [
            (
                prepare(mtps, folder, "part-*.tsv"),
                prepare(mtps, folder, files),
                seconds([sys.executable, "-c", DECODE, files], folder),
            )
            for _ in range(repeats)
        ]
    tsv, parquet, bare = map(min, zip(*runs, strict=True))
    print(f"{rows} rows: TSV {tsv:.2f} s, Parquet {parquet:.2f} s, of which bare decoding {bare:.2f} s")
    print(f"Parquet over TSV, beside bare decoding: {(parquet - bare) / tsv:.2f}")


if __name__ == "__main__":
    main()
