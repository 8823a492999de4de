"""Repeats all steps of a run in PyTorch, by docs/spec/training-step.md."""

import math

import numpy as np
import torch
import torch.nn.functional as F
from oracle import wrong_rules
from torch_job import N_IDS, TABLE_OF, tensor
from torch_model import example_losses, list_loss, members
from torch_optimizers import Optimizer, rate_factors

CLOSED_GATE = -1e20  # the gate bias of an added expert is below this
WITHOUT_DECAY = {"b", "gain", "bias", "log_variance", "fm", "interactions"}  # parts of a tensor's name


def table_array(checkpoint, table, array):
    """It has a row for each id, with NaN for those that the checkpoint lacks."""
    stored = checkpoint.sparse.get(f"{table}/{array}")
    if stored is None:
        return tensor(np.nan)
    full = np.full((N_IDS, *stored.shape[1:]), np.nan)
    full[checkpoint.sparse[f"{table}/keys"].astype(int)] = stored
    return tensor(full)


class Training:
    """Begins at the checkpoint `start`. The checkpoint `untrained` has the first embeddings of the ids that it lacks.

    A hot start has the names of its `loaded` weights, and an `added` task. Tables are named "table/NAME"."""

    def __init__(self, job, examples, start, untrained, loaded=(), added=None):
        self.job, self.examples, self.state, self.loaded, self.added = job, examples, start.state, loaded, added
        self.train, self.tasks, self.hot_start = job["train"], job["tasks"], job.get("hot_start", {})
        self.phases = self.hot_start.get("new_task", {"only_new": 0, "ramp": 0, "open": 0})
        self.weights, self.optimizers, self.id_counts = {}, {}, {}
        _, n_table_updates, n_dense_updates = start.state.get("past", [0, 0, 0])[:3]
        for name in start.tensors:
            restarts = "an added tensor counts its own updates" in wrong_rules and name not in loaded
            self.add_tensor(name, start, 0 if restarts else n_dense_updates)
        for table in start.tables:
            self.add_table(table, start, untrained, n_table_updates)
        size = self.train["batch_size"]
        self.batches = [slice(i, min(i + size, examples.n)) for i in range(0, examples.n, size)] * self.train["epochs"]
        self.versions = []  # the weights before each step
        self.loss_sums = {task: np.zeros(len(self.batches)) for task in self.tasks}  # in each step, over examples and members

    def add_tensor(self, name, start, n_updates):
        choice = (self.job["model"]["wide"] if "wide/" in name else self.train)["optimizer"]
        choice = {kind.removeprefix("rowwise_"): keys for kind, keys in choice.items()}
        weights = self.weights[name] = tensor(start.tensors[name])
        self.optimizers[name] = Optimizer(weights, choice, lambda slot: tensor(start.slots.get(f"{slot}/{name}")), n_updates)

    def add_table(self, table, start, untrained, n_updates):
        choice = (self.job["model"]["wide"] if "wide/" in table else self.job["tables"]["default"])["optimizer"]
        name, stored = f"table/{table}", table_array(start, table, "weights")
        weights = self.weights[name] = torch.where(stored.isnan(), table_array(untrained, table, "weights"), stored).nan_to_num()
        self.optimizers[name] = Optimizer(weights, choice, lambda slot: table_array(start, table, f"slot/{slot}"), n_updates)
        self.id_counts[name] = sum(table_array(start, part, "count").nan_to_num() for part in (table, f"{table}/waiting"))

    # ---- the loss

    def task_weight(self, task):
        """The boosts, and the cap on a regression's weight, are those of the checkpoint."""
        weight = self.tasks[task].get("weight", 1)
        if task == "watch":
            cap = min(1, self.state.get("weight_cap/watch", [1])[0])
            if self.tasks[task]["loss"] == "mse":
                cap = min(cap, 0.25 / self.output_scale(task)[1] ** 2)
            weight = self.state.get("task_weight/watch", [min(weight, max(weight, 1) * cap)])[0]
        return weight * self.state.get(f"task_boost/{task}", [1])[0]

    def output_scale(self, task):
        """The shift and the factor of a standardised regression's output."""
        return tuple(self.state[f"fit/task/{task}"][2:]) or (0, 1)

    def dwa_factors(self, step):
        balance = self.job["model"]["balance"]
        if "dwa" not in balance or step < 2 * balance["dwa"]["window"]:
            return torch.ones(len(self.tasks))
        window = balance["dwa"]["window"]

        def mean_losses(end):
            n_examples = sum(batch.stop - batch.start for batch in self.batches[end - window:end])
            return tensor([sums[end - window:end].sum() for sums in self.loss_sums.values()]) / n_examples

        last, before = (mean_losses((step // window - back) * window) for back in (0, 1))
        return len(self.tasks) * (torch.where(last * before > 0, last / before, 1) / balance["dwa"]["temperature"]).softmax(0)

    def task_loss(self, step, task, member, logits):
        examples, batch, keys, model = self.examples, self.batches[step], self.tasks[task], self.job["model"]
        shift, factor = self.output_scale(task)
        z, w = logits[task] * factor + shift, examples.weights[task][batch]
        losses = example_losses(keys, z, examples.labels[task][batch], examples.length[batch])
        if model["type"] == "aitm" and task == "buy":
            losses = losses + model["aitm"]["constraint"] * F.relu(z.sigmoid() - logits["click"].sigmoid())
        loss = w @ losses
        self.loss_sums[task][step] += loss.item()
        within_lists = keys["list_weight"] * list_loss(self.job, task, z, examples, batch) if "list_weight" in keys else 0
        if model["balance"] == "uncertainty":
            log_variance = member.tensors[f"balance/{task}/log_variance"].sum()
            precision = (0.5 if keys.get("loss") in ("mse", "log_mse") else 1) * (-log_variance).exp()
            loss, within_lists = precision * loss + log_variance / 2 * w.sum(), precision.detach() * within_lists
        mean_weight = 1 if "a loss is a mean over all examples" in wrong_rules else examples.mean_weight[task]
        return (loss + within_lists) / (self.train["batch_size"] * mean_weight)

    def ramp(self, step, task):
        since = step - self.phases["only_new"]
        return (since + 1) / self.phases["ramp"] if task == self.added and 0 <= since < self.phases["ramp"] else 1

    def stale_weights(self, step, name):
        staleness = self.train.get("staleness" if name in self.id_counts else "network_staleness", 0)
        version = max(min(step, self.train.get("fresh_steps", 0)), step - staleness)
        return self.versions[version][name].clone().requires_grad_()

    def compute_gradients(self, step):
        seen, total = {name: self.stale_weights(step, name) for name in self.weights}, 0
        for member in members(self.job, seen, self.examples, self.batches[step]):
            logits = member.logits()
            for task, factor in zip(self.tasks, self.dwa_factors(step), strict=True):
                total += factor * self.task_weight(task) * self.ramp(step, task) * self.task_loss(step, task, member, logits)
        for weights, gradient in zip(self.weights.values(), torch.autograd.grad(total, list(seen.values())), strict=True):
            weights.grad = gradient.clone()
        if "clip_norm" in self.train:
            clipped = [w for name, w in self.weights.items() if name not in self.id_counts or "tables are clipped" in wrong_rules]
            torch.nn.utils.clip_grad_norm_(clipped, self.train["clip_norm"])

    # ---- the update

    def learns(self, step, name):
        return name not in self.loaded or step >= self.phases["only_new"]

    def update_table(self, step, name, rate_factor):
        table, weights, tables = name.split("/")[-1], self.weights[name], self.job["tables"]
        uses = sum(ids[self.batches[step]].sum(0) for feature, ids in self.examples.ids.items() if TABLE_OF[feature] == table)
        self.id_counts[name] += uses
        is_admitted = self.id_counts[name] >= tables.get(table, {}).get("admit", {"min_count": 0})["min_count"]
        is_updated = ((uses > 0) & is_admitted & self.learns(step, name))[:, None]
        weights.grad += tables["default"].get("l2", 0) * weights
        scale = self.hot_start.get("lr_scale", {}).get("table/*", 1) if name in self.loaded else 1
        self.optimizers[name].step(rate_factor, False, is_updated * scale, is_updated)

    def decays(self, name):
        is_gain = any(f"own_dim/{task}/" in name and keys.get("own_dim") == 1 for task, keys in self.tasks.items())
        return "biases decay" in wrong_rules or not is_gain and WITHOUT_DECAY.isdisjoint(name.split("/"))

    def update_tensor(self, step, name, rate_factor):
        optimizer, learns, scale = self.optimizers[name], self.learns(step, name), 1
        if self.added in name.split("/") and "lr_scale" not in self.hot_start and "adam" in self.train["optimizer"]:
            scale = max(1, int(min(4, 0.004 / self.train["optimizer"]["adam"]["lr"])))
        since = step - self.phases["only_new"]
        opens = (self.versions[0][name] < CLOSED_GATE) & (0 <= since < self.phases["open"])
        optimizer.step(rate_factor, self.decays(name), learns * scale, ~opens & (learns or optimizer.kind == "adam"))
        if opens.any():
            self.weights[name][opens] = math.log((since + 1) / self.phases["open"])

    def run(self):
        for step, rate_factor in enumerate(rate_factors(self.train["schedule"], len(self.batches))):
            self.versions.append({name: weights.clone() for name, weights in self.weights.items()})
            self.compute_gradients(step)
            for name in self.weights:
                (self.update_table if name in self.id_counts else self.update_tensor)(step, name, rate_factor)

    def mean_loss(self, task):
        n_passes = self.train["epochs"] * self.job["model"]["members"]
        return self.loss_sums[task].sum() / (n_passes * self.examples.weights[task].sum().item())
