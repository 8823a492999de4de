"""Scenarios in which node3 writes a log, node1 and node2 follow it, and login serves the versions, mapped."""
import csv
import json

from machines import expect, until
from workspace import checkpoint, expect_hosts

HOURS = 4
CATEGORIES = 60000  # A server maps only the parts of a version that exceed 1 MiB.
PRINTED_PRECISION = 1e-6
MODEL = "http://127.0.0.1:8080/v1/models/job"


def served_scores(work):
    """Returns an empty list if the server answers with an error."""
    rows = csv.DictReader((work.local / "eval.csv").read_text().splitlines())
    request = {"instances": [{key: row[key] for key in ("user", "item", "device", "category")} for row in rows]}
    reply = work.run("login", f"curl -sS --json @- {MODEL}:predict", input=json.dumps(request).encode())
    return [row["click"] for row in json.loads(reply).get("predictions", [])]


def expect_scores(work, found):
    wanted = work.mtps(f"predict {checkpoint('run', work.steps[work.delivered - 1])} eval.csv").split()[1:]
    expect(len(found) == len(wanted), f"the server gave {len(found)} scores instead of {len(wanted)}")
    error = max(abs(a - float(b)) for a, b in zip(found, wanted, strict=True))
    expect(error <= PRINTED_PRECISION, f"the served scores after {work.delivered} hours are wrong by {error}")


def replace_mapped_files(work, server):
    """Another host renames copies over the served files, as rsync does. NFS may then make their mappings stale."""
    work.run("login", f"grep versions/parts /proc/{server.pid()}/maps")
    work.run("node3", "cd versions/parts; for part in *.mtps; do cp $part .copy; mv .copy $part; done")
    work.machines.administer("files", "exportfs -f; echo 3 >/proc/sys/vm/drop_caches")
    work.machines.administer("login", "echo 3 >/proc/sys/vm/drop_caches")
    # These categories lie all over the mapped side table.
    rows = "".join(f"1,1,0,{category}\n" for category in range(0, CATEGORIES, 1000))
    (work.local / "eval.csv").write_text("user,item,device,category\n" + rows)
    expect_scores(work, until(lambda: served_scores(work), "the server to open its version again", pause_s=5))


def follow_and_serve(work):
    work.make_data(HOURS, CATEGORIES)
    work.follow_reference()
    job = work.start("login", "mtps launch --hosts node1,node2 train -c follow.yaml --run-dir run --set publish.keep=2")
    server = None
    while work.delivered < HOURS:
        work.deliver("node3")
        version = work.await_version(job)
        server = server or work.start("login", "mtps serve --bundle job=versions --mmap")
        server.await_line("serves")
        server.await_line(f"version {version} is open")
        expect_scores(work, served_scores(work))
        work.say(f"version {version} is served")
    expect_hosts(job.stop(75), "node1", "node2")
    expect(not job.find("aborted"), "the job stopped on request, but mpirun spoke of an abort")
    work.expect_same_run()
    replace_mapped_files(work, server)
    server.stop(0)


def follow_late_clock(work):
    """A job follows a log with a side table, and its versions are served. The leader's clock is 7 minutes behind."""
    work.machines.set_clock("node1", -420)
    follow_and_serve(work)


def follow_early_clock(work):
    """A job follows a log with a side table, and its versions are served. The leader's clock is 7 minutes ahead."""
    work.machines.set_clock("node1", 420)
    follow_and_serve(work)
