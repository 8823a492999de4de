"""What dumps, imports, hot starts, comparisons and erasures carry from one model to the next (carried.sh)."""

import csv
import io
import json
import os
import random
import resource
import shutil
import signal
import subprocess
import tempfile
import time
import unittest
from pathlib import Path

import mtps
import mtps_infer
import pandas as pd

MTPS = os.environ["MTPS"]
TWO_SERVERS = ("--workers", "1", "--servers", "2")
JOB = {
    "data": {"train": "1.csv", "time": "ts", "values": "normalized"},
    "features": [{"name": "user"}, {"name": "item"}],
    "tables": {"default": {"dim": 2}},
    "tasks": {"click": "click"},
    "model": {"type": "dnn", "bottom": {"layers": [4]}},
    "train": {"batch_size": 100, "lanes": 1},
    "cluster": {"threads": 1},
}


def call(*words, code=0, **more):
    done = subprocess.run([MTPS, *map(str, words)], capture_output=True, text=True, check=False, **more)
    assert done.returncode == code, f"{words} ended with {done.returncode}:\n{done.stderr}"
    return done


def write_day(day, without=None):
    """User 5 and item 5 are spelt alike. `like` is rare, and `buy` is common among the few rows that have its label."""
    draw = random.Random(day)
    lines = ["ts,user,item,tags,amount,click,like,buy"]
    for n in range(600):
        user, item = draw.randrange(20), draw.randrange(10)
        click, like, buy = (int(draw.random() < rate) for rate in (0.1 + user / 25, 0.02, 0.5))
        cells = [1700006400 + 86400 * day + n, user, item, f"t{item} t{user}", 1 + user + draw.random()]
        if user != without:
            lines.append(",".join(map(str, [*cells, click, like, "" if n % 20 else buy])))
    Path(f"{day}.csv").write_text("\n".join(lines) + "\n")


def job(day=1, **keys):
    config = {**JOB, **keys, "data": {**JOB["data"], "train": f"{day}.csv", **keys.get("data", {})}}
    Path("job.yaml").write_text(json.dumps(config))
    return "job.yaml"


def train(run, *options, day=1, **keys):
    return call("train", job(day, **keys), "--run-dir", run, *options)


def write_vectors(folder, table, ids, size=0.01):
    draw = random.Random(table)
    vectors = {str(i): [size * draw.uniform(0.5, 1), -size * draw.uniform(0.5, 1)] for i in ids}
    Path(folder).mkdir(exist_ok=True)
    Path(folder, f"{table}.csv").write_text("id,w0,w1\n" + "".join(f"{i},{a},{b}\n" for i, (a, b) in vectors.items()))
    return vectors


def dump(run, table, ids=range(200)):
    Path("ids.txt").write_text("id\n" + "".join(f"{i}\n" for i in ids))
    rows = csv.DictReader(io.StringIO(call("ckpt", "dump", run, "--table", table, "--ids", "ids.txt").stdout))
    return {row["id"]: [float(row[name]) for name in row if name[0] == "w"] for row in rows}


def scores(model, rows="1.csv"):
    return pd.read_csv(io.StringIO(call("predict", model, rows, "-o", "-").stdout))


class Case(unittest.TestCase):
    def setUp(self):
        os.chdir(tempfile.mkdtemp())
        for day in 1, 2, 3:
            write_day(day, without=5 if day == 2 else None)

    def assert_near(self, got, wanted):
        self.assertTrue(wanted)
        for name, vector in wanted.items():
            for a, b in zip(got[name], vector, strict=True):
                self.assertAlmostEqual(a / b, 1, places=5)


