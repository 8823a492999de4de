"""Addresses of the form rclone://, whose remote is a local folder."""
import glob
import os
import shutil

from cases import HEADER, check, config, digest, mtps, rows, run_cases, write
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


run_cases([foreign_variables], Disk)
