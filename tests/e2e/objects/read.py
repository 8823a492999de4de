"""Finished sources at addresses give what the same files give from a local folder."""
import gzip
import io
import json
import os
import subprocess
import sys
import threading

import pyarrow.csv
import pyarrow.parquet
from cases import HEADER, check, config, digest, errors, main, mtps, rows, write
from store import SECRET

ONE_PASS = ("--set", "data.one_pass=true")


def parquet(text, **options):
    out = io.BytesIO()
    types = pyarrow.csv.ConvertOptions(column_types={"note": pyarrow.string()})
    pyarrow.parquet.write_table(pyarrow.csv.read_csv(io.BytesIO(text.encode()), convert_options=types), out, **options)
    return out.getvalue()


def fetched(store, since, name):
    """The bytes of an object that the store has sent."""
    return sum(int(r[4]) for r in store.requests()[since:] if r[0] == "GET" and f"/{name}?" in r[1])


def same_model(store, sentence, name, job, *words, ranks=0, **env):
    """job(ROOT) gives a configuration's `data` and other sections. Returns the log's length before the store is read."""
    runs = []
    for root in ("in", store.address + "/in"):
        since, run = len(store.requests()), f"{name}-{len(runs)}"
        data, more = job(root)
        result = mtps(store, "train", "-q", "-c", config(run, {**data, "cache": run + "-cache"}, **more),
                      "--run-dir", run, *words, ranks=ranks if runs else 0, **env)
        runs.append((digest(store, run), result.stderr))
    check(sentence, runs[0][0] and runs[0][0] == runs[1][0], *runs)
    return since


def upload(store):
    for day in (1, 2):
        write(f"in/log/day={day}/a b+c%.csv", HEADER + rows(10000 * day, 1500))
        write(f"in/log/day={day}/z.csv.gz", gzip.compress((HEADER + rows(10000 * day + 5000, 4000)).encode()))
        write(f"in/log/day={day}/_SUCCESS", "")
    write("in/log/day=2/part.csv.tmp", "unfinished")
    write("in/valid.csv", HEADER + rows(30000, 500))
    write("in/eval.csv", HEADER + rows(40000, 500))
    write("in/users.csv", "user,city\n" + "".join(f"{u},c{u % 7}\n" for u in range(100, 300)))
    write("in/likes/0.csv", "time,user,item\n" + "".join(",".join(r.split(",")[:3]) + "\n"
                                                         for r in rows(10000, 1500).splitlines()[::3]))
    write("in/lists.csv", "user,seen,liked\n" + "".join(f"{u},{u % 50 + 100} 160 170,160\n" for u in range(100, 300)))
    write("in/large.csv", HEADER + rows(0, 60000, note=180))
    write("in/wide.parquet", parquet(HEADER + rows(0, 40000, note=200), row_group_size=5000))
    for name, first in (("old", 0), ("new", 1000)):
        write(f"in/delta/{name}.parquet", parquet(HEADER + rows(first, 1000)))
    write("in/delta/_delta_log/" + "0" * 20 + ".json", json.dumps({"add": {"path": "new.parquet"}}) + "\n")
    store.put("in", store.address + "/in")


