"""Checks of guarantees.py: a model gives the same results by every route."""

import contextlib
import json
import math
import shutil
import subprocess
import urllib.error
import urllib.request

import dataset
import mtps_infer
from seeds import Broken, Refused
from trial import MTPS, PATIENCE, DoesNotApply, compare, sets

# Ranking, --project and --shared sum in another order, and watch times magnify the difference. A training that
# has diverged, as its scores far above any label show, has such large sums that few of their digits agree.
REORDERED, REORDERED_DIVERGED, DIVERGED = 1e-5, 1e-2, 100


def check_published(t, want):
    if "follow" in t.config and t.config.get("guard", {}).get("models", "enforce") == "enforce":
        return  # the guard may have held back the last model, or one of its tasks
    keys = t.config.get("publish", {})
    counters = keys.get("with_counters", "always")
    if t.states and not counters:
        return  # the version lacks a list that no file has, and `predict` says so
    options = [f"--{key.replace('_', '-')}={keys[key]}" for key in ("rows", "min_count", "max_age") if key in keys]
    if "shared" in keys:
        options += ["--shared", ",".join(keys["shared"])]
    if keys.get("project"):
        options.append("--project")
    if set(options) - {"--rows=f32"} or (counters and t.counters):
        options += [] if counters == "always" else ["--with-counters" if counters else "--without-counters"]
        options.append("--with-joins" if keys.get("with_joins", True) else "--without-joins")  # only a bundle's vectors are rounded
        t.mtps("export", "whole", "-o", "as-published", *options)
        want = t.predict("--bundle", "as-published")[0]
    compare("the published version", t.predict("--bundle", "published")[0], want)


def only_overflows(result):
    """Whether verify-export has met an infinite score, which fails it, and has found no difference."""
    def is_within(difference, tolerance):
        return difference is not None and difference <= tolerance

    outputs = [*result["tasks"].values(), *result.get("named_scores", {}).values()]
    return (any("infinite" in output for output in outputs)
            and all(not output["different"] and is_within(output["onnx"], 1e-5) for output in outputs)
            and not result.get("counters", {}).get("different")
            and is_within(result.get("recommended", {}).get("difference", 0), 1e-4))


def check_other_exports(t, want):
    with contextlib.suppress(Refused):
        option = t.dice.choice([["--project"], ["--shared", "user"]])
        faster = t.export("faster", *option, may_refuse=True)
        compare(f"a bundle with {option[0]}", t.predict("--bundle", faster)[0], want, t.reordered)
    with contextlib.suppress(Refused):
        t.export("onnx", "--to", "onnx", may_refuse=True)
        if t.args.onnx and "eval" in t.config["data"]:
            report = t.mtps("verify-export", "--ckpt", "whole", "--bundle", "bundle", "--json", codes=(0, 1))
            result = json.loads(report)
            if "onnx_rows" not in result:
                raise Broken(f"ONNX was not checked: {report}")
            if t.code and not only_overflows(result):
                raise Broken(f"verify-export fails: {report}")


@contextlib.contextmanager
def server(t):
    """Gives a function that sends a request to the model, or asks for its description."""
    command = [MTPS, "serve", "--bundle", "m=bundle", "--port", "0", "--threads", "1", "--json", "-q"]
    with subprocess.Popen(command, cwd=t.folder, stdout=subprocess.PIPE, text=True) as process:
        try:
            line = process.stdout.readline()
            if not line:
                raise Broken(f"the server ends with {process.wait()}")
            url = json.loads(line)["url"]

            def ask(path, body=None):
                request = urllib.request.Request(url + path, body and json.dumps(body).encode(),
                                                 {"Content-Type": "application/json"})
                try:
                    with urllib.request.urlopen(request, timeout=PATIENCE) as answer:
                        return json.load(answer)
                except urllib.error.HTTPError as error:
                    raise Broken(f"{path} answers {error.code}: {error.read()}") from None
                except OSError as error:
                    raise Broken(f"{path} does not answer: {error}") from None

            yield ask
        finally:
            process.terminate()
    if process.returncode:
        raise Broken(f"the server ends with {process.returncode}")


