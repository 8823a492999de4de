"""A row has one score, on every route, however it is read.

Each seed draws a job (reading_draw.py) and trains it. The run scores a file, and every other route must give the same
scores for those rows. A route may refuse them only where this file allows it, and must then give a reason.
"""

import collections
import contextlib
import csv
import ctypes
import http.client
import io
import json
import math
import os
import pathlib
import shutil
import struct
import subprocess
import sys
import traceback
import warnings

import mtps_infer
import reading_draw
import seeds
from reading_draw import LISTS_OF_COUNTERS
from reading_files import TABLES
from seeds import Broken, Refused, verdict
from trial import MTPS, PATIENCE, sets

TOLERANCE = 1e-6


def number(score):
    """A score of any route, or None if it is missing."""
    return None if score in (None, "") or math.isnan(float(score)) else float(score)


def compare(got, want):
    if len(got) != len(want):
        raise Broken(f"it scores {len(got)} rows instead of {len(want)}")
    for n, (row, wanted) in enumerate(zip(got, want, strict=True)):
        for name, y in wanted.items():
            x = number(row[name])
            if x != y and (None in (x, y) or abs(x - y) > TOLERANCE * max(1, abs(y))):
                raise Broken(f"it gives {x} instead of {y} for {name} of row {n}")


# ---- requests ----

class Inexpressible(Exception):
    """A request is read as the training files are, and there this cell of another file has no spelling."""


def sent_slot(job, column, value, cell, of_file, of_request):
    """A slot has several values where other formats have one text. Each may be missing, and an expression reads the first."""
    text, items = job.spelling.text(column, value), job.spelling.items(value)
    texts = [items if keys["format"] == "slot" else [text] for keys in (of_file, of_request)]
    if of_file["format"] != "slot":
        texts = [[cell], [cell]]
    missing = [[t for t in some if job.spelling.is_marker(t, keys["missing"])]
               for some, keys in zip(texts, (of_file, of_request), strict=True)]
    is_counted = any(f"({column}," in feature.get("expr", "") for feature in job.features)
    if missing[0] != missing[1] or (is_counted and texts[0] != texts[1]):
        raise Inexpressible
    if of_file["format"] == of_request["format"]:
        return items, job.spelling.typed(value)
    return (text, text) if of_file["format"] == "slot" else (cell, cell)


def sent_cell(job, source, column, index):
    """The text and the typed value with which a request says what a cell of this source says."""
    value, text = job.rows[source][index].get(column), job.cells[source][index].get(column)
    of_file, of_request = job.keys_of(source), job.keys_of("train" if source == "eval" else source)
    if text is None:
        return (str(value), value) if column == "item" else (None, None)
    if isinstance(value, list) and "slot" in (of_file["format"], of_request["format"]):
        return sent_slot(job, column, value, text, of_file, of_request)
    if not job.is_normalized and text != text.strip() and (of_file["trim"] or of_request["trim"]):
        same_rule = all(of_file[key] == of_request[key] for key in ("trim", "format"))
        if not same_rule or "parquet" in of_file or "parquet" in of_request:
            raise Inexpressible
    is_missing, has_own = job.spelling.is_marker(text, of_file["missing"]), job.has_own_missing(column)
    if is_missing != job.spelling.is_marker(text, of_request["missing"]):
        if has_own or not is_missing:
            raise Inexpressible
        return None, None
    if value is None:
        return text, text if has_own else None
    if job.spelling.by_value:
        return text, job.spelling.typed(value)
    # By spelling, an array of one item is never a marker of a missing value, but the text of that item may be one.
    takes_arrays = of_request["format"] == "jsonl" and job.is_normalized
    if column in ("tags", "genres") and len(value) == 1 and text.startswith("[") != takes_arrays:
        return text, text
    return text, job.spelling.typed(value)


def sent_counter(name, text):
    """The same for a counter, whose text `predict --keep` has written."""
    if not text:
        return None, None
    return (json.loads(text),) * 2 if name in LISTS_OF_COUNTERS else (text, float(text))


