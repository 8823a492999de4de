#!/usr/bin/env python3
"""What a table of vectors costs. It needs numpy and pyarrow, and $MTPS names the program.

    vectors.py DIR [VIDEOS]                   trains a ranking model on two servers, exports and serves it
    vectors.py --feed DIR [VIDEOS [VIEWS]]    does the same with the unedited draft of a feed

The default of 2,000,000 videos takes up to 16 GB in DIR. Each size is also given as a multiple of the vectors'
bytes as float32. Memory is the highest sum of the resident memory of all the command's processes, which is read
ten times a second. It counts the pages of mapped files, and shared pages once for each process, but not the rest of
the kernel's file cache. The ranks' own peaks, which may come at different times, are shown too: separate hosts
need their sum. A larger log needs more memory, because each video with a view adds a trained embedding to a feed."""

import contextlib
import json
import os
import statistics
import subprocess
import sys
import time
import urllib.request
from pathlib import Path

import numpy
import pyarrow
import pyarrow.parquet

DIM, GROUP, ROWS = 384, 20000, 100000
TOPICS, VIEWS_OF_USER = 50, 40
MTPS, TOP = os.environ["MTPS"], Path(__file__).resolve().parents[2]
LAUNCHER = [TOP / "launch/local.sh", "3"]
CONFIG = f"""version: 2
data: {{train: log.csv, user: user, joins: [{{files: videos.parquet, key: video}}]}}
tables: {{content: {{vectors: vector, dim: {DIM}, center: true}}}}
features: [{{names: [user, video]}}, {{name: content, column: video}}]
tasks: {{like: {{label: like}}}}
model: dnn
train: {{epochs: 1}}
"""


def write_videos(n, key, centres, dice):
    """Video i lies around centres[i % len(centres)]. Returns the first number of each vector."""
    schema = pyarrow.schema({key: pyarrow.int64(), "vector": pyarrow.list_(pyarrow.float32(), DIM)})
    firsts = []
    with pyarrow.parquet.ParquetWriter("videos.parquet", schema, compression="none", use_dictionary=False) as file:
        for first in range(0, n, GROUP):
            ids = numpy.arange(first, min(first + GROUP, n))
            numbers = dice.random((len(ids), DIM), numpy.float32) + centres[ids % len(centres)]
            firsts.extend(numbers[:, 0])
            vectors = pyarrow.FixedSizeListArray.from_arrays(numbers.ravel(), DIM)
            file.write_table(pyarrow.table([ids, vectors], schema=schema))
    return numpy.array(firsts)


def write_views(n, views, dice):
    """Each viewer keeps to one topic, in which a few videos are popular and most have no view."""
    users = dice.integers(views // VIEWS_OF_USER, size=views)
    ranks = ((n // TOPICS) ** dice.random(views)).astype(int) - 1
    rows = (f"{u},{ranks[i] * TOPICS + u % TOPICS},{1700000000 + 60 * i}\n" for i, u in enumerate(users))
    Path("log.csv").write_text("user_id,video_id,time\n" + "".join(rows))
    Path("users.csv").write_text("user_id\n" + "".join(f"{u}\n" for u in range(20)))


def resident_bytes(pid):
    """Of a process and its descendants."""
    try:
        own = int(Path(f"/proc/{pid}/statm").read_text().split()[1]) * os.sysconf("SC_PAGE_SIZE")
        lists = [path.read_text() for path in Path(f"/proc/{pid}/task").glob("*/children")]
    except OSError:  # it has just ended
        return 0
    return own + sum(map(resident_bytes, " ".join(lists).split()))


class Stages:
    def __init__(self, n):
        self.bytes = 4 * DIM * n

    def show(self, what, size):
        print(f"{what:38} {size / 1e6:7.0f} MB  {size / self.bytes:.2f}", flush=True)

    def run(self, what, *args, launcher=()):
        timer = ["/usr/bin/time", "-a", "-o", f"{what}.times", "-f", "%M %U %S"]
        process, peak = subprocess.Popen([*launcher, *timer, MTPS, what, *args]), 0
        while process.poll() is None:
            peak = max(peak, resident_bytes(process.pid))
            time.sleep(0.1)
        if process.returncode:
            sys.exit(process.returncode)
        kib, user, system = numpy.loadtxt(f"{what}.times", ndmin=2).T
        self.show(f"{what}: {sum(user + system):.0f} CPU s, peak memory", max(peak, 1024 * max(kib)))
        for own in sorted(kib) if launcher else []:
            self.show("  a rank's own peak", 1024 * own)

    def train_and_export(self):
        self.run("train", "videos.yaml", "--servers=2", "--set=cluster.threads=1", launcher=LAUNCHER)
        self.run("export", "runs/videos", "-o", "bundle")
        for path in "runs/videos/checkpoints", "bundle":
            self.show(path, sum(file.stat().st_size for file in Path(path).rglob("*")))

    @contextlib.contextmanager
    def serve(self):
        command = [MTPS, "serve", "--bundle=m=bundle", "--port=0", "--json", "--threads=1"]
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        with subprocess.Popen(command, stdout=subprocess.PIPE) as server:
            try:
                url = json.loads(server.stdout.readline())["url"]
                yield lambda verb, body: json.load(opener.open(f"{url}/v1/models/m:{verb}", json.dumps(body).encode()))
                status = Path(f"/proc/{server.pid}/status").read_text()
                self.show("serve: peak memory", 1024 * int(status.split("VmHWM:")[1].split()[0]))
            finally:
                server.terminate()


def ranking(n, stages, dice):
    is_liked = write_videos(n, "video", numpy.zeros((1, DIM), numpy.float32), dice) > 0.5
    rows = (f"{i % 1000},{video},{int(is_liked[video])}\n" for i, video in enumerate(dice.integers(n, size=ROWS)))
    Path("log.csv").write_text("user,video,like\n" + "".join(rows))
    Path("videos.yaml").write_text(CONFIG)
    stages.train_and_export()
    with stages.serve() as ask:
        request = {"user": {"user": 1}, "candidates": [{"video": v} for v in range(n - 500, n)], "by": "like"}
        best = ask("rank", request)["ranking"][:100]
        print("liked among the first 100 of 500:", sum(is_liked[n - 500 + r["index"]] for r in best))


def feed(n, stages, dice, views=8000):
    write_videos(n, "video_id", dice.random((TOPICS, DIM), numpy.float32) / 2, dice)
    write_views(n, views, dice)
    stages.run("init", "--data=log.csv", "--join=videos.parquet:video_id", "-o", "videos.yaml")
    stages.train_and_export()
    stages.run("recommend", "bundle", "-i", "users.csv", "-o", "lists.csv")
    with stages.serve() as ask:
        for name, more in ("plain", {}), ("explored", {"explore": {"new_share": 0.1}}):
            seconds = []
            for user in range(21):
                start = time.perf_counter()
                ask("recommend", {"user": {"user_id": user}, "top_k": 20, **more})
                seconds.append(time.perf_counter() - start)
            print(f"{name} lists: a median of {1000 * statistics.median(seconds):.0f} ms")


def main(measure, folder, n="2000000", *more):
    os.makedirs(folder)
    os.chdir(folder)
    measure(int(n), Stages(int(n)), numpy.random.default_rng(0), *map(int, more))


if __name__ == "__main__":
    main(feed if "--feed" in sys.argv else ranking, *(word for word in sys.argv[1:] if word != "--feed"))
