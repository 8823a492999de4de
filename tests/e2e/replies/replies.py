"""Checks on drawn models that a reply depends only on its request and its version. replies.sh has the arguments.

Each request is first answered alone. Every other way of asking must give the same status and the same bytes.
"""

import argparse
import collections
import contextlib
import importlib.util
import json
import os
import pathlib
import random
import re
import shutil
import sys
import threading
from concurrent.futures import ThreadPoolExecutor

import drawn_models
from drawn_requests import Requests
from routes import DIVERGED, REORDERED, REORDERED_DIVERGED
from seeds import Broken, Refused, seed_range, verdict
from served import Client, ServerFailed, serving
from trial import compare

N_REQUESTS, N_RELOADS, N_CLIENTS = 50, 4, 3
OK, BAD_REQUEST = 200, 400
TINY_CACHE = 2500  # bytes, for a few items
# After a sum in another order, a value may be rounded to the neighbouring bf16, which is 2^-8 of it away.
REORDERED_BF16 = 0.03
# A list's retrieval scores stay in f32. Whole rows are rounded, and a temperature of 0.1 magnifies that tenfold.
RECOMMENDED_BF16 = 0.1
VALGRIND = ["valgrind", "-q", "--error-exitcode=99", "--exit-on-first-error=yes"]


def reply_to(client, request, model="m"):
    status, text = client.ask(request.verb, request.body, model)
    return status, re.sub(rb'"model_(name|version)": ?"\w+",?', b"", text)