class Requests:
    """The scored rows as a model with these inputs takes them: as `texts` and as `typed` values."""

    def __init__(self, job, inputs, counters, want):
        self.texts, self.typed, self.want, self.inputs = [], [], [], inputs
        for index, scores in enumerate(want):
            with contextlib.suppress(Inexpressible):
                row = {name: self.value(job, name, index, counters[index]) for name in inputs}
                self.texts.append({name: text for name, (text, _) in row.items()})
                self.typed.append({name: value for name, (_, value) in row.items()})
                self.want.append(scores)

    @staticmethod
    def value(job, name, index, counters):
        if name in job.counters:
            return sent_counter(name, counters[name])
        if name not in ("shop", "size", "genres"):
            return sent_cell(job, "eval", name, index)
        item = job.rows["eval"][index]["item"]
        return sent_cell(job, "items", name, item - 1) if item <= len(job.rows["items"]) else (None, None)


class Value(ctypes.Structure):
    """struct mtps_value, for texts and lists."""

    _fields_ = (("kind", ctypes.c_int), ("n", ctypes.c_size_t), ("pointer", ctypes.c_void_p))


def score_in_c(bundle, rows, inputs, tasks):
    """Calls the library without the Python package."""
    library, kept = ctypes.CDLL(os.environ["MTPS_INFER_LIBRARY"]), []

    def value(x):
        if x is None:
            return Value()
        is_text = isinstance(x, str)
        kept.append(ctypes.create_string_buffer(x.encode()) if is_text else (Value * len(x))(*map(value, x)))
        return Value(1 if is_text else 4, len(x.encode() if is_text else x), ctypes.addressof(kept[-1]))

    values = (Value * (len(rows) * len(inputs)))(*(value(row[name]) for row in rows for name in inputs))
    scores, error = (ctypes.c_float * (len(rows) * len(tasks)))(), ctypes.create_string_buffer(4096)
    model, scorer = ctypes.c_void_p(), ctypes.c_void_p()
    status = (library.mtps_open(bytes(bundle), 0, ctypes.byref(model), error)
              or library.mtps_scorer_create(model, ctypes.byref(scorer), error)
              or library.mtps_score(scorer, values, ctypes.c_size_t(len(rows)), scores, error))
    library.mtps_scorer_destroy(scorer)
    library.mtps_close(model)
    if status:
        raise Broken(error.value.decode())
    return [dict(zip(tasks, scores[r * len(tasks):], strict=False)) for r in range(len(rows))]


def tensors_of(name, values):
    """Typed values as tensors of KServe. A list of texts is flat, beside its lengths."""
    def tensor(suffix, datatype, shape, data):
        return {"name": name + suffix, "datatype": datatype, "shape": shape, "data": data}

    def datatype(items):
        kinds = {type(item) for item in items if item is not None}
        return "BYTES" if str in kinds else "FP64" if float in kinds or None in items else "INT64"

    if not any(isinstance(value, list) for value in values):
        kind = datatype(values)
        return [tensor("", kind, [len(values)], [str(v) if kind == "BYTES" and v is not None else v for v in values])]
    lists = [[] if value is None else value if isinstance(value, list) else [value] for value in values]
    items = [item for row in lists for item in row]
    return [tensor("", datatype(items), [len(items)], items), tensor(".lengths", "INT64", [len(lists)], list(map(len, lists)))]


def in_bytes(tensors):
    """The body and the headers of a request with the binary tensor data extension."""
    def packed(kind, x):
        if kind == "BYTES":
            return struct.pack("<I", len((x or "").encode())) + (x or "").encode()
        return struct.pack("<q", x) if kind == "INT64" else struct.pack("<d", math.nan if x is None else x)

    data = [b"".join(packed(t["datatype"], x) for x in t["data"]) for t in tensors]
    inputs = [{**{k: v for k, v in t.items() if k != "data"}, "parameters": {"binary_data_size": len(part)}}
              for t, part in zip(tensors, data, strict=True)]
    head = json.dumps({"inputs": inputs}).encode()
    return head + b"".join(data), {"Inference-Header-Content-Length": str(len(head))}


