"""A job follows a log, its events and a side table in a store."""
import gzip
import os
import re
import subprocess

from cases import HEADER, IDLE, Job, check, config, digest, main, mtps, rows, until, write


def backlog(store):
    for hour in range(3):
        write(f"in/log/hour={hour}/part-0.csv", HEADER + rows(3600 * hour, 1800, note=800 if hour == 1 else 8))
        write(f"in/log/hour={hour}/part-1.csv.gz", gzip.compress((HEADER + rows(3600 * hour + 1800, 1800)).encode()))
        likes = rows(3600 * hour, 1800, note=800 if hour == 1 else 8).splitlines()[::3]
        write(f"in/likes/{hour}.csv", "time,user,item\n" + "".join(",".join(r.split(",")[:3]) + "\n" for r in likes))
    write("in/likes/3.csv", "time,user,item\n1700020000,100,100\n")
    write("in/users.csv", "user,city\n" + "".join(f"{u},c{u % 7}\n" for u in range(100, 300)))
    store.put("in", store.address + "/in")
    store.set(fail=0.05)
    found = []
    for root in ("in", store.address + "/in"):
        joins = [{"files": f"{root}/users.csv", "key": "user"},
                 {"files": f"{root}/likes", "key": "user", "events": {"match": ["item"], "wait": "1 min", "flag": "liked"}}]
        job = config("backlog", {"train": f"{root}/log", "time": "time", "joins": joins},
                     features=[{"names": ["user", "item", "city"]}], tasks={"click": {"label": "click"}, "like": {"label": "liked"}})
        run = f"backlog-{len(found)}"
        result = mtps(store, "train", "-c", job, "--run-dir", run, *IDLE)
        found.append((digest(store, run), result.stderr))
    check("a followed log with events and a side table gives the digest of local files",
          found[0][0] and found[0][0] == found[1][0], *found)
    result = mtps(store, "train", "-c", job, "--run-dir", run, *IDLE)
    check("the same command again reads nothing twice", not result.returncode and digest(store, run) == found[0][0], result.stderr)


def outage(store):
    texts = [HEADER + rows(2000 * i, 2000) for i in range(4)]
    with Job(store, "outage", {"train": store.address + "/outage/*.csv"}) as job:
        until(lambda: any("outage" in r[1] for r in store.requests()))
        store.write(store.address + "/outage/0.csv", texts[0].encode())
        job.awaits("the first object of an empty prefix is found", "outage/0.csv")

        def fail_from_here(method, path, _):
            if "outage/1.csv" in path and method == "GET":
                store.set(down=1)
                store.before_request = None

        store.before_request = fail_from_here
        store.write(store.address + "/outage/1.csv", texts[1].encode())
        job.awaits("an outage in the middle of an object is a notice", "the store does not answer", job.text)
        store.write(store.address + "/outage/2.csv", texts[2].encode())
        store.set(down=0)
        job.awaits("the job goes on afterwards", "outage/2.csv")
        until(lambda: re.search(r"mtps_store_retries_total\S* [1-9]", job.text("outage/metrics.prom")))
        check("and has counted its retries", re.search(r"mtps_store_retries_total\S* [1-9]", job.text("outage/metrics.prom")))
        subprocess.run(["kill", "-KILL", *subprocess.check_output(["pgrep", "-P", str(job.process.pid), "rclone"], text=True).split()],
                       check=True)
        store.write(store.address + "/outage/3.csv", texts[3].encode())
        job.awaits("an rclone that has died is started again", "outage/3.csv")
        store.before_request = lambda method, path, _: "outage/4.csv" in path and store.set(down=1)
        store.write(store.address + "/outage/4.csv", (HEADER + rows(9000, 2000)).encode())
        until(lambda: store.down)
        check("a signal stops the job during an outage, with a checkpoint",
              job.stop() == 75 and "stopped at step 16 after saving a checkpoint" in job.text(), job.text())
        check("no file was left out", "left out" not in job.text(), job.text())
    for i, text in enumerate(texts):
        write(f"local/{i}.csv", text)
    mtps(store, "train", "-c", config("local", {"train": "local"}), "--run-dir", "local-run", *IDLE)
    check("it has the digest of local files", digest(store, "outage") and digest(store, "outage") == digest(store, "local-run"))


def large_prefix(store):
    """Empty objects make the prefix large. tests/unit/raw/test_prefix_plan.c has a million, and counts the requests."""
    for i in range(2100):
        write(f"large/flat/part-{i:05}.csv", "")
    write("large/day=1/0.csv", HEADER + rows(0, 1000))
    store.put("large", store.address + "/large")
    with Job(store, "large-run", {"train": store.address + "/large"}) as job:
        job.awaits("a large prefix is read", "day=1/0.csv")
        since = len(store.requests())
        for i, name in enumerate(("flat/part-02100.csv", "day=2/0.csv", "day=2/any name.csv")):
            store.write(f"{store.address}/large/{name}", (HEADER + rows(1000 * (i + 1), 1000)).encode())
            job.awaits(f"{name} is found", name)
        lists = [r[1] for r in store.requests()[since:] if re.search(r"delimiter=&.*prefix=large%2F(&|$)", r[1])]
        check("without listing all of it again", not lists, lists)
        children = subprocess.check_output(["pgrep", "-P", str(job.process.pid), "rclone"], text=True).split()
    check("rclone ends when the job is killed", until(lambda: not os.path.exists(f"/proc/{children[0]}/fd/0")))


main([backlog, outage, large_prefix])
