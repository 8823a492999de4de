"""A run tells its moved objects from others that the store describes alike."""
import glob
import os
import shutil

import pyarrow.csv
import pyarrow.parquet
from cases import TOP, check, mtps, run_cases, write
from store import FOREIGN


class PlainDisk:
    """The folder `disk` as a remote without checksums."""
    address = "rclone://disk"

    def environment(self, **more):
        return {**{k: v for k, v in os.environ.items() if not k.startswith(FOREIGN)}, **more,
                "PATH": TOP + "/build/store-tools/bin:" + os.environ["PATH"],
                "RCLONE_CONFIG": os.devnull, "RCLONE_CONFIG_DISK_TYPE": "chunker",
                "RCLONE_CONFIG_DISK_REMOTE": os.path.abspath("disk"), "RCLONE_CONFIG_DISK_HASH_TYPE": "none"}


def other_objects(disk):
    """The objects in a, copy and other have the same sizes and seconds, and no checksums."""
    for folder, shift in ("a", 0), ("copy", 0), ("other", 1):
        write(f"disk/{folder}/items.csv", "item,kind\n" + "".join(f"{n},{(n + shift) % 3}\n" for n in range(9)))
        write(f"disk/{folder}/log.csv", "item,click\n" + "".join(f"{n % 9},{(n + shift) % 2}\n" for n in range(600)))
        table = pyarrow.csv.read_csv(f"disk/{folder}/log.csv")
        pyarrow.parquet.write_table(table, f"disk/{folder}/log.parquet", compression="none", use_dictionary=False)
    for path in glob.glob("disk/*/*"):
        os.utime(path, (1767582000,) * 2)

    def warnings(run, log, items, *words):
        write("moved.yaml", f"""{{version: 2, features: [{{names: [item, kind]}}], tasks: [click], model: lr, cluster: {{threads: 1}},
            data: {{train: "{disk.address}/{log}/log.parquet", joins: [{{files: "{disk.address}/{items}/items.csv", key: item}}]}}}}""")
        result = mtps(disk, "train", "-q", "moved.yaml", "--run-dir", run, *words)
        check(f"{run} trains on {log} and {items}", result.returncode == (75 if words else 0), result.stderr)
        return "".join(line for line in result.stderr.splitlines() if "--fresh" in line)

    warnings("finished", "a", "a")
    warnings("stopped", "a", "a", "--until", "1")
    check("  copies get no warning", not warnings("finished", "copy", "copy"))
    check("  another side table is named", "other/items.csv" in warnings("finished", "a", "other"))
    shutil.rmtree("disk/a")
    check("  moved objects get no warning", not warnings("finished", "copy", "copy"))
    for run in "finished", "stopped":
        check("  another log is named", "other/log.parquet" in warnings(run, "other", "copy"))


run_cases([other_objects], PlainDisk)
