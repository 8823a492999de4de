"""Prints the samples a second of whole training steps compiled by XLA (JAX), on arrays of workloads.py.

XLA uses the cores that it is given, so pin it with taskset. The network has Adam and the embedding rows
AdaGrad, in a form that favours XLA: each occurrence of an id adds its own square, without summing first.
"""

import argparse
from functools import partial
from itertools import pairwise
from pathlib import Path
from typing import Any

import jax
import jax.numpy as jnp
import numpy as np
from jax import Array
from timing import samples_per_second

DIM, DEEP = 16, (256, 192, 128, 64)
BATCH = {"w2": 1024, "deep": 2048, "attention": 1024, "click": 1024}
Layers = list[tuple[Array, Array]]
Net = dict[str, Any]
Batch = dict[str, Array]
rng = np.random.default_rng(0)


def layers(*widths: int) -> Layers:
    return [(jnp.array(rng.normal(0, n**-0.5, (n, m)), "f4"), jnp.zeros(m)) for n, m in pairwise(widths)]


def make_net(workload: str) -> Net:
    if workload == "w2":  # its 8 experts of one layer are one product
        towers = [layers(64, 32, 1) for _ in range(4)]
        return {"experts": [layers(37 * DIM, 8 * 64)], "gates": layers(37 * DIM, 4 * 8), "towers": towers}
    if workload == "deep":
        experts, towers = [layers(17 * DIM, *DEEP) for _ in range(4)], [layers(64, *DEEP, 1) for _ in range(2)]
        return {"experts": experts, "gates": layers(17 * DIM, 2 * 4), "towers": towers}
    if workload == "click":
        return {"network": layers(26 * DIM + 13, 400, 400, 400, 1)}
    return {"attention": layers(4 * DIM, 64, 16, 1), "network": layers(9 * DIM, 256, 128, 1)}


def mlp(stack: Layers, x: Array) -> Array:
    """The last layer has no activation."""
    for weights, bias in stack[:-1]:
        x = jax.nn.relu(x @ weights + bias)
    return x @ stack[-1][0] + stack[-1][1]


def logits(net: Net, rows: Array, batch: Batch) -> Array:
    n = len(rows)
    if "attention" in net:
        history = rows[:, 8:]
        target = jnp.broadcast_to(rows[:, :1], history.shape)
        weights = mlp(net["attention"], jnp.concatenate([history, target, history - target, history * target], 2))
        return mlp(net["network"], jnp.concatenate([rows[:, :8].reshape(n, -1), (weights * history).sum(1)], 1))
    x = rows.reshape(n, -1)
    if "numbers" in batch:
        return mlp(net["network"], jnp.concatenate([x, batch["numbers"]], 1))
    if "pooling" in batch:
        x = jnp.concatenate([rows[:, :36].reshape(n, -1), (rows[:, 36:] * batch["pooling"][:, :, None]).sum(1)], 1)
    experts = jnp.concatenate([jax.nn.relu(mlp(expert, x)).reshape(n, -1, 64) for expert in net["experts"]], 1)
    mixed = jax.nn.softmax(mlp(net["gates"], x).reshape(n, len(net["towers"]), -1)) @ experts
    return jnp.concatenate([mlp(tower, mixed[:, k]) for k, tower in enumerate(net["towers"])], 1)


def loss(net: Net, rows: Array, batch: Batch) -> Array:
    z = logits(net, rows, batch)
    return ((jax.nn.softplus(z) - batch["labels"] * z) * batch["present"]).mean()


@partial(jax.jit, donate_argnums=(0, 1, 2))
def update_net(net: Net, mean: Net, square: Net, table: Array, batch: Batch) -> tuple[Net, Net, Net, Array]:
    gradient, row_gradients = jax.grad(loss, (0, 1))(net, table[batch["ids"]], batch)
    mean = jax.tree.map(lambda m, g: 0.9 * m + 0.1 * g, mean, gradient)
    square = jax.tree.map(lambda s, g: 0.999 * s + 0.001 * g * g, square, gradient)
    net = jax.tree.map(lambda w, m, s: w - 1e-3 * m / (jnp.sqrt(s) + 1e-8), net, mean, square)
    return net, mean, square, row_gradients


@partial(jax.jit, donate_argnums=(0, 1))
def update_rows(table: Array, squares: Array, ids: Array, gradients: Array) -> tuple[Array, Array]:
    squares = squares.at[ids].add(gradients * gradients)
    return table.at[ids].add(-0.05 * gradients * jax.lax.rsqrt(squares[ids])), squares


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("folder", type=Path)
    parser.add_argument("workload", choices=list(BATCH))
    parser.add_argument("--seconds", type=float, default=3)
    args = parser.parse_args()
    data, size = dict(np.load(args.folder / f"{args.workload}.npz")), BATCH[args.workload]
    starts = range(0, len(data["ids"]) - size, size)
    batches = [{name: jnp.array(array[i : i + size]) for name, array in data.items()} for i in starts]
    net = make_net(args.workload)
    mean, square = jax.tree.map(jnp.zeros_like, net), jax.tree.map(jnp.zeros_like, net)
    table = jnp.array(rng.normal(0, 0.01, (data["ids"].max() + 1, DIM)), "f4")
    squares = jnp.full_like(table, 1e-6)

    def step(i: int) -> None:
        nonlocal net, mean, square, table, squares
        batch = batches[i % len(batches)]
        net, mean, square, gradients = update_net(net, mean, square, table, batch)
        table, squares = update_rows(table, squares, batch["ids"], gradients)
        table.block_until_ready()

    print(samples_per_second(step, size, args.seconds))


if __name__ == "__main__":
    main()