class Server:
    def __init__(self, bundle):
        self.process = subprocess.Popen([MTPS, "serve", "--bundle", f"m={bundle}", "--port", "0", "--threads", "1", "--json", "-q"],
                                        stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True)

    def __enter__(self):
        line = self.process.stdout.readline()
        if not line:
            raise Broken(f"the server ends with {self.process.wait()}")
        self.connection = http.client.HTTPConnection(json.loads(line)["url"].split("//")[1], timeout=PATIENCE)
        return self

    def __exit__(self, *_):
        self.connection.close()
        self.process.terminate()
        self.process.communicate()
        if self.process.returncode:
            raise Broken(f"the server ends with {self.process.returncode}")

    def ask(self, path, body, headers=None):
        self.connection.request("POST", path, body if headers else json.dumps(body), headers or {"Content-Type": "application/json"})
        answer = self.connection.getresponse()
        result = json.loads(answer.read())
        if answer.status != 200:
            raise Refused(result["error"], answer.status)
        return result

    def inputs(self):
        self.connection.request("GET", "/v2/models/m")
        names = [tensor["name"] for tensor in json.load(self.connection.getresponse())["inputs"]]
        return [name for name in names if not name.endswith(".lengths")]

    def predict(self, rows):
        return self.ask("/v1/models/m:predict", {"instances": rows})["predictions"]

    def rank(self, rows):
        """Each row is ranked for its user, since a user's values are read apart from a candidate's."""
        scores = []
        for row in rows:
            user = {name: row[name] for name in row.keys() & {"user", "ts", "city", "age", "tags", "idle", "seen", "latest"}}
            body = {"user": user, "candidates": [{k: v for k, v in row.items() if k not in user}], "by": "click"}
            scores.append(self.ask("/v1/models/m:rank", body)["ranking"][0]["scores"])
        return scores

    def infer(self, tensors, is_binary=False):
        outputs = self.ask("/v2/models/m/infer", *(in_bytes(tensors) if is_binary else [{"inputs": tensors}]))["outputs"]
        return [{output["name"]: output["data"][r] for output in outputs} for r in range(len(outputs[0]["data"]))]


# ---- a job ----

def pauses(rows):
    """The values of the counter `idle`."""
    latest = {}
    for row in rows:
        yield {"idle": (row["ts"] - latest[row["user"]]) / 1000 if row["user"] in latest else None}
        latest[row["user"]] = row["ts"]


class UnfitDrawError(Exception):
    """The drawn job has no scores that could agree, and mtps has said why."""


