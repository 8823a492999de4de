#!/usr/bin/env python3
"""Estimates a large job from rehearsals (run.sh) of two sizes on equally many hosts.

Each kind of work is extended along the line through the two sizes, so that fixed costs do not grow.
Several rehearsals of one size give their median. Work that a large job skips or samples is left out.
The busiest host's cores share its work in pools. Nothing shares its serial work or its longest single
piece of work, and all hosts share the disk. The parts are added, as if none went on beside another.

If the job has more hosts than the rehearsals, they share only the work that every host had, and not
that which each repeats. A larger part of the rows then comes from another host or from the disk,
which is most of a host's serial work.
"""
import argparse
import json
import math
from pathlib import Path
from statistics import median

from figures import carried, work_of

STAGES = {"week": "the week", "night": "a retraining", "counted": "with `--count-test`", "task": "an added task"}


def read(folder):
    return json.loads((folder / "figures.json").read_text())


def strangers(tried, hosts):
    """The factor by which the rows grow that belong to another host."""
    return (1 - 1 / hosts) / (1 - 1 / tried)


def seconds_on(hosts, use, stage):
    """The busiest host's "serial_s" or "pooled_s", as so many hosts would have them."""
    tried = stage["hosts"].values()
    growing = [host[use] - host.get(f"capped_{use}", 0) for host in tried]
    divided = min(own - host[f"repeated_{use}"] for own, host in zip(growing, tried, strict=True))
    moving = divided - min(host["local_serial_s"] for host in tried) if use == "serial_s" else 0
    more = moving * (strangers(len(tried), hosts) - 1)
    return max(growing) - divided + (divided + more) * len(tried) / hosts


def reads_again(ratio, tried, hosts):
    """How often further hosts read a byte, if they did so `ratio` times in the rehearsal.

    In each pass over the bytes, any host may get a byte. The ratio tells the number of such passes."""
    if ratio <= 1 - 1 / tried:
        return ratio * strangers(tried, hosts)
    if ratio >= tried - 1:
        return hosts - 1
    passes = math.log(1 - ratio / (tried - 1), 1 - 1 / tried)
    return (hosts - 1) * (1 - (1 - 1 / hosts) ** passes)


class Line:
    """Extends the figures of one stage to the job."""

    def __init__(self, args, small, large, stage):
        self.args, self.tried = args, large[0]["hosts"]
        self.sizes = [[run["stages"][stage] for run in runs] for runs in (small, large)]
        self.steps = (args.rows - large[0]["rows"]) / (large[0]["rows"] - small[0]["rows"])

    def extend(self, measure):
        a, b = (median(map(measure, runs)) for runs in self.sizes)
        return b + max(b - a, 0) * self.steps

    def disk_bytes(self, kind):
        if kind == "the side table":  # Each host reads every byte.
            return self.extend(lambda s: carried(s["disk"][kind])) * self.args.hosts / self.tried
        again = self.extend(lambda s: s["disk"][kind]["again"])
        first = self.extend(lambda s: carried(s["disk"][kind]) - s["disk"][kind]["again"])
        ratio = again / first if first else 0
        if kind == "the log":  # One host hashes a file and one parses it. Only samples are read by all.
            ratio = min(ratio, 1 - 1 / self.tried)
        return first * (1 + reads_again(ratio, self.tried, self.args.hosts))

    def gigabytes(self):
        return {kind: self.disk_bytes(kind) / 1e9 for kind in self.sizes[1][0]["disk"]}

    def minutes(self):
        args = self.args
        bounded = median(work_of(s)["bounded_s"] for s in self.sizes[1])
        seconds = {"work in pools": self.extend(lambda s: seconds_on(args.hosts, "pooled_s", s)) / args.cores,
                   "serial work": self.extend(lambda s: seconds_on(args.hosts, "serial_s", s)),
                   "the longest single piece": max(self.extend(lambda s: work_of(s)["unbounded_s"]), bounded),
                   "the network": self.extend(lambda s: s["link_bytes"]) * 8 / (args.bandwidth * 1e9),
                   "the shared disk": sum(self.gigabytes().values()) * 1e3 / args.disk}
        seconds["**in all**"] = sum(seconds.values())
        return {name: value / 60 for name, value in seconds.items()}

    def uncached_bytes(self):
        return self.extend(lambda s: sum(k["asked"] + k["written"] + k["mapped"] for k in s["disk"].values()))


def parse():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("folders", type=Path, nargs="+", metavar="FOLDER", help="of a rehearsal")
    parser.add_argument("--rows", type=float, default=1e9, help="of the week")
    parser.add_argument("--hosts", type=int, default=8)
    parser.add_argument("--cores", type=int, default=32, help="of a host")
    parser.add_argument("--disk", type=float, default=1000, help="MB/s of the shared disk")
    parser.add_argument("--bandwidth", type=float, default=25, help="Gbit/s of a host")
    args = parser.parse_args()
    runs = sorted(map(read, args.folders), key=lambda run: run["rows"])
    small, large = ([run for run in runs if run["rows"] == end["rows"]] for end in (runs[0], runs[-1]))
    if len({(run["hosts"], run["counters"]) for run in runs}) > 1:
        parser.error("expected equally many hosts and counters in all rehearsals")
    if len(small) + len(large) != len(runs) or 2 * runs[0]["rows"] > runs[-1]["rows"]:
        parser.error("expected rehearsals of two sizes, of which the larger has at least twice the rows")
    if args.hosts < runs[0]["hosts"]:
        parser.error(f"expected at least the {runs[0]['hosts']} hosts of the rehearsals in --hosts")
    return args, small, large


def table(title, columns):
    print(f"\n| {title} | {' | '.join(map(STAGES.get, columns))} |\n" + "| --- " * (1 + len(columns)) + "|")
    for name in next(iter(columns.values())):
        values = (column[name] for column in columns.values())
        print(f"| {name} | {' | '.join(format(v, '.1f' if v < 100 else ',.0f') for v in values)} |")


def main():
    args, small, large = parse()
    lines = {stage: Line(args, small, large, stage) for stage in STAGES
             if all(stage in run["stages"] for run in small + large)}
    table(f"minutes for {args.rows:,.0f} rows on {args.hosts} hosts of {args.cores} cores",
          {stage: line.minutes() for stage, line in lines.items()})
    table("GB to and from the shared disk",
          {stage: line.gigabytes() | {"all, if hosts cached no reads": line.uncached_bytes() / 1e9}
           for stage, line in lines.items()})


if __name__ == "__main__":
    main()
