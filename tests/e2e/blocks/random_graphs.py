"""Draws graphs of blocks, and compares the program's scores and gradients with those of plain_blocks.py.

random_graphs.py FIRST..LAST [--torch] [--onnx] [--no-server]

The plain gradients are finite differences, or with --torch those of PyTorch. Each graph must also train to the
same bits with other threads, and every kind of export must give the scores of its checkpoint. Some
features of each graph are read by no block. `config check` refuses a graph if and only if `train` does.
"""

import argparse
import json
import pathlib
import random
import shutil
import sys

import numpy as np
from graph_exports import check_exports
from plain_blocks import Field, Model, Value
from probe import Failed, Probe, mtps, train

DIMS = {"user": 4, "item": 4, "tags": 4, "city": 7}
N_IDS, N_LEVELS = 9, 3
ACTIVATIONS = ["relu", "gelu", "silu", "tanh"]
FEATURES = [
    *({"name": name, "key": "uint64"} for name in ("user", "item", "city")),
    {"name": "tags", "key": "uint64", "split": " ", "pool": "mean"},
    {"name": "price", "kind": "dense"},
    {"name": "tab", "kind": "one_hot", "max_levels": N_LEVELS},
]
# No block reads these. A seed takes some of them, and puts them anywhere among the others.
UNREAD = [
    {"name": "number", "kind": "dense", "column": "price", "transform": ["standardize"]},
    {"name": "vector", "kind": "dense", "width": 2},
    {"name": "computed", "kind": "dense", "expr": "price * 2"},
    {"name": "level", "kind": "one_hot", "column": "city"},
    {"name": "id", "column": "item"},
    {"name": "guest", "column": "user", "key": "uint64", "table": "item"},
    {"name": "list", "column": "tags", "split": " "},
    {"name": "weighted", "split": " ", "weight_split": ":"},
    {"name": "attended", "column": "tags", "key": "uint64", "split": " ", "table": "item", "pool": {"attention": {"target": "item"}}},
    {"name": "band", "column": "price", "bucketize": 4},
    {"name": "pair", "cross": ["user", "item"]},
]

# ---- rows ----


class Rows:
    """The tab 0 is the most frequent, then 1 and 2, and the rare tab 3 gets no level."""

    def __init__(self, seed, n, tasks):
        r = np.random.default_rng(seed)
        self.n = n
        self.ids = {name: np.eye(N_IDS)[r.permutation(n) % N_IDS] for name in ("user", "item", "city")}
        self.tags = r.random((n, N_IDS)) < 0.25
        self.price = r.integers(-8, 9, (n, 1)) / 8
        self.tab = np.digitize(r.permutation(n) / n, [0.45, 0.75, 0.93])
        self.labels = {task: (r.random(n) < 0.4).astype(float) for task in tasks}

    def write(self, path):
        columns = {name: ids.argmax(1) for name, ids in self.ids.items()}
        columns.update(tags=[" ".join(map(str, np.flatnonzero(row))) for row in self.tags])
        columns.update(price=self.price[:, 0], tab=self.tab, **self.labels)
        columns.update(vector=[f"{x} {-x}" for x in self.price[:, 0]], weighted=[f"{tab}:0.5" for tab in self.tab])
        lines = [",".join(columns)] + [",".join(str(v[i]) for v in columns.values()) for i in range(self.n)]
        path.write_text("\n".join(lines) + "\n")

    def model(self, xp, tensor, hold):
        shares = {**self.ids, "tags": self.tags / np.maximum(self.tags.sum(1, keepdims=True), 1)}
        x = {name: xp.asarray(share) @ tensor(f"table/{name}", N_IDS, DIMS[name]) for name, share in shares.items()}
        x.update(price=xp.asarray(self.price), tab=xp.asarray(np.eye(N_LEVELS + 1)[self.tab, :N_LEVELS]))
        return Model(xp, {name: Value(v, (Field(name, v.shape[1], True),)) for name, v in x.items()}, tensor, hold)


# ---- graphs ----