def every_source(store):
    def job(root):
        joins = [{"files": f"{root}/users.csv", "key": "user"},
                 {"files": f"{root}/likes", "key": "user", "events": {"match": ["item"], "wait": "1 min", "flag": "liked"}}]
        data = {"train": f"{root}/log", "valid": {"files": f"{root}/val*.csv"}, "eval": f"{root}/eval.csv",
                "time": "time", "joins": joins}
        return data, {"features": [{"names": ["user", "item", "city"]}],
                      "tasks": {"click": {"label": "click"}, "like": {"label": "liked"}}}

    def pretrained(root):
        lists = {"files": f"{root}/lists.csv", "items": {"of": "seen", "name": "item", "in": {"was_liked": "liked"}}}
        return {"train": f"{root}/log/*/*.gz"}, {
            "model": {"type": "dnn", "bottom": {"layers": [8]}},
            "pretrain": {"data": lists, "labels": {"click": "was_liked"}, "features": ["item"]}}

    store.set(fail=0.1)
    same_model(store, "folders, globs, compressed files, side tables and events, while requests fail", "all", job)
    check("  some did fail", any(not r[3].isdigit() for r in store.requests()))
    store.set(fail=0)
    same_model(store, "the same in one pass", "once", job, *ONE_PASS)
    same_model(store, "pretraining", "pre", pretrained)
    same_model(store, "a command gets a copy of each object", "command",
               lambda root: ({"train": f"{root}/log/*/*.gz", "command": ["gzip", "-dc", "{file}"]}, {}))
    same_model(store, "the log of a Delta Lake table says which files count", "delta",
               lambda root: ({"train": f"{root}/delta"}, {}))
    for words in (("predict", "--ckpt", "all-N", "--data", "ROOT/eval.csv", "ROOT/valid.csv"),
                  ("eval", "pre-N", "ROOT/eval.csv", "--json"), ("data", "head", "-c", "all-N.json"),
                  ("init", "--data", "ROOT/log", "--label", "click", "--join", "ROOT/users.csv:user")):
        results = [mtps(store, *(w.replace("-N", f"-{i}").replace("ROOT", root) for w in words))
                   for i, root in enumerate(("in", store.address + "/in"))]
        texts = [r.stdout.replace(store.address + "/", "").replace('"', "") for r in results]
        if words[0] == "eval":
            texts = [json.loads(r.stdout or "{}").get("eval") for r in results]
        check(f"mtps {words[0]} prints the same", texts[0] and texts[0] == texts[1], *texts, results[1].stderr)


def own_ranges(store):
    size = os.path.getsize("in/large.csv")
    since = same_model(store, "two workers prepare a large object", "ranges",
                       lambda root: ({"train": f"{root}/large.csv"}, {}), ranks=3)
    got = fetched(store, since, "large.csv")
    check("  and together fetch it once", size <= got < 1.1 * size, got, size)
    since = same_model(store, "two workers make one pass over it", "ranges-once",
                       lambda root: ({"train": f"{root}/large.csv"}, {}), *ONE_PASS, ranks=3)
    got = fetched(store, since, "large.csv")
    # The sample and the pass may give a range to different workers.
    check("  and fetch it at most twice", size <= got < 2.2 * size, got, size)


def used_columns(store):
    meta = pyarrow.parquet.read_metadata("in/wide.parquet")
    chunks = [meta.row_group(g).column(c) for g in range(meta.num_row_groups) for c in range(meta.num_columns)]
    used = sum(c.total_compressed_size for c in chunks if c.path_in_schema in ("user", "item", "click"))
    job = lambda root: ({"train": f"{root}/wide.parquet"}, {})  # noqa: E731
    runs = {"prepared": (), "in one pass": ONE_PASS}
    for i, (how, words) in enumerate(runs.items()):
        got = fetched(store, same_model(store, f"Parquet, {how}", f"parquet{i}", job, *words), "wide.parquet")
        check("  only the used columns and the two ends are fetched", used <= got < used + 150000, got, used)
    mtps(store, "predict", "-q", "parquet0-0", f"{store.address}/in/wide.parquet", "--keep", "user,time", "-o", "kept.parquet")
    kept, stored = (pyarrow.parquet.read_table(path, columns=["user", "time"]) for path in ("kept.parquet", "in/wide.parquet"))
    check("kept columns have the types of the object", kept.equals(stored), kept.schema)


