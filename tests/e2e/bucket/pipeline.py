"""A job publishes to an address that a server follows, through compaction, failing requests, an outage, a
rollback and an erasure. A client asks all the time."""

import re
from pathlib import Path

from actors import (Job, Server, case, deliver, mtps, predictions, published, scores, store_for_all, transfers, until)

MODELS = "s3://bucket/models/m"


def parts_named(model):
    lists = re.findall(rb'"(?:row|side)_parts": \[([^]]*)\]', model)
    return {name.decode() for name in re.findall(rb"\w+", b" ".join(lists))}


def has_only_needed_objects(store, versions):
    """Whether the store has these versions, their parts, and at most one that the next version will name."""
    names = store.ls(MODELS)
    if published(store, MODELS) != versions or sum(name.endswith(".md") for name in names) != len(versions):
        return False
    named = set().union(*(parts_named(store.read(f"{MODELS}/{n}")) for n in names if n.endswith("/model.mtps")))
    return named == {Path(name).stem for name in names if "/parts/" in name}


def check_transfers(store, job, server):
    with case("each part is uploaded once, and fetched once"):
        for n in range(1, 4):
            deliver(n)
            server.until_serving(n)
        server.start_client()
        deliver(*range(4, 13))
        server.until_serving(12)
        sent, received = transfers(store.requests(), "PUT"), transfers(store.requests(), "GET")
        assert set(sent.values()) == set(received.values()) == {1}, (sent, received)
        assert len(sent) > 13, "no merged part is among those of 12 versions and one side table"

    with case("old versions and unused parts leave the store and the server's cache"):
        job.until_published(12)
        assert has_only_needed_objects(store, [10, 11, 12]), store.ls(MODELS)
        [cache] = Path("caches/mtps/bundles").iterdir()
        until(lambda: [path.parent.name for path in cache.glob("[0-9]*/model.mtps")] == ["12"], "one cached version")
        until(lambda: {path.stem for path in cache.glob("parts/*")} == parts_named((cache / "12/model.mtps").read_bytes()),
              "only its parts")
        assert cache.stat().st_mode & 0o077 == 0

    with case("an idle server only lists"):
        first = len(store.requests())
        until(lambda: len(store.requests()) >= first + 2, "two more requests")
        asked = [r for r in store.requests()[first:] if "/STARTED" not in r[1]]  # The job renews its lease meanwhile.
        assert all(method == "GET" and "prefix=" in path for method, path, *_ in asked), asked

    with case("with a fifth of the requests failing, the versions are those of a local folder"):
        store.set(fail=0.2)
        deliver(*range(13, 17))
        server.until_serving(16)
        job.until_published(16)
        store.set(fail=0)
        mtps("train", "-c", "m.yaml", "--replay", "runs/m", "--run-dir", "twin", "--publish", "local")
        assert server.predict() == predictions("local")
        assert scores(f"{MODELS}/15") == scores("local/15") != scores(MODELS)


def check_outage(store, job, server):
    with case("while the store is down, the job trains and the server serves"):
        before = server.predict()
        store.set(down=1)
        deliver(17, 18)
        job.until_logged("version 18 could not be written")
        server.until(lambda: server.metric("mtps_fetch_failing") == 1, "the alarm")
        assert server.predict() == before and server.metric("mtps_store_failures_total") > 0
        assert re.search(r"^mtps_follow_version\S* 16$", Path("runs/m/metrics.prom").read_text(), re.MULTILINE)

    with case("the server restarts from its cache"):
        server.stop()
        server = Server(MODELS)
        assert server.predict() == before
        server.start_client()

    with case("both catch up afterwards"):
        store.set(down=0)
        server.until_serving(18)
        assert server.predict() != before
        server.until(lambda: server.metric("mtps_fetch_failing") == 0, "the end of the alarm")
        job.until_published(18)
        assert re.search(r"^ +18 .* 18 ", mtps("passes", "list", "runs/m"), re.MULTILINE)
    return server


def check_operations(store, job, server):
    with case("a rollback reaches the server"):
        mtps("passes", "rollback", "runs/m", 17)
        assert scores(MODELS) == scores("local/16")
        server.until_serving(19)

    with case("so does an erasure, and earlier parts then leave the store"):
        earlier = {name for name in store.ls(MODELS) if "/parts/" in name}
        before = server.predict()
        mtps("forget", "runs/m", "--id", "user=u3")
        server.until_serving(20)
        assert server.predict()[0] != before[0] and server.predict()[1] == before[1]
        deliver(19, 20)
        job.until_published(22)
        [side_table] = earlier & set(store.ls(MODELS))
        assert b'"part": "side table"' in store.read(f"{MODELS}/{side_table}")

    with case("a part that somebody removes is uploaded again"):
        store.remove(f"{MODELS}/{side_table}")
        deliver(21)
        job.until_published(23)
        assert has_only_needed_objects(store, [21, 22, 23])

    with case("a restarted job publishes nothing twice, and its earlier generation goes in time"):
        assert job.stop() == 75
        job = Job(MODELS)
        deliver(22)
        job.until_published(24)
        assert "version=23" not in job.log() and published(store, MODELS) == [22, 23, 24]
        deliver(23, 24)
        job.until_published(26)
        assert len({name.split("/")[0] for name in store.ls(MODELS)} - {"ERASED"}) == 1
        assert "ERASED" in store.ls(MODELS)
        server.until_serving(26)
        assert job.stop() == 75

    with case("no version was refused, and no request has failed"):
        assert server.metric("mtps_versions_refused_total") == 0
        server.stop()


with store_for_all() as the_store:
    deliver()
    the_job, the_server = Job(MODELS), Server(MODELS)
    assert the_server.request("/v2/health/ready")[0] == 503
    check_transfers(the_store, the_job, the_server)
    check_operations(the_store, the_job, check_outage(the_store, the_job, the_server))
