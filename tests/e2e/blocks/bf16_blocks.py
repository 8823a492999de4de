"""Compares one step in bf16 with the same step in f32, from the same parameters.

Each model has one kind of block and no hidden layer, so only that block can multiply in bf16.
"""

import pathlib
import sys

import numpy as np
from probe import RATE, mtps, parameters_of, sections_of, train, with_training

N_ROWS, N_IDS, MAX_LEN = 150, 7, 21
# Rounding moves a product by up to 2^-8 of its terms, and a relu near 0 may switch. In f32, gradients agree to 1e-6.
LEAST_ERROR, MOST_ERROR = 1e-4, 0.05
SEQUENCE = {"name": "items", "sequence": {}, "of": "watched"}
TRANSFORMER = [SEQUENCE, {"name": "encoded", "self_attention": {"heads": 1, "hidden": 70}}, {"name": "x", "pool": {"by": "mean"}}]
ATTENTION = [SEQUENCE, {"name": "x", "attention": {"target": "item", "layers": [50, 43]}}]
TRANSFER = [{"name": "both", "concat": ["user", "item"]}, {"name": "x", "transfer": {}, "for": "tasks"}]
# Each model has its name, its dim, its blocks, and whether they are large enough for bf16.
MODELS = [
    ("cross", 17, [{"name": "x", "cross": {"layers": 2}, "of": ["user", "item"]}], True),
    ("low_rank", 17, [{"name": "x", "cross": {"rank": 5}, "of": ["user", "item"]}], True),
    ("transfer", 9, TRANSFER, True),
    ("transformer", 47, TRANSFORMER, True),
    ("attention", 47, ATTENTION, True),
    ("narrow_transformer", 15, TRANSFORMER, False),
]


def write_rows(path):
    r = np.random.default_rng(0)
    lines = ["user,item,watched,click,buy"]
    for i in range(N_ROWS):
        watched = " ".join(map(str, r.integers(0, N_IDS, i % (MAX_LEN + 1))))
        click = int(r.random() < 0.6)
        lines.append(f"{r.integers(N_IDS)},{r.integers(N_IDS)},{watched},{click},{click * r.integers(2)}")
    path.write_text("\n".join(lines) + "\n")


def config_of(dim, blocks):
    reads_list = blocks[0] is SEQUENCE
    watched = {"name": "watched", "key": "uint64", "split": " ", "max_len": MAX_LEN, "table": "item"}
    top = {"name": "logit", "mlp": {"out": 1}, "for": "tasks", "of": ["x", "user", "item"]}
    return {
        "version": 2,
        "data": {"train": "rows.csv", "cache": "cache"},
        "features": [{"names": ["user", "item"], "key": "uint64"}] + [watched] * reads_list,
        "tables": {"default": {"dim": dim, "init": {"uniform": 0.6}}},
        "tasks": {task: {"label": task} for task in ("click", "buy")},
        "model": {"blocks": [*blocks, top], "output": "logit"} | ({"funnel": ["click", "buy"]} if blocks is TRANSFER else {}),
    }


def parameters_after(folder, run, config):
    train(folder, run, config)
    mtps(folder, "export", run, "-o", f"{run}-bundle", "-q")
    return parameters_of(sections_of(folder / f"{run}-bundle"))


def faults_of(folder, config, is_large):
    def gradients(precision, threads):
        step = with_training(config, N_ROWS, 1, {"sgd": {"lr": RATE}})
        step["train"]["precision"] = precision
        step |= {"hot_start": {"from": "first", "mode": "all", "relearn": True, "state": {"sparse": "reset", "dense": "reset"}}}
        after = parameters_after(folder, f"{precision}-{threads}", step | {"cluster": {"threads": threads}})
        return {name: (values - after[name]) / RATE for name, values in first.items()}

    first = parameters_after(folder, "first", with_training(config, N_ROWS, 1, {"adam": {"lr": 0.01}}) | {"cluster": {"threads": 1}})
    exact, rounded, threaded = gradients("f32", 1), gradients("bf16", 1), gradients("bf16", 2)
    floor = 0.02 * max(map(np.linalg.norm, exact.values()))  # the terms of a bias may cancel
    errors = {name: np.linalg.norm(rounded[name] - values) / max(floor, np.linalg.norm(values)) for name, values in exact.items()}
    worst = max(errors, key=errors.get)
    print(f"{folder.name}: the gradient of {worst} differs most, by {errors[worst]:.1e}", flush=True)
    if not (LEAST_ERROR < errors[worst] < MOST_ERROR if is_large else errors[worst] == 0):
        yield "the gradients are too far from those of f32, or too near"
    if any((rounded[name] != threaded[name]).any() for name in exact):
        yield "the gradients depend on the threads"
    if len({mtps(folder, "predict", "--bundle=first-bundle", "rows.csv", "-q", f"--precision={p}") for p in ("f32", "bf16")}) > 1:
        yield "scoring in bf16 rounds in this block, so stored models would get other scores"


def main():
    faults = []
    for name, dim, blocks, is_large in MODELS:
        folder = pathlib.Path(name).resolve()
        folder.mkdir()
        write_rows(folder / "rows.csv")
        faults += [f"FAIL  {name}: {fault}" for fault in faults_of(folder, config_of(dim, blocks), is_large)]
    sys.exit("\n".join(faults) or None)


if __name__ == "__main__":
    main()
