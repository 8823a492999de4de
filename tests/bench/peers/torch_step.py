"""Prints the samples a second of whole training steps in PyTorch, on arrays of workloads.py.

A step looks rows up, runs forward and backward, and applies fused Adam to the network and AdaGrad to the
embedding rows of the batch. The rows' gradients are summed by hand, which is faster than sparse tensors.
"""

import argparse
from itertools import pairwise
from pathlib import Path

import networks
import numpy as np
import torch
from timing import log_steps, samples_per_second
from torch import Tensor, nn
from torch.nn import functional

DIM = 16


class KuaiRandMMoE(nn.Module):
    """configs/kuairand-w2.yaml. All experts are one product, all gates one, and the towers are batched."""

    batch, ids, tasks, experts, width, tower = 1024, 36, 4, 8, 64, 32

    def __init__(self) -> None:
        super().__init__()
        inputs = (self.ids + 1) * DIM
        self.expert = nn.Linear(inputs, self.experts * self.width)
        self.gate = nn.Linear(inputs, self.tasks * self.experts)
        self.w1 = nn.Parameter(torch.randn(self.tasks, self.width, self.tower) / self.width**0.5)
        self.w2 = nn.Parameter(torch.randn(self.tasks, self.tower, 1) / self.tower**0.5)
        self.b1 = nn.Parameter(torch.zeros(self.tasks, 1, self.tower))
        self.b2 = nn.Parameter(torch.zeros(self.tasks, 1, 1))

    def forward(self, rows: Tensor, pooling: Tensor) -> Tensor:
        single, tags = rows.split([self.ids, rows.shape[1] - self.ids], 1)
        x = torch.cat([single.flatten(1), (tags * pooling.unsqueeze(2)).sum(1)], 1)
        gates = self.gate(x).view(-1, self.tasks, self.experts).softmax(2)
        mixed = torch.bmm(gates, self.expert(x).relu().view(-1, self.experts, self.width))
        hidden = torch.baddbmm(self.b1, mixed.transpose(0, 1), self.w1).relu()
        return torch.baddbmm(self.b2, hidden, self.w2).squeeze(2).t()


class DeepMMoE(nn.Module):
    batch, ids, tasks, experts, widths = 2048, 17, 2, 4, (256, 192, 128, 64)

    def __init__(self) -> None:
        super().__init__()
        inputs, last = self.ids * DIM, self.widths[-1]
        self.expert = nn.ModuleList(self.stack(inputs) for _ in range(self.experts))
        self.gate = nn.ModuleList(nn.Linear(inputs, self.experts) for _ in range(self.tasks))
        self.tower = nn.ModuleList(self.stack(last).append(nn.Linear(last, 1)) for _ in range(self.tasks))

    def stack(self, inputs: int) -> nn.Sequential:
        sizes = pairwise((inputs, *self.widths))
        return nn.Sequential(*(layer for n, m in sizes for layer in (nn.Linear(n, m), nn.ReLU())))

    def forward(self, rows: Tensor, _pooling: None) -> Tensor:
        x = rows.flatten(1)
        experts = torch.stack([expert(x) for expert in self.expert], 1)
        mixed = [(gate(x).softmax(1).unsqueeze(2) * experts).sum(1) for gate in self.gate]
        return torch.cat([tower(y) for tower, y in zip(self.tower, mixed, strict=True)], 1)


class Blocks(nn.Module):
    """What the models of the workload `blocks` share. Layers that read the same input are one product."""

    batch, ids, history, tasks, widths, gate = 1024, 16, 50, 2, (256, 128, 64), 64
    inputs = (ids + 1) * DIM

    def stack(self, *sizes: int) -> nn.Sequential:
        return nn.Sequential(*(layer for n, m in pairwise(sizes) for layer in (nn.Linear(n, m), nn.ReLU(inplace=True))))

    def gate_unit(self, inputs: int, outputs: int) -> nn.Sequential:
        return self.stack(inputs, self.gate).extend([nn.Linear(self.gate, outputs), nn.Sigmoid()])

    def pooled(self, rows: Tensor) -> Tensor:
        single, history = rows.split([self.ids, self.history], 1)
        return torch.cat([single.flatten(1), history.mean(1)], 1)


class PEPNet(Blocks):
    def __init__(self) -> None:
        super().__init__()
        self.epnet = self.gate_unit(DIM + self.inputs, self.inputs)
        self.units = self.stack(3 * DIM + self.inputs, len(self.widths) * self.gate)
        sizes = list(pairwise((self.inputs, *self.widths)))
        self.towers = nn.ModuleList(nn.ModuleList(self.stack(n, m) for n, m in sizes) for _ in range(self.tasks))
        self.gates = nn.ModuleList(nn.ModuleList(nn.Linear(self.gate, m) for _, m in sizes) for _ in range(self.tasks))
        self.last = nn.ModuleList(nn.Linear(self.widths[-1], 1) for _ in range(self.tasks))

    def forward(self, rows: Tensor, _pooling: None) -> Tensor:
        x = self.pooled(rows)
        personalised = 2 * self.epnet(torch.cat([x[:, 3 * DIM : 4 * DIM], x.detach()], 1)) * x
        units = self.units(torch.cat([x[:, : 3 * DIM], personalised.detach()], 1)).split(self.gate, 1)
        logits = []
        for tower, gates, last in zip(self.towers, self.gates, self.last, strict=True):
            hidden = personalised
            for layer, gate, unit in zip(tower, gates, units, strict=True):
                hidden = 2 * gate(unit).sigmoid() * layer(hidden)
            logits.append(last(hidden))
        return torch.cat(logits, 1)


