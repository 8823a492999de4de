#!/usr/bin/env python3
"""Measures the quality and the speed of retrieval.

    tests/bench/retrieval.py pairs FOLDER     configs/gowalla.yaml: recall@20 and its time
    tests/bench/retrieval.py als FOLDER       the recall of a short run, beside implicit's ALS
    tests/bench/retrieval.py epoch FOLDER     an epoch, beside the same model in PyTorch
    tests/bench/retrieval.py events FOLDER    configs/amazon-beauty.yaml: recall@10 and its time

The first three read train.csv* and test.csv* with the columns user and item. The last reads events.csv*,
which also has order and from_end. All but `epoch` measure the test rows, so do not tune with them.
Further arguments go to `mtps train`, and MTPS names the program.

The peers need pandas, scipy, implicit and torch. They are timed for training alone, and so is mtps in
`epoch`. Its other times also include reading the files, the checkpoint and the evaluation.
"""

import json
import os
import subprocess
import sys
import tempfile
import time
from pathlib import Path
from typing import Any

TOP = Path(__file__).resolve().parents[2]
MTPS = Path(os.environ.get("MTPS", TOP / "build/release/bin/mtps")).resolve()
RETRIEVE = "tasks.next.retrieve"
FEW_OTHERS = "data.counters.visited.others=8"
SHORT_RUN = (
    FEW_OTHERS,
    f"{RETRIEVE}.negatives=512",
    "tables.default.dim=64",
    "tables.default.init.normal=0.03",
    "tables.default.optimizer.rowwise_adagrad.lr=0.25",
    "tables.default.l2=1e-5",
    "train.epochs=4",
)
# The model that both programs train in `epoch`.
DIM, BATCH, NEGATIVES, OTHERS, TEMPERATURE, RATE = 128, 2048, 512, 8, 0.1, 0.03
SAME_MODEL = (
    FEW_OTHERS,
    f"{RETRIEVE}.negatives={NEGATIVES}",
    f"{RETRIEVE}.sampling=0",
    f"{RETRIEVE}.temperature={TEMPERATURE}",
    f"tables.default.dim={DIM}",
    f"tables.default.optimizer={{adam: {{lr: {RATE}}}}}",
    "tables.default.l2=0",
    f"train.batch_size={BATCH}",
    "data.eval=null",
)


def train(config: str, folder: Path, *keys: str) -> tuple[dict[str, Any], float]:
    """The result of a training with an empty cache, and its seconds."""
    with tempfile.TemporaryDirectory() as work:
        sets = [word for key in (f"vars.dir={folder}", f"data.cache={work}/cache", *keys) for word in ("--set", key)]
        command = [MTPS, "train", "-c", TOP / "configs" / config, "--run-dir", f"{work}/run", "--json", "-q"]
        start = time.monotonic()
        result = subprocess.run([*command, *sets, *sys.argv[3:]], check=True, stdout=subprocess.PIPE).stdout
        return json.loads(result), time.monotonic() - start


def show(name: str, k: int, result: dict[str, Any], seconds: float) -> None:
    metrics = result["eval"]["next"]
    print(f"{name}: recall@{k} {metrics[f'recall@{k}']:.4f}  ndcg@{k} {metrics[f'ndcg@{k}']:.4f}  {seconds:.0f} s")


def matrices(folder: Path) -> list[Any]:
    """The training pairs and the test pairs, as sparse matrices of users by items."""
    import numpy as np
    import pandas as pd
    import scipy.sparse

    parts = [pd.concat(map(pd.read_csv, sorted(folder.glob(f"{name}.csv*")))) for name in ("train", "test")]
    users, items = (pd.Index(pd.concat(parts)[column].unique()) for column in ("user", "item"))
    places = [(users.get_indexer(part.user), items.get_indexer(part.item)) for part in parts]
    return [scipy.sparse.csr_matrix((np.ones(len(at[0]), "f"), at), (len(users), len(items))) for at in places]


def als(folder: Path) -> None:
    import implicit
    import numpy as np
    import threadpoolctl

    seen, wanted = matrices(folder)
    with threadpoolctl.threadpool_limits(1, "blas"):
        model = implicit.als.AlternatingLeastSquares(256, regularization=60, alpha=30, iterations=12, random_state=1)
        start = time.monotonic()
        model.fit(seen, show_progress=False)
        seconds = time.monotonic() - start
    users = np.flatnonzero(wanted.getnnz(1))
    lists, _ = model.recommend(users, seen[users], N=20)
    recall = np.mean([np.isin(wanted[user].indices, found).mean() for user, found in zip(users, lists, strict=True)])
    print(f"ALS: recall@20 {recall:.4f}  {seconds:.0f} s")
    show("mtps", 20, *train("gowalla.yaml", folder, *SHORT_RUN))


def torch_epoch(folder: Path) -> float:
    import torch
    from torch.nn.functional import normalize

    seen = matrices(folder)[0]
    n_users, n_items = seen.shape
    starts, item = torch.tensor(seen.indptr).long(), torch.tensor(seen.indices).long()
    user = torch.repeat_interleave(starts.diff())
    shapes = (n_users, DIM), (n_items, DIM), (n_items, 1)
    users, items, biases = tables = [torch.nn.Embedding(*shape, sparse=True) for shape in shapes]
    optimizer = torch.optim.SparseAdam([torch.nn.init.normal_(table.weight, std=0.1) for table in tables], RATE)
    start = time.monotonic()
    for rows in torch.randperm(len(item)).split(BATCH):
        who, own, pool = user[rows], item[rows], torch.randint(n_items, (NEGATIVES,))
        lengths = starts[who + 1] - starts[who]
        others = item[starts[who, None] + (torch.rand(len(rows), OTHERS) * lengths[:, None]).long()]
        history = (items(others) * (others != own[:, None]).unsqueeze(2)).sum(1)
        query = normalize(0.3 * normalize(users(who)) + 0.7 * normalize(history)) / TEMPERATURE
        score = (query * normalize(items(own))).sum(1) + biases(own).squeeze(1)
        scores = torch.addmm(biases(pool).squeeze(1), query, normalize(items(pool)).T)
        optimizer.zero_grad()
        (torch.logaddexp(score, scores.logsumexp(1)) - score).mean().backward()
        optimizer.step()
    return time.monotonic() - start


def epoch(folder: Path) -> None:
    """The difference of two runs leaves out what mtps does before and after training."""
    short, long = (train("gowalla.yaml", folder, *SAME_MODEL, f"train.epochs={n}")[1] for n in (1, 5))
    ours, theirs = (long - short) / 4, torch_epoch(folder)
    print(f"an epoch: mtps {ours:.2f} s, PyTorch {theirs:.2f} s, ratio {theirs / ours:.1f}")


def pairs(folder: Path) -> None:
    show("mtps", 20, *train("gowalla.yaml", folder))


def events(folder: Path) -> None:
    show("mtps", 10, *train("amazon-beauty.yaml", folder))


if __name__ == "__main__":
    benchmarks = {benchmark.__name__: benchmark for benchmark in (pairs, als, epoch, events)}
    if len(sys.argv) < 3 or sys.argv[1] not in benchmarks:
        sys.exit(__doc__)
    benchmarks[sys.argv[1]](Path(sys.argv[2]).resolve())
