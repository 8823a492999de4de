"""What the tests of requests share: the ways in which one request can be made."""

import json
import math
import urllib.error
import urllib.request

TOLERANCE = 1e-6  # that ranking promises, and that a served score has against the offline one


class Server:
    """A model of a running `mtps serve`."""

    def __init__(self, url, model):
        self.url, self.model = url, model
        self.opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))

    def post(self, form, **body):
        path = f"v2/models/{self.model}/infer" if form == "infer" else f"v1/models/{self.model}:{form}"
        with self.opener.open(f"{self.url}/{path}", json.dumps(body).encode()) as answer:
            return json.load(answer)

    def get(self, path):
        with self.opener.open(f"{self.url}/{path}") as answer:
            return json.load(answer)

    def refuses(self, part, form, **body):
        try:
            self.post(form, **body)
        except urllib.error.HTTPError as error:
            text = json.load(error)["error"]
            assert error.code == 400 and part in text, (error.code, text)
            return
        raise AssertionError(f"no error with {part}")

    def infer(self, rows, events=()):
        answer = self.post("infer", inputs=tensors(rows) + tensors(events, "events."))
        return as_rows({output["name"]: output["data"] for output in answer["outputs"]})


def as_columns(rows):
    names = dict.fromkeys(name for row in rows for name in row)
    return {name: [row.get(name) for row in rows] for name in names}


def as_rows(columns):
    return [dict(zip(columns, values, strict=True)) for values in zip(*columns.values(), strict=True)]


def tensors(rows, prefix=""):
    def text(value):
        return None if value is None else " ".join(value) if isinstance(value, list) else str(value)

    return [
        {"name": prefix + name, "shape": [len(rows)], "datatype": "BYTES", "data": [text(v) for v in values]}
        for name, values in as_columns(rows).items()
    ]


def unranked(ranking):
    """The scores of a ranking in the order of its candidates."""
    return [entry["scores"] for entry in sorted(ranking, key=lambda entry: entry["index"])]


def assert_scores(got, want, what):
    """A missing score is None in JSON, and NaN in Python. Named scores reach 10, hence rel_tol."""
    assert len(got) == len(want) > 0, (what, len(got), len(want))
    for row, (scores, expected) in enumerate(zip(got, want, strict=True)):
        for name, value in expected.items():
            a, b = (math.nan if x is None else x for x in (scores[name], value))
            close = math.isclose(a, b, abs_tol=TOLERANCE, rel_tol=4 * TOLERANCE)
            assert close or (math.isnan(a) and math.isnan(b)), (what, row, name, a, b)


def raises(part, function, *args, **options):
    try:
        function(*args, **options)
    except Exception as error:
        assert part in str(error), error
        return
    raise AssertionError(f"no error with {part}")
