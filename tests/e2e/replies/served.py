"""A running `mtps serve`, and a folder in which it gets new versions."""

import contextlib
import http.client
import json
import os
import shutil
import subprocess
import tempfile
import time

PATIENCE = 150  # seconds after which the server counts as hung


class ServerFailed(Exception):
    """The server has crashed or hangs, or a sanitizer has ended it."""


class Client(http.client.HTTPConnection):
    """One connection, for one thread."""

    def __init__(self, port, pid=None):
        super().__init__("127.0.0.1", port, timeout=PATIENCE)
        self.pid = pid

    def fetch(self, path, body=None):
        """Gives the status and the bytes of the reply."""
        self.request("POST" if body else "GET", path, body, {"Content-Type": "application/json"})
        reply = self.getresponse()
        return reply.status, reply.read()

    def ask(self, verb, body, model="m"):
        return self.fetch(f"/v1/models/{model}:{verb}", json.dumps(body).encode())

    def publish(self, bundle, folder, version):
        """Copies a bundle into the served folder, and waits until that version answers."""
        shutil.copytree(bundle, folder / "next")
        (folder / "next").rename(folder / str(version))
        deadline, pause = time.monotonic() + PATIENCE, 0.002
        while self.fetch(f"/v2/models/m/versions/{version}/ready")[0] != http.client.OK:
            if time.monotonic() > deadline:
                raise TimeoutError(f"version {version} is never served")
            time.sleep(pause := min(1.5 * pause, 0.2))


@contextlib.contextmanager
def serving(options, variables=(), launcher=()):
    """Gives a client. The server must end with the exit code 0."""
    command = [*launcher, os.environ["MTPS"], "serve", "--port=0", "--json", "-q", f"--idle-time={10 * PATIENCE}", *options]
    fault = None
    with tempfile.TemporaryFile("w+", errors="replace") as log:
        with subprocess.Popen(command, env=os.environ | dict(variables), stdout=subprocess.PIPE, stderr=log) as process:
            try:
                if line := process.stdout.readline():
                    with contextlib.closing(Client(json.loads(line)["port"], process.pid)) as client:
                        yield client
                else:
                    fault = f"it does not start ({process.wait()})"
            except (OSError, http.client.HTTPException) as error:
                fault = repr(error)
            finally:
                process.terminate()
        if fault or process.returncode:
            log.seek(0)
            raise ServerFailed(f"the server ends with {process.returncode}: {fault or ''}\n{log.read()[-6000:]}")
