"""Reads `mtps config schema` and prints the path of each key that takes a value or a choice."""

import json
import sys


def forms(schema):
    for choice in schema.get("anyOf", []):
        yield from forms(choice)
    yield schema


def mapping(schema):
    return next((form for form in forms(schema) if "properties" in form), None)


def walk(path, schema):
    for form in forms(schema):
        name = ".TASK" if path == "tasks" else ".TABLE"
        for suffix, inside in ("[]", form.get("items")), (name, form.get("additionalProperties")):
            if inside and mapping(inside) and not path.endswith(".transform"):
                walk(path + suffix, inside)
                return
    keys = mapping(schema)
    if not keys or "maxProperties" in keys:
        print(path)
    elif path.startswith("model.blocks[]."):
        return  # a kind of block, whose options have tests of their own
    for key, value in keys["properties"].items() if keys else ():
        walk(f"{path}.{key}".lstrip("."), value)


walk("", json.load(sys.stdin))
