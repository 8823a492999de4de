"""The parts of vector_folder.sh that need pandas: `write` makes folders of vectors, and `train` passes frames."""

import sys
import unittest
from pathlib import Path

import mtps
import numpy as np
import pandas as pd

rng = np.random.default_rng(1)
rows = pd.read_csv("train.csv")
IDS = {"user": rows.user.unique(), "item": np.append(rows.item.unique(), 9999)}
WEIGHTS = {name: rng.normal(size=(len(ids), 3)).astype("float32") for name, ids in IDS.items()}


def listed(name, factor=1):
    return pd.DataFrame({"id": IDS[name], "vector": list(WEIGHTS[name] * np.float32(factor))})


def wide(name):
    return pd.DataFrame(WEIGHTS[name], pd.Index(IDS[name], name="id"), ["w0", "w1", "w2"])


def folder(form, item, name="item.parquet"):
    """Makes a folder with the usual users, and gives the path of its items."""
    path = Path(f"from-{form}", name)
    path.parent.mkdir(parents=True)
    listed("user").to_parquet(f"from-{form}/user.parquet")
    if item is not None:
        item.to_parquet(path)
    return path


def with_third(vector):
    item = listed("item")
    return item.assign(vector=[np.float32(vector) if i == 2 else own for i, own in enumerate(item.vector)])


def write():
    item = listed("item")
    folder("plain", item)
    folder("columns", wide("item").iloc[::-1, ::-1])
    folder("floats", item.assign(id=item.id.astype(float), vector=[v.astype(float) for v in item.vector]))
    wide("item").to_csv(folder("mixed", None, "item.csv.gz"))
    Path("from-mixed/README.md").write_text("Vectors of last week.\n")
    item[40:].to_parquet(folder("parts", item[:40], "item/part-0.parquet").with_name("part-1.parquet"))
    Path("from-parts/item/_SUCCESS").touch()
    folder("unit", listed("item", 1024))
    unused = pd.DataFrame({"id": range(10**6, 10**6 + 5000), "vector": [np.zeros(3, "float32")] * 5000})
    folder("unused", pd.concat([item, unused]))
    wide("item").to_csv(folder("sheet", None, "item.CSV"), sep=";", decimal=",", encoding="utf-8-sig")

    folder("twice", pd.concat([item, item[:1]]))
    folder("nan", with_third([1, np.nan, 3]))
    folder("ragged", with_third([1, 2]))
    cut = folder("cut", item)
    cut.write_bytes(cut.read_bytes()[:500])
    wide("item").to_csv(folder("both", item).with_suffix(".csv"))
    folder("typo", item, "items.parquet")
    folder("unknown", item, "embeddings.parquet").with_name("user.parquet").unlink()
    np.save(folder("numpy", None, "item.npy"), WEIGHTS["item"])


def train():
    keys, frames = {"model.type": "dnn"}, {"user": listed("user"), "item": wide("item")}
    run = mtps.train("m.yaml", set=keys, embeddings=frames, run_dir="python")
    asked = run.embeddings("item", [7, *IDS["item"]])
    assert asked.loc[7].isna().all()
    copy = mtps.train("m.yaml", set={**keys, "train.max_steps": 0}, embeddings={"item": asked})
    assert copy.embeddings("item").sort_index().equals(run.embeddings("item").sort_index())
    misnamed = wide("item").rename_axis("item_id").reset_index()
    for frame in (misnamed, misnamed[::2]):
        with unittest.TestCase().assertRaisesRegex(ValueError, "set_index.'item_id'"):
            mtps.train("m.yaml", set=keys, embeddings={"item": frame})
    with unittest.TestCase().assertRaisesRegex(mtps.Error, "^embeddings: the model has no table 'items'.*'item'\\?\\)"):
        mtps.train("m.yaml", set=keys, embeddings={"items": wide("item")})


{"write": write, "train": train}[sys.argv[1]]()
