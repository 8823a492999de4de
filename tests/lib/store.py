"""An S3 server for tests: SeaweedFS on loopback, with dummy keys, behind a proxy.

The proxy adds delay, fails a share of the requests, goes down, and logs each request. Programs
under test reach the store through it, with the variables in Store.env. The methods that put, get,
list and remove objects go around it, so they always work and are not in the log.

    with Store() as store:
        store.put("log", store.address + "/log")
        store.set(delay=0.02, fail=0.05)
        subprocess.run([mtps, ...], env=store.environment())

store.sh gives the same to shell scripts.
"""
import ctypes
import http.client
import http.server
import json
import os
import random
import shlex
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import threading
import time
import urllib.parse

KEY, SECRET = "dummy-key", "dummy-secret-of-the-test"
# Settings that could lead a client to another store, or give it other keys.
FOREIGN = ("AWS_", "RCLONE_", "AZURE_", "GOOGLE_")
TOOLS = os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../build/store-tools/bin")


def find(program):
    """The path of rclone or weed, or None. launch/install.sh puts them in build/store-tools."""
    return shutil.which(program, path=os.path.normpath(TOOLS) + os.pathsep + os.environ["PATH"])


def missing():
    """Why there can be no store here, or None."""
    return next((f"{name} is not installed" for name in ("rclone", "weed") if not find(name)), None)


def free_ports(n):
    sockets = [socket.create_server(("127.0.0.1", 0)) for _ in range(n)]
    ports = [s.getsockname()[1] for s in sockets]
    for s in sockets:
        s.close()
    return ports


