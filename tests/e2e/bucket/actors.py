"""The commands, jobs, servers and clients of the tests of bundles at addresses."""

import atexit
import collections
import contextlib
import json
import os
import re
import subprocess
import threading
import time
import urllib.error
import urllib.request
from pathlib import Path

from store import Store

MTPS = os.environ["MTPS"]
PATIENCE = 150  # seconds after which something counts as hung
REQUEST = {"instances": [{"user": "u3", "item": "i5"}, {"user": "u100", "item": "i70"}]}


@contextlib.contextmanager
def store_for_all():
    """A store that every child process is led to."""
    with Store() as store:
        environment = store.environment()
        os.environ.clear()
        os.environ.update(environment)
        yield store


@contextlib.contextmanager
def case(sentence):
    print(f"      {sentence} ...", flush=True)
    yield
    print(f"ok    {sentence}", flush=True)


def until(condition, what):
    end = time.monotonic() + PATIENCE
    while not condition():
        assert time.monotonic() < end, f"this has not happened: {what}"
        time.sleep(0.03)


def run(*words, **env):
    return subprocess.run([MTPS, *map(str, words)], env={**os.environ, **env}, capture_output=True, text=True,
                          stdin=subprocess.DEVNULL, timeout=PATIENCE, check=False)


def mtps(*words):
    done = run(*words)
    assert done.returncode == 0, (words, done.returncode, done.stderr)
    return done.stdout


def ask(*words):
    return json.loads(mtps(*words, "--json"))


def refused(code, pattern, *words, **env):
    done = run(*words, **env)
    lines = [line for line in done.stderr.splitlines() if line.startswith("error: ")]
    assert done.returncode == code and len(lines) == 1 and re.search(pattern, lines[0]), (words, done)
    assert "mtps-bundle-" not in done.stderr, f"a temporary folder is named: {done.stderr}"


def scores(bundle):
    text = mtps("predict", "-q", "--bundle", bundle, "-i", "eval.csv", "-o", "-")
    assert len(text.splitlines()) == 1001
    return text


def deliver(*numbers, folder="log"):
    """Adds files of 200 rows to a log."""
    header, *rows = Path("all.csv").read_text().splitlines(keepends=True)
    os.makedirs(folder, exist_ok=True)
    for n in numbers:
        Path("next.csv").write_text(header + "".join(rows[200 * (n - 1):200 * n]))
        os.rename("next.csv", f"{folder}/{100 + n}.csv")


def published(store, address):
    """The numbers of all model files in generations, hidden or not."""
    found = (re.fullmatch(r"generation-[^/]*/(\d+)/model\.mtps", name) for name in store.ls(address))
    return sorted(int(match[1]) for match in found if match)


def transfers(requests, method):
    """How often each part was sent or received in full."""
    done = (path for verb, path, _, status, _ in requests if verb == method and status in ("200", "206"))
    return collections.Counter(re.findall(r"/parts/(\w+)\.mtps", " ".join(done)))


class Process:
    """A command in the background, with its log in a file."""

    count = 0

    def __init__(self, *words):
        Process.count += 1
        self.path = Path(f"process-{Process.count}.log")
        with self.path.open("w") as log:
            self.child = subprocess.Popen([MTPS, *map(str, words)], stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                                          stderr=log)
        atexit.register(self.kill)

    def log(self):
        return self.path.read_text()

    def until(self, condition, what):
        def holds():
            assert self.child.poll() is None, f"it has ended before {what}:\n{self.log()}"
            return condition()

        try:
            until(holds, what)
        except AssertionError:
            print(self.log()[-3000:])
            raise

    def until_logged(self, pattern, times=1):
        self.until(lambda: len(re.findall(pattern, self.log())) >= times, pattern)

    def stop(self):
        self.child.terminate()
        return self.child.wait(PATIENCE)

    def kill(self):
        self.child.kill()
        self.child.wait()


class Job(Process):
    def __init__(self, address, *more):
        super().__init__("train", "-c", "m.yaml", "--follow", "--publish", address, *more)

    def until_published(self, version):
        self.until_logged(rf"version={version} step=")


class Server(Process):
    """Serves the model m. Between start_client() and its end, a client sends one request after the other."""

    def __init__(self, address, *more):
        super().__init__("serve", "--port", 0, "--json", "--threads", 1, "--poll", 1, "--bundle", f"m={address}", *more)
        line = self.child.stdout.readline()
        assert line, self.log()
        self.url = json.loads(line)["url"]
        self.opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        self.statuses, self.client, self.is_ending = collections.Counter(), None, False

    def request(self, path, body=None):
        try:
            with self.opener.open(self.url + path, body and json.dumps(body).encode(), PATIENCE) as answer:
                return answer.status, answer.read().decode()
        except urllib.error.HTTPError as error:
            return error.code, error.read().decode()
        except OSError as error:
            return 0, str(error)

    def predict(self):
        status, text = self.request("/v1/models/m:predict", REQUEST)
        assert status == 200, text
        return json.loads(text)["predictions"]

    def metric(self, name):
        return float(re.search(rf"^{name}\S* (\S+)$", self.request("/metrics")[1], re.MULTILINE)[1])

    def versions(self):
        return [int(v) for v in re.findall(r'^mtps_version\{.*version="(\d+)"', self.request("/metrics")[1], re.MULTILINE)]

    def until_serving(self, version):
        self.until(lambda: self.versions()[:1] == [version], f"serving version {version}")

    def start_client(self):
        def keep_asking():
            while not self.is_ending:
                self.statuses[self.request("/v1/models/m:predict", REQUEST)[0]] += 1
                time.sleep(0.02)

        self.client = threading.Thread(target=keep_asking, daemon=True)
        self.client.start()

    def stop(self):
        self.is_ending = True
        if self.client:
            self.client.join()
            assert list(self.statuses) == [200], f"requests have failed: {self.statuses}"
        assert super().stop() == 0, self.log()


def predictions(bundle):
    """What a server of local files answers."""
    server = Server(bundle)
    answer = server.predict()
    server.stop()
    return answer


class Gate:
    """Holds the first request that matches until it is opened."""

    def __init__(self, store, method, pattern):
        self.method, self.pattern = method, pattern
        self.reached, self.opened, self.lock = threading.Event(), threading.Event(), threading.Lock()
        store.before_request = self.see

    def see(self, method, path, _):
        with self.lock:
            if self.reached.is_set() or method != self.method or not re.search(self.pattern, path):
                return
            self.reached.set()
        self.opened.wait(PATIENCE)

    def until_reached(self):
        assert self.reached.wait(PATIENCE), f"no request {self.method} {self.pattern}"

    def open(self):
        self.opened.set()