class Drawing:
    """Adds random blocks to a model with zeros as parameters, which tells their shapes."""

    def __init__(self, r, rows, tasks):
        self.r, self.tasks, self.entries = r, tasks, []
        self.model = rows.model(np, lambda _, m, n: np.zeros((m, n)), lambda _, x: x)
        self.names, self.unread, self.per_task = list(self.model.values), list(self.model.values), set()

    def shape(self, name):
        return self.model.values[f"{name}/{self.tasks[0]}" if name in self.per_task else name]

    def some(self, most=3, fits=lambda _: True):
        pool = [name for name in self.names if self.shape(name).width <= 40 and fits(self.shape(name))]
        return self.r.sample(pool, min(len(pool), self.r.randint(1, most)))

    def like(self, name):
        return self.some(2, lambda value: value.width == self.shape(name).width)

    def stack(self, least=0):
        layers = [self.r.choice([3, 8, 13, 16]) for _ in range(self.r.randint(least, 2))]
        return {"layers": layers, "activation": self.r.choice(ACTIVATIONS), "norm": self.r.choice(["none", "none", "layer"])}

    def draw(self):
        """A kind, its options and its inputs, or None if the inputs that were drawn do not fit it."""
        r, of = self.r, self.some()
        width = sum(self.shape(name).width for name in of)
        first, alike = of[0], self.like(of[0])
        of_four = self.some(4, lambda value: all(f.width == 4 for f in value.fields))
        chosen = {"by": "tab", "layers": self.stack()["layers"], "activation": r.choice(ACTIVATIONS), "out": 4}
        start = r.randrange(width)
        heads = 2 if self.shape(first).width % 2 == 0 and self.shape(of[-1]).width % 2 == 0 else 1
        candidates = [
            ("mlp", self.stack(1), of),
            ("mlp", {**self.stack(), "out": r.choice([1, 4, 4])}, of),
            ("mlp", {**self.stack(), "out": f"like {self.some(1)[0]}", "last": r.choice(["linear", "sigmoid"])}, of),
            ("concat", {}, of),
            ("slice", {"from": start, "width": r.randint(1, width - start)}, of),
            ("add", {}, [first, *alike]),
            ("multiply", {"scale": r.choice([1, 2])}, [first, *r.choice([alike, self.some(1, lambda v: v.width == 1)])]),
            ("scale", {"factor": r.choice([1, 0.5]), "normalize": width > 3 and r.random() < 0.7}, [first, *alike[: r.randint(0, 1)]]),
            ("activation", {"function": r.choice([*ACTIVATIONS, "sigmoid"])}, of),
            ("stop_gradient", {}, of),
            ("gate", {**self.stack(), **r.choice([{}, {"by": self.some()}])}, of),
            ("senet", {"reduction": r.randint(1, 3)}, of),
            ("norm", {"per": r.choice(["vector", "field"])}, of) if width > 3 else None,
            ("dot", {}, [first, alike[0]]),
            ("pairs", {}, of_four) if len(of_four) > 1 else None,
            ("bilinear", {"heads": heads}, [first, of[-1]]),
            ("chosen", chosen, of),
            ("mixture", {**self.stack(), "experts": list(dict.fromkeys([first, *alike]))}, of),
            ("cross", {"layers": r.randint(1, 2), "rank": r.choice([0, 3])}, of),
        ]
        return r.choice(candidates)

    def add(self, kind, options, of, per_task):
        name = f"b{len(self.entries)}"
        by = options.get("by", [])
        reads = of + ([by] if isinstance(by, str) else by) + options.get("experts", [])
        like = str(options.get("out", "")).removeprefix("like ")
        entry = {"name": name, kind: options, "of": of}
        if per_task or self.per_task.intersection([*reads, like]):
            entry["for"] = "tasks"
            self.per_task.add(name)
        self.model.add_entry(entry, self.tasks)
        self.entries.append(entry)
        self.names.append(name)
        self.unread = [other for other in self.unread if other not in reads] + [name]
        return name

    def add_first_layer(self):
        """The widest layer alone reads `city`, so that exports and :rank can multiply its rows ahead of time."""
        self.names.remove("city")
        of = ["city", *self.some()]
        self.r.shuffle(of)
        self.add("mlp", {**self.stack(), "layers": [40]}, of, False)

    def add_paths(self):
        """A feature reaches a cross layer twice, so that two pairs of its fields spell one name."""
        feature = self.r.choice(["price", "user"])
        self.add("cross", {"layers": 1, "rank": 0}, [self.add("concat", {}, [feature], False), feature], False)

    def finish(self, needed):
        """Leads every block, the needed features and most others to the logit, and gives its terms."""
        self.unread = [name for name in self.unread if name.startswith("b") or name in needed or self.r.random() < 0.6]
        terms = [name for name in self.unread if name.startswith("b") and self.shape(name).width == 1][:2]
        rest = [name for name in self.unread if name not in terms] or ["user"]
        return [*terms, self.add("mlp", {**self.stack(), "out": 1}, rest, True)]


