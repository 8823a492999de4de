"""Trains and compares many settings and seeds (docs/train/compare.md)."""

from __future__ import annotations

import json
import os
import re
from collections.abc import Iterable, Mapping
from typing import TYPE_CHECKING, Any, Optional, Union

from mtps import advice, hot, notices, splits
from mtps.config import ConfigLike, Data, Label, Setup, Texts, assign, overridden, stored_settings, texts
from mtps.program import Error, call, import_pandas
from mtps.run import Run, inline

if TYPE_CHECKING:
    import pandas


@notices.once()
def compare(
    config: Union[ConfigLike, Run],
    vary: Optional[Mapping[str, Union[str, Iterable[Any]]]] = None,
    train: Optional[Data] = None,
    eval: Optional[Data] = None,
    *,
    valid: Optional[Data] = None,
    add_task: Optional[Label] = None,
    load: Texts = (),
    metric: Optional[str] = None,
    seeds: int = 1,
    random: Optional[int] = None,
    halving: bool = False,
    equal_params: Union[bool, int] = False,
    on: Texts = (),
    jobs: Optional[int] = None,
    workers: Optional[int] = None,
    device: Optional[str] = None,
    set: Optional[Mapping[str, Any]] = None,
    out: Union[str, os.PathLike[str], None] = None,
    progress: Optional[bool] = None,
) -> Study:
    """Trains every combination of the values in vary with every seed.

    config: a configuration, or a Run or its folder. A run is the source of hot starts, as in `mtps compare --from`.
    add_task, load: for a run, the new tasks as in Run.add_task(), and what the starts load
    metric: the metric that decides, such as "gauc"
    vary: {"model.type": ["mmoe", "ple"]}; with `random` a value may also be a range:
        {"train.optimizer.adam.lr": "1e-4..1e-2:log"}
    random: the number of combinations to sample, instead of trying all
    halving: stop the worst combinations early, based on their validation metrics
    on: the splits to evaluate on ("eval", "valid", "train"); the first picks the best combination
    workers, device: as for train()
    out: the output folder. Finished runs in it are reused, even if you add values or seeds"""
    vary = vary or {}
    if "model.type" in vary:  # Setup reads the configuration with a type that may be none of the variants.
        notices.expect("MODEL_TYPE", subject="model.*")
        notices.expect("EMBEDDINGS", "OWN_LOGIT")  # the type lr has neither
    words = ["compare", "--json", f"--seeds={seeds}"]
    if isinstance(config, (str, os.PathLike)) and os.path.isdir(config):
        config = Run(config)
    if isinstance(config, Run):
        words += _of_starts(config, add_task, load, (train, eval, valid), set or {})
    elif add_task is not None or load:
        raise Error("compare: add_task and load need a trained model", "pass a Run in place of the configuration", 64)
    else:
        setup = Setup(config, set, train=train, eval=eval, valid=valid)
        out = out or os.path.join("runs", f"{setup.name}-compare")
        words += [*setup.words, *splits.for_comparison(setup, os.fspath(out))]
    options = {"output": out and os.fspath(out), "metric": metric, "random": random, "jobs": jobs, "workers": workers}
    options["device"] = device
    words += [f"--{name}={value}" for name, value in options.items() if value]
    for key, values in vary.items():
        listed = values if isinstance(values, str) else ",".join(map(_yaml, values))
        words.append(f"--vary={key}={listed}")
    words += ["--halving"] * halving
    words += [f"--on={','.join(texts(on))}"] if on else []
    if equal_params:
        words.append("--equal-params" if equal_params is True else f"--equal-params={equal_params}")
    return Study(json.loads(call(words, progress, reword=advice.for_train))["folder"])


def _of_starts(
    source: Run, add_task: Optional[Label], load: Texts, data: Iterable[Optional[Data]], changes: Mapping[str, Any]
) -> list[str]:
    """The arguments that compare hot starts from a run. `data` are the training, test and validation rows."""
    train, eval, valid = map(source._rows, data)
    words = [f"--from={source._path}", *hot.task_options(hot.tasks_of(add_task or ()))]
    words += [f"--load={part}" for part in texts(load)]
    words += hot.data_options(train)
    keys = overridden(hot.test_keys(stored_settings(source._path), eval, valid), changes)
    return words + [word for key, value in keys.items() for word in assign(key, value)]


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
            row = {**run["set"], **{key: run.get(key) for key in ("seed", "state", "params", "steps", "rows", "train_s")}}
            for task, metrics in (run.get("eval") or {}).items():
                row.update({f"{task}.{name}": value for name, value in metrics.items()})
            rows.append({**row, "folder": run["run_dir"]})
        return import_pandas().DataFrame(rows)

    def run(self, number: int) -> Run:
        """The Run in this row of `runs`."""
        within = self._result["runs"][number]["run_dir"].split(os.sep)[-3:]  # the comparison may have moved
        run = Run(os.path.relpath(os.path.join(self._home, self.folder, *within)))
        run._home = self._home
        return run

    @property
    def best(self) -> Run:
        """The first seed of the combination whose means are best over all tasks."""
        if any(run["state"] not in ("done", "failed", "dropped") for run in self._result["runs"]):
            raise Error(f"{self.folder} has not finished, so it has no winner", "repeat the comparison", 78)
        if "best" not in self._result:
            raise Error(f"{self.folder} names no best run", "repeat the comparison", 66)
        return self.run(self._result["best"]["run"])

    def _repr_html_(self) -> str:
        return inline(os.path.join(self._home, self.folder, "compare.html"))
