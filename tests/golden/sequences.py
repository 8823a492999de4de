#!/usr/bin/env python3
"""Writes sequences.txt: models over sequences, computed by PyTorch in double.

    python3 sequences.py > sequences.txt        (PyTorch 2; the tests do not need it)

Transformer layers are torch.nn.TransformerEncoderLayer. Each example is computed by itself, with
its items in the order of time and without padding. Rows, embeddings and parameters come from
formulas that test_sequences.c has too, so the file holds only logits and gradients.
"""

import math

import torch
import torch.nn.functional as F

torch.set_default_dtype(torch.float64)
ROWS, IDS = 19, 11
DIMS = {"user": 3, "item": 4, "kind": 2}
# The features in order: name, table, and the longest list or None. `liked` has weights.
FEATURES = [
    ("user", "user", None),
    ("item", "item", None),
    ("kind", "kind", None),
    ("items", "item", 5),
    ("kinds", "kind", 5),
    ("liked", "item", 70),
]


def values(name, *shape):
    start = sum((i + 1) * ord(c) for i, c in enumerate(name))
    v = [0.5 * math.sin(start + 1.7 * i + 0.37 * i * i) for i in range(math.prod(shape))]
    return torch.tensor(v).reshape(shape) + name.endswith("gain")


class Model:
    def __init__(self):
        self.tables = {t: values(t, IDS, dim).requires_grad_() for t, dim in DIMS.items()}
        self.tensors = {}

    def tensor(self, name, *shape):
        if name not in self.tensors:
            self.tensors[name] = values(name, *shape).requires_grad_()
        return self.tensors[name]

    def features(self, row):
        """Gives each feature as [items, dim], the oldest first."""
        out = {}
        for f, (name, table, longest) in enumerate(FEATURES):
            n = 1 if longest is None else (row * 23 + row // 8 * f) % (longest + 1)
            out[name] = self.tables[table][[(row * 7 + j * j + 3 * f) % IDS for j in range(n)]]
            if name == "liked":
                out[name] = out[name] * torch.tensor([(j % 4 - 1) / 2 for j in range(n)])[:, None]
        return out

    def linear(self, name, x, out):
        return x @ self.tensor(f"{name}/w", x.shape[-1], out) + self.tensor(f"{name}/b", out)

    def logit(self, **inputs):
        """The block z, whose inputs are blocks."""
        z = self.tensor("z/layer0/b", 1)
        for i, (name, x) in enumerate(inputs.items()):
            z = z + x @ self.tensor("z/layer0/w" + (f"/{name}" if i else ""), len(x), 1)
        return z

    def layer(self, name, x, heads, hidden, activation, before, causal):
        n, width = x.shape
        layer = torch.nn.TransformerEncoderLayer(
            width, heads, hidden, 0, activation, norm_first=before
        )
        qkv = [f"{name}/{part}" for part in ("query", "key", "value")]
        weights = {
            "self_attn.in_proj_weight": torch.cat(
                [self.tensor(f"{part}/w", width, width).T for part in qkv]
            ),
            "self_attn.in_proj_bias": torch.cat([self.tensor(f"{part}/b", width) for part in qkv]),
        }
        for theirs, ours, rows, columns in (
            ("self_attn.out_proj", "out", width, width),
            ("linear1", "hidden", width, hidden),
            ("linear2", "back", hidden, width),
        ):
            weights[f"{theirs}.weight"] = self.tensor(f"{name}/{ours}/w", rows, columns).T
            weights[f"{theirs}.bias"] = self.tensor(f"{name}/{ours}/b", columns)
        for i in range(2):
            weights[f"norm{i + 1}.weight"] = self.tensor(f"{name}/norm{i}/gain", width)
            weights[f"norm{i + 1}.bias"] = self.tensor(f"{name}/norm{i}/bias", width)
        mask = torch.nn.Transformer.generate_square_subsequent_mask(n) if causal else None
        return torch.func.functional_call(layer, weights, (x, mask))

    def encode(self, x, max_len, heads, hidden, layers=1, f="relu", before=False, causal=False):
        if len(x) == 0:
            return x
        if max_len:
            x = x + self.tensor("t/positions", max_len, x.shape[1])[: len(x)].flip(0)
        for i in range(layers):
            x = self.layer(f"t/layer{i}", x, heads, hidden, f, before, causal)
        return x

    def din(self, name, e, q, layers, f):
        x = torch.cat([e, q.expand_as(e), e - q, e * q], 1)
        for i, units in enumerate(layers):
            x = f(self.linear(f"{name}/layer{i}", x, units))
        return (self.linear(f"{name}/layer{len(layers)}", x, 1) * e).sum(0)


def side_by_side(*lists):
    n = max(len(x) for x in lists)
    return torch.cat([F.pad(x, (0, 0, n - len(x), 0)) for x in lists], 1)


def flatten(x, max_len):
    return F.pad(x.flip(0), (0, 0, 0, max_len - len(x))).flatten()


def last(x):
    return x[-1:].sum(0)


def mean(x):
    return x.sum(0) / max(len(x), 1)


def dots(e, q, heads):
    if len(e) == 0:
        return e.sum(0)
    q, e = (x.reshape(-1, heads, len(q) // heads).transpose(0, 1) for x in (q, e))
    return F.scaled_dot_product_attention(q, e, e).flatten()


def bst(m, x):
    """[{name: s, sequence: {max_len: 4, append: [item, kind]}, of: [items, kinds]},
    {name: t, self_attention: {heads: 3, hidden: 5}, of: s},
    {name: v, pool: {by: flatten}, of: t}, {name: z, mlp: {out: 1}, of: v}]"""
    s = side_by_side(x["items"][-4:], x["kinds"][-4:])
    s = torch.cat([s, torch.cat([x["item"], x["kind"]], 1)])
    return m.logit(v=flatten(m.encode(s, 5, 3, 5), 5))


def sasrec(m, x):
    """[{name: t, self_attention: {layers: 2, hidden: 4, norm: before, causal: true,
    activation: gelu}, of: items},
    {name: v, pool: {by: last}, of: t}, {name: z, mlp: {out: 1}, of: v}]"""
    t = m.encode(x["items"], 5, 1, 4, 2, lambda y: F.gelu(y, approximate="tanh"), True, True)
    return m.logit(v=last(t))


def long_lists(m, x):
    """[{name: s, sequence: {max_len: 67}, of: liked},
    {name: t, self_attention: {heads: 2, causal: true, positions: false, activation: tanh}, of: s},
    {name: a, attention: {target: item, layers: [3], activation: tanh}, of: s},
    {name: v, pool: {by: mean}, of: t}, {name: z, mlp: {out: 1}, of: [v, a]}]"""
    s = x["liked"][-67:]
    t = m.encode(s, 0, 2, 16, f=torch.tanh, causal=True)
    return m.logit(v=mean(t), a=m.din("a", s, x["item"][0], [3], torch.tanh))


def newest_is_the_target(m, x):
    """[{name: t, self_attention: {hidden: 3, activation: silu}, of: items},
    {name: v, pool: {by: last}, of: t},
    {name: a, attention: {target: v, layers: [5, 2], activation: silu}, of: t},
    {name: b, attention: {target: v, score: dot}, of: t},
    {name: z, mlp: {out: 1}, of: [a, b]}]"""
    t = m.encode(x["items"], 5, 1, 3, f=F.silu)
    return m.logit(a=m.din("a", t, last(t), [5, 2], F.silu), b=dots(t, last(t), 1))


def narrow_target(m, x):
    """[{name: s, sequence: {max_len: 3, newest: first}, of: [liked, kinds]},
    {name: a, attention: {target: user, score: dot, heads: 2}, of: s},
    {name: u, sequence: {max_len: 2}, of: [s, items]}, {name: v, pool: {by: sum}, of: u},
    {name: w, pool: {by: flatten}, of: kinds}, {name: z, mlp: {out: 1}, of: [a, v, w]}]"""
    s = side_by_side(x["liked"][:3].flip(0), x["kinds"][:3].flip(0))
    q = x["user"][0] @ m.tensor("a/target/layer0/w/user", 3, 6) + m.tensor("a/target/layer0/b", 6)
    u = side_by_side(s[-2:], x["items"][-2:])
    return m.logit(a=dots(s, q, 2), v=u.sum(0), w=flatten(x["kinds"], 5))


def show(key, name, x):
    print(key, name, x.numel(), *(f"{v:.8g}" for v in x.flatten().tolist()))


for case in (bst, sasrec, long_lists, newest_is_the_target, narrow_target):
    model = Model()
    logits = torch.cat([case(model, model.features(row)) for row in range(ROWS)])
    F.binary_cross_entropy_with_logits(logits, (torch.arange(ROWS) % 2).double()).backward()
    print("case", case.__name__, 1, *case.__doc__.split())
    show("logits", "all", logits)
    for name, tensor in model.tensors.items():
        show("grad", name, tensor.grad)
    for name, table in model.tables.items():
        show("rows", name, torch.zeros_like(table) if table.grad is None else table.grad)
