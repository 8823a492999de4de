"""The rows that mtps and its peers train on.

    workloads.py DIR

writes these into DIR, where mtps finds a configuration for each and the peers an array of ids:

    w2         the training rows of configs/kuairand-w2.yaml: 36 ids and a list of tags, 4 tasks
    deep       17 ids, 2 tasks; an MMoE of 4 experts and 2 towers of 256-192-128-64
    attention  8 ids and a history of 50 under attention, 1 task; a network of 256-128
    blocks     16 ids and a history of 50, 2 tasks; pepnet, finalmlp and bst, with layers of 256-128-64

It also writes `click` for the peers: 26 ids and 13 numbers like those of click_log.py, with each feature's
ids folded into 100,000 embedding rows. mtps trains on the log itself, and makes a row for every new id.

The ids of all features are numbered in one range, so a peer needs one embedding table.
"""

import sys
from pathlib import Path

import numpy as np
import pandas as pd
from click_log import DISTINCT_IDS, N_COUNTS, zipf_ranks

KUAIRAND = Path(__file__).resolve().parents[3] / "datasets" / "kuairand-pure"
LAST_TRAINING_DAY = 20220503
KUAIRAND_IDS = (
    "user_id video_id author_id music_id tab hour video_type upload_type music_type duration_bucket "
    "user_active_degree is_lowactive_period is_live_streamer is_video_author follow_user_num_range "
    "fans_user_num_range friend_user_num_range register_days_range"
).split() + [f"onehot_feat{i}" for i in range(18)]

ROWS, IDS_A_FEATURE, HISTORY = 100_000, 20_000, 50
CLICK_ROWS, CLICK_IDS_A_FEATURE = 1 << 16, 100_000
TABLES = "tables: {default: {dim: 16, optimizer: {adagrad: {lr: 0.05, initial_accumulator: 1e-6}}}}\n"
DEEP = """features: [{names: [i0..16]}]
tasks: {a: {label: y0}, b: {label: y1}}
model:
  type: mmoe
  experts: {count: 4, layers: [256, 192, 128, 64]}
  gates: {layers: []}
  towers: {layers: [256, 192, 128, 64]}
train: {batch_size: 2048}
"""
ATTENTION = """features:
  - {names: [i0..7]}
  - {name: history, split: " ", table: i0, pool: {attention: {target: i0, layers: [64, 16]}}}
tasks: {a: {label: y0}}
model: {type: dnn, bottom: {layers: [256, 128]}, towers: {layers: []}}
train: {batch_size: 1024}
"""
BLOCKS = """features:
  - {names: [i0..15]}
  - {name: history, split: " ", table: i0, pool: mean, max_len: 50}
tasks: {a: {label: y0}, b: {label: y1}}
train: {batch_size: 1024}
"""
# The models of configs/blocks. i0 is the item, i1 the author, i2 the user and i3 the scenario.
GRAPHS = {
    "pepnet": """
    - {name: x, concat: ["*"]}
    - {name: fixed_x, stop_gradient: [x]}
    - {name: epnet, gate: {by: [i3, fixed_x], layers: [64]}, of: x}
    - {name: fixed_epnet, stop_gradient: [epnet]}
    - {name: prior, concat: [i0, i1, i2, fixed_epnet]}
    - {name: unit1, mlp: {layers: [64]}, of: prior}
    - {name: hidden1, mlp: {layers: [256]}, of: epnet, for: tasks}
    - {name: ppnet1, gate: {by: unit1}, of: hidden1, for: tasks}
    - {name: unit2, mlp: {layers: [64]}, of: prior}
    - {name: hidden2, mlp: {layers: [128]}, of: ppnet1, for: tasks}
    - {name: ppnet2, gate: {by: unit2}, of: hidden2, for: tasks}
    - {name: unit3, mlp: {layers: [64]}, of: prior}
    - {name: hidden3, mlp: {layers: [64]}, of: ppnet2, for: tasks}
    - {name: ppnet3, gate: {by: unit3}, of: hidden3, for: tasks}
  towers: {layers: []}
""",
    "finalmlp": """
    - {name: x, concat: ["*"]}
    - {name: selected1, gate: {by: [i2, i3], layers: [64]}, of: x}
    - {name: selected2, gate: {by: [i0, i1], layers: [64]}, of: x}
    - {name: stream1, mlp: {layers: [256, 128, 64]}, of: selected1}
    - {name: stream2, mlp: {layers: [256, 128, 64]}, of: selected2}
    - {name: tower, mlp: {out: 1}, of: [stream1, stream2], for: tasks}
    - {name: fusion, bilinear: {heads: 4}, of: [stream1, stream2], for: tasks}
  output: [tower, fusion]
""",
    "bst": """
    - {name: items, sequence: {append: i0}, of: history}
    - {name: encoded, self_attention: {heads: 8, hidden: 64}, of: items}
    - {name: positions, pool: {by: flatten}, of: encoded}
    - {name: others, concat: ["*"], except: [history]}
    - {name: hidden, mlp: {layers: [256, 128, 64]}, of: [others, positions]}
  towers: {layers: []}
""",
}


