"""The updates of docs/spec/training-step.md. PyTorch gives SGD, AdaGrad, Adam and the decays of the learning rate."""

import torch
import torch.nn.functional as F
from torch.optim import lr_scheduler

# The slots of each optimiser, by their names in a checkpoint and in PyTorch.
SLOTS = {"sgd": {}, "adagrad": {"accumulator": "sum"}, "rowwise_adagrad": {"accumulator": "sum"},
         "adam": {"m": "exp_avg", "v": "exp_avg_sq"}, "ftrl": {"z": "z", "n": "n"}}


class Optimizer:
    """Updates one tensor or table. read_slot(name) gives its first state, with NaN where there is none."""

    def __init__(self, weights, choice, read_slot, n_updates):
        ((self.kind, self.keys),) = choice.items()
        self.weights = weights
        self.state = {name: read_slot(slot).expand_as(weights).nan_to_num(self.keys.get("initial_accumulator", 0))
                      for slot, name in SLOTS[self.kind].items()}
        if self.kind == "adam":
            self.builtin = torch.optim.Adam([weights], betas=(self.keys["beta1"], self.keys["beta2"]), eps=self.keys["eps"])
        else:
            self.builtin = (torch.optim.Adagrad if self.kind == "adagrad" else torch.optim.SGD)([weights], lr=1)
        self.builtin.state[weights] = self.state | {"step": torch.tensor(float(n_updates))}

    def ftrl(self, lr):
        w, g, z, n = self.weights, self.weights.grad, self.state["z"], self.state["n"]
        beta, l1, l2 = (self.keys[key] for key in ("beta", "l1", "l2"))
        z -= beta * w * ((n == 0) & (z == 0))
        z += lr * g - ((n + g * g).sqrt() - n.sqrt()) * w
        n += g * g
        w.copy_(-F.softshrink(z, lr * l1) / (beta + n.sqrt() + lr * l2))

    @torch.no_grad()
    def step(self, rate_factor, decays, scale, updates_state):
        """`scale` multiplies the change of the weights. It and `updates_state` may have a value for each weight."""
        w, lr = self.weights, self.keys["lr"] * rate_factor
        old_weights, old_state = w.clone(), {name: slot.clone() for name, slot in self.state.items()}
        if decays:
            w *= 1 - lr * self.keys.get("weight_decay", 0)
        if self.kind == "ftrl":
            self.ftrl(lr)
        elif self.kind == "rowwise_adagrad":
            self.state["sum"] += w.grad.square().mean(1, keepdim=True)
            w -= lr * w.grad / self.state["sum"].sqrt()
        else:
            self.builtin.param_groups[0]["lr"] = lr
            self.builtin.step()
        w.copy_(old_weights + scale * (w - old_weights))
        for name, slot in self.state.items():
            slot.copy_(torch.where(updates_state, slot, old_state[name]))


def rate_factors(schedule, n_steps):
    """Yields the factor of the learning rates in each step."""
    optimizer, warmup, decay = torch.optim.SGD([torch.zeros(1)], lr=1), schedule["warmup_steps"], schedule["decay"]
    if "cosine" in decay:
        scheduler = lr_scheduler.CosineAnnealingLR(optimizer, n_steps - warmup, decay["cosine"]["floor"])
    elif "step" in decay:
        scheduler = lr_scheduler.StepLR(optimizer, decay["step"]["every"], decay["step"]["factor"])
    else:
        scheduler = lr_scheduler.ConstantLR(optimizer, 1)
    for step in range(n_steps):
        yield (step + 1) / warmup if step < warmup else scheduler.get_last_lr()[0]
        optimizer.step()
        if step >= warmup or "step" in decay:
            scheduler.step()
