"""Jobs, exports and servers that meet at one address at the worst moment. The proxy holds a request to make
each moment last."""

import os
import shutil
import signal
from pathlib import Path

from actors import (Gate, Job, Server, ask, case, deliver, mtps, predictions, published, run, scores, store_for_all)

MODELS = "s3://bucket/m"
ONCE = ["--follow", "--set", "follow.stop_when_idle=0"]
BRIEF = ["--run-dir", "brief", "--set", "data.train=third", "--set", "publish.keep=2", "--set", "publish.project=true"]


def listed(address):
    return [version["version"] for version in ask("fetch", address, "--list")["versions"]]


def freeze(job, store):
    """Stops a job between two renewals of its lease. Its rclone goes on, and would deliver one that has begun."""

    def renewals():
        return sum(method == "PUT" and "/STARTED" in path for method, path, *_ in store.requests())

    before = renewals()
    job.until(lambda: renewals() > before, "a renewal")
    job.child.send_signal(signal.SIGSTOP)


def check_replaced_job(store):
    with case("a second job is refused while the first one runs"):
        deliver(1, 2)
        old = Job(MODELS, "--run-dir", "old")
        old.until_published(2)
        before = store.ls(MODELS)
        done = run("train", "-c", "m.yaml", "--run-dir", "trial", "--publish", MODELS)
        assert done.returncode == 77 and "held by another job" in done.stderr, done.stderr
        assert store.ls(MODELS) == before

    with case("a job on an empty disk goes on with the numbers of a predecessor that has fallen silent"):
        gate = Gate(store, "PUT", "/3/model.mtps")
        deliver(3)
        gate.until_reached()
        deliver(9, folder="other")
        freeze(old, store)
        new = Job(MODELS, "--run-dir", "new", "--set", "data.train=other")
        new.until_published(3)
        old.child.send_signal(signal.SIGCONT)
        server = Server(MODELS)
        server.start_client()
        wanted = server.predict()
        assert wanted == predictions("new/published")

    with case("a version that the replaced job was uploading does not replace that of its successor"):
        gate.open()
        old.until_published(3)
        assert published(store, MODELS).count(3) == 2
        assert scores(MODELS) == scores("new/published") != scores("old/published")

    with case("nor would one with a higher number"):
        [late] = [name for name in store.ls(MODELS) if name.startswith("generation-000001") and "/3/model" in name]
        store.write(f"{MODELS}/{late.replace('/3/', '/7/')}", store.read(f"{MODELS}/{late}"))
        assert listed(MODELS) == [3, 2, 1]

    with case("the replaced job writes nothing more, and says why"):
        before = store.ls(MODELS)
        deliver(4)
        old.until_logged("version 4 could not be written: .*a job that started later")
        assert store.ls(MODELS) == before and server.predict() == wanted
        old.kill()

    with case("its successor removes what it has left"):
        deliver(10, folder="other")
        new.until_published(4)
        assert published(store, MODELS) == [2, 3, 4]
        server.until_serving(4)

    with case("a job goes on above a version that is exported meanwhile"):
        mtps("export", "old", "-o", MODELS, "--version", 50, "--with-joins")
        server.until_serving(50)
        deliver(11, folder="other")
        new.until_published(51)
        server.until_serving(51)
        assert "50/model.mtps" in store.ls(MODELS)
        new.kill()
        server.stop()


def check_guard():
    with case("a job on an empty disk must match the served model, as in a folder"):
        done = run("train", "-c", "m.yaml", *ONCE, "--run-dir", "fresh", "--publish", MODELS, "--set", "guard.models=enforce")
        assert f"{MODELS} goes on serving version 51 of another job" in done.stderr, done.stderr
        assert listed(MODELS)[0] == 51


