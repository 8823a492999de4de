"""Prints the median microseconds in which ONNX Runtime scores a batch on one thread, a line for each size.

The graph is PyTorch's export of the architecture of configs/kuairand-w2.yaml, with its look-ups and
sigmoids. Its inputs are ready-made row numbers, from the arrays of workloads.py.
"""

import argparse
import time
from pathlib import Path

import numpy as np
import onnxruntime

WARM_UP_CALLS, CALLS = 50, 1000


def export(data: dict[str, np.ndarray], path: Path) -> None:
    # PyTorch is loaded only here, so that it is not in the process that is timed later.
    import torch
    from torch_step import DIM, KuaiRandMMoE

    class Scorer(torch.nn.Module):
        def __init__(self) -> None:
            super().__init__()
            self.table = torch.nn.Embedding(int(data["ids"].max()) + 1, DIM)
            self.net = KuaiRandMMoE()

        def forward(self, ids: torch.Tensor, pooling: torch.Tensor) -> torch.Tensor:
            return self.net(self.table(ids), pooling).sigmoid()

    names = ["ids", "pooling"]
    example = tuple(torch.from_numpy(data[name][:8]) for name in names)
    axes = {name: {0: "batch"} for name in names}
    torch.onnx.export(Scorer().eval(), example, path, input_names=names, dynamic_axes=axes, dynamo=False)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("folder", type=Path)
    parser.add_argument("sizes", type=int, nargs="*", help="rows of a batch; without any the graph is exported")
    args = parser.parse_args()
    data, graph = dict(np.load(args.folder / "w2.npz")), args.folder / "w2.onnx"
    if not args.sizes:
        export(data, graph)
    options = onnxruntime.SessionOptions()
    options.intra_op_num_threads = options.inter_op_num_threads = 1
    session = onnxruntime.InferenceSession(str(graph), options, providers=["CPUExecutionProvider"])
    for size in args.sizes:
        seconds = []
        for first in np.random.default_rng(0).integers(0, len(data["ids"]) - size, WARM_UP_CALLS + CALLS):
            inputs = {name: data[name][first : first + size] for name in ("ids", "pooling")}
            start = time.perf_counter()
            session.run(None, inputs)
            seconds.append(time.perf_counter() - start)
        print(f"{np.median(seconds[WARM_UP_CALLS:]) * 1e6:.1f}")


if __name__ == "__main__":
    main()
