"""Times whole training steps of PyTorch or JAX on one card, in TF32 and in bf16.

    gpu_step.py criteo|w2|deep BATCH eager|graph|xla

    eager   PyTorch as most people write it: a sparse nn.Embedding, torch.optim.Adagrad, and fused Adam
    graph   PyTorch at its best: torch.compile, an AdaGrad of scatter-adds, and all steps as one CUDA graph
    xla     JAX, with four steps in each compiled call

It compiles, prints "ready", and waits for a line or the end of its input. So several can compile side by side, and
still be timed alone. It then prints the rows a second of each precision, as JSON.

The ids are row numbers that lie on the card already, so nothing is read, hashed, shuffled or admitted. The sums of
graph and xla are atomic, so their bits differ from run to run.
"""

import functools
import json
import os
import statistics
import sys
import time
from collections.abc import Callable
from dataclasses import dataclass
from itertools import pairwise
from types import SimpleNamespace
from typing import Any

import numpy as np
from click_log import N_COUNTS, zipf_ranks

DIM = 16
STORED = 16  # batches on the card
ROUNDS, ROUND_S = 4, 0.1  # the first round is not counted
TABLE_RATE, FIRST_SQUARES, NETWORK_RATE = 0.05, 1e-6, 1e-3

Array = Any  # of either framework
# One function starts a step on each stored batch, and the other waits for them and returns the last loss.
Trainer = tuple[Callable[[], object], Callable[[], float]]


@dataclass(frozen=True)
class Shape:
    ids: int
    table_rows: int  # of each id feature
    numbers: int
    tasks: int
    experts: int
    expert_layers: tuple[int, ...]
    tower_layers: tuple[int, ...]


SHAPES = {
    "criteo": Shape(26, 100_000, N_COUNTS, 1, 1, (400, 400, 400), ()),
    "w2": Shape(37, 1500, 0, 4, 8, (64,), (32,)),
    "deep": Shape(17, 20_000, 0, 2, 4, (256, 192, 128, 64), (256, 192, 128, 64)),
}