def read_kuairand() -> pd.DataFrame:
    def side_table(name: str, key: str) -> pd.DataFrame:
        return pd.read_csv(KUAIRAND / name, dtype=str, keep_default_na=False).astype({key: "int64"})

    log = pd.read_csv(KUAIRAND / "log_standard_20220425_to_0505.csv.zst")
    rows = log[log.date <= LAST_TRAINING_DAY]
    rows = rows.merge(side_table("user_features_pure.csv.zst", "user_id"), how="left", on="user_id")
    rows = rows.merge(side_table("video_features_basic_pure.csv.zst", "video_id"), how="left", on="video_id")
    duration = pd.to_numeric(rows.video_duration, errors="coerce").fillna(1).clip(lower=1)
    return rows.assign(hour=rows.hourmin // 100, duration_bucket=np.floor(np.log2(duration)))


def write_w2(folder: Path) -> None:
    """The lists of tags are padded with the table's last id, whose weight in the mean is 0."""
    rows = read_kuairand().sample(frac=1, random_state=0)
    columns, n_ids = [], 0
    for name in KUAIRAND_IDS:
        codes, values = pd.factorize(rows[name], use_na_sentinel=False)
        columns.append(codes + n_ids)
        n_ids += len(values)
    tags = rows.tag.str.split(",", expand=True).to_numpy()
    codes, values = pd.factorize(tags.ravel())
    codes = codes.reshape(tags.shape)
    has_tag = codes >= 0
    finished = rows.play_time_ms >= rows.duration_ms
    labels = np.stack([rows.is_click, rows.is_like, rows.long_view, finished], 1).astype("f4")
    present = np.ones_like(labels)
    present[:, 3] = rows.duration_ms > 0
    np.savez(
        folder / "w2.npz",
        ids=np.column_stack([*columns, np.where(has_tag, codes, len(values)) + n_ids]),
        pooling=(has_tag / np.maximum(has_tag.sum(1, keepdims=True), 1)).astype("f4"),
        labels=labels,
        present=present,
    )


def write_generated(folder: Path, name: str, n_features: int, n_tasks: int, history: int, config: str, n_ids: int = IDS_A_FEATURE) -> None:
    """The fourth power of a uniform number makes small ids frequent, as popular items are."""
    rng = np.random.default_rng(0)
    ids = (rng.random((ROWS, n_features + history)) ** 4 * n_ids).astype("i8")
    labels = rng.random((ROWS, n_tasks)) < 0.2
    table = {f"i{k}": ids[:, k] for k in range(n_features)} | {f"y{k}": labels[:, k] * 1 for k in range(n_tasks)}
    rows = pd.DataFrame(table)
    if history:
        rows["history"] = [" ".join(map(str, row)) for row in ids[:, n_features:].tolist()]
    rows.to_csv(folder / f"{name}.csv", index=False)
    (folder / f"{name}.yaml").write_text(f"version: 1\ndata: {{train: {name}.csv}}\n{TABLES}{config}")
    ids[:, :n_features] += np.arange(n_features) * n_ids  # the history shares the first table
    np.savez(folder / f"{name}.npz", ids=ids, labels=labels.astype("f4"), present=np.ones(labels.shape, "f4"))


def write_models(folder: Path) -> None:
    write_generated(folder, "deep", 17, 2, 0, DEEP)
    write_generated(folder, "attention", 8, 1, HISTORY, ATTENTION)
    write_generated(folder, "blocks", 16, 2, HISTORY, BLOCKS)
    for name, graph in GRAPHS.items():
        (folder / f"{name}.yaml").write_text(f"version: 1\ninclude: blocks.yaml\nmodel:\n  blocks:{graph}")


def write_click(folder: Path) -> None:
    rng = np.random.default_rng(0)
    features = np.arange(len(DISTINCT_IDS))
    ranks = np.column_stack([zipf_ranks(rng, int(k), CLICK_ROWS) for k in features]).astype("i8")
    labels = (rng.random((CLICK_ROWS, 1)) < 0.2).astype("f4")
    np.savez(
        folder / "click.npz",
        ids=ranks % CLICK_IDS_A_FEATURE + features * CLICK_IDS_A_FEATURE,
        numbers=rng.normal(size=(CLICK_ROWS, N_COUNTS)).astype("f4"),
        labels=labels,
        present=np.ones_like(labels),
    )


def main() -> None:
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    folder = Path(sys.argv[1])
    folder.mkdir(parents=True, exist_ok=True)
    write_models(folder)
    write_w2(folder)
    write_click(folder)


if __name__ == "__main__":
    main()