class Trial:
    def __init__(self, seed, folder, args, agreed):
        self.job, self.folder, self.args, self.agreed = reading_draw.Job(seed, args.parquet), folder, args, agreed
        self.faults = []
        self.file = self.job.data["eval"]["files"]
        self.outputs = [*self.job.config["tasks"], *self.job.named]

    def mtps(self, *words):
        done = subprocess.run([MTPS, *words, "-q"], cwd=self.folder, capture_output=True, text=True, timeout=PATIENCE, check=False)
        if words[0] == "train" and "data.eval: no row is left" in done.stderr:
            raise UnfitDrawError("its filter leaves no test row")
        if done.returncode:
            errors = [line for line in done.stderr.splitlines() if "warning" not in line]
            raise Refused(f"`{words[0]}` ends with {done.returncode}: {' '.join(errors)[:400]}", done.returncode)
        if "has nulls, which the bundle takes for values" in done.stderr:
            raise UnfitDrawError("a warning says that its bundle loses the nulls of a side table")
        return done.stdout

    def predict(self, model, *words, more=None):
        """A bundle runs only the commands that its user has typed."""
        job, keys = self.job, self.job.sets | (more or {})
        places = [f"data.{name}" for name in ("train", "eval", "valid") if name in job.data]
        sources = [*(job.data[place[5:]] for place in places), *job.data.get("joins", [])]
        places += [f"data.joins.{j}" for j in range(len(job.data.get("joins", [])))]
        for place, source in zip(places, sources, strict=True) if model != "run" else ():
            if "command" in {**job.shared, **source} and not (place.startswith("data.joins") and "items" in source):
                keys[f"{place}.command"] = ["cat", "{file}"]
        return list(csv.DictReader(io.StringIO(self.mtps("predict", model, *words, *sets(keys)))))

    def scores(self, rows):
        return [{name: number(row[name]) for name in self.outputs} for row in rows]

    def route(self, name, scores, want, may_refuse=None):
        """`scores` computes those of a route. It may refuse with the status or exit code `may_refuse`."""
        try:
            compare(scores(), want)
            self.agreed[name] += 1
        except Refused as reason:
            if reason.code != may_refuse or not str(reason):
                self.faults.append(f"{name}: {reason}")
        except (Broken, mtps_infer.Error) as fault:
            self.faults.append(f"{name}: {fault}")

    def check_files(self):
        """Returns the run's scores, and the texts of its counters."""
        job = self.job
        want = self.scores(self.predict("run", self.file))
        if len(want) != reading_draw.N_SCORED or any(row["click"] is None for row in want):
            raise Broken("the run does not score every row")
        names = [name for name in job.counters if name != "rest"]
        kept = self.predict("run", self.file, "--keep", ",".join(names)) if names else [{}] * len(want)
        if names:
            self.route("the run with --keep", lambda: kept, want)
            self.route("named scores of counters", lambda: want,
                       [{f"own_{name}": number(row[name]) for name in names if f"own_{name}" in job.named} for row in kept])
        if "idle" in names and job.data.get("eval_counters") == "separate":
            self.route("the pauses of the run", lambda: kept, list(pauses(job.rows["eval"])))
        self.mtps("export", "run", "-o", "bundle", "--with-joins" if self.with_joins else "--without-joins",
                  "--with-counters" if job.has_states else "--without-counters")
        for model, name in (("bundle", "the bundle"), ("published", "the published version")):
            self.route(name, lambda model=model: self.predict(model, self.file), want)
        is_table = job.keys_of("eval")["format"] in TABLES and "parquet" not in job.keys_of("eval")
        if job.spelling.by_value and is_table and job.data.get("decimal", "open") != "open":
            foreign = job.write_foreign(self.folder / "foreign.txt")
            for model in ("run", "bundle"):
                self.route(f"the {model} with another spelling",
                           lambda model=model: self.predict(model, "foreign.txt", more=foreign), want)
        prices = [number(row["price"] or 0) for row in job.rows["eval"]]
        values = {None: [0] * len(want), "price": prices, "idle": [number(row.get("idle") or 0) for row in kept]}[job.filtered]
        selected = [row for row, value in zip(want, values, strict=True) if value < 15]
        for model in ("run", "bundle") if selected and (job.filtered or job.has_states) else ():
            self.route(f"data.eval of the {model}", lambda model=model: self.predict(model), selected)
        if not job.has_states and not job.has_items and "lists" not in job.sources and job.chance(0.25):
            more = {"data.missing": ["", *reading_draw.MARKERS, "s2", "Rom", "45"], "data.trim": True}
            self.route("the bundle with other keys", lambda: self.predict("bundle", self.file, more=more),
                       self.scores(self.predict("run", self.file, more=more)))
        return want, kept

    def check_library(self, bundle, model, requests):
        tasks = [{name: row[name] for name in model.tasks} for row in requests.want]
        self.route("C", lambda: score_in_c(bundle, requests.texts, model.inputs, model.tasks), tasks)
        wrapped = [{name: self.job.spelling.wrapped(name, value) for name, value in row.items()} for row in requests.typed]
        self.route("Python", lambda: model.score(wrapped), requests.want)
        if self.args.onnx:
            self.route("ONNX", lambda: self.score_in_onnx(model, requests.typed), requests.want)

    def score_in_onnx(self, model, rows):
        import onnxruntime

        self.mtps("export", "run", "-o", "onnx", "--to", "onnx")
        options = onnxruntime.SessionOptions()
        options.intra_op_num_threads, options.log_severity_level = 1, 3
        session = onnxruntime.InferenceSession(str(next(self.folder.glob("onnx/*/*.onnx"))), options)
        inputs = model.onnx_inputs(rows)
        outputs = session.run(self.outputs, {i.name: inputs[i.name] for i in session.get_inputs()})
        return [{name: column.ravel()[r] for name, column in zip(self.outputs, outputs, strict=True)} for r in range(len(rows))]

    def check_server(self, server, requests):
        job, want = self.job, requests.want
        for form, rows in (("texts", requests.texts), ("typed values", requests.typed)):
            self.route(f":predict with {form}", lambda rows=rows: server.predict(rows), want)
        self.route(":rank", lambda: server.rank(job.one(requests.texts, requests.typed)), want)

        def tensors(rows):
            # A tensor has no pairs, and cannot mix lists with the texts of whole lists.
            def column(name):
                kinds = {type(row[name]) for row in rows}
                return [row[name] for row in (requests.texts if name == "likes" or {list, str} <= kinds else rows)]

            return [t for name in requests.inputs for t in tensors_of(name, column(name))]

        self.route("/infer with texts", lambda: server.infer(tensors(requests.texts)), want)
        self.route("/infer with typed values", lambda: server.infer(tensors(requests.typed)), want)
        if not any(isinstance(value, list) for row in requests.texts for value in row.values()):
            columns = [{**t, "shape": [*t["shape"], 1]} for t in tensors(requests.texts)]
            self.route("/infer with columns of texts", lambda: server.infer(columns), want, may_refuse=400)
        if all("" in job.keys_of(source)["missing"] for source in job.sources):  # bytes have no null
            rows = job.one(requests.texts, requests.typed)
            self.route("/infer in bytes", lambda: server.infer(tensors(rows), is_binary=True), want)

    def check(self):
        job = self.job
        job.write(self.folder)
        self.with_joins = "joins" in job.data and job.chance(0.5)
        self.mtps("train", "job.yaml", "--run-dir", "run", "--publish", "published")
        want, counters = self.check_files()
        bundle = self.folder / ("bundle" if self.with_joins or job.has_plain_joins else "published")
        with Server(bundle) as server:
            requests = Requests(job, server.inputs(), counters, want)
            if requests.want:
                self.check_server(server, requests)
        if requests.want and not self.args.no_library:
            with mtps_infer.Model(bundle) as model:
                self.check_library(bundle, model, requests)