def die_with_parent(how=signal.SIGKILL):
    ctypes.CDLL(None).prctl(1, how)  # PR_SET_PDEATHSIG


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True
    upstream = None

    def log_message(self, *_):
        pass

    def body(self):
        if self.headers.get("Transfer-Encoding") != "chunked":
            size = int(self.headers.get("Content-Length", 0))
            data = self.rfile.read(size)
            if len(data) < size:
                raise ConnectionError("the client has gone")
            return data
        parts = []
        while size := int(self.rfile.readline().split(b";")[0], 16):
            parts.append(self.rfile.read(size))
            self.rfile.readline()
        while self.rfile.readline().strip():
            pass
        return b"".join(parts)

    def answer(self, status, headers, body, cut=False):
        self.send_response_only(status)
        for name, value in headers:
            self.send_header(name, value)
        self.end_headers()
        if self.command != "HEAD":
            self.wfile.write(body[:len(body) // 2] if cut else body)
        self.close_connection = self.close_connection or cut

    def refuse(self, status, code):
        body = f"<Error><Code>{code}</Code><Message>{code}</Message></Error>".encode()
        self.answer(status, [("Content-Length", len(body))], body)

    def ask_server(self, body):
        # The Host header stays, since it is part of the signature.
        headers = {k: v for k, v in self.headers.items() if k.lower() not in ("expect", "transfer-encoding")}
        if not self.upstream:
            self.upstream = http.client.HTTPConnection("127.0.0.1", self.server.store.server_port)
        self.upstream.request(self.command, self.path, body or None, headers)
        reply = self.upstream.getresponse()
        data = reply.read()
        kept = [(k, v) for k, v in reply.getheaders() if k.lower() != "transfer-encoding"]
        if reply.getheader("Content-Length") is None and self.command != "HEAD":
            kept.append(("Content-Length", len(data)))
        return reply.status, kept, data

    def forward(self):
        store, body = self.server.store, self.body()
        if self.path.startswith("/.set?"):
            store.set(**{k: float(v) for k, v in urllib.parse.parse_qsl(self.path[6:])})
            return self.answer(200, [("Content-Length", 0)], b"")
        time.sleep(store.delay)
        if store.before_request:
            store.before_request(self.command, self.path, self.headers)
        fault = store.draw_fault()
        # A lost or cut answer belongs to a request that the server has carried out.
        status, headers, data = self.ask_server(body) if fault in (None, "lost", "cut") else (0, [], b"")
        store.record(self.command, self.path, self.headers.get("Range", "-"), fault or status, len(data))
        if fault in ("down", "lost"):
            self.close_connection = True
        elif fault == "throttled":
            self.refuse(503, "SlowDown")
        elif fault == "error":
            self.refuse(500, "InternalError")
        else:
            self.answer(status, headers, data, cut=fault == "cut")

    do_GET = do_HEAD = do_PUT = do_POST = do_DELETE = forward


class Proxy(http.server.ThreadingHTTPServer):
    request_queue_size = 256

    def handle_error(self, *_):  # clients are killed in the middle of requests
        pass


class Store:
    """address: a fresh bucket. env: the variables that lead to it. log: the path of a file with a
    line for each request: METHOD PATH RANGE STATUS-OR-FAULT BYTES-OF-THE-ANSWER."""

    def __init__(self, parent=None):
        self.folder = tempfile.mkdtemp(prefix="mtps-store-", dir=parent)
        self.address = "s3://bucket"
        self.log = os.path.join(self.folder, "requests.log")
        self.delay = self.fail = self.down = 0
        self.before_request = None  # called with (method, path, headers) on the proxy's threads
        self.random, self.lock = random.Random(1), threading.Lock()
        self.log_file = open(self.log, "a", buffering=1)
        self.server = self.proxy = None
        self.sockets = []

    def __enter__(self):
        self.proxy = Proxy(("127.0.0.1", 0), Handler)
        self.proxy.store = self
        self.env = {
            "AWS_ENDPOINT_URL": f"http://127.0.0.1:{self.proxy.server_port}",
            "AWS_ACCESS_KEY_ID": KEY, "AWS_SECRET_ACCESS_KEY": SECRET, "AWS_REGION": "us-east-1",
            "AWS_EC2_METADATA_DISABLED": "true", "AWS_CONFIG_FILE": os.devnull,
            "AWS_SHARED_CREDENTIALS_FILE": os.devnull, "RCLONE_CONFIG": os.devnull,
            "MTPS_RCLONE": find("rclone"),
            # A client that overlooks the endpoint ends up at the proxy, which refuses to connect it.
            "HTTPS_PROXY": f"http://127.0.0.1:{self.proxy.server_port}",
        }
        # Another process may take a port between its choice and its use.
        if not any(self.start_server() for _ in range(3)):
            with open(os.path.join(self.folder, "weed.log")) as log:
                raise RuntimeError("SeaweedFS does not start:\n" + log.read()[-2000:])
        threading.Thread(target=self.proxy.serve_forever, daemon=True).start()
        return self

    def __exit__(self, *_):
        self.server.kill()
        self.server.wait()
        self.proxy.shutdown()
        self.log_file.close()
        for path in filter(os.path.exists, self.sockets):
            os.remove(path)
        shutil.rmtree(self.folder, ignore_errors=True)

    def start_server(self):
        data = tempfile.mkdtemp(dir=self.folder)
        with open(os.path.join(data, "s3.json"), "w") as f:
            json.dump({"identities": [{"name": "test", "credentials": [{"accessKey": KEY, "secretKey": SECRET}],
                                       "actions": ["Admin", "Read", "Write", "List", "Tagging"]}]}, f)
        names = [f"{part}.port{kind}" for part in ("master", "volume", "filer", "s3") for kind in ("", ".grpc")]
        ports = dict(zip(names, free_ports(len(names)), strict=True))
        self.server_port = ports["s3.port"]
        command = [find("weed"), "-logtostderr", "server", "-dir=.", "-ip=127.0.0.1", "-ip.bind=127.0.0.1",
                   "-master.telemetry=false", "-master.peers=none", "-master.volumeSizeLimitMB=2048",
                   "-volume.max=32", "-volume.minFreeSpace=0", "-filer.localSocket=filer.sock", "-s3",
                   "-s3.config=s3.json", "-s3.port.iceberg=0", "-s3.localSocket=s3.sock",
                   *(f"-{name}={port}" for name, port in ports.items())]
        # SeaweedFS makes these in /tmp, whatever TMPDIR says.
        self.sockets += [f"/tmp/seaweedfs-{name[:-10]}-grpc-{port}.sock" for name, port in ports.items() if "grpc" in name]
        with open(os.path.join(self.folder, "weed.log"), "w") as log:
            self.server = subprocess.Popen(command, cwd=data, stdin=subprocess.DEVNULL, stdout=log, stderr=log,
                                           env={"HOME": data, "TMPDIR": data}, preexec_fn=die_with_parent)  # noqa: PLW1509
        end = time.monotonic() + 150
        while self.server.poll() is None and time.monotonic() < end:
            try:
                socket.create_connection(("127.0.0.1", self.server_port)).close()
                self.write(self.address + "/probe", b"x" * 2000)
                self.remove(self.address + "/probe")
                return True
            except (OSError, subprocess.CalledProcessError):
                time.sleep(0.2)
        self.server.kill()
        return False

    def environment(self, **more):
        """The whole environment for a program under test."""
        own = {k: v for k, v in os.environ.items() if not k.startswith(FOREIGN)}
        return {**own, **self.env, "no_proxy": "127.0.0.1", **more}

    def set(self, delay=None, fail=None, down=None):
        """delay: seconds added to each request. fail: the share that fails. down: all fail."""
        for name, value in (("delay", delay), ("fail", fail), ("down", down)):
            if value is not None:
                setattr(self, name, value)

    def draw_fault(self):
        with self.lock:
            if self.down:
                return "down"
            if self.random.random() < self.fail:
                return self.random.choice(["throttled", "error", "lost", "cut"])
        return None

    def record(self, *fields):
        with self.lock:
            print(*fields, file=self.log_file)

    def requests(self):
        """The log, as lists of its fields."""
        with open(self.log) as f:
            return [line.split() for line in f]

    def remote(self):
        return f":s3,provider=SeaweedFS,env_auth,endpoint='http://127.0.0.1:{self.server_port}':"

    def rclone(self, *words, data=None):
        words = [self.remote() + str(w)[5:] if str(w).startswith("s3://") else str(w) for w in words]
        return subprocess.run([find("rclone"), "-q", *words], env=self.environment(), input=data,
                              check=True, capture_output=True).stdout

    def put(self, path, address):
        """Copies a file or a folder."""
        # SeaweedFS compresses what it takes for text, and then unpacks 8 MiB for each range that is read.
        self.rclone("copyto", "--ignore-times", "--copy-links", "--transfers=8",
                    "--header-upload=Content-Type: application/zstd", path, address)

    def get(self, address, path):
        self.rclone("copyto", "--ignore-times", address, path)

    def write(self, address, data):
        self.rclone("rcat", address, data=data)

    def read(self, address):
        return self.rclone("cat", address)

    def ls(self, address):
        """The names of the objects at any depth, sorted."""
        return sorted(self.rclone("lsf", "-R", "--files-only", address).decode().splitlines())

    def remove(self, address):
        """Removes an object, or all objects in a folder."""
        self.rclone("delete", address)


def serve(folder):
    """For store.sh: writes FOLDER/env, and runs until the parent ends."""
    signal.signal(signal.SIGTERM, lambda *_: sys.exit())
    die_with_parent(signal.SIGTERM)
    with Store(folder) as store:
        with open(os.path.join(folder, "env.tmp"), "w") as f:
            for name, value in store.env.items():
                print(f"export {name}={shlex.quote(value)}", file=f)
            for name, value in (("STORE", store.address), ("STORE_LOG", store.log), ("store_remote", store.remote())):
                print(f"{name}={shlex.quote(value)}", file=f)
        os.rename(os.path.join(folder, "env.tmp"), os.path.join(folder, "env"))
        signal.pause()


if __name__ == "__main__":
    if sys.argv[1] == "missing":
        print(missing() or "")
    else:
        serve(sys.argv[2])
