#!/usr/bin/env python3
"""Keeps the figures of a rehearsal in FOLDER/figures.json. run.sh calls it, and estimate.py reads them."""
import csv
import json
import math
import struct
import sys
from pathlib import Path

# A file's kind is that of the first word in its path. shared_disk.c counts the bytes of each word.
# New states are unnamed while they are written, and so are temporary files.
KINDS = {"(deleted)": "unnamed files", "log/": "the log", "days/": "the log", "videos.csv": "the side table",
         "counters-": "states", "states": "states", "cache/": "prepared rows", "model.mtps": "versions",
         "served/": "versions", "packed": "versions", "checkpoints/": "checkpoints"}
USES = "serial_s", "pooled_s", "capped_s", "waiting_s"
PARTS = "local_serial_s", "repeated_serial_s", "repeated_pooled_s", "capped_pooled_s"
PIECES = "unbounded_s", "bounded_s"
WAYS = "read", "written", "mapped", "asked", "again"


def disk_bytes(state):
    """Returns {kind: {way: bytes}} from struct state."""
    with open(state, "rb") as file:
        head = file.read(8 + 8 * len(WAYS) * (len(KINDS) + 1))
    counts = struct.iter_unpack(f"{len(WAYS)}Q", head[8:])
    kinds = {}
    for kind, row in zip([*KINDS.values(), "other"], counts, strict=True):
        for way, n in zip(WAYS, row, strict=True):
            kinds.setdefault(kind, dict.fromkeys(WAYS, 0))[way] += n
    return kinds


def host_figures(file):
    ranks = [p for p in map(json.loads, file.read_text().splitlines()) if p["command"] != "launch"]
    sums = {key: sum(p[key] for p in ranks) for key in (*USES, *PARTS, "peak_bytes")}
    return sums | {key: max((p[key] for p in ranks), default=0) for key in PIECES}


def carried(kind):
    return kind["read"] + kind["written"] + kind["mapped"]


def work_of(stage):
    """The job waits for its busiest host, and for the disk that all hosts share."""
    work = {key: max(host[key] for host in stage["hosts"].values())
            for key in ("pooled_s", "serial_s", *PIECES, "peak_bytes")}
    return dict(work, link_bytes=stage["link_bytes"], disk_bytes=sum(map(carried, stage["disk"].values())))


def show(folder, figures):
    print("\n| stage | elapsed s | CPU s of all hosts | busiest host: in pools | serial | peak MB | shared disk, MB |")
    print("| --- " * 7 + "|")
    for name, stage in figures["stages"].items():
        w = work_of(stage)
        cpu = sum(host[use] for host in stage["hosts"].values() for use in USES)
        print(f"| {name} | {stage['elapsed_s']} | {cpu:.0f} | {w['pooled_s']:.1f} | {w['serial_s']:.1f} | "
              f"{w['peak_bytes'] / 1e6:.0f} | {w['disk_bytes'] / 1e6:.0f} |")
    plan, week = json.loads((folder / "plan.json").read_text())["whole_job"], work_of(figures["stages"]["week"])
    cpu, disk = week["pooled_s"] + week["serial_s"], week["disk_bytes"] / figures["disk_bytes_per_s"]
    print("\n| the week, with a core for each host | plan, s | rehearsal, s | ratio |\n" + "| --- " * 4 + "|")
    for what, planned, measured in [("processor", plan["total_s"] - plan["disk_s"], cpu),
                                    ("shared disk", plan["disk_s"], disk), ("in all", plan["total_s"], cpu + disk)]:
        print(f"| {what} | {planned:.1f} | {measured:.1f} | {planned / measured:.2f} |")


def agree(*files):
    a, b = (list(csv.DictReader(Path(f).read_text().splitlines())) for f in files)
    return bool(a) and all(math.isclose(float(x["click"]), float(y["click"]), abs_tol=1e-5)
                           for x, y in zip(a, b, strict=True))


def fingerprints(states):
    """Their number for all counters in the array counters_after (docs/spec/counter-rules.md)."""
    data, head, at, total = Path(states).read_bytes(), struct.Struct("<72xQ40x4Q"), 8, 0
    while at < len(data):
        marks, blocks, periods, prior, columns = head.unpack_from(data, at)
        at += head.size + 40 * blocks + 16 * periods + (prior + columns + 7) // 8 * 8
        total += marks
    if at != len(data):
        sys.exit(f"{states}: the snapshots have another format than expected")
    return total


def main():
    folder, command, words = Path(sys.argv[1]), sys.argv[2], sys.argv[3:]
    path = folder / "figures.json"
    if command == "kinds":
        print(*KINDS)
    elif command == "agree":
        sys.exit(not agree(*words))
    elif command == "fingerprints":
        print(fingerprints(*words))
    elif command == "spilled":
        print(json.loads(path.read_text())["stages"]["week"]["disk"]["unnamed files"]["asked"])
    elif command == "begin":
        rows, hosts, disk, counters = map(int, words)
        path.write_text(json.dumps(dict(rows=rows, hosts=hosts, counters=counters, disk_bytes_per_s=disk * 1e6,
                                        stages={})))
    elif command == "add":
        figures, profile = json.loads(path.read_text()), Path(words[1])
        figures["stages"][words[0]] = dict(
            elapsed_s=int(words[2]), link_bytes=int(words[3]), disk=disk_bytes(profile / "disk"),
            hosts={f.stem: host_figures(f) for f in sorted(profile.glob("*.processes"))})
        path.write_text(json.dumps(figures, indent=1))
    else:
        show(folder, json.loads(path.read_text()))


if __name__ == "__main__":
    main()