class Scale(Case):
    def test_files_keep_the_unit_of_the_first_vectors(self):
        first = write_vectors("first", "item", range(110))
        unused = {name: first[name] for name in map(str, range(100, 110))}
        call("train", job(), "--run-dir", "a", "--from", "first", "--until", "3", *TWO_SERVERS, code=75)
        call("train", "a")
        self.assert_near(dump("a", "item"), unused)
        train(
            "b", "--from", "a", "--load", "all", day=2, features=[{"name": "user"}, {"name": "item", "table": "moved"}]
        )
        call("forget", "b", "--id", "user=3")
        self.assert_near(dump("b", "moved"), unused)

        Path("later").mkdir()
        Path("later/moved.csv").write_text("id,w0,w1\n150,{},{}\n".format(*first["100"]))
        call("ckpt", "import", "later", "b", "-o", "c")
        Path("twins.csv").write_text("ts,user,item\n1,1,100\n1,1,150\n1,1,unknown\n")
        early, late, unknown = scores("c", "twins.csv").click
        self.assertAlmostEqual(early, late, places=6)
        self.assertNotAlmostEqual(early, unknown, places=4)

        call("ckpt", "dump", "c", "-o", "own/")
        call("ckpt", "import", "own", "c", "-o", "d")
        self.assertLess((scores("d") - scores("c")).abs().max().max(), 1e-6)

    def test_a_frozen_table_is_scaled_and_dumped_exactly(self):
        write_vectors("first", "item", range(10))
        train("unscaled", "--from", "first", "--set", "train.max_steps=0")
        said = train("a", "--from", "first", "-v", "--set", "hot_start.freeze=[{names: [table/item]}]").stderr
        self.assertIn("scaled by 32", said)
        self.assertEqual(dump("a", "item"), dump("unscaled", "item"))

    def test_a_table_that_starts_anew_loses_its_scale(self):
        write_vectors("first", "item", range(10))
        train("a", "--from", "first")
        train("b", "--from", "a", "--set", "hot_start.exclude=[table/item]", day=2)
        train("same", day=2)
        write_vectors("later", "item", [150], size=1)
        for run in "b", "same":
            call("ckpt", "import", "later", run, "-o", f"{run}+")
        self.assertGreater(max(abs(w) for vector in dump("b", "item").values() for w in vector), 0.05)
        self.assertEqual(dump("b+", "item")["150"], dump("same+", "item")["150"])


class RareTask(Case):
    def own_dims(self, run, tasks, **keys):
        train(run, "--from", "vectors", tasks=tasks, **keys)
        tables = json.loads(call("ckpt", "show", run, "--json").stdout)["tables"]
        return {t["name"].split("/")[1]: t["dim"] for t in tables if t["name"].startswith("own_dim/")}

    def test_only_a_rare_task_beside_others_gets_own_embeddings(self):
        write_vectors("vectors", "item", range(10))
        tasks = {
            "click": "click",
            "like": "like",
            "buy": "buy",
            "both": "click and item == 0 and user < 5",
            "among": {"label": "click and item == 0", "present": "item == 0"},
            "small": {"label": "amount / 1000", "loss": "mse"},
            "set": {"label": "like", "own_dim": 0},
        }
        self.assertEqual(self.own_dims("several", tasks), {"like": 4, "both": 4})
        self.assertEqual(self.own_dims("alone", {"like": "like"}), {})
        pair = {"click": "click", "like": "like"}
        self.assertEqual(self.own_dims("held", pair, data={"holdout": 0.2}), {"like": 4})
        self.assertEqual(self.own_dims("epochs", pair, train={"epochs": 3}), {})
        train("wide", tasks={"click": "click", "like": {"label": "like", "own_dim": 8}})
        train("plain", tasks=pair)
        call("ckpt", "import", "vectors", "plain", "-o", "imported")
        for source, dim in ("dumped", 8), ("imported", 4):
            call("ckpt", "dump", "wide", "-o", "dumped/")
            train(f"from-{source}", "--from", source, "--load", "embeddings", tasks=pair)
            self.assertEqual(call("config", "get", f"from-{source}/config.yaml", "tasks.like.own_dim").stdout, f"{dim}\n")
        call("train", job(tasks=pair), "--run-dir", "ranks", "--from", "vectors", "--until", "2", *TWO_SERVERS, code=75)
        call("train", "job.yaml", "--run-dir", "ranks", "--from", "vectors")
        self.own_dims("whole", pair)
        self.assertTrue(scores("ranks").equals(scores("whole")))