class Check:
    """One export of a model, with its requests."""

    def __init__(self, model, export, seen):
        self.model, self.export, self.seen = model, export, seen
        self.dice = random.Random(f"{model.seed} requests")
        self.version = drawn_models.versions_in(export.folder)[-1]
        self.bundle = export.folder / str(self.version)
        self.drawing, self.requests, self.wanted = None, [], []

    def server(self, *options, folder=None, threads=1, variables=(), launcher=()):
        options = [f"--bundle=m={folder or self.bundle}", f"--threads={threads}", *self.export.options, *options]
        return serving(options, self.export.variables | dict(variables), launcher)

    def shuffled(self):
        return self.dice.sample(range(N_REQUESTS), N_REQUESTS)

    def expect(self, client, numbers, when):
        for n in numbers:
            request, want = self.requests[n], self.wanted[n]
            if (got := reply_to(client, request)) != want:
                at = max(0, len(os.path.commonprefix([got[1], want[1]])) - 100)
                raise Broken(f"{when}, request {n} gets {got[0]} {got[1][at:at + 300]}\n      but alone it gets "
                             f"{want[0]} {want[1][at:at + 300]}\n      :{request.verb} {json.dumps(request.body)[:1500]}")

    # ---- alone

    def ask_new_processes(self):
        for request in self.requests:
            with self.server() as client:
                self.wanted.append(reply_to(client, request))

    def ask_new_models(self):
        """The models of one server share no scorer and no cache."""
        with self.server(*(f"--bundle=m{n}={self.bundle}" for n in range(N_REQUESTS)), "--rank-cache=500000") as client:
            self.wanted = [reply_to(client, request, f"m{n}") for n, request in enumerate(self.requests)]

    def check_statuses(self):
        for request, (status, text) in zip(self.requests, self.wanted, strict=True):
            if status not in (OK, BAD_REQUEST):
                raise Broken(f"{request} gets {status} {text}")
            self.seen[f":{request.verb}" if status == OK else "refused requests"] += 1
        if len(refusals := [text for status, text in self.wanted if status != OK]) > 0.7 * N_REQUESTS:
            raise Broken(f"{len(refusals)} requests are refused: {collections.Counter(refusals).most_common(2)}")

    # ---- whole rows

    def compare_rows(self, client, request, rows, scores):
        extras = {name: request.body[name] for name in ("events", "params") if name in request.body}
        status, text = client.ask("predict", {"instances": rows} | extras)
        route = f":{request.verb} {json.dumps(request.body)[:1500]}\n     "
        if status != OK:
            raise Broken(f"{route} is answered, but its whole rows get {status} {text}")
        whole = [{name: row[name] for name in scores[0]} for row in json.loads(text)["predictions"]]
        is_large = any(abs(score or 0) > DIVERGED for row in whole for score in row.values())
        tolerance = REORDERED_DIVERGED if is_large else REORDERED
        if "--precision=bf16" in self.export.options:
            tolerance = RECOMMENDED_BF16 if request.verb == "recommend" else REORDERED_BF16
        compare(route, scores, whole, tolerance)

    def check_whole_rows(self, client):
        # Other columns of a recommended item come from the catalogue.
        ids_suffice = self.drawing.of_items.intersection(self.drawing.inputs) == {"item"}
        for request, (_, text) in zip(self.requests, self.wanted, strict=True):
            reply = json.loads(text)
            if entries := reply.get("ranking"):
                rows = [request.rows[entry["index"]] for entry in entries]
            elif request.verb == "recommend" and ids_suffice and (entries := reply.get("items")):
                rows = [request.body["user"] | {"item": entry["id"]} for entry in entries]
            else:
                continue
            self.compare_rows(client, request, rows, [entry["scores"] for entry in entries])

    # ---- reloads

    def keep_asking(self, port, numbers, done):
        with contextlib.closing(Client(port)) as client:
            self.expect(client, numbers, "beside other requests and reloads")
        done.set()

    def check_reloads(self, launcher):
        """The server begins with the version before, if there is one. Each reload warms up with other items."""
        live = shutil.copytree(self.export.folder, self.model.folder / "live")
        if len(drawn_models.versions_in(live)) > 1:
            shutil.rmtree(live / str(self.version))
        versions = iter(range(self.version + 1, self.version + 1 + 2 * N_RELOADS))
        batching = ["--batch-rows=64"] * (self.dice.random() < 0.5)
        with self.server(*batching, folder=live, threads=2, launcher=launcher) as client:
            for n in self.shuffled()[:N_REQUESTS // 2]:
                reply_to(client, self.requests[n])
            order = self.shuffled()
            for first in range(N_RELOADS):
                client.publish(self.bundle, live, next(versions))
                self.expect(client, order[first::N_RELOADS], "after a reload")
            with ThreadPoolExecutor(N_CLIENTS) as pool:
                order, done = self.shuffled(), threading.Event()
                clients = [pool.submit(self.keep_asking, client.port, order[i::N_CLIENTS], done) for i in range(N_CLIENTS)]
                for version in versions:
                    client.publish(self.bundle, live, version)
                    if done.is_set():
                        break
                for other in clients:
                    other.result()

    def run(self, args):
        with self.server() as client:
            self.drawing = Requests(self.model, client, self.dice)
            self.requests = self.drawing.draw(N_REQUESTS)
            self.ask_new_models() if args.quick else self.ask_new_processes()
            self.check_statuses()
            # The second time, the cache has all items of each request.
            self.expect(client, [n for n in self.shuffled() for _ in range(2)], "in shuffled order")
            self.check_whole_rows(client)
        # glibc fills new memory with this byte's complement, which makes large floats.
        cache = self.dice.choice([0, TINY_CACHE, TINY_CACHE, 4 * TINY_CACHE])
        with self.server(f"--rank-cache={cache}", variables={"MALLOC_PERTURB_": "165"}) as client:
            self.expect(client, self.shuffled(), f"with a cache of {cache} bytes")
        self.check_reloads(VALGRIND * args.valgrind)
        self.seen.update(self.export.forms)


def check_model(seed, folder, args, seen):
    """Gives the forms of its export."""
    model = drawn_models.Model(seed, folder)
    export = model.draw_export("versions")
    forms = " ".join(sorted(export.forms))
    try:
        Check(model, export, seen).run(args)
    except (Broken, ServerFailed) as fault:
        if re.search(r"does not start.*warm-up.* is not finite", str(fault), re.DOTALL):
            raise Refused("its training has diverged, so the server does not load it") from None
        raise Broken(f"{forms}: {fault}") from None
    return forms


def try_seed(seed, args, seen):
    source, folder = drawn_models.source_of(seed), pathlib.Path(f"seed-{seed}").resolve()
    if source is drawn_models.graph and not importlib.util.find_spec("numpy"):
        print(f"skipped: seed {seed}, whose graph needs NumPy")
        return "skipped"
    folder.mkdir()
    try:
        verdict(True, f"seed {seed}, {source.__name__}: {check_model(seed, folder, args, seen)}")
        return "passed"
    except Refused as reason:
        print(f"      seed {seed} is refused: {reason}", flush=True)
        return "refused" if source is drawn_models.option_table else "failed"
    except Broken as fault:
        verdict(False, f"seed {seed}, {source.__name__}: {fault}")
        print(f"      repeat: tests/e2e/replies/replies.sh {seed}{' --valgrind' * args.valgrind} --keep $PWD")
        if args.keep:
            shutil.copytree(folder, os.path.join(args.keep, folder.name), symlinks=True, dirs_exist_ok=True)
        return "failed"
    finally:
        shutil.rmtree(folder)


def main():
    parser = argparse.ArgumentParser()
    parser.add_argument("seeds", type=lambda text: [text] if text in drawn_models.RARE else seed_range(text), nargs="+")
    parser.add_argument("--quick", action="store_true")
    parser.add_argument("--valgrind", action="store_true")
    parser.add_argument("--keep", type=os.path.abspath)
    args, seen = parser.parse_args(), collections.Counter()
    models = collections.Counter(try_seed(seed, args, seen) for seeds in args.seeds for seed in seeds)
    well = verdict(not models["failed"] and models["refused"] <= 0.3 * models.total(), f"models: {dict(models)}")
    needed = {":rank", ":recommend"} if ["projected_sides"] in args.seeds else set()
    if models.total() >= 100:
        needed = drawn_models.FORMS | {":predict", ":rank", ":recommend", ":similar", "refused requests"}
    return verdict(needed <= seen.keys(), "checked: " + ", ".join(f"{name} {seen[name]}" for name in sorted({*seen, *needed}))) and well


if __name__ == "__main__":
    sys.exit(not main())