def main():
    parser = seeds.parser()
    parser.add_argument("--onnx", action="store_true")
    parser.add_argument("--parquet", action="store_true")
    parser.add_argument("--no-library", action="store_true")
    args = parser.parse_args()
    warnings.simplefilter("ignore")  # the counters of every bundle are old
    undrawn = sorted(set(reading_draw.undrawn()))
    well = verdict(not undrawn, f"reading_draw.py draws every key that says how rows are read {' '.join(undrawn)}")
    agreed = collections.Counter()
    for seed in args.seeds:
        folder = pathlib.Path(f"seed-{seed}").resolve()
        folder.mkdir()
        trial = Trial(seed, folder, args, agreed)
        try:
            trial.check()
        except UnfitDrawError as reason:
            print(f"      seed {seed} is left out: {reason}")
        except Exception as fault:  # a mistake of the test must not hide its seed, or the later seeds
            if not isinstance(fault, (Broken, Refused)):
                traceback.print_exc()
            trial.faults.append(str(fault))
        for fault in trial.faults:
            well = verdict(False, f"seed {seed}: {fault}")
        if trial.faults:
            seeds.tell_how_to_repeat(args, "readings", seed, {**trial.job.config, "--set": trial.job.sets}, folder)
        shutil.rmtree(folder)
    for name, count in sorted(agreed.items()):
        print(f"      {name}: {count} of {len(args.seeds)} jobs agree")
    return verdict(well, f"every route gives the run's scores in {len(args.seeds)} jobs")


if __name__ == "__main__":
    sys.exit(not main())