class Meanings(Case):
    """Each row of "When a meaning changes" in docs/spec/hot-start-rules.md that says that something stays."""

    FEATURES = [
        {"name": "user"},
        {"name": "item"},
        {"name": "tags", "split": " "},
        {"name": "again", "column": "item", "table": "item"},
    ]
    TASKS = {"click": {"label": "click"}, "amount": {"label": "amount", "loss": "mse"}}

    def start(self, run, feature=None, **keys):
        """Loads the run `old` with these changes, and takes no step."""
        features = [feature if feature and feature["name"] == f["name"] else f for f in self.FEATURES]
        keys = {"features": features, "tasks": self.TASKS, **keys}
        return train(run, "--from", "old", "--load", "all", "--set", "train.max_steps=0", day=3, **keys)

    def weights(self, run, table):
        return sorted(call("ckpt", "dump", run, "--table", table).stdout.splitlines()[1:])

    def assert_loaded(self, run, table, source):
        self.assertTrue(self.weights("old", source))
        self.assertEqual(self.weights(run, table), self.weights("old", source))

    def setUp(self):
        super().setUp()
        train("old", features=self.FEATURES, tasks=self.TASKS)

    def test_features(self):
        tags = {"name": "tags", "split": " "}
        changes = [
            ({"name": "again", "column": "user", "table": "item"}, "item", "item"),
            ({**tags, "pool": "sum"}, "tags", "tags"),
            ({**tags, "weight_split": ":"}, "tags", "tags"),
            ({**tags, "max_len": 1}, "tags", "tags"),
            ({**tags, "table": "words"}, "words", "tags"),
            ({"name": "again", "column": "item"}, "again", "item"),
        ]
        for number, (feature, table, source) in enumerate(changes):
            with self.subTest(feature):
                self.start(f"run{number}", feature)
                self.assert_loaded(f"run{number}", table, source)
        self.start("other", {"name": "user", "column": "tags", "table": "elsewhere"})
        self.assertFalse(self.weights("other", "elsewhere"))
        wider = {
            "features": [{"name": "user"}, {**tags, "table": "words"}],
            "tables": {**JOB["tables"], "words": {"dim": 3}},
        }
        train("wider", "--from", "old", "--load", "embeddings", "--set", "train.max_steps=0", day=3, **wider)
        self.assertFalse(self.weights("wider", "words"))

    def test_swapped_tables_with_wide_and_own_weights(self):
        keys = {"model": {**JOB["model"], "type": "deepfm"}, "tasks": {"click": {"label": "click", "own_dim": 1}}}
        shutil.rmtree("old")
        train("old", **keys)
        self.start("new", features=[{"name": "user", "table": "item"}, {"name": "item", "table": "user"}], **keys)
        for prefix in "", "own_dim/click/":
            self.assert_loaded("new", prefix + "item", prefix + "user")
            self.assert_loaded("new", prefix + "user", prefix + "item")

    def test_reading_and_skipped_items(self):
        for number, keys in enumerate(({"values": "as_written"}, {"train": {"files": "3.csv", "missing": ["none"]}})):
            self.start(f"run{number}", data=keys)
            self.assertTrue(scores(f"run{number}").click.equals(scores("old").click))
        self.start("skips", {"name": "tags", "split": " ", "missing": ["t3"]})
        self.assert_loaded("skips", "tags", "tags")

    def test_tasks(self):
        before = scores("old")
        self.start("huber", tasks={**self.TASKS, "amount": {"label": "amount", "loss": "huber"}})
        self.assertGreater(scores("huber").amount.corr(before.amount), 0.9999)
        self.start("label", tasks={**self.TASKS, "click": {"label": "like"}})
        self.assertGreater(scores("label").amount.corr(before.amount), 0.9999)
        for number, key in enumerate(({"present": "user < 5"}, {"row_weight": "1 + 9 * (user < 5)"})):
            self.start(f"shift{number}", tasks={**self.TASKS, "click": {"label": "click", **key}})
            shifted = scores(f"shift{number}").click
            self.assertLess(shifted.mean(), before.click.mean() - 0.05)
            self.assertGreater(shifted.rank().corr(before.click.rank()), 0.9999)
        pd.read_csv("3.csv").eval("amount = amount * 1000").to_csv("3.csv", index=False)
        self.start("unit")
        converted = scores("unit").amount
        self.assertGreater(converted.corr(before.amount), 0.9999)
        self.assertAlmostEqual(converted.mean() / before.amount.mean() / 1000, 1, delta=0.2)