def reads_all_tables(seed):
    """An unread feature shifts the model's inputs. These seeds have that alone, and the others shift its tables too."""
    return seed % 2 == 0


def draw_features(r, seed):
    """Any ten seeds in a row have every kind of unread feature."""
    features = list(FEATURES)
    for i, feature in enumerate(UNREAD):
        has_table = "kind" not in feature and "table" not in feature
        if ((i + seed) % 5 == 0 or r.random() < 0.2) and not (has_table and reads_all_tables(seed)):
            features.insert(r.randint(0, len(features)), feature)
    return features


def draw_config(seed):
    r = random.Random(seed)
    tasks = ["click", "like", "buy"][: r.randint(1, 3)]
    rows = Rows(seed, r.choice([72, 136, 648]), tasks)  # 648 rows are two rounds of a thread
    drawing = Drawing(r, rows, tasks)
    if seed % 3 != 1:
        drawing.add_first_layer()
    if seed % 7 == 3:
        drawing.add_paths()
    for _ in range(r.randint(3, 12)):
        if block := drawing.draw():
            drawing.add(*block, r.random() < 0.15)
    if seed % 15 == 4:
        drawing.add("pairs", {}, ["user", "city", "tags"], False)  # embeddings of two dims
    output = drawing.finish(DIMS if reads_all_tables(seed) else ())
    return rows, {
        "version": 2,
        "name": "graph",
        "seed": seed,
        "data": {"train": "rows.csv", "eval": "rows.csv", "cache": "cache"},
        "features": draw_features(r, seed),
        "tables": {name: {"dim": dim, "init": {"uniform": 0.6}} for name, dim in DIMS.items()},
        "tasks": {task: {"label": task} for task in tasks},
        "model": {"blocks": drawing.entries, "output": output},
        "train": {"lanes": r.choice([1, 1, 4]), "form": r.choice(["gather", "project"])},
        "cluster": {"threads": 1, "wire": "f32"},
    }


# ---- the plain side ----


class Plain:
    def __init__(self, xp, rows, config):
        self.xp, self.rows, self.config, self.used = xp, rows, config, set()

    def logits(self, parameters, hold):
        def tensor(name, m, n):
            self.used.add(name)
            if name.startswith("table/") and name not in parameters:  # no block reads its feature
                return self.xp.asarray(np.full((m, n), np.nan))
            if tuple(parameters[name].shape) != (m, n):
                raise Failed(f"{name} is {parameters[name].shape}, and not {(m, n)}")
            return parameters[name]

        model, tasks = self.rows.model(self.xp, tensor, hold), list(self.config["tasks"])
        for entry in self.config["model"]["blocks"]:
            model.add_entry(entry, tasks)
        return {task: model.logit(task, self.config["model"]["output"]) for task in tasks}

    def loss(self, parameters, hold):
        logits, xp = self.logits(parameters, hold), self.xp
        return sum((xp.logaddexp(0 * z, z) - xp.asarray(self.rows.labels[task]) * z).mean() for task, z in logits.items())


def errors_by_differences(probe, rows, config):
    """For each tensor, the error of the slope along a random direction."""
    plain, held, step = Plain(np, rows, config), {}, 1e-7
    plain.loss(probe.parameters, held.setdefault)  # later calls get the held values of this one
    r = np.random.default_rng(0)
    for name, values in probe.parameters.items():
        direction = r.normal(size=values.shape)
        direction /= np.linalg.norm(direction)
        above, below = (plain.loss({**probe.parameters, name: values + h * direction}, held.setdefault) for h in (step, -step))
        yield name, abs((above - below) / (2 * step) - (probe.gradients[name] * direction).sum())


