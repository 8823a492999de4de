"""`mtps export` to an address, and the commands that read a bundle from one."""

import os
import shutil
from pathlib import Path

from actors import Process, Server, ask, case, mtps, predictions, refused, scores, store_for_all

import mtps as package
import mtps_infer

MODELS = "s3://bucket/models/small"


def export(run, *more):
    return ask("export", run, "-o", MODELS, *more)


def check_writing(store):
    with case("an export has the same files at an address as in a folder, and its model file comes last"):
        assert export("early")["path"] == f"{MODELS}/10"
        mtps("export", "early", "-o", "local")
        assert store.ls(MODELS) == sorted(f"10/{name}" for name in os.listdir("local/10"))
        assert store.read(f"{MODELS}/10/model.mtps") == Path("local/10/model.mtps").read_bytes()
        assert [path for method, path, *_ in store.requests() if method == "PUT"][-1].split("?")[0].endswith("model.mtps")

    with case("a version is never overwritten, and other named scores get the next number"):
        refused(73, f"{MODELS}/10: this version already exists", "export", "early", "-o", MODELS + "/")
        refused(73, "holds a single version", "export", "early", "-o", f"{MODELS}/10")
        assert export("early", "--set", "ranking.scores.both=click * like")["version"] == 11
        store.remove(f"{MODELS}/11")

    with case("an upload that breaks off leaves no version, and can be repeated"):
        store.before_request = lambda method, path, _: store.set(down=store.down or "/20/model.mtps" in path)
        refused(74, "does not answer", "export", "late", "-o", MODELS, "--version", 20, MTPS_STORE_PATIENCE="0.1")
        store.before_request, store.down = None, False
        assert "20/SHA256SUMS" in store.ls(MODELS)
        assert [v["version"] for v in ask("fetch", MODELS, "--list")["versions"]] == [10]

    with case("a delta finds its base at the address"):
        delta = export("late", "--delta-from", MODELS, "--version", 20)
        assert delta["id"] == ask("export", "late", "-o", "local", "--delta-from", "local", "--version", 20)["id"]
        assert export("late", "--delta-from", f"{MODELS}/20")["rows"] == 0
        again = export("late", "--delta-from", MODELS, "--version", 40)  # its base is 10, since 20 and 32 are deltas
        assert again["rows"] == delta["rows"] > 0
        store.remove(f"{MODELS}/40")
        refused(64, "must be at the address", "export", "late", "-o", MODELS, "--delta-from", "local/10")
        refused(64, "-o must be that address", "export", "late", "-o", "local", "--delta-from", MODELS)

    with case("a model for Triton has its configuration, and is no bundle"):
        mtps("export", "early", "-o", "s3://bucket/triton/ranker", "--to", "triton")
        assert store.read("s3://bucket/triton/ranker/config.pbtxt").startswith(b'name: "ranker"')
        assert "10/model.onnx" in store.ls("s3://bucket/triton/ranker")
        refused(65, "ONNX file, not a bundle", "fetch", "s3://bucket/triton/ranker", "-o", "onnx")


def check_reading(store):
    with case("an address names the newest version, one version or a file"):
        assert scores(MODELS) == scores("local/20") != scores("local/10")
        store.put("local/10/model.mtps", "s3://bucket/one.mtps")
        assert scores(f"{MODELS}/10") == scores("s3://bucket/one.mtps") == scores("local/10")
        assert scores(f"{MODELS}/20/model.mtps") == scores("local/20")

    with case("eval and verify-export take it too"):
        assert mtps("eval", "--bundle", MODELS) == mtps("eval", "local")
        mtps("verify-export", "late", "--bundle", MODELS)

    with case("the library reads what 'mtps fetch' has copied, and says so when it is given an address"):
        assert ask("fetch", f"{MODELS}/10", "-o", "copy")["bytes"] == os.path.getsize("local/10/model.mtps")
        assert ask("fetch", f"{MODELS}/20", "-o", "copy")["bytes"] == os.path.getsize("local/20/model.mtps")
        assert ask("fetch", f"{MODELS}/20", "-o", "copy")["bytes"] == 0
        row = [{"user": "u3", "item": "i5"}]
        assert str(mtps_infer.Model("copy").score(row)) == str(mtps_infer.Model("local/20").score(row))
        try:
            mtps_infer.Model(MODELS)
            raise AssertionError("the library has opened an address")
        except mtps_infer.Error as error:
            assert "mtps fetch" in str(error), error

    with case("fetching removes nothing that it has not fetched, and nothing for a mistyped address"):
        refused(73, "files that mtps fetch did not write", "fetch", MODELS, "-o", "local")
        refused(66, "no bundle at this address", "fetch", "s3://bucket/mistyped", "-o", "copy")
        assert os.path.exists("copy/20/model.mtps")

    with case("Python exports a model once, and another one under the next number"):
        address = "s3://bucket/python"
        assert package.Run("early").export(address) == package.Run("early").export(address) == f"{address}/10"
        assert package.Run("early").export(address, "--rows=f16") == f"{address}/11"

    with case("a server serves one version that an address names"):
        server = Server(f"{MODELS}/10")
        assert server.versions() == [10] and server.predict() == predictions("local/10")
        server.stop()


