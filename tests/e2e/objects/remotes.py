"""Addresses of the form rclone://, whose remote is a local folder."""
import glob
import os
import shutil
import subprocess
import time

from cases import HEADER, IDLE, Job, check, config, digest, mtps, rows, run_cases, write
from store import FOREIGN


class Disk:
    """The remote `disk`, which is the folder of that name. Variables define it."""
    address = "rclone://disk"

    def __init__(self):
        shutil.rmtree("disk", ignore_errors=True)
        os.mkdir("disk")
        self.env = {"RCLONE_CONFIG": os.devnull, "RCLONE_CONFIG_DISK_TYPE": "alias", "RCLONE_CONFIG_DISK_REMOTE": os.path.abspath("disk")}

    def environment(self, **more):
        return {**{k: v for k, v in os.environ.items() if not k.startswith(FOREIGN)}, **self.env, **more}


def train(disk, name, source, *words, **env):
    return mtps(disk, "train", "-c", config(name, {"train": source}), "--run-dir", name, *words, **env)


def foreign_variables(disk):
    for i in range(2):
        write(f"disk/log/{i}.csv", HEADER + rows(1000 * i, 600))
    write("linked.csv", HEADER + rows(2000, 600))
    os.symlink(os.path.abspath("linked.csv"), "disk/log/2.csv")
    write("noting-rclone", '#!/bin/sh\nenv >rclone.env\nexec rclone "$@"\n')
    os.chmod("noting-rclone", 0o755)
    harmful = {"RCLONE_EXCLUDE": "1.csv", "RCLONE_MAX_SIZE": "1B", "RCLONE_DRY_RUN": "true", "RCLONE_LOG_FILE": "rclone.log",
               "RCLONE_RC_ADDR": "unix://" + os.path.abspath("second.socket"), "RCLONE_VERBOSE": "2", "RCLONE_RC_PASS": "a-secret",
               "RCLONE_CONFIGURED": "1", "RCLONE_TIMEOUT_2": "1"}
    needed = {"RCLONE_COPY_LINKS": "true", "RCLONE_S3_ACL": "private", "RCLONE_TIMEOUT": "2m", "RCLONE_NO_CHECK_CERTIFICATE": "false"}
    train(disk, "plain", "disk/log")
    result = train(disk, "varied", disk.address + "/log", "--set", f"checkpoint.mirror={disk.address}/mirror",
                   MTPS_RCLONE="./noting-rclone", **harmful, **needed)
    check("variables of rclone leave no log out", digest(disk, "plain") and digest(disk, "varied") == digest(disk, "plain"), result.stderr)
    check("  and stop no upload", glob.glob("disk/mirror/index/*"))
    check("  and make no log file and no second socket", not os.path.exists("rclone.log") and not os.path.exists("second.socket"))
    with open("rclone.env") as lines:
        given = {line.split("=")[0] for line in lines if line.startswith("RCLONE_")}
    check("rclone gets those of back ends, configuration and connections", given == {*needed, *disk.env}, given)
    warnings = [line for line in result.stderr.splitlines() if "have no effect" in line]
    check("one warning names the others, without their values",
          len(warnings) == 1 and set(warnings[0].split(": ")[-1].split(", ")) == set(harmful) and "a-secret" not in result.stderr, warnings)


def few_readings(disk):
    text = HEADER + rows(0, 20000, note=200)
    write("disk/log/0.csv", text)
    with Job(disk, "large", {"train": disk.address + "/log"}) as job:
        job.awaits("a large file is followed", "log/0.csv")
        rclone = subprocess.check_output(["pgrep", "-P", str(job.process.pid), "rclone"], text=True).strip()
        read = int(job.text(f"/proc/{rclone}/io").split()[1])
    check("  and rclone reads it about once", len(text) <= read < 2 * len(text), read, len(text))


def checksums(disk):
    """One pass names its data by their checksums."""
    def one_pass(name, *words):
        return train(disk, name, disk.address + "/log", "--set", "data.one_pass=true", *words)

    text = HEADER + rows(0, 3000)
    write("disk/log/0.csv", text)
    for name in ("touched", "changed"):
        one_pass(name, "--until", "2")
    write("disk/log/0.csv", text)
    result = one_pass("touched")
    check("a run resumes on the same bytes with a new time", not result.returncode, result.stderr)
    write("disk/log/0.csv", text.replace(",0\n", ",1\n", 1))
    result = one_pass("changed")
    check("  but not on other bytes", result.returncode == 78, result.stderr)


def copied_folder(disk):
    """A copy keeps the files' times, which are a day old."""
    def copy(path, text):
        write("copy.tmp", text)
        os.utime("copy.tmp", (time.time() - 86400,) * 2)
        os.renames("copy.tmp", "disk/log/" + path)

    copy("day=1/0.csv", HEADER + rows(0, 600))
    copy("day=1/_SUCCESS", "")
    copy("day=2/0.csv", HEADER + rows(1000, 600))
    words = (*IDLE, "--set", "follow.settle=0s")
    result = train(disk, "copied", disk.address + "/log", *words)
    check("a folder with old times waits for its done file",
          "day=2/0.csv waits for a done file" in result.stderr and "pass 1:" in result.stderr and "pass 2:" not in result.stderr, result.stderr)
    copy("day=2/_SUCCESS", "")
    result = train(disk, "copied", disk.address + "/log", *words)
    check("  and is read once it has one", "pass 2:" in result.stderr, result.stderr)


run_cases([foreign_variables, few_readings, checksums, copied_folder], Disk)