class Work:
    """A network as a dictionary of arrays, its batches, and its loss in either framework."""

    def __init__(self, name: str, batch: int) -> None:
        self.name, self.batch, self.rng = name, batch, np.random.default_rng(0)
        self.shape = s = SHAPES[name]
        self.numbers = -(-s.numbers // 8) * 8  # padded, as the matrix units like it
        self.gates = s.tasks * s.experts if s.experts > 1 else 0
        self.net: dict[str, np.ndarray] = {}
        self.add_layers("first", 1, (s.ids * DIM + self.numbers, s.experts * s.expert_layers[0] + self.gates))
        self.add_layers("expert", s.experts, s.expert_layers)
        self.add_layers("tower", s.tasks, (s.expert_layers[-1], *s.tower_layers, 1))
        self.table = 0.01 * self.rng.standard_normal((s.ids * s.table_rows, DIM), "f4")
        self.batches = [self.draw_batch() for _ in range(STORED)]

    def add_layers(self, name: str, count: int, widths: tuple[int, ...]) -> None:
        copies = (count,) if count > 1 else ()
        for i, (n_in, n_out) in enumerate(pairwise(widths)):
            self.net[f"{name}{i}w"] = self.rng.normal(0, n_in**-0.5, (*copies, n_in, n_out)).astype("f4")
            self.net[f"{name}{i}b"] = np.zeros((*copies, 1, n_out), "f4")

    def draw_batch(self) -> tuple[np.ndarray, np.ndarray, np.ndarray]:
        """Returns ids, numbers and labels. The ids are as skewed as in click_log.py and workloads.py."""
        s, rng = self.shape, self.rng
        if self.name == "criteo":
            ids = np.column_stack([zipf_ranks(rng, k, self.batch) % s.table_rows for k in range(s.ids)]).astype("i4")
        else:
            ids = (rng.random((self.batch, s.ids)) ** 4 * s.table_rows).astype("i4")
        labels = (ids[:, : s.tasks] % 2 == 0) & (rng.random((self.batch, s.tasks)) < 0.5)
        ids += np.arange(s.ids, dtype="i4") * s.table_rows
        return ids, rng.standard_normal((self.batch, self.numbers), "f4"), labels.astype("f4")

    def loss(self, f: Any, net: dict[str, Array], embedded: Array, numbers: Array, labels: Array) -> Array:
        """`f` has the functions of a framework."""

        def mlp(name: str, x: Array, ends_in_relu: bool) -> Array:
            n_layers = sum(key.startswith(name) for key in net) // 2
            for i in range(n_layers):
                x = f.layer(x, net[f"{name}{i}w"], net[f"{name}{i}b"])
                x = f.relu(x) if ends_in_relu or i + 1 < n_layers else x
            return x

        s = self.shape
        first = mlp("first", f.join([embedded.reshape(self.batch, -1), numbers], 1), False)
        if self.gates:
            hidden = f.relu(first[:, : -self.gates]).reshape(self.batch, s.experts, -1).swapaxes(0, 1)
            gates = f.softmax(first[:, -self.gates :].reshape(self.batch, s.tasks, s.experts))
            mixed = (gates.swapaxes(0, 1).swapaxes(1, 2)[..., None] * mlp("expert", hidden, True)).sum(1)
            logits = f.to_f32(mlp("tower", mixed, False)[..., 0].T)
        else:
            logits = f.to_f32(mlp("tower", mlp("expert", f.relu(first), True), False))
        return (f.softplus(logits) - labels * logits).mean(0).sum()


def eager_tables(table: Array) -> tuple[Callable[..., Array], Callable[..., None]]:
    """Returns the functions that look up and update embedding rows."""
    import torch

    rows = torch.nn.Embedding.from_pretrained(table, freeze=False, sparse=True)
    adagrad = torch.optim.Adagrad(rows.parameters(), TABLE_RATE, initial_accumulator_value=FIRST_SQUARES)

    def update(_ids: Array, _embedded: Array) -> None:
        adagrad.step()
        adagrad.zero_grad()

    return rows, update


def compiled_tables(table: Array) -> tuple[Callable[..., Array], Callable[..., None]]:
    import torch

    squares = torch.full_like(table, FIRST_SQUARES)
    gather = torch.compile(lambda ids: table[ids], dynamic=False)

    @torch.compile(dynamic=False)
    def update(ids: Array, gradient: Array) -> None:
        ids, gradient = ids.flatten(), gradient.flatten(0, 1)
        squares.index_add_(0, ids, gradient * gradient)
        table.index_add_(0, ids, -TABLE_RATE * gradient * squares[ids].rsqrt())

    return lambda ids: gather(ids).requires_grad_(), lambda ids, embedded: update(ids, embedded.grad)


def captured(steps: Callable[[], None]) -> Callable[[], object]:
    """Returns a function that replays the steps as one CUDA graph."""
    import torch

    side = torch.cuda.Stream()
    side.wait_stream(torch.cuda.current_stream())
    with torch.cuda.stream(side):
        steps()
    torch.cuda.synchronize()
    graph = torch.cuda.CUDAGraph()
    with torch.cuda.graph(graph):
        steps()
    return lambda _owner_of_the_tensors=steps: graph.replay()


def pytorch(work: Work, precision: str, is_compiled: bool) -> Trainer:
    import torch
    from torch.nn import functional

    torch.backends.cuda.matmul.allow_tf32 = True
    device = "cuda" if torch.cuda.is_available() else "cpu"
    has_graph = is_compiled and device == "cuda"

    class Functions:
        relu, softplus, join = functional.relu, functional.softplus, torch.cat

        @staticmethod
        def layer(x: Array, w: Array, b: Array) -> Array:
            return torch.addmm(b[0], x, w) if w.ndim == 2 else torch.baddbmm(b, x, w)

        @staticmethod
        def softmax(x: Array) -> Array:
            return x.softmax(-1)

        @staticmethod
        def to_f32(x: Array) -> Array:
            return x.float()

    def plain_loss(*arrays: Array) -> Array:
        with torch.autocast(device, torch.bfloat16, enabled=precision == "bf16"):
            return work.loss(Functions, *arrays)

    loss = torch.compile(plain_loss, dynamic=False) if is_compiled else plain_loss
    net = {name: torch.tensor(array, device=device, requires_grad=True) for name, array in work.net.items()}
    adam = torch.optim.Adam(net.values(), NETWORK_RATE, fused=True, capturable=has_graph)
    look_up, update = (compiled_tables if is_compiled else eager_tables)(torch.tensor(work.table, device=device))
    batches = [[torch.tensor(array, device=device) for array in batch] for batch in work.batches]
    last = torch.zeros((), device=device)

    def steps() -> None:
        for ids, numbers, labels in batches:
            adam.zero_grad()
            embedded = look_up(ids)
            value = loss(net, embedded, numbers, labels)
            value.backward()
            adam.step()
            update(ids, embedded)
            last.copy_(value.detach())

    return captured(steps) if has_graph else steps, last.item


def xla(work: Work, precision: str) -> Trainer:
    os.environ["XLA_PYTHON_CLIENT_PREALLOCATE"] = "false"
    import jax
    import jax.numpy as jnp

    kind = jnp.bfloat16 if precision == "bf16" else jnp.float32
    f = SimpleNamespace(relu=jax.nn.relu, softplus=jax.nn.softplus, softmax=jax.nn.softmax, join=jnp.concatenate)
    f.layer = lambda x, w, b: x.astype(kind) @ w.astype(kind) + b.astype(kind)
    f.to_f32 = lambda x: x.astype(jnp.float32)
    gradients = jax.value_and_grad(functools.partial(work.loss, f), (0, 1))

    @functools.partial(jax.jit, donate_argnums=0)
    def learn(state: tuple[Array, ...], batches: list[tuple[Array, ...]]) -> tuple[Array, ...]:
        net, m, v, table, squares, value = state
        for ids, numbers, labels in batches:
            value, (of_net, of_rows) = gradients(net, table[ids], numbers, labels)
            m = jax.tree.map(lambda mean, g: 0.9 * mean + 0.1 * g, m, of_net)
            v = jax.tree.map(lambda mean, g: 0.999 * mean + 0.001 * g * g, v, of_net)
            net = jax.tree.map(lambda w, mean, square: w - NETWORK_RATE * mean / (jnp.sqrt(square) + 1e-8), net, m, v)
            squares = squares.at[ids].add(of_rows * of_rows)
            table = table.at[ids].add(-TABLE_RATE * of_rows * jax.lax.rsqrt(squares[ids]))
        return net, m, v, table, squares, value

    net, batches = jax.tree.map(jnp.array, (work.net, work.batches))
    moments = [jax.tree.map(jnp.zeros_like, net) for _ in range(2)]
    state = (net, *moments, jnp.array(work.table), jnp.full(work.table.shape, FIRST_SQUARES, "f4"), jnp.zeros((), "f4"))

    def steps() -> None:
        nonlocal state
        for first in range(0, STORED, 4):
            state = learn(state, batches[first : first + 4])

    return steps, lambda: float(state[-1])


SYSTEMS = {
    "eager": functools.partial(pytorch, is_compiled=False),
    "graph": functools.partial(pytorch, is_compiled=True),
    "xla": xla,
}


def rows_per_second(trainer: Trainer, batch: int) -> float:
    steps, loss = trainer
    began, rows = time.perf_counter(), 0
    while time.perf_counter() - began < ROUND_S:
        steps()
        steps()
        if not np.isfinite(loss()):
            sys.exit("the loss is not finite")
        rows += 2 * STORED * batch
    return rows / (time.perf_counter() - began)


def main() -> None:
    if len(sys.argv) != 4 or sys.argv[1] not in SHAPES or sys.argv[3] not in SYSTEMS:
        sys.exit(__doc__)
    work = Work(sys.argv[1], int(sys.argv[2]))
    trainers = {precision: SYSTEMS[sys.argv[3]](work, precision) for precision in ("f32", "bf16")}
    for steps, loss in trainers.values():
        steps()
        loss()
    print("ready", flush=True)
    sys.stdin.readline()
    rates = {name: [rows_per_second(each, work.batch) for _ in range(ROUNDS)] for name, each in trainers.items()}
    print(json.dumps({name: round(statistics.median(rounds[1:])) for name, rounds in rates.items()}), flush=True)


if __name__ == "__main__":
    main()
