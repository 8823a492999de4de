"""Trains and compares many settings and seeds (docs/train/compare.md)."""

from __future__ import annotations

import json
import os
import re
from collections.abc import Iterable, Mapping
from typing import TYPE_CHECKING, Any, Optional, Union

from mtps import advice, notices, splits
from mtps.config import ConfigLike, Data, Setup, Texts, texts
from mtps.program import call, import_pandas
from mtps.run import Run, inline

if TYPE_CHECKING:
    import pandas


@notices.once()
def compare(
    config: ConfigLike,
    vary: Mapping[str, Union[str, Iterable[Any]]],
    train: Optional[Data] = None,
    eval: Optional[Data] = None,
    *,
    valid: Optional[Data] = None,
    seeds: int = 1,
    random: Optional[int] = None,
    halving: bool = False,
    equal_params: Union[bool, int] = False,
    on: Texts = (),
    jobs: Optional[int] = None,
    set: Optional[Mapping[str, Any]] = None,
    out: Union[str, os.PathLike[str], None] = None,
    progress: Optional[bool] = None,
) -> Study:
    """Trains every combination of the values in vary with every seed.

    vary: {"model.type": ["mmoe", "ple"]}; with `random` a value may also be a range:
        {"train.optimizer.adam.lr": "1e-4..1e-2:log"}
    random: the number of combinations to sample, instead of trying all
    halving: stop the worst combinations early, based on their validation metrics
    on: the splits to evaluate on ("eval", "valid", "train"); the first picks the best combination
    out: the output folder. Finished runs in it are reused, even if you add values or seeds"""
    if "model.type" in vary:  # Setup reads the configuration with a type that may be none of the variants.
        notices.expect("MODEL_TYPE", subject="model.*")
        notices.expect("EMBEDDINGS", "OWN_LOGIT")  # the type lr has neither
    setup = Setup(config, set, train=train, eval=eval, valid=valid)
    out = out or os.path.join("runs", f"{setup.name}-compare")
    words = ["compare", "--json", *setup.words, f"--output={os.fspath(out)}", f"--seeds={seeds}"]
    words += splits.for_comparison(setup, os.fspath(out))
    for key, values in vary.items():
        listed = values if isinstance(values, str) else ",".join(map(_yaml, values))
        words.append(f"--vary={key}={listed}")
    words += [f"--random={random}"] if random else []
    words += ["--halving"] * halving + ([f"--jobs={jobs}"] if jobs else [])
    words += [f"--on={','.join(texts(on))}"] if on else []
    if equal_params:
        words.append("--equal-params" if equal_params is True else f"--equal-params={equal_params}")
    call(words, progress, reword=advice.for_train)
    return Study(out)


def _yaml(value: Any) -> str:
    """A value as YAML. Plain words get no quotes, because combinations are named after their values."""
    other = ("true", "false", "null", "yes", "no", "on", "off", "y", "n", "t", "f")
    if isinstance(value, str) and re.fullmatch(r"[A-Za-z_]\w*", value) and value.lower() not in other:
        return value
    return json.dumps(value, ensure_ascii=False)


class Study:
    """The results of a comparison. A notebook displays it as its HTML report."""

    def __init__(self, folder: Union[str, os.PathLike[str]]) -> None:
        self.folder = os.fspath(folder)
        self._home = os.getcwd()
        with open(os.path.join(self.folder, "compare.json"), encoding="utf-8") as file:
            self._result: dict[str, Any] = json.load(file)

    def __repr__(self) -> str:
        return f"mtps.Study({self.folder!r})"

    @property
    def cells(self) -> pandas.DataFrame:
        """One row per task, metric and fully trained combination: the mean and standard deviation over
        seeds, and the difference from the baseline with its p-value. The baseline is the first
        combination, or the best one with halving."""
        rows = [
            {"cell": cell["label"], "task": task, "metric": metric, **numbers}
            for cell in self._result["cells"]
            for task, metrics in cell["tasks"].items()
            for metric, numbers in metrics.items()
            if numbers["n"]
        ]
        return import_pandas().DataFrame(rows).set_index(["task", "metric", "cell"]).sort_index(level=[0, 1], sort_remaining=False)

    @property
    def runs(self) -> pandas.DataFrame:
        """One row per run: the varied values, seed, state, seconds, TASK.METRIC."""
        rows = []
        for run in self._result["runs"]:
            row = {**run["set"], **{key: run.get(key) for key in ("seed", "state", "params", "steps", "train_s")}}
            for task, metrics in (run.get("eval") or {}).items():
                row.update({f"{task}.{name}": value for name, value in metrics.items()})
            rows.append({**row, "folder": run["run_dir"]})
        return import_pandas().DataFrame(rows)

    def run(self, number: int) -> Run:
        """The Run in this row of `runs`."""
        run = Run(os.path.relpath(os.path.join(self._home, self._result["runs"][number]["run_dir"])))
        run._home = self._home
        return run

    def _repr_html_(self) -> str:
        return inline(os.path.join(self._home, self.folder, "compare.html"))