class Moves(Case):
    def test_a_table_that_cannot_take_the_embeddings_starts_anew(self):
        train("a")
        start = "--from", "a", "--load", "all"
        moved = [{"name": "user"}, {"name": "item", "table": "other"}]
        small = {"default": {"dim": 2}, "other": {"dim": 1}}
        train("small", "--from", "a", "--load", "embeddings", day=2, features=moved, tables=small, hot_start={"resize": "pad"})
        shared = [{"name": "user", "table": "ids"}, {"name": "item", "table": "ids"}]
        self.assertRegex(train("shared", *start, day=2, features=shared).stderr, r" W .*is restarted: `table` changed")


class Indexes(Case):
    def test_indexes_above_the_model_are_named(self):
        def warnings(run, extra, features=({"names": ["1", "2"], "kind": "dense", "default": 0},)):
            Path("rows.libsvm").write_text("".join(f"{n % 2} 1:{n % 3} 2:{n % 5}{extra(n)}\n" for n in range(300)))
            data = {"train": {"files": "rows.libsvm", "format": "libsvm"}, "time": None}
            said = train(run, data=data, features=features, tables=None, tasks={"y": "label"}).stderr
            return [line for line in said.splitlines() if "reads none above" in line]

        [line] = warnings("new", lambda n: " 7:1 30:2" if n > 290 else "")
        self.assertIn("indexes 7 to 30, but the model reads none above 2", line)
        self.assertFalse(warnings("same", lambda n: " # 9:1" * (n % 2)))
        self.assertFalse(warnings("constant", lambda n: " 3:1"))
        every = [{"name": "1", "kind": "dense"}, {"name": "features", "split": " ", "weight_split": ":"}]
        self.assertFalse(warnings("all", lambda n: f" 7:{n}", every))


class Unfinished(Case):
    def test_a_failed_dump_replaces_no_table(self):
        def contents():
            return {path.name: path.read_bytes() for path in Path("out").iterdir()}

        def limit():
            signal.signal(signal.SIGXFSZ, signal.SIG_IGN)
            resource.setrlimit(resource.RLIMIT_FSIZE, (20000, 20000))

        write_vectors("many", "user", range(9000))
        train("old")
        train("new", "--from", "many")
        call("ckpt", "dump", "old", "-o", "out/")
        Path("out/notes.md").write_text("mine")
        before = contents()
        self.assertFalse(call("ckpt", "dump", "new", "-o", "out/", preexec_fn=limit, code=74).stdout)
        self.assertEqual(contents(), before)

        Path("out/.unfinished-dump").touch()  # a kill between two renames leaves this
        self.assertIn("out: a dump", call("train", job(), "--from", "out", "--run-dir", "next", code=65).stderr)
        call("ckpt", "dump", "new", "--table", "item", "-o", "out/")
        call("ckpt", "import", "out", "-o", "next", code=65)
        call("ckpt", "dump", "new", "-o", "out/")
        self.assertEqual([name for name, data in contents().items() if before[name] == data], ["notes.md"])

    def test_only_a_comparison_that_has_ended_has_a_winner(self):
        words = ["compare", job(data={"eval": "2.csv"}), "--jobs", "1", "-o", "study", "--set", "train.epochs=1000000"]
        call(*words, "--vary", "train.max_steps=1,2")
        call("export", "study", "-o", "bundle")
        for stop in signal.SIGKILL, signal.SIGTERM:
            runs = set(Path("study").rglob("status.json"))
            endless = [MTPS, *words, "--vary", f"train.max_steps=1,{5000000 + stop}"]
            with subprocess.Popen(endless, stderr=subprocess.DEVNULL, start_new_session=True) as process:
                while process.poll() is None and set(Path("study").rglob("status.json")) == runs:
                    time.sleep(0.01)
                process.send_signal(stop)
            self.assertIn("again to finish it", call("export", "study", "-o", "bundle", code=78).stderr)
            self.assertNotIn("best", json.loads(Path("study/compare.json").read_text()))
            with self.assertRaisesRegex(mtps.Error, "has not finished"):
                _ = mtps.Study("study").best

    def test_failed_runs_leave_a_winner(self):
        words = ["compare", job(data={"eval": "2.csv"}), "--vary", "train.max_steps=1,2", "-o", "study"]
        blocked = Path(
            "study/cells", json.loads(call(*words, "--dry-run", "--json").stdout)["cells"][1]["id"], "seed-42"
        )
        blocked.mkdir(parents=True)
        (blocked / "checkpoints").touch()
        subprocess.run([MTPS, *words], capture_output=True, check=False)
        self.assertEqual(list(mtps.Study("study").runs.state), ["done", "failed"])
        call("export", "study", "-o", "bundle")


