"""openapi.py PAGE [URL]: validates the page, or the exchanges with a server of rank_data.sh's model against it."""

import json
import sys
import urllib.error
import urllib.request

import openapi_spec_validator
import yaml
from openapi_schema_validator import OAS30Validator

with open(sys.argv[1], encoding="utf-8") as file:
    PAGE = yaml.safe_load(file)

# The item i10 has no boost, so one of its scores is null.
USER = {"user": "u4", "day": None, "tags": ["t1", None], "price": 2.5}
TENSOR = {"name": "item", "shape": [2], "datatype": "BYTES", "data": ["i10", "i3"], "parameters": None}
ACCEPTED = {
    ":predict": [
        {"instances": [USER | {"item": "i10"}, {"user": None}], "params": {"a": None}, "inputs": None},
        {"inputs": {"item": ["i10", None, {"b64": "aTM="}], "day": [1, True, "2"]}, "instances": None, "params": None},
        {"context": USER, "instances": [{"item": "i3"}], "params": {"a": "4"}, "signature_name": None},
        {"instances": [USER | {"author": "a1"}], "events": [], "with_features": True},
    ],
    ":rank": [
        {"user": USER, "candidates": ["i10", None, 7], "examples": None, "top_k": None, "by": "boosted", "item": "item"},
        {"user": None, "inputs": {"item": ["i3", None]}, "candidates": None, "by": None, "params": {"a": 1}},
        {"user": USER, "candidates": [{"item": "new", "boost": 2}], "events": None, "with_features": True},
    ],
    ":recommend": [
        {"user": 1, "context": {"t": None}, "top_k": 3, "filter": "length < 9", "exclude": [2, "3"], "max_per": {"author": 1}},
        {"user": {"user": "new"}, "by": "next", "params": {"a": 1}, "candidates": 5, "keep_seen": True, "drop_seen": False, "events": None},
        {"user": 1, "after": "", "explore": {"temperature": 1, "new_share": 0.5, "new_if": "length > 9", "seed": None}},
        {"user": 1, "log": {"session": "a7", "depth": 2, "page": None}},
    ],
    ":similar": [{"items": 3}, {"items": ["3", {"video": "new", "length": 4}], "user": 1, "explore": {}, "after": None, "log": {}}],
    ":user_vector": [{"user": "1", "context": None}, {}],
    "/infer": [{"id": None, "inputs": [TENSOR], "outputs": None, "parameters": {"params.a": None}}],
}
REFUSED = {
    ":predict": [{"instances": [{"user": {"id": 1}}]}, {"instances": [{}], "params": {"a": [1]}}, {"rows": []}],
    ":rank": [{"candidates": 7}, {"candidates": [], "top_k": -1}],
    ":recommend": [{"candidates": [1]}, {"max_per": {"author": 0}}, {"filter": 1}, {"items": 3}, {"explore": {"new_share": 2}}],
    ":similar": [{}, {"items": []}, {"items": 3, "explore": True}, {"items": 3, "log": {"session": [1]}}],
    ":user_vector": [{"top_k": 1}],
    "/infer": [{"inputs": [TENSOR | {"datatype": "TEXT"}]}, {}],
}


def nullable_without_type(node, path=""):
    """OpenAPI 3.0.3 gives such a `nullable` no effect, and validators of pages do not say so."""
    members = node.items() if isinstance(node, dict) else enumerate(node) if isinstance(node, list) else ()
    found = [path] if isinstance(node, dict) and "nullable" in node and "type" not in node else []
    return found + [place for key, value in members for place in nullable_without_type(value, f"{path}/{key}")]


def faults(described, value):
    """What the schema of a request body or a response has against the value."""
    if "$ref" in described:
        _, _, kind, name = described["$ref"].split("/")
        described = PAGE["components"][kind][name]
    schema = described.get("content", {}).get("application/json", {}).get("schema", {})
    return [error.message for error in OAS30Validator(schema | {"components": PAGE["components"]}).iter_errors(value)]


def exchange(url, path, body=None):
    """Checks the response against the page, and returns its status."""
    names = {"model": "feed", "version": 1} if path.endswith((":recommend", ":similar", ":user_vector")) else {"model": "m", "version": 3}
    request = urllib.request.Request(url + path.format(**names))
    if body is not None:
        request.data = json.dumps(body).encode()
        request.add_header("Content-Type", "application/json")
    try:
        response = urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request)
    except urllib.error.HTTPError as error:
        response = error
    with response:
        text = response.read()
    described = PAGE["paths"][path][request.get_method().lower()]["responses"][str(response.status)]
    if text and response.headers.get_content_type() == "application/json":
        assert not faults(described, json.loads(text)), (path, text, faults(described, json.loads(text)))
    return response.status


def check_server(url):
    unused = set(ACCEPTED)
    for path, methods in PAGE["paths"].items():
        if "get" in methods:
            assert exchange(url, path) == 200, path
        for ending in filter(path.endswith, ACCEPTED):
            unused.discard(ending)
            for body in ACCEPTED[ending] + REFUSED[ending]:
                found, status = faults(methods["post"]["requestBody"], body), exchange(url, path, body)
                assert (status, bool(found)) == ((200, False) if body in ACCEPTED[ending] else (400, True)), (body, status, found)
    assert not unused, unused


if len(sys.argv) > 2:
    check_server(sys.argv[2])
else:
    openapi_spec_validator.validate(PAGE)
    assert not nullable_without_type(PAGE), nullable_without_type(PAGE)
