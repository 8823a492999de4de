"""A click log in the shape of Criteo's: a label, 13 counts with gaps, and 26 ids of 8 hex digits.

The features have as many distinct ids as in the Kaggle data set, up to 10 million, and are drawn by
Zipf's law, so new ids keep coming. The folder gets part-NNN.tsv, and lr.yaml and dnn.yaml for mtps,
which are run from there.
"""

import argparse
from pathlib import Path

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc
from pyarrow import csv

DISTINCT_IDS = (
    1460, 583, 10131227, 2202608, 305, 24, 12517, 633, 3, 93145, 5683, 8351593, 3194,
    27, 14992, 5461306, 10, 5652, 2173, 4, 7046547, 18, 15, 286181, 105, 142572,
)  # fmt: skip
N_COUNTS = 13
COLUMNS = ["click", *(f"I{j + 1}" for j in range(N_COUNTS)), *(f"C{j + 1}" for j in range(len(DISTINCT_IDS)))]
CONFIG = f"""version: 1
data: {{format: tsv, header: false, columns: [{", ".join(COLUMNS)}], train: {{files: ["part-*.tsv"]}}}}
features: [{{names: [C1..26]}}, {{names: [I1..13], kind: dense, transform: [log1p]}}]
tables: {{default: {{dim: 16, optimizer: {{adagrad: {{lr: 0.05, initial_accumulator: 1e-6}}}}}}}}
tasks: {{click: {{label: click}}}}
train: {{batch_size: 1024, epochs: 1}}
"""
MODELS = {"lr": "{type: lr}", "dnn": "{type: dnn, bottom: {layers: [400, 400, 400]}, towers: {layers: []}}"}


def zipf_ranks(rng: np.random.Generator, feature: int, n: int) -> np.ndarray:
    """Ranks by the inverse of the distribution function (exponent 1.1)."""
    size = DISTINCT_IDS[feature]
    return np.minimum(((1 - rng.random(n) * (1 - (size + 1.0) ** -0.1)) ** -10).astype("u8") - 1, size - 1)


def zipf_ids(rng: np.random.Generator, feature: int, n: int) -> np.ndarray:
    """The ranks, hashed to 32 bits."""
    mixed = (zipf_ranks(rng, feature, n) + np.uint64((feature + 1) << 32)) * np.uint64(0x9E3779B97F4A7C15)
    mixed ^= mixed >> np.uint64(29)
    return (mixed * np.uint64(0xBF58476D1CE4E5B9) >> np.uint64(32)).astype("u4")


def click_probability(counts: list[np.ndarray], ids: list[np.ndarray]) -> np.ndarray:
    """A click depends on each id, on three pairs and on two counts."""
    effect = [values / 2.0**31 - 1 for values in ids]
    logit = -1.4 + 0.35 * sum(effect) + sum(effect[j] * effect[j + 4] for j in (0, 1, 4))
    logit += 0.2 * (np.log1p(counts[0]) - np.log1p(counts[4]))
    return 1 / (1 + np.exp(-logit))


def draw(rng: np.random.Generator, n: int) -> tuple[np.ndarray, list[np.ndarray], list[np.ndarray]]:
    """Labels, counts and ids of n rows."""
    counts = [np.floor(rng.lognormal(j % 4, 1.2, n)).astype("i8") for j in range(N_COUNTS)]
    ids = [zipf_ids(rng, j, n) for j in range(len(DISTINCT_IDS))]
    return (rng.random(n) < click_probability(counts, ids)) * 1, counts, ids


def hexadecimal(ids: np.ndarray) -> pa.Array:
    digits = np.frombuffer(b"0123456789abcdef", "u1")[ids[:, None] >> np.arange(28, -4, -4).astype("u4") & 15]
    return pa.array(digits.view("S8").ravel()).cast(pa.string())


def vw_lines(labels: np.ndarray, counts: list[np.ndarray], ids: list[pa.Array]) -> str:
    """Vowpal Wabbit gets the logarithms of the counts ready-made; mtps computes them."""
    logs = [pa.array(np.log1p(values).round(2)).cast(pa.string()) for values in counts]
    numbers = [pc.binary_join_element_wise(f"{j}:", values, "") for j, values in enumerate(logs)]
    words = [pa.array(labels * 2 - 1).cast(pa.string()), "|i", *numbers, "|c", *ids]
    return "\n".join(pc.binary_join_element_wise(*words, " ").to_pylist()) + "\n"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("folder", type=Path)
    parser.add_argument("--rows", type=int, default=1_000_000)
    parser.add_argument("--files", type=int, default=8)
    parser.add_argument("--first", type=int, default=0, help="the number of the first file, to add to a folder")
    parser.add_argument("--seed", type=int, default=0)
    parser.add_argument("--vw", action="store_true", help="also write the rows for Vowpal Wabbit, as all.vw")
    args = parser.parse_args()
    args.folder.mkdir(parents=True, exist_ok=True)
    rng, n = np.random.default_rng([args.seed, args.first]), args.rows // args.files
    options = csv.WriteOptions(include_header=False, delimiter="\t", quoting_style="none")
    for number in range(args.first, args.first + args.files):
        labels, counts, ids = draw(rng, n)
        texts = [hexadecimal(values) for values in ids]
        with_gaps = [pa.array(values, mask=rng.random(n) < 0.2) for values in counts]
        table = pa.table([labels, *with_gaps, *texts], names=COLUMNS)
        csv.write_csv(table, args.folder / f"part-{number:03}.tsv", options)
        if args.vw:
            with open(args.folder / "all.vw", "w" if number == args.first else "a") as file:
                file.write(vw_lines(labels, counts, texts))
    for name, model in MODELS.items():
        (args.folder / f"{name}.yaml").write_text(f"{CONFIG}model: {model}\n")


if __name__ == "__main__":
    main()
