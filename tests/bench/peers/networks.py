"""The networks that in_turn.py times, described once for mtps and for its peers."""

from dataclasses import dataclass
from itertools import pairwise
from pathlib import Path
from typing import Any

import numpy as np

BATCH, TASKS, MOST_IDS = 1024, 2, 40


@dataclass(frozen=True)
class Network:
    """Embeddings go through full-rank cross layers, or give the dot products of their pairs. An MLP follows."""

    layers: tuple[int, ...]
    activation: str = "relu"
    ids: int = 32
    dim: int = 16
    cross_layers: int = 0
    has_pairs: bool = False
    mlp_reads_embeddings: bool = True

    @property
    def embedded(self) -> int:
        return self.ids * self.dim

    @property
    def widths(self) -> tuple[int, ...]:
        """Those of the MLP, from its input to the logits."""
        pairs = self.has_pairs * self.ids * (self.ids - 1) // 2
        return (self.mlp_reads_embeddings * self.embedded + pairs, *self.layers, TASKS)

    @property
    def multiply_adds(self) -> int:
        """Those of a step's matrix products, of which each weight takes part in three."""
        return 3 * BATCH * (self.cross_layers * self.embedded**2 + sum(n * m for n, m in pairwise(self.widths)))

    def arrays(self, folder: Path) -> dict[str, np.ndarray]:
        """The rows that a peer trains this network on."""
        arrays = dict(np.load(folder / "networks.npz"))
        return arrays | {"ids": arrays["ids"][:, : self.ids].copy()}

    def settings(self) -> dict[str, Any]:
        """The part of a configuration of mtps that describes this network."""
        first = {"cross": {"layers": self.cross_layers}, "of": "*"} if self.cross_layers else {"concat": ["*"]}
        inputs = [{"name": "x", **first}] * self.mlp_reads_embeddings + [{"name": "products", "pairs": ["*"]}] * self.has_pairs
        mlp = {"layers": self.layers, "activation": self.activation}
        top = {"name": "top", "mlp": mlp, "of": [block["name"] for block in inputs]}
        return {
            "features": [{"names": [f"i0..{self.ids - 1}"]}],
            "tables": {"default": {"dim": self.dim}},
            "tasks": {f"t{k}": {"label": f"y{k}"} for k in range(TASKS)},
            "model": {"blocks": [*inputs, top], "towers": {"layers": []}},
        }


NETWORKS = {
    "wide": Network((1024, 512, 256), "silu"),
    "cross": Network((256, 128), cross_layers=3),
    "large": Network((2048, 2048, 2048, 256)),
    "dlrm": Network((256, 128, 64), ids=27, dim=10, has_pairs=True, mlp_reads_embeddings=False),
    "pairs": Network((256, 128), ids=MOST_IDS, dim=10, has_pairs=True),
}