def check_names():
    with case("a new version at an address inherits the served name"):
        address = "s3://bucket/named"
        mtps("export", "early", "-o", address)
        mtps("train", "-c", "small.yaml", "--run-dir", "other", "--set", "name=other", "--set", "train.max_steps=11")
        mtps("export", "other", "-o", address)
        server = Process("serve", "--port", 0, "--threads", 1, address)
        server.until_logged("small: version 11 is open")
        assert server.stop() == 0


def check_faults(store):
    with case("a damaged version is refused by its address, and a server takes the one before"):
        damaged = bytearray(Path("local/10/model.mtps").read_bytes())
        damaged[len(damaged) // 2] ^= 1
        store.write(f"{MODELS}/99/model.mtps", bytes(damaged))
        refused(65, f"{MODELS}/99/model.mtps: ", "predict", "--bundle", MODELS)
        server = Server(MODELS)
        assert server.versions() == [32] and server.metric("mtps_versions_refused_total") == 1
        assert server.metric("mtps_newest_version_refused") == 1
        store.put("local/10/model.mtps", f"{MODELS}/99/model.mtps")
        server.until_serving(99)
        server.until(lambda: server.metric("mtps_newest_version_refused") == 0, "the end of the alarm")
        server.stop()

    with case("wrong keys, a missing bucket and a missing client get one line each"):
        shutil.rmtree("caches")
        for words in (["export", "early", "-o"], ["serve", "--port", 0, "--bundle"],
                      ["train", "-c", "small.yaml", "--publish"]):
            refused(64, "refuses the access keys", *words, MODELS, AWS_SECRET_ACCESS_KEY="wrong")
            refused(64, "does not exist", *words, "s3://nowhere/m")
            refused(64, "rclone", *words, MODELS, MTPS_RCLONE="/nowhere/rclone")

    with case("no temporary folder is left"):
        assert not list(Path(os.environ["TMPDIR"]).glob("mtps-bundle-*"))


def check_erasure(store):
    address = "s3://bucket/models/erased"
    with case("an export that knows an erased id is passed over, and keeps its files and its number"):
        shutil.copytree("late", "erased")
        mtps("export", "erased", "-o", address, "--version", 50)
        mtps("forget", "erased", "--id", "user=u3")
        mtps("export", "erased", "-o", address, "--version", 51)
        server = Server(address)
        assert server.versions() == [51] and server.metric("mtps_newest_version_refused") == 0
        store.remove(f"{address}/51")
        server.until_logged("version 51 is removed")
        assert server.versions() == [51] and server.metric("mtps_newest_version_refused") == 1
        refused(66, "no bundle at this address", "fetch", address, "-o", "nothing")
        assert scores(f"{address}/50") == scores("local/20")
        refused(73, "already exists", "export", "erased", "-o", address, "--version", 50)
        assert ask("export", "erased", "-o", address)["version"] == 51
        server.until(lambda: server.metric("mtps_newest_version_refused") == 0, "the end of the alarm")
        server.stop()


mtps("train", "-c", "small.yaml", "--run-dir", "early", "--set", "train.max_steps=10")
mtps("train", "-c", "small.yaml", "--run-dir", "late")
with store_for_all() as the_store:
    check_writing(the_store)
    check_reading(the_store)
    check_names()
    check_erasure(the_store)
    check_faults(the_store)
