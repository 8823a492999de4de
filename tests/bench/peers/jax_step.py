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
import networks
import numpy as np
from jax import Array
from timing import log_steps, samples_per_second

DIM, DEEP = 16, (256, 192, 128, 64)
BATCH = {"w2": 1024, "deep": 2048, "attention": 1024, "click": 1024, "pepnet": 1024, "finalmlp": 1024, "bst": 1024}
BLOCKS, IDS, HISTORY, TASKS, WIDTHS = ("pepnet", "finalmlp", "bst"), 16, 50, 2, (256, 128, 64)
Layers = list[tuple[Array, Array]]
Net = dict[str, Any]
Batch = dict[str, Array]
rng = np.random.default_rng(0)


def layers(*widths: int) -> Layers:
    return [(jnp.array(rng.normal(0, n**-0.5, (n, m)), "f4"), jnp.zeros(m)) for n, m in pairwise(widths)]


def make_blocks(workload: str) -> Net:
    """The models of torch_step.py. The name of a model is the key of its parameters."""
    x = (IDS + 1) * DIM
    if workload == "pepnet":
        towers = [layers(x, *WIDTHS, 1) for _ in range(TASKS)]
        gates = [[layers(64, width) for width in WIDTHS] for _ in range(TASKS)]
        net = {"epnet": layers(DIM + x, 64, x), "units": layers(3 * DIM + x, 3 * 64), "towers": towers, "gates": gates}
    elif workload == "finalmlp":
        net = {"gates": [layers(2 * DIM, 64, x) for _ in range(2)], "streams": [layers(x, *WIDTHS) for _ in range(2)]}
        net |= {"last": layers(2 * 64, TASKS), "fusion": jnp.array(rng.normal(0, 1 / 16, (4, 16, TASKS, 16)), "f4")}
    else:
        net = {"projection": layers(DIM, 3 * DIM), "out": layers(DIM, DIM), "hidden": layers(DIM, 64, DIM)}
        net |= {"positions": jnp.array(rng.normal(0, 0.03, (1 + HISTORY, DIM)), "f4")}
        net |= {"norms": [(jnp.ones(DIM), jnp.zeros(DIM)) for _ in range(2)], "network": layers(x + HISTORY * DIM, *WIDTHS, TASKS)}
    return {workload: net}


def make_net(workload: str) -> Net:
    if shape := networks.NETWORKS.get(workload):
        return {workload: {"cross": layers(*[shape.embedded] * (shape.cross_layers + 1)), "network": layers(*shape.widths)}}
    if workload in BLOCKS:
        return make_blocks(workload)
    if workload == "w2":  # its 8 experts of one layer are one product
        towers = [layers(64, 32, 1) for _ in range(4)]
        return {"experts": [layers(37 * DIM, 8 * 64)], "gates": layers(37 * DIM, 4 * 8), "towers": towers}
    if workload == "deep":
        experts, towers = [layers(17 * DIM, *DEEP) for _ in range(4)], [layers(64, *DEEP, 1) for _ in range(2)]
        return {"experts": experts, "gates": layers(17 * DIM, 2 * 4), "towers": towers}
    if workload == "click":
        return {"network": layers(26 * DIM + 13, 400, 400, 400, 1)}
    return {"attention": layers(4 * DIM, 64, 16, 1), "network": layers(9 * DIM, 256, 128, 1)}


def mlp(stack: Layers, x: Array, activation: str = "relu") -> Array:
    """The last layer has no activation."""
    for weights, bias in stack[:-1]:
        x = getattr(jax.nn, activation)(x @ weights + bias)
    return x @ stack[-1][0] + stack[-1][1]


def pooled(rows: Array) -> Array:
    return jnp.concatenate([rows[:, :IDS].reshape(len(rows), -1), rows[:, IDS:].mean(1)], 1)


def factors(stack: Layers, x: Array) -> Array:
    return 2 * jax.nn.sigmoid(mlp(stack, x))


