#!/usr/bin/env python3
"""Builds launch/Dockerfile with podman, and runs the manual's commands on Kubernetes, at the level "restricted".

It needs root on Debian 12 for x86-64, and micromamba, mamba or conda. Only the downloads use the network.
"""
import argparse
import contextlib
import os
import signal
import subprocess
import sys
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parent.parent))
from cluster import FOLDER, HERE, STATE, TOP
from machines import LIBRARIES, Failure, Job, build_image, call, expect, install_packages, is_outdated, until

SCENARIOS = ["image", "indexed_job", "mpijob", "serve"]
PACKAGES = {"qemu-system-x86_64": "qemu-system-x86", "debootstrap": "debootstrap", "ssh": "openssh-client", "ip": "iproute2",
            "mkfs.ext4": "e2fsprogs", "podman": "podman", "crun": "crun", "dpkg-scanpackages": "dpkg-dev", "openssl": "openssl",
            "pgrep": "procps"}
NODE_PACKAGES = ["containerd", "runc", "containernetworking-plugins", "iptables"]
CONDA_PACKAGES = ["etcd", "kubernetes=1.34.3", "rclone=1.73.3", "python=3.11", "pip", "pyyaml"]
NAMESPACES = ["--net", "--mount", "--pid", "--ipc", "--uts"]
# No proxy, key or cluster of the caller reaches the sandbox.
ENVIRONMENT = {"PATH": f"/usr/sbin:/usr/bin:{FOLDER}/programs/bin", "HOME": "/run/home", "PYTHONPATH": HERE.parent,
               "KUBECONFIG": STATE / "kubeconfig", "CONTAINERS_CONF": "/run/containers.conf",
               "CONTAINERS_STORAGE_CONF": "/run/storage.conf", "TMPDIR": FOLDER / "tmp"}


def parse_arguments():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("scenarios", nargs="*", metavar="SCENARIO", help=f"{', '.join(SCENARIOS)} (default: all)")
    source = parser.add_mutually_exclusive_group()
    source.add_argument("--program", type=Path, help="put this mtps into the image, instead of compiling")
    source.add_argument("--same-image", action="store_true", help="use the image of the last call, and its cluster if that was kept")
    parser.add_argument("--keep", action="store_true", help="leave the cluster running")
    parser.add_argument("--down", action="store_true", help="only end the cluster that was left running")
    arguments = parser.parse_args()
    for name in set(arguments.scenarios) - set(SCENARIOS):
        parser.error(f"'{name}' is no scenario; choose from {', '.join(SCENARIOS)}")
    if arguments.same_image and not (FOLDER / "disk").exists():
        parser.error("no image has been built yet; leave out --same-image")
    if os.geteuid() != 0:
        parser.error("only root can build the images and make the namespaces")
    return arguments


def download():
    install_packages(PACKAGES, FOLDER)
    (FOLDER / "tmp").mkdir(parents=True, exist_ok=True)
    subprocess.run(["bash", "-c", '. "$0" && conda_make "$@"', TOP / "launch/conda.sh", FOLDER / "programs", *CONDA_PACKAGES], check=True)
    if is_outdated(FOLDER / "packages/Packages", [HERE / "fetch.sh", TOP / "launch/Dockerfile", TOP / "launch/install.sh"]):
        subprocess.run([HERE / "fetch.sh", FOLDER], check=True)
    build_image(FOLDER / "node", HERE / "node", NODE_PACKAGES)


def sandbox_pid():
    """The process that holds the namespaces, or None. An old file may name a process that is not ours."""
    with contextlib.suppress(OSError, ValueError):
        pid = int((FOLDER / "sandbox.pid").read_text())
        if bytes(HERE / "sandbox.sh") in Path(f"/proc/{pid}/cmdline").read_bytes():
            return pid
    return None


def open_sandbox():
    job = Job(["setsid", "unshare", *NAMESPACES, "--kill-child", "--mount-proc", HERE / "sandbox.sh", FOLDER], FOLDER / "sandbox.log")
    (FOLDER / "sandbox.pid").write_text(str(job.process.pid))
    job.await_line("is up")


def close_sandbox():
    if pid := sandbox_pid():
        os.kill(pid, signal.SIGKILL)
        until(lambda: not sandbox_pid(), "the end of the sandbox")
    (STATE / "node.disk").unlink(missing_ok=True)


def in_sandbox(*command, **options):
    first = int(call("pgrep", "--parent", sandbox_pid()))
    enter = ["nsenter", f"--target={first}", *NAMESPACES, "env", "-C", FOLDER]
    return subprocess.run([*enter, *command], env=ENVIRONMENT, stdin=subprocess.DEVNULL, check=False, **options).returncode


def build_container(program):
    print(f"building the image; the log is {FOLDER}/image.log", flush=True)
    with (FOLDER / "image.log").open("w") as log:
        code = in_sandbox(HERE / "images.sh", *([program.resolve(), *LIBRARIES] if program else []), stdout=log, stderr=log)
    expect(code == 0, f"the image could not be built; see {log.name}")


def main():
    arguments = parse_arguments()
    if arguments.down or not arguments.same_image:
        close_sandbox()
    if arguments.down:
        return 0
    for number in signal.SIGTERM, signal.SIGHUP:
        signal.signal(number, signal.default_int_handler)  # The cluster must not outlive the test.
    try:
        if not sandbox_pid():
            download()
            open_sandbox()
        if not arguments.same_image:
            build_container(arguments.program)
        return in_sandbox(FOLDER / "programs/bin/python", HERE / "scenarios.py", *(arguments.scenarios or SCENARIOS))
    except (Failure, subprocess.CalledProcessError) as failure:
        return f"error: {failure}"
    finally:
        if not arguments.keep:
            close_sandbox()


if __name__ == "__main__":
    sys.exit(main())