def errors_by_torch(probe, rows, config):
    import torch  # noqa: PLC0415 (only --torch needs it)

    def gradients(change):
        parameters = {name: torch.tensor(change(values), requires_grad=True) for name, values in probe.parameters.items()}
        Plain(torch, rows, config).loss(parameters, lambda _, x: x.detach()).backward()
        return {name: 0 if values.grad is None else values.grad.numpy() for name, values in parameters.items()}

    dice = np.random.default_rng(0)
    for name, exact in gradients(lambda values: values).items():
        error = np.abs(probe.gradients[name] - exact).max()
        if error >= 1e-5:
            # A layer norm over a few similar values magnifies rounding. What the weights' last bit can change is no error.
            shaken = [gradients(lambda values: values * (1 + 2.0**-23 * dice.choice([-1, 1], values.shape))) for _ in range(3)]
            error -= max(np.abs(other[name] - exact).max() for other in shaken)
        yield name, error


# ---- the checks ----


def check_numbers(probe, rows, config, with_torch):
    plain = Plain(np, rows, config)
    for task, z in plain.logits(probe.parameters, lambda _, x: x).items():
        error = np.abs(probe.scores[task] - 0.5 - 0.5 * np.tanh(z / 2)).max()
        if not error < 1e-5:
            raise Failed(f"the scores of {task} differ by {error:.2g}")
    if unknown := set(probe.parameters) - plain.used:
        raise Failed(f"the manual does not explain the tensors {sorted(unknown)}")
    largest = max(np.abs(gradient).max() for gradient in probe.gradients.values())
    if not largest > 1e-3:
        raise Failed("the step has changed nothing")
    for name, error in (errors_by_torch if with_torch else errors_by_differences)(probe, rows, config):
        if not error < 1e-5 * max(1, largest):
            raise Failed(f"the gradient of {name} differs by {error:.2g}; the largest is {largest:.2g}")


def check_routes(folder, seed, args):
    """The graph meets one other feature, and then other threads and the exports, whose names are returned."""
    config = json.loads((folder / "first.yaml").read_text())
    part, key, value = [
        ("model", "members", 2),
        ("train", "precision", "bf16"),
        ("model", "balance", "uncertainty"),
        ("model", "balance", "pcgrad"),
        ("model", "funnel", list(config["tasks"]) if len(config["tasks"]) > 1 else None),
    ][seed % 5]
    config[part][key] = value
    (folder / "one.yaml").write_text(json.dumps(config))
    refusal = "do not branch off a shared layer"
    is_accepted = mtps(folder, "config", "check", "one.yaml", may_refuse=refusal) is not None
    is_trained = mtps(folder, "train", "one.yaml", "--run-dir", "one", "-q", may_refuse=refusal) is not None
    if is_accepted != is_trained:
        raise Failed(f"with {key}: {value}, config check and train disagree")
    if not is_trained:
        return set()
    train(folder, "three", {**config, "cluster": {**config["cluster"], "threads": 3}, "follow": {"publish": "published"}})
    if mtps(folder, "ckpt", "digest", "one").split()[0] != mtps(folder, "ckpt", "digest", "three").split()[0]:
        raise Failed(f"with {key}: {value}, three threads give other bits than one")
    return check_exports(folder, config, args.onnx, not args.no_server)


def main():
    parser = argparse.ArgumentParser()
    parser.add_argument("seeds")
    parser.add_argument("--torch", action="store_true")
    parser.add_argument("--onnx", action="store_true")
    parser.add_argument("--no-server", action="store_true")
    args = parser.parse_args()
    first, _, last = args.seeds.partition("..")
    failures, exports = 0, set()
    for seed in range(int(first), int(last or first) + 1):
        folder = pathlib.Path(f"seed-{seed}").resolve()
        folder.mkdir()
        rows, config = draw_config(seed)
        rows.write(folder / "rows.csv")
        try:
            check_numbers(Probe(folder, config, rows.n), rows, config, args.torch)
            exports.update(check_routes(folder, seed, args))
        except Failed as fault:
            failures += 1
            print(f"FAIL  seed {seed}: {fault}\n      {json.dumps(config['model'])}", flush=True)
            continue
        print(f"ok    seed {seed}", flush=True)
        shutil.rmtree(folder)
    if int(last or first) - int(first) >= 9 and "projected" not in exports:
        sys.exit("FAIL  no graph could be exported with --project")
    sys.exit(failures > 0)


if __name__ == "__main__":
    main()