def pepnet(net: Net, rows: Array) -> Array:
    x = pooled(rows)
    personalised = x * factors(net["epnet"], jnp.concatenate([x[:, 3 * DIM : 4 * DIM], jax.lax.stop_gradient(x)], 1))
    prior = jnp.concatenate([x[:, : 3 * DIM], jax.lax.stop_gradient(personalised)], 1)
    units, outputs = jnp.split(jax.nn.relu(mlp(net["units"], prior)), len(WIDTHS), 1), []
    for tower, gates in zip(net["towers"], net["gates"], strict=True):
        hidden = personalised
        for layer, gate, unit in zip(tower[:-1], gates, units, strict=True):
            hidden = jax.nn.relu(mlp([layer], hidden)) * factors(gate, unit)
        outputs.append(mlp(tower[-1:], hidden))
    return jnp.concatenate(outputs, 1)


def finalmlp(net: Net, rows: Array) -> Array:
    x, n = pooled(rows), len(rows)
    parts = zip(net["streams"], net["gates"], jnp.split(x[:, : 4 * DIM], 2, 1), strict=True)
    a, b = (jax.nn.relu(mlp(stream, x * factors(gate, by))) for stream, gate, by in parts)
    fused = jnp.einsum("nhi,hitj,nhj->nt", a.reshape(n, 4, -1), net["fusion"], b.reshape(n, 4, -1))
    return mlp(net["last"], jnp.concatenate([a, b], 1)) + fused


def bst(net: Net, rows: Array) -> Array:
    """All lists are full, so attention needs no mask."""
    n, heads = len(rows), 8
    (gain0, bias0), (gain1, bias1) = net["norms"]
    x = jnp.concatenate([rows[:, :1], rows[:, IDS:]], 1) + net["positions"]
    query, key, value = mlp(net["projection"], x).reshape(n, -1, 3, heads, DIM // heads).transpose(2, 0, 3, 1, 4)
    attended = jax.nn.softmax(query * (DIM // heads) ** -0.5 @ key.swapaxes(2, 3)) @ value
    x = jax.nn.standardize(x + mlp(net["out"], attended.swapaxes(1, 2).reshape(x.shape))) * gain0 + bias0
    x = jax.nn.standardize(x + mlp(net["hidden"], x)) * gain1 + bias1
    return mlp(net["network"], jnp.concatenate([rows[:, :IDS].reshape(n, -1), x.reshape(n, -1)], 1))


def described(shape: networks.Network, net: Net, rows: Array) -> Array:
    x = first = rows.reshape(len(rows), -1)
    for layer in net["cross"]:
        x = first * mlp([layer], x) + x
    if shape.has_pairs:
        i, j = np.tril_indices(shape.ids, -1)
        pairs = (rows @ rows.swapaxes(1, 2))[:, i, j]
        x = jnp.concatenate([x, pairs], 1) if shape.mlp_reads_embeddings else pairs
    return mlp(net["network"], x, shape.activation)


def logits(net: Net, rows: Array, batch: Batch) -> Array:
    for name, shape in networks.NETWORKS.items():
        if name in net:
            return described(shape, net[name], rows)
    for model in (pepnet, finalmlp, bst):
        if model.__name__ in net:
            return model(net[model.__name__], rows)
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
    parser.add_argument("workload", choices=[*BATCH, *networks.NETWORKS])
    parser.add_argument("--seconds", type=float, default=3)
    parser.add_argument("--log-steps", type=Path, help="train without end, and write the time of each step to this file")
    args = parser.parse_args()
    if shape := networks.NETWORKS.get(args.workload):
        data, size, dim = shape.arrays(args.folder), networks.BATCH, shape.dim
    else:
        file = "blocks.npz" if args.workload in BLOCKS else f"{args.workload}.npz"
        data, size, dim = dict(np.load(args.folder / file)), BATCH[args.workload], DIM
    starts = range(0, len(data["ids"]) - size, size)
    batches = [{name: jnp.array(array[i : i + size]) for name, array in data.items()} for i in starts]
    net = make_net(args.workload)
    mean, square = jax.tree.map(jnp.zeros_like, net), jax.tree.map(jnp.zeros_like, net)
    table = jnp.array(rng.normal(0, 0.01, (data["ids"].max() + 1, dim)), "f4")
    squares = jnp.full_like(table, 1e-6)

    def step(i: int) -> None:
        nonlocal net, mean, square, table, squares
        batch = batches[i % len(batches)]
        net, mean, square, gradients = update_net(net, mean, square, table, batch)
        table, squares = update_rows(table, squares, batch["ids"], gradients)
        table.block_until_ready()

    if args.log_steps:
        log_steps(step, args.log_steps)
    else:
        print(samples_per_second(step, size, args.seconds))


if __name__ == "__main__":
    main()