def check_fetching(store):
    address = "s3://bucket/brief"
    with case("a server whose version is removed while it fetches it takes the next, and reports nothing"):
        deliver(1, folder="third")
        job = Job(address, *BRIEF)
        job.until_published(1)
        server = Server(address, "--cache", "cache")
        server.until_serving(1)
        server.start_client()
        gate = Gate(store, "GET", "/2/model.mtps")
        deliver(2, folder="third")
        gate.until_reached()
        deliver(3, 4, folder="third")
        job.until_published(4)
        assert published(store, address) == [3, 4]
        gate.open()
        server.until_serving(4)
        assert "cannot be" not in server.log(), server.log()

    with case("a server stops at once while a download hangs"):
        gate = Gate(store, "GET", "/5/model.mtps")
        deliver(5, folder="third")
        gate.until_reached()
        server.stop()
        assert not any("/5/model.mtps" in path for method, path, *_ in store.requests() if method == "GET")
        gate.open()
        job.until_published(5)
        job.kill()


def check_silent_store(store):
    address = "s3://bucket/brief"
    with case("a server starts from its cache while the store takes requests and gives no answer"):
        gate = Gate(store, "GET", "prefix=brief")
        server = Server(address, "--cache", "cache")
        assert gate.reached.is_set() and server.versions() == [4]
        gate.open()
        server.until_serving(5)
        server.stop()

    with case("a job that is about to finish outlasts a short outage"):
        deliver(6, folder="third")
        gate = Gate(store, "PUT", "/6/model.mtps")
        job = Job(address, *BRIEF, *ONCE)
        gate.until_reached()
        store.set(down=1)
        gate.open()
        job.until_logged("version 6 could not be written")
        store.set(down=0)
        assert job.child.wait() == 0 and listed(address) == [6, 5], job.log()


def check_copied_folder(store):
    address = "s3://bucket/copied"
    with case("a folder that is copied to the store is served once its parts are there"):
        mtps("train", "-c", "m.yaml", *ONCE, "--run-dir", "plain", "--publish", "folder")
        store.put("folder/4", f"{address}/4")
        server = Server(address, "--cache", "second")
        assert "version 4 cannot be loaded" in server.log() and server.versions() == []
        store.put("folder", address)
        server.until_serving(4)

    with case("two servers share a cache, and one that does not poll fetches on SIGHUP"):
        other = Server(address, "--cache", "second", "--poll", 0, "--versions", 2)
        assert other.versions() == [4, 3]
        store.remove(f"{address}/4")
        server.until_serving(3)
        assert other.versions() == [4, 3]
        other.child.send_signal(signal.SIGHUP)
        other.until(lambda: other.versions() == [3, 2], "the look")
        other.stop()

    with case("a version that cannot score the rows for warming up is not served"):
        store.write(f"{address}/warm_up.jsonl", b'{"shop": "s1"}\n')
        mtps("train", "-c", "small.yaml", "--set", "train.max_steps=2")
        mtps("export", "runs/small", "-o", address, "--version", 5)
        server.until_logged("version 5 cannot be loaded.*warm_up.jsonl")
        assert server.versions() == [3]
        server.stop()

    with case("a server fetches again what is damaged in its cache, and finds the version before a bad one"):
        [cache] = Path("second").glob("*-1")
        for part in cache.glob("parts/*"):
            part.write_bytes(part.read_bytes()[:-64] + bytes(range(64)))
        server = Server(address, "--cache", "second")
        server.until_serving(3)
        assert server.predict() == predictions("folder/3")

    with case("a cache that is removed is filled again"):
        shutil.rmtree(cache)
        store.put("folder/4", f"{address}/4")
        server.until_serving(4)
        assert (cache / "4/model.mtps").exists() and cache.stat().st_mode & 0o077 == 0
        server.stop()


with store_for_all() as the_store:
    os.environ["RCLONE_TIMEOUT"] = "10m"  # A request that timed out would be repeated, and pass its gate.
    check_replaced_job(the_store)
    check_guard()
    check_fetching(the_store)
    check_silent_store(the_store)
    check_copied_folder(the_store)