class FinalMLP(Blocks):
    heads = 4

    def __init__(self) -> None:
        super().__init__()
        self.gates = nn.ModuleList(self.gate_unit(2 * DIM, self.inputs) for _ in range(2))
        self.streams = nn.ModuleList(self.stack(self.inputs, *self.widths) for _ in range(2))
        self.last = nn.Linear(2 * self.widths[-1], self.tasks)
        piece = self.widths[-1] // self.heads
        self.fusion = nn.Parameter(torch.randn(self.heads, piece, self.tasks * piece) / piece)

    def forward(self, rows: Tensor, _pooling: None) -> Tensor:
        x = self.pooled(rows)
        conditions = x[:, : 4 * DIM].chunk(2, 1)
        a, b = (stream(2 * gate(by) * x) for stream, gate, by in zip(self.streams, self.gates, conditions, strict=True))
        left, right = (o.view(self.batch, self.heads, -1).transpose(0, 1) for o in (a, b))
        products = torch.bmm(left, self.fusion).view(self.heads, self.batch, self.tasks, -1) * right.unsqueeze(2)
        return self.last(torch.cat([a, b], 1)) + products.sum((0, 3))


class BST(Blocks):
    """All lists are full, so attention needs no mask."""

    def __init__(self) -> None:
        super().__init__()
        self.positions = nn.Parameter(torch.randn(1 + self.history, DIM) * 0.03)
        self.encoder = nn.TransformerEncoderLayer(DIM, 8, 64, dropout=0, batch_first=True)
        self.network = self.stack((self.ids + 1 + self.history) * DIM, *self.widths)
        self.last = nn.Linear(self.widths[-1], self.tasks)

    def forward(self, rows: Tensor, _pooling: None) -> Tensor:
        single, history = rows.split([self.ids, self.history], 1)
        encoded = self.encoder(torch.cat([single[:, :1], history], 1) + self.positions)
        return self.last(self.network(torch.cat([single.flatten(1), encoded.flatten(1)], 1)))


class Described(nn.Module):
    """A network of networks.py."""

    batch = networks.BATCH

    def __init__(self, shape: networks.Network) -> None:
        super().__init__()
        self.cross = nn.ModuleList(nn.Linear(shape.embedded, shape.embedded) for _ in range(shape.cross_layers))
        i, j = torch.tril_indices(shape.ids, shape.ids, -1)
        self.pairs = i * shape.ids + j if shape.has_pairs else None
        self.reads_embeddings = shape.mlp_reads_embeddings
        activation = {"relu": nn.ReLU(inplace=True), "silu": nn.SiLU()}[shape.activation]
        self.network = nn.Sequential(*[layer for n, m in pairwise(shape.widths) for layer in (nn.Linear(n, m), activation)][:-1])

    def forward(self, rows: Tensor, _pooling: None) -> Tensor:
        x = first = rows.flatten(1)
        for layer in self.cross:
            x = torch.addcmul(x, first, layer(x))
        if self.pairs is not None:
            pairs = torch.bmm(rows, rows.transpose(1, 2)).flatten(1).index_select(1, self.pairs)
            x = torch.cat([x, pairs], 1) if self.reads_embeddings else pairs
        return self.network(x)


MODELS = {"w2": KuaiRandMMoE, "deep": DeepMMoE, "pepnet": PEPNet, "finalmlp": FinalMLP, "bst": BST}


@torch.no_grad()
def adagrad(table: Tensor, squares: Tensor, ids: Tensor, gradients: Tensor) -> None:
    distinct, position = torch.unique(ids, return_inverse=True)
    summed = torch.zeros(len(distinct), table.shape[1]).index_add_(0, position, gradients)
    square = squares.index_select(0, distinct).addcmul_(summed, summed)
    squares.index_copy_(0, distinct, square)
    table.index_copy_(0, distinct, table.index_select(0, distinct).addcdiv_(summed, square.sqrt_(), value=-0.05))


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("folder", type=Path)
    parser.add_argument("workload", choices=[*MODELS, *networks.NETWORKS])
    parser.add_argument("--threads", type=int, default=1)
    parser.add_argument("--seconds", type=float, default=3)
    parser.add_argument("--precision", choices=["f32", "bf16"], default="f32")
    parser.add_argument("--log-steps", type=Path, help="train without end, and write the time of each step to this file")
    args = parser.parse_args()
    torch.set_num_threads(args.threads)
    torch.manual_seed(0)
    if shape := networks.NETWORKS.get(args.workload):
        net, dim, arrays = Described(shape), shape.dim, shape.arrays(args.folder)
    else:
        net, dim = MODELS[args.workload](), DIM
        arrays = np.load(args.folder / ("blocks.npz" if isinstance(net, Blocks) else f"{args.workload}.npz"))
    data = {name: torch.from_numpy(array) for name, array in arrays.items()}
    optimizer = torch.optim.Adam(net.parameters(), 1e-3, fused=True)
    table = torch.randn(int(data["ids"].max()) + 1, dim) * 0.01
    squares = torch.full_like(table, 1e-6)

    def step(i: int) -> None:
        first = i * net.batch % (len(data["ids"]) - net.batch)
        batch = {name: array[first : first + net.batch] for name, array in data.items()}
        ids = batch["ids"].reshape(-1)
        rows = table.index_select(0, ids).requires_grad_()
        with torch.autocast("cpu", dtype=torch.bfloat16, enabled=args.precision == "bf16"):
            logits = net(rows.view(net.batch, -1, dim), batch.get("pooling"))
        functional.binary_cross_entropy_with_logits(logits.float(), batch["labels"], batch["present"]).backward()
        optimizer.step()
        optimizer.zero_grad()
        adagrad(table, squares, ids, rows.grad)

    if args.log_steps:
        log_steps(step, args.log_steps)
    else:
        print(samples_per_second(step, net.batch, args.seconds))


if __name__ == "__main__":
    main()
