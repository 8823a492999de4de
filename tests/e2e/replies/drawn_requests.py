"""Draws mixed requests for a served model. They share a few items and shapes, so that they meet in every cache."""

import json
from typing import NamedTuple

from asking import as_columns

TIMES = {"ts", "time"}
LONG = 140  # candidates; the server scores 128 at a time


class Request(NamedTuple):
    verb: str
    body: dict
    rows: list = None  # of a request to rank: its candidates as whole rows


class Requests:
    def __init__(self, model, client, dice):
        self.model, self.dice = model, dice
        described = json.loads(client.fetch("/v2/models/m")[1])
        self.inputs, self.optional, self.event_inputs, self.outputs = (
            [tensor["name"] for tensor in described.get(part, [])]
            for part in ("inputs", "optional_inputs", "event_inputs", "outputs"))
        self.tensors = {tensor["name"]: tensor for tensor in described["inputs"] + described.get("optional_inputs", [])}
        self.rows = dice.sample(model.rows, 30)
        self.values = {name: self.usual_values(name) for name in self.tensors}
        self.recommends = client.ask("recommend", {})[0] == 200
        self.of_items = {name for name in self.tensors if self.recommends and
                         b"belongs to the items" in client.ask("recommend", {"context": {name: self.values[name][0]}})[1]}
        item = [name for name in self.inputs if name == "item"]
        others = [name for name in self.inputs if name != "item"]
        # The inputs that come with the candidates.
        self.shapes = [item, item, self.inputs, self.some(others, 0.5), item + self.some(others, 0.2),
                       item + self.some(others, 0.5), [name for name in self.inputs if name not in {"user", *TIMES}]]

    def chance(self, p):
        return self.dice.random() < p

    def some(self, names, p):
        return [name for name in names if self.chance(p)]

    def is_list(self, name):
        return len(self.tensors[name]["shape"]) > 1

    def is_number(self, name):
        return self.tensors[name]["datatype"] != "BYTES" or name in TIMES

    # ---- values

    def usual_values(self, name):
        """No file has the values of a counter."""
        if values := [row[name] for row in self.rows + self.model.side_rows if row.get(name)]:
            return values
        if self.is_list(name):
            return [[row["item"] for row in self.dice.sample(self.rows, 3)] for _ in range(4)]
        return ["0", "0.5", "3"]

    def value(self, name):
        value = self.dice.choice(self.values[name])
        if self.chance(0.75):
            return value
        odd = [None, None, ""]
        if self.is_list(name):
            items = value.split() if isinstance(value, str) else value
            odd += [[], [], items, *[items * 3, ["9001", *items]] * (not self.is_number(name))]
        elif name in TIMES:
            odd += [int(value) + seconds for seconds in (-3000, -1500, 0, 200, 200000)]
        elif self.is_number(name):
            odd += [0, float(value)]
        elif value.replace(".", "", 1).isdigit():
            odd += [json.loads(value), "901", 901]
        else:
            odd += ["9001", 9001, "long" * 30, "e\u0301"]
        return self.dice.choice(odd)

    def row(self, names):
        return {name: self.value(name) for name in names}

    def some_rows(self, names, optional):
        rows = [self.row(names + self.some(optional, 0.3)) for _ in range(self.dice.choice([1, 2, 6, 6, 15]))]
        n_duplicates = self.dice.choices([0, 2, LONG], [10, 10, 1])[0]
        return [dict(row) for row in rows + self.dice.choices(rows, k=n_duplicates)] if self.chance(0.97) else []

    def some_optional(self):
        return self.some(self.optional, self.dice.choice([0, 0, 0.4]))

    def spoil(self, rows):
        """Most of these mistakes are refused only after a part of the request has been scored."""
        if rows and self.chance(0.15):
            row = self.dice.choice(rows)
            row[self.dice.choice([*row, "no_such_input"])] = self.dice.choice(["no:number", "no:number", ["1", "2"], "1e999"])

    def extras(self, user):
        """The members that every verb takes."""
        body = {}
        if self.event_inputs and self.chance(0.3):
            rows = [row | {"user": user.get("user") or row["user"]} for row in self.dice.sample(self.rows, 4)]
            body["events"] = [{name: row.get(name) for name in self.event_inputs} for row in rows]
        if params := self.some(self.model.config.get("ranking", {}).get("params", []), 0.2):
            body["params"] = dict.fromkeys(params, 0.5)
        return body

    # ---- requests

    def predict(self):
        shared = self.some(self.inputs, self.dice.choice([0, 0.5]))
        context = self.row(shared)
        rows = self.some_rows([name for name in self.inputs if name not in shared], self.some_optional())
        self.spoil(rows)
        body = {"context": context, "instances": rows, "with_features": self.chance(0.1)}
        return Request("predict", body | self.extras(context))

    def rank(self):
        varying, optional = self.dice.choice(self.shapes), self.some_optional()
        of_user = self.some(optional, 0.4)
        user = self.row(self.some([name for name in self.inputs if name not in varying], 0.9) + of_user)
        rows = self.some_rows(varying, [name for name in optional if name not in of_user])
        self.spoil([user, *rows[-3:]])
        body = {"user": user, "candidates": rows, "by": self.dice.choice(self.outputs), "with_features": self.chance(0.1)}
        columns = as_columns(rows)
        if list(columns) == ["item"] and all(isinstance(item, str | int) for item in columns["item"]):
            body |= {"candidates": columns["item"], "item": "item"}
        elif columns and self.chance(0.3):
            body["candidates"] = columns
        if self.chance(0.2):
            body["top_k"] = 3
        return Request("rank", body | self.extras(user), [user | row for row in rows])

    def recommend(self):
        dice, items = self.dice, self.values["item"]
        user = self.row([name for name in self.some(self.inputs, 0.9) + self.some_optional() if name not in self.of_items])
        self.spoil([user])
        column = dice.choice(sorted(self.of_items))
        members = {"by": dice.choice(self.outputs), "candidates": dice.choice([5, LONG]), "max_per": {column: 2},
                   "exclude": [*dice.sample(items, 3), "9001"], "explore": {"seed": dice.randrange(3), "new_share": 0.3},
                   "filter": f"{column} != {json.dumps(dice.choice(self.values[column]))}", "keep_seen": True}
        body = {"user": user, "top_k": dice.choice([1, 5, 20])} | {name: members[name] for name in self.some(members, 0.25)}
        if self.chance(0.2):
            return Request("similar", body | {"items": dice.sample([*items[:4], "9001"], 2)})
        return Request("recommend", body | self.extras(user))

    def draw(self, n):
        kinds = self.dice.choices([self.predict, self.rank, self.recommend], [1, 4, 3 * self.recommends], k=n)
        return [kind() for kind in kinds]