def changing_object(store):
    """Each time another request finds the object replaced by one of the same size, mostly within the same second."""
    texts = [(HEADER + rows(first, 30000, note=100)).encode() for first in (0, 50000)]
    job, good = config("change", {"train": store.address + "/change.csv", "one_pass": True}), []
    for text in texts:
        store.write(store.address + "/change.csv", text)
        mtps(store, "train", "-q", "-c", job, "--run-dir", f"whole-{len(good)}")
        good.append(digest(store, f"whole-{len(good)}"))
    refusals, lock = 0, threading.Lock()
    for at in range(1, 5):
        gets = []

        def replace(method, path, _):
            with lock:
                gets.extend([path] * (method == "GET" and "change.csv?" in path))  # noqa: B023
                if len(gets) == at:  # noqa: B023
                    gets.append(store.write(store.address + "/change.csv", texts[1]))  # noqa: B023

        store.write(store.address + "/change.csv", texts[0])
        store.before_request = replace
        result = mtps(store, "train", "-q", "-c", job, "--run-dir", f"changed-{at}")
        store.before_request = None
        is_refused = result.returncode == 66 and "changed while it was being read" in "".join(errors(result))
        refusals += is_refused
        check(f"an object that is replaced before fetch {at} is refused, or read in one version",
              is_refused or (not result.returncode and digest(store, f"changed-{at}") in good), result.stderr)
    check("  and it was refused", all(good) and refusals >= 2, refusals)


def clear_lines(store):
    def refused(sentence, code, words, address=store.address + "/in/eval.csv", follow=(), **env):
        result = mtps(store, "train", "-c", config("bad", {"train": address}), "--run-dir", f"bad{len(follow)}", *follow, **env)
        check(sentence, result.returncode == code and len(errors(result)) == 1 and words in errors(result)[0]
              and "wrong-secret" not in result.stderr, result.returncode, result.stderr)

    for follow in ((), ("--follow",)):
        refused("wrong keys", 64, "the store refuses the access keys", follow=follow, AWS_SECRET_ACCESS_KEY="wrong-secret")
        refused("a missing bucket", 64, "the bucket 'absent' does not exist", "s3://absent/log", follow)
        refused("a missing client", 64, "needs the program rclone", follow=follow, MTPS_RCLONE="absent")
    refused("no keys", 64, "no access keys for the store", AWS_ACCESS_KEY_ID="", AWS_SECRET_ACCESS_KEY="")
    refused("a client that is too old", 64, "ended at its start", MTPS_RCLONE="false")
    refused("a missing object", 66, "no such object", store.address + "/in/absent.csv")
    refused("a glob without a match", 66, "no file matches", store.address + "/in/*.absent")
    refused("a secret in the address", 64, "must not hold", "s3://key:wrong-secret@bucket/in/eval.csv")
    store.set(down=1)
    refused("a store that is down", 74, "the store does not answer", MTPS_STORE_PATIENCE="0.5")
    store.set(down=0)


def no_secrets(store):
    lines = []

    def look(*_):
        if not lines:
            lines.append(subprocess.run(["ps", "-eww", "-o", "args"], capture_output=True, text=True, check=True).stdout)

    store.before_request = look
    result = mtps(store, "train", "-v", "-c", config("secret", {"train": store.address + "/in/eval.csv"}), "--run-dir", "secret")
    mtps(store, "export", "secret", "-o", "secret/bundle")
    check("rclone's command line has no secret", " rcd " in lines[0] and SECRET not in lines[0])
    found = subprocess.run(["grep", "-rl", SECRET, "secret"], capture_output=True, text=True, check=False).stdout
    check("nor have the log, the checkpoint and the bundle",
          os.path.isdir("secret/bundle") and not found and SECRET not in result.stderr, found)
    check("no temporary folder is left", not [n for n in os.listdir(os.environ["TMPDIR"]) if len(n) == len("mtps-XXXXXX")])


sys.argv[1:] = sys.argv[1:] and ["upload", *sys.argv[1:]]
main([upload, every_source, own_ranges, used_columns, changing_object, clear_lines, no_secrets])
