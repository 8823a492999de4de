"""The model types and losses of docs/spec/formulas.md in PyTorch. Weights have the names that they have in a checkpoint."""

import functools
import itertools
import math

import torch
import torch.nn.functional as F
from oracle import below
from torch_job import TABLE_OF

ACTIVATIONS = {"relu": F.relu, "silu": F.silu, "tanh": torch.tanh, "gelu": functools.partial(F.gelu, approximate="tanh")}


class Member:
    """One member of the model on one batch, which is a slice of the examples."""

    def __init__(self, job, weights, index, examples, batch):
        self.model, self.type, self.tasks = job["model"], job["model"]["type"], list(job["tasks"])
        self.has_attention = any("attention" in feature.get("pool", "") for feature in job["features"])
        self.tensors = below(weights, f"member{index}/") if index else weights
        self.tables = {name: table.chunk(self.model["members"], 1)[index] for name, table in below(weights, "table/").items()}
        self.ids, self.price = {name: ids[batch] for name, ids in examples.ids.items()}, examples.price[batch]

    def pooled(self, prefix=""):
        return {name: self.ids[name] @ self.tables[prefix + table] for name, table in TABLE_OF.items() if prefix + table in self.tables}

    def product(self, name, x):
        """x is a tensor, or has one for each feature."""
        if isinstance(x, dict):
            return sum(value @ self.tensors[f"{name}/{feature}"] for feature, value in x.items())
        return x @ self.tensors[name]

    def linear(self, name, x):
        return self.product(f"{name}/w", x) + self.tensors[f"{name}/b"]

    def hidden(self, name, x):
        """Every drawn network has one hidden layer."""
        x = self.linear(f"{name}/layer0", x)
        if norm := below(self.tensors, f"{name}/layer0/norm/"):
            x = F.layer_norm(x, x.shape[-1:], norm["gain"][0], norm["bias"][0])
        return ACTIVATIONS[self.model["bottom"]["activation"]](x)

    def network(self, name, x):
        return self.linear(f"{name}/layer1", self.hidden(name, x))

    def attention(self, target):
        items, query = torch.broadcast_tensors(self.tables["item"][None], target[:, None])
        weights = self.network("attention/seen", torch.cat([items, query, items - query, items * query], 2))[..., 0]
        return (weights * self.ids["seen"]) @ self.tables["item"]

    def cross(self, x):
        low, layer = self.product("cross/layer0/v", x), below(self.tensors, "cross/layer0/")
        return {name: value * (low @ layer[f"u/{name}"] + layer[f"b/{name}"]) + value for name, value in x.items()}

    def mix(self, gate, x, experts):
        return torch.einsum("be,ebh->bh", self.linear(f"gate/{gate}/layer0", x).softmax(1), torch.stack(experts))

    def tower_inputs(self, x):
        if self.type in ("share_bottom", "esmm", "aitm"):
            return dict.fromkeys(self.tasks, self.hidden("bottom", x))
        if self.type in ("omoe", "mmoe"):
            experts = [self.hidden(f"expert/level0/shared/{i}", x) for i in range(self.model["experts"]["count"])]
            return {task: self.mix(f"level0/{task if self.type == 'mmoe' else 'shared'}", x, experts) for task in self.tasks}
        inputs = dict.fromkeys([*self.tasks, "shared"], x)
        n_levels = self.model["experts"]["levels"] if self.type == "ple" else 1
        for level in range(n_levels):
            experts = {owner: self.hidden(f"expert/level{level}/{owner}/0", value) for owner, value in inputs.items()}
            for task in self.tasks:
                inputs[task] = self.mix(f"level{level}/{task}", inputs[task], [experts[task], experts["shared"]])
            if level + 1 < n_levels:
                inputs["shared"] = self.mix(f"level{level}/shared", inputs["shared"], list(experts.values()))
        return inputs

    def transfer(self, click, buy):
        both = torch.stack([F.relu(self.linear("transfer/buy/info", click)), buy])
        query, key, value = (self.product(f"transfer/buy/{part}/w", both) for part in ("query", "key", "value"))
        return (((query * key).sum(2, keepdim=True) / math.sqrt(buy.shape[1])).softmax(0) * value).sum(0)

    def deep_logits(self, x):
        if self.type == "fm":
            return {task: self.tensors[f"fm/{task}/b"] for task in self.tasks}
        if self.type in ("dnn", "wide_deep", "deepfm"):
            return {task: self.network(f"dnn/{task}", x) for task in self.tasks}
        inputs = self.tower_inputs(x)
        if self.type != "aitm":
            return {task: self.network(f"tower/{task}", inputs[task]) for task in self.tasks}
        towers = {task: self.hidden(f"tower/{task}", inputs[task]) for task in self.tasks}
        towers["buy"] = self.transfer(towers["click"], towers["buy"])
        return {task: self.linear(f"head/{task}/layer0", towers[task]) for task in self.tasks}

    def further_terms(self, task, embeddings):
        if self.type in ("fm", "deepfm"):
            vectors = [*embeddings.values(), self.product("vector/price", self.price)]
            yield self.product(f"fm/{task}/w", sum(a * b for a, b in itertools.combinations(vectors, 2)))
        if self.type in ("fm", "deepfm", "wide_deep"):
            yield sum(self.pooled("wide/").values())[:, [self.tasks.index(task)]]
            yield self.product(f"wide/{task}/w/price", self.price)
        if "interactions" in self.model:
            pairs = itertools.combinations(sorted(self.model["interactions"]), 2)
            yield self.linear(f"interactions/{task}/layer0", torch.stack([(embeddings[a] * embeddings[b]).sum(1) for a, b in pairs], 1))
        if own := {name: value for name, value in self.pooled(f"own_dim/{task}/").items() if name != "seen"}:
            term = self.linear(f"own_dim/{task}/layer0", own)
            yield term if term.shape[1] == 1 else self.linear(f"own_dim/{task}/layer1", F.silu(term))

    def logits(self):
        embeddings, price = self.pooled(), {"price": self.price}
        if self.type == "lr":
            return {task: sum(embeddings.values())[:, k] + self.linear(f"lr/{task}/layer0", price)[:, 0] for k, task in enumerate(self.tasks)}
        if self.has_attention:
            embeddings["seen"] = self.attention(embeddings["item"])
        deep = self.deep_logits(self.cross(embeddings | price) if "cross" in self.model else embeddings | price)
        logits = {task: (deep[task] + sum(self.further_terms(task, embeddings)))[:, 0] for task in self.tasks}
        if self.type == "esmm":
            logits["buy"] = torch.logit(logits["click"].sigmoid() * logits["buy"].sigmoid())
        return logits