def check_requests(t, want, counters):
    # Only `mtps predict` writes the conditional scores of a funnel, such as like|click.
    want = [{name: score for name, score in row.items() if "|" not in name} for row in want]
    with server(t) as ask:
        inputs = {tensor["name"] for tensor in ask("/v2/models/m")["inputs"]}
        # A counter that the bundle has left out must be sent, if only as null.
        rows = [{k: dataset.sent_text(t.config, v) if v else None for k, v in {**row, **more}.items() if k in inputs and (v or k in more)}
                for row, more in zip(t.asked_rows, counters, strict=True)]
        compare(":predict", ask("/v1/models/m:predict", {"instances": rows})["predictions"], want)
        # A request to rank has one user, so it is compared with whole rows of that user.
        shared = t.dice.choice([{"user"}, {"user", "seen", "page", "shown"}, inputs - {"item"}])
        user = {k: v for k, v in rows[1].items() if k in shared}
        candidates = [{k: v for k, v in row.items() if k not in shared} for row in rows]
        whole = ask("/v1/models/m:predict", {"instances": [{**user, **c} for c in candidates]})["predictions"]
        ranked = ask("/v1/models/m:rank", {"user": user, "candidates": candidates, "by": "click"})["ranking"]
        check_ranking(t, ":rank", ranked, whole)
    if t.args.no_library:
        return
    try:
        with mtps_infer.Model(str(t.folder / "bundle")) as model:
            compare("the library", model.score(rows), want)
            for again in ("", " from its cache"):
                check_ranking(t, "the library's ranking" + again, model.rank(user, candidates, by="click"), whole)
    except mtps_infer.Error as error:
        raise Broken(f"the library fails: {error}") from None


def check_ranking(t, route, ranked, whole):
    clicks = [entry["scores"]["click"] for entry in ranked]
    if clicks != sorted(clicks, reverse=True):
        raise Broken(f"{route} is not in order")
    compare(route, [entry["scores"] for entry in sorted(ranked, key=lambda e: e["index"])], whole, t.reordered)


def same_scores(t):
    """A checkpoint, its bundles, the library and the server give the same scores."""
    t.reordered = REORDERED
    want, counters = t.predict("--ckpt", "whole")
    if not all(0 <= float(row["click"] or "nan") <= 1 for row in want) or len(want) != len(t.asked_rows):
        raise Broken("the checkpoint does not give a probability for each row")
    if any(abs(float(score or "inf")) > DIVERGED for row in want for score in row.values()):
        print(f"      seed {t.seed} has diverged", flush=True)
        t.reordered = REORDERED_DIVERGED
    of_bundle = t.predict("--bundle", t.export("bundle", "--with-joins"))[0]
    # With states, the bundle scores each row as a request. In the checkpoint's counters, a row also sees the earlier ones.
    counts_on = t.states and t.counters
    if counts_on:
        want = of_bundle
    compare("the bundle", of_bundle, want)
    check_published(t, want)
    check_other_exports(t, want)
    if not counts_on and all(all(row.values()) for row in want):  # the server refuses a model whose scores overflow
        check_requests(t, want, counters)


def same_rows_on_ranks(t):
    model = t.dice.choice(["whole", "bundle", "bundle"])
    model = t.export_all("whole") if model == "bundle" else model
    compare(f"{model} on several ranks", t.predict(model, ranks=t.dice.randint(2, 3))[0], t.predict(model)[0])


def compare_metrics(t, run, bundle, *words):
    want, got = (json.loads(t.mtps("eval", model, *words, *t.trust, "--json"))["eval"] for model in (run, bundle))
    if "the bundle is from a hot start" in t.messages and not t.log:
        raise DoesNotApply  # its states cover the asked rows, or it has none
    for task, metrics in want.items():
        for name in metrics.keys() & {"rows", "auc", "gauc", "logloss", "pcoc", "rmse", "xauc"}:
            if any(key.startswith("recall") for key in metrics):
                continue  # a bundle's recall is measured on the lists that it serves
            a, b = got.get(task, {}).get(name), metrics[name]
            if a != b and (None in (a, b) or not math.isclose(a, b, rel_tol=1e-6)):
                raise Broken(f"the {name} of {task} is {a} in {bundle}, and {b} in its run")


def same_metrics(t):
    """That holds after a hot start on one day too, and when the log has since grown or is gone."""
    if not t.log:
        compare_metrics(t, "whole", t.export_all("whole"), t.asked)
        return
    t.log.write_day(t.folder / "next/3.csv", 3)
    t.train("next-day", *sets({"data.train": "next", "data.eval": None, "data.holdout": None, "data.eval_counters": "continued",
                               "hot_start": {"from": "whole", "mode": "all"}}))
    bundle = t.export_all("next-day")
    since = t.dice.choice(["nothing", "grown", "gone"])
    if since == "grown":
        t.log.write_day(t.folder / "next/4.csv", 4)
    if since == "gone":
        shutil.rmtree(t.folder / "next")
    compare_metrics(t, "next-day", bundle, t.asked)
