#!/usr/bin/env python3
"""Runs mtps on virtual machines with real NFS, ssh and Slurm. It needs root on Debian 12 for x86-64.

It starts a file server, a login host and three nodes, which take 6 GB of memory and about half an hour. An ordinary user
runs the scenarios, and each must end with the digest of one undisturbed process. build/machines/run has the logs and verdicts.
"""
import argparse
import os
import shutil
import signal
import subprocess
import sys
import time
from pathlib import Path

import following
import power
import starts
from machines import GUEST, HERE, LIBRARIES, Failure, Machines, build_image, install_packages
from workspace import Workspace

TOP = HERE.parent.parent
IMAGE = TOP / "build/machines"
PACKAGES = {"qemu-system-x86_64": "qemu-system-x86", "qemu-img": "qemu-utils", "debootstrap": "debootstrap",
            "ssh": "openssh-client", "ip": "iproute2", "mkfs.ext4": "e2fsprogs", "mpicc.openmpi": "libopenmpi-dev"}
GUEST_PACKAGES = ["nfs-kernel-server", "nfs-common", "slurmctld", "slurmd", "slurm-client", "munge", "ibverbs-providers",
                  "ibverbs-utils", *LIBRARIES]
FILE_SYSTEMS = {"NFS 4": ("4.2", True), "NFS 4 without delegations": ("4.2", False), "NFS 3": ("3", True)}
SCENARIOS = {scenario.__name__: (scenario, file_system) for scenario, file_system in [
    (starts.resume, "NFS 4"),
    (starts.unfit_hosts, "NFS 4 without delegations"),
    (starts.slurm, "NFS 3"),
    (starts.rdma, "NFS 4"),
    (following.follow_late_clock, "NFS 4 without delegations"),
    (following.follow_early_clock, "NFS 3"),
    (power.dead_lock_owner, "NFS 3"),
    (power.power_cuts, "NFS 4"),
]}


def parse_arguments():
    listed = "".join(f"\n  {name}, on {nfs}\n    {scenario.__doc__}" for name, (scenario, nfs) in SCENARIOS.items())
    parser = argparse.ArgumentParser(description=__doc__, epilog="scenarios:" + listed,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("scenarios", nargs="*", metavar="SCENARIO", help="default: all")
    parser.add_argument("--program", type=Path, help="an mtps with Debian's Open MPI (default: build build/release)")
    parser.add_argument("--seed", type=int, default=1, help="draws the order and the moments of the power cuts")
    parser.add_argument("--keep", action="store_true", help="leave the machines running for the next call")
    parser.add_argument("--down", action="store_true", help="only end the machines that were left running")
    arguments = parser.parse_args()
    for name in arguments.scenarios:
        if name not in SCENARIOS:
            parser.error(f"'{name}' is no scenario; choose from {', '.join(SCENARIOS)}")
    if os.geteuid() != 0:
        parser.error("only root can build the image and make the network namespace")
    return arguments


def build_program():
    subprocess.run([TOP / "launch/install.sh"], check=True)
    subprocess.run([TOP / "launch/build.sh", "build/release", "-DMTPS_TESTS=OFF", "--", "mtps"], check=True)
    return TOP / "build/release/bin/mtps"


def install_program(machines, program):
    """Gives the machines the program, and returns a copy for this host that no build will change."""
    command = "mkdir -p /shared/bin; cd /shared/bin; cat >new; chmod +x new; mv new mtps; sync"
    machines.run("files", command, input=program.read_bytes())
    return shutil.copy(program, machines.folder / "mtps")


def passes(name, machines, program, seed):
    scenario, file_system = SCENARIOS[name]
    print(f"{name}, on {file_system}", flush=True)
    began, verdict = time.monotonic(), "passed"
    try:
        machines.boot()
        machines.share(*FILE_SYSTEMS[file_system])
        scenario(Workspace(machines, program, name, seed))
    except (Failure, subprocess.TimeoutExpired) as failure:
        verdict = f"FAILED: {failure}"
    finally:
        machines.end_jobs()
    line = f"{name} ({time.monotonic() - began:.0f} s) {verdict}"
    print(line, flush=True)
    with (machines.folder / "verdicts.log").open("a") as log:
        print(time.strftime("%F %T"), line, file=log)
    return verdict == "passed"


def main():
    arguments = parse_arguments()
    machines = Machines(IMAGE, IMAGE / "run")
    if arguments.down:
        machines.destroy()
        return 0
    for number in signal.SIGTERM, signal.SIGHUP:
        signal.signal(number, signal.default_int_handler)  # The machines must not outlive the test.
    install_packages(PACKAGES, IMAGE)
    program = arguments.program or build_program()
    try:
        if not machines.pid("login"):
            build_image(IMAGE, GUEST, GUEST_PACKAGES)
            machines.create()
        machines.boot()
        program = install_program(machines, program)
        results = [passes(name, machines, program, arguments.seed) for name in arguments.scenarios or SCENARIOS]
    finally:
        if not arguments.keep:
            machines.destroy()
    print(f"{sum(results)} of {len(results)} scenarios passed; the logs are in {machines.folder}")
    return 0 if all(results) else 1


if __name__ == "__main__":
    sys.exit(main())