def members(job, weights, examples, batch):
    return [Member(job, weights, index, examples, batch) for index in range(job["model"]["members"])]


def example_losses(task, z, y, length):
    """z has the logits, and y the labels."""
    def bce(target):
        return F.binary_cross_entropy_with_logits(z, target, reduction="none")

    def tweedie(p):
        return y ** (2 - p) / ((1 - p) * (2 - p)) - y * ((1 - p) * z).exp() / (1 - p) + ((2 - p) * z).exp() / (2 - p)

    if "loss_expression" in task:  # FOCAL_LOSS
        return bce(y) * (y - z.sigmoid()) ** 2
    return {
        "bce": lambda: bce(y),
        "completion": lambda: bce((y / length).clamp(max=1)),
        "weighted_logistic": lambda: y * bce(torch.ones_like(y)) + bce(torch.zeros_like(y)),
        "mse": lambda: (z - y) ** 2,
        "log_mse": lambda: (z - y.log1p()) ** 2,
        "huber": lambda: F.huber_loss(z, y, reduction="none", delta=task["huber_delta"]),
        "tweedie": lambda: tweedie(task["tweedie_power"]),
    }[task.get("loss", "bce")]()


def list_loss(job, task, z, examples, batch):
    """The end of a lane also ends a list."""
    y, w, lists = examples.labels[task][batch], examples.weights[task][batch], examples.lists[batch]
    u = torch.where(y > 0, w * examples.negative_weight, w) if task == "click" else w
    lanes = torch.arange(len(z)) // (job["train"]["batch_size"] // job["train"]["lanes"])
    masks = ((lists == name) & (lanes == lane) & (w > 0) for name in lists.unique() for lane in lanes.unique())
    return sum(F.cross_entropy(z[i] + u[i].log(), w[i] * y[i], reduction="sum") for i in masks if len(y[i].unique()) > 1)
