#!/usr/bin/env python3
"""Estimates a large job from two rehearsals (run.sh) of different sizes on equally many hosts.

Each kind of work is extended along the line through the two sizes, so that fixed costs do not grow.
The busiest host's cores share its work in pools. Nothing shares its serial work or its longest single
piece of work, and all hosts share the disk. The parts are added, as if none went on beside another.

If the job has more hosts than the rehearsals, they share only the work that every host had. A larger
part of the rows then comes from another host or from the disk, which is most of a host's serial work.
"""
import argparse
import json
from pathlib import Path

from figures import carried, work_of

STAGES = {"week": "the week", "night": "a retraining", "counted": "with `--count-test`", "task": "an added task"}


def read(folder):
    return json.loads((folder / "figures.json").read_text())


def on_hosts(stage, hosts):
    """Returns the work of a stage, and the disk's bytes for each kind of file, as so many hosts would have them."""
    tried = len(stage["hosts"])
    strangers, everyone = (1 - 1 / hosts) / (1 - 1 / tried), hosts / tried
    work = work_of(stage)
    for use, share in ("pooled_s", 1 / everyone), ("serial_s", strangers / everyone):
        work[use] -= min(host[use] for host in stage["hosts"].values()) * (1 - share)
    disk = {name: carried(kind) for name, kind in stage["disk"].items()}
    for name in "the log", "prepared rows":  # Any host may read a row, but states stay with their worker.
        disk[name] += stage["disk"][name]["read"] * (strangers - 1)
    disk["the side table"] *= everyone  # Each host reads every byte. Large versions are read only once.
    return dict(work, disk=disk, disk_bytes=sum(disk.values()))


def parse():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("small", type=Path, help="the folder of the smaller rehearsal")
    parser.add_argument("large", type=Path)
    parser.add_argument("--rows", type=float, default=1e9, help="of the week")
    parser.add_argument("--hosts", type=int, default=8)
    parser.add_argument("--cores", type=int, default=32, help="of a host")
    parser.add_argument("--disk", type=float, default=1000, help="MB/s of the shared disk")
    parser.add_argument("--bandwidth", type=float, default=25, help="Gbit/s of a host")
    args = parser.parse_args()
    small, large = read(args.small), read(args.large)
    if any(small[key] != large[key] for key in ("hosts", "counters")) or 2 * small["rows"] > large["rows"]:
        parser.error("expected equally many hosts and counters, and at least twice the rows in the second rehearsal")
    if args.hosts < large["hosts"]:
        parser.error(f"expected at least the {large['hosts']} hosts of the rehearsals in --hosts")
    return args, small, large


def main():
    args, small, large = parse()
    stages = [stage for stage in STAGES if stage in small["stages"] and stage in large["stages"]]
    steps = (args.rows - large["rows"]) / (large["rows"] - small["rows"])

    def extend(measure, stage):
        a, b = measure(small["stages"][stage]), measure(large["stages"][stage])
        return b + max(b - a, 0) * steps

    def table(title, rows):
        print(f"\n| {title} | {' | '.join(map(STAGES.get, stages))} |\n" + "| --- " * (1 + len(stages)) + "|")
        for name, values in rows.items():
            print(f"| {name} | {' | '.join(format(v, '.1f' if v < 100 else ',.0f') for v in values)} |")

    parts = {"work in pools": ("pooled_s", args.cores), "serial work": ("serial_s", 1),
             "the longest single piece": ("longest_s", 1), "the network": ("link_bytes", args.bandwidth * 1e9 / 8),
             "the shared disk": ("disk_bytes", args.disk * 1e6)}
    minutes = {name: [extend(lambda s, key=key: on_hosts(s, args.hosts)[key], stage) / rate / 60 for stage in stages]
               for name, (key, rate) in parts.items()}
    minutes["**in all**"] = [sum(column) for column in zip(*minutes.values(), strict=True)]
    table(f"minutes for {args.rows:,.0f} rows on {args.hosts} hosts of {args.cores} cores", minutes)

    gigabytes = {kind: [extend(lambda s, kind=kind: on_hosts(s, args.hosts)["disk"][kind], stage) / 1e9
                        for stage in stages]
                 for kind in large["stages"]["week"]["disk"]}
    gigabytes["all, if hosts cached no reads"] = [
        extend(lambda s: sum(k["asked"] + k["written"] + k["mapped"] for k in s["disk"].values()), stage) / 1e9
        for stage in stages]
    table("GB to and from the shared disk", gigabytes)


if __name__ == "__main__":
    main()