class Erasures(Case):
    def setUp(self):
        super().setUp()
        train("run", "--publish", "served")
        call("ckpt", "dump", "run", "--with-ids", "-o", "vectors/")

    def assert_dropped(self, run, table="user"):
        self.assertEqual(set(dump(run, table)), set(map(str, range(20))) - {"5"})
        self.assertIn("5", dump(run, "item"))

    def test_an_import_into_a_run(self):
        call("forget", "run", "--id", "user=5")
        write_vectors("vectors", "pretrained", range(20))
        self.assertIn(
            "user: the imported vectors of 1 erased id", call("ckpt", "import", "vectors", "run", "-o", "a").stderr
        )
        self.assert_dropped("a")
        self.assert_dropped("a", "pretrained")
        train("returned", "--from", "run", day=3)
        wanted = write_vectors("outside", "user", [5])
        call("ckpt", "import", "outside", "returned", "-o", "b")
        self.assert_near(dump("b", "user"), wanted)

    def test_numbers_as_keys(self):
        features = [{"name": "who", "column": "user", "key": "uint64"}, {"name": "item"}]
        train("numbers", features=features, model={**JOB["model"], "type": "deepfm"})
        call("ckpt", "dump", "numbers", "-o", "keys/")
        call("forget", "numbers", "--id", "user=5")
        call("ckpt", "import", "keys", "numbers", "-o", "a")
        for table in "who", "wide/who":
            self.assert_dropped("a", table)

    def test_starts_from_vectors(self):
        call("ckpt", "import", "vectors", "-o", "bare")
        frames = {"user": mtps.Run("run").embeddings("user")}
        call("forget", "run", "--id", "user=5")
        publish = ("--publish", "served", "--set", "guard.models=off")
        self.assertIn("1 erased id", train("a", "--from", "vectors", *publish, *TWO_SERVERS, day=2).stderr)
        train("b", "--from", "bare", *publish, day=2, data={"holdout": 0.2})
        mtps.train(job(2), embeddings=frames, set={"follow.publish": "served", "guard.models": "off"}, run_dir="c")
        call("retrain", job(2, hot_start={"from": "vectors"}), "--publish", "served", "--test", "3.csv", "--force")
        for run in "a", "b", "c", "runs/retrain/served":
            self.assert_dropped(run)
        self.assertNotIn("5", dump("b/holdout", "user"))
        self.assertIn("5", dump("bare", "user"))

    def test_what_killed_jobs_have_left(self):
        call("retrain", job(), "--publish", "nightly", "--test", "2.csv")
        killed = Path("runs/retrain/run-2")
        killed.mkdir()
        shutil.copy("runs/retrain/run-1/train_bytes", killed)
        left = ["run-1/uncounted", "run-1/hot_start.fetched", ".tmp-removed-run", "run-2/checkpoints/.tmp-1"]
        left += ["run-2/holdout/checkpoints", "run-2/holdout/hot_start.fetched", "run-2/pretrain/checkpoints/.tmp-1"]
        left = [Path("runs/retrain", name) for name in left] + [
            Path("nightly/.tmp-export-1"),
            Path("nightly/.tmp-publish-1"),
        ]
        for folder in left:
            shutil.copytree("served/1", folder)
        left.append(shutil.copy(next(Path("served/parts").glob("*.mtps")), Path("nightly/parts", "0" * 32 + ".mtps")))
        before = scores("nightly")
        self.assertNotIn("warning", call("forget", "runs/retrain/served", "--id", "user=5").stderr)
        self.assertEqual([path for path in left if path.exists()], [])
        self.assertTrue(scores("nightly").equals(before))

    def test_an_export_that_knows_the_id_is_not_chosen(self):
        train("clean", day=2)
        call("export", "clean", "-o", "out", "--version", "1")
        call("export", "run", "-o", "out", "--version", "2")
        call("forget", "run", "--id", "user=5")
        self.assertIn("version 2 is an export", call("export", "run", "-o", "out", "--version", "3").stderr)
        shutil.rmtree("out/3")
        self.assertTrue(scores("out").equals(scores("out/1")))
        if "libmicrohttpd none" not in " ".join(call("version").stdout.split()):
            pipes = {"stdout": subprocess.DEVNULL, "stderr": subprocess.PIPE, "text": True}
            with subprocess.Popen([MTPS, "serve", "m=out", "--port", "0"], **pipes) as server:
                opened = next((line for line in server.stderr if "is open" in line), "")
                server.terminate()
            self.assertIn("version 1 is open", opened)
        self.assertFalse(scores("out").equals(scores("out/2")))
        shutil.rmtree("out/1")
        call("predict", "out", "1.csv", code=66)
        train("next", "--publish", "out", day=2, data={"eval": "3.csv"})
        self.assertTrue(Path("out/3").is_dir())
        shutil.rmtree("out/3")
        call("retrain", job(2), "--publish", "out", "--test", "3.csv")
        self.assertTrue(Path("out/3").is_dir())


class FirstTask(Case):
    def assert_ranks_by(self, bundle, task):
        with mtps_infer.Model(bundle) as model:
            pairs = [{"user": str(user), "item": str(item)} for user in range(20) for item in range(10)]
            orders = {by: [c["index"] for c in model.rank(None, pairs, by=by)] for by in [None, *model.tasks]}
        self.assertEqual([by for by in orders if by and orders[by] == orders[None]], [task])

    def test_it_outlives_added_tasks(self):
        train("cold", "--publish", "first", tasks={"like": "like", "click": "click"})
        self.assert_ranks_by("first", "like")
        train("a")
        more = {"like": "like", "click": "click"}
        call("train", job(2, tasks=more), "--from", "a", "--run-dir", "b", "--until", "2", *TWO_SERVERS, code=75)
        train("b", "--from", "a", "--publish", "served", day=2, tasks=more)
        self.assert_ranks_by("served", "click")
        renamed = {"rename": {"task/tap": "task/click"}}
        train("c", "--from", "b", day=3, tasks={"buy": "buy", "like": "like", "tap": "click"}, hot_start=renamed)
        call("export", "c", "-o", "exported")
        self.assert_ranks_by("exported", "tap")
        train("d", "--from", "b", "--publish", "removed", day=3, tasks={"buy": "buy", "like": "like"})
        self.assert_ranks_by("removed", "buy")

    def test_nights_from_scratch(self):
        night = ("--publish", "served", "--test", "3.csv", "--force")
        call("retrain", job(), *night)
        call("retrain", job(2, tasks={"like": "like", "click": "click"}), *night)
        self.assert_ranks_by("served", "click")

    def test_a_task_beside_retrieval(self):
        keys = {"data": {"user": "user"}, "model": None, "train": {"epochs": 1, "batch_size": 20}}
        train("feed", tasks={"next": {"retrieve": {"item": "item"}}}, **keys)
        add = ("train", "--from", "feed", "--add-task", "click", "--data", "2.csv")
        hint = call(*add, code=64).stderr
        with self.assertRaisesRegex(mtps.Error, r'set=\{"tasks.click.retrieve": \{\}\}'):
            mtps.Run("feed").add_task("click", "2.csv")
        for number, key in enumerate(("tasks.click.retrieve={}", "model.type=dnn")):
            self.assertIn(key, hint)
            call(*add, "--set", key, "--run-dir", f"run{number}", "--publish", f"served{number}")
            self.assert_ranks_by(f"served{number}", "next")


if __name__ == "__main__":
    unittest.main()
