"""The cases of access.sh: access.py CASE."""

import contextlib
import http.client
import json
import os
import resource
import shutil
import socket
import ssl
import subprocess
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

OLD, NEW = "the-old-token-of-a-test", "the-new-token-of-a-test"
SERVE = [os.environ["MTPS"], "serve", "--port", "0", "--json", "--threads", "2"]
SECRET = ["--token-file", "secret/tokens", "--tls-cert", "secret/tls.crt", "--tls-key", "secret/tls.key"]
RECOMMEND = "/v1/models/m:recommend"
BODY = b'{"user": 1, "top_k": 2}'
FOREIGN = {"Host": "other.example", "Origin": "http://other.example"}
PATIENCE = 30


def until(condition):
    end = time.monotonic() + PATIENCE
    while not condition():
        assert time.monotonic() < end, log()
        time.sleep(0.02)


def log():
    return Path("server.log").read_text()


def warnings(part):
    return sum(part in line and line.startswith("warning: ") for line in log().splitlines())


class Server:
    def __init__(self, *options, bundle="feed"):
        with open("server.log", "w") as errors:
            self.process = subprocess.Popen([*SERVE, f"m={bundle}", *options], stdout=subprocess.PIPE, stderr=errors)
        line = self.process.stdout.readline()
        assert line, log()
        self.url, self.port = (json.loads(line)[key] for key in ("url", "port"))
        self.tls = ssl.create_default_context(cafile="trusted.crt") if "--tls-cert" in options else None

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.process.terminate()
        assert self.process.wait(PATIENCE) == 0, log()

    def connect(self):
        if self.tls:
            return http.client.HTTPSConnection("127.0.0.1", self.port, timeout=PATIENCE, context=self.tls)
        return http.client.HTTPConnection("127.0.0.1", self.port, timeout=PATIENCE)

    def socket(self):
        return socket.create_connection(("127.0.0.1", self.port), PATIENCE)

    def ask(self, token, **request):
        with contextlib.closing(self.connect()) as connection:
            return ask(connection, token, **request)

    def presents(self, name):
        with self.tls.wrap_socket(self.socket(), server_hostname="127.0.0.1") as s:
            return s.getpeercert(True) == ssl.PEM_cert_to_DER_cert(Path(f"{name}.crt").read_text())

    def is_asleep(self):
        threads = Path(f"/proc/{self.process.pid}/task").glob("*/stat")
        return all(stat.read_text().rpartition(") ")[2][0] == "S" for stat in threads)


def ask(connection, token, path=RECOMMEND, body=BODY, **headers):
    if token:
        headers["Authorization"] = f"Bearer {token}"
    connection.request("POST" if body else "GET", path, body, headers)
    answer = connection.getresponse()
    answer.text = answer.read().decode()
    return answer


def rest_of(connection):
    """What the server sends until it closes the connection."""
    got = b""
    with connection, contextlib.suppress(ConnectionResetError):
        while more := connection.recv(65536):
            got += more
    return got


def refuses(code, part, *options):
    done = subprocess.run([*SERVE, "feed", *options], capture_output=True, text=True, timeout=PATIENCE, check=False)
    assert done.returncode == code and part in done.stderr and not done.stdout, done
    assert OLD not in done.stderr, done


def openssl(words):
    subprocess.run(["openssl", *words.split()], check=True)


def make_certificates():
    for name in "ab":
        openssl(
            f"req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN={name} "
            f"-addext subjectAltName=IP:127.0.0.1 -keyout {name}.key -out {name}.crt"
        )
    Path("trusted.crt").write_text(Path("a.crt").read_text() + Path("b.crt").read_text())


def mount(tokens, certificate="a", key="a"):
    """Replaces the files in secret/ as Kubernetes does: they are links through ..data, which is swapped."""
    data, folder = Path("secret/..data"), Path(f"secret/..{time.monotonic_ns()}")
    earlier = data.resolve() if data.exists() else None
    folder.mkdir(parents=True)
    (folder / "tokens").write_text("\n".join(tokens))
    shutil.copy(f"{certificate}.crt", folder / "tls.crt")
    shutil.copy(f"{key}.key", folder / "tls.key")
    os.symlink(folder.name, "secret/..next")
    os.replace("secret/..next", data)
    if earlier:
        shutil.rmtree(earlier)
    else:
        for name in os.listdir(folder):
            os.symlink(f"..data/{name}", f"secret/{name}")


def bad_token_files():
    for content, part in [
        (b"", "has no token"),
        (f"\r\n# {OLD}\n".encode(), "has no token"),
        (f"{OLD}\nshort\n".encode(), "tokens:2: a token must have 16"),
        (f"Bearer {OLD}".encode(), "without spaces"),
        (OLD.encode("utf-16"), "ASCII"),
        (b"${TOKEN_OF_THE_SERVER}", "brackets"),
        (b"<put-your-token-here>", "brackets"),
        (b'{"error":"forbidden"}', "brackets"),
        (f'"{OLD}"'.encode(), "quotes"),
    ]:
        Path("tokens").write_bytes(content)
        refuses(64, part, "--token-file", "tokens")
    os.mkfifo("pipe")
    for path in ("missing", "feed", "pipe"):
        refuses(66, path, "--token-file", path)
    refuses(64, "--token-file", "--token-file", "")


def misused_options():
    Path("tokens").write_text(OLD)
    refuses(66, "--token-file", "--token", OLD)
    refuses(66, "--tls-key", "--tls-cert", "tokens", f"--tls-key=-----BEGIN\n{OLD}\n-----END")
    refuses(64, "given twice", "--token-file", "tokens", "--token-file", "tokens")


def token_file_goes_bad():
    tokens, stray = Path("tokens"), "a-line-of-some-public-file"
    tokens.write_text(f"{OLD}\n{NEW}")
    with Server("--token-file", "tokens") as server:

        def statuses():
            assert server.ask(stray).status == 401
            return [server.ask(token).status for token in (None, OLD, NEW)]

        tokens.unlink()
        until(lambda: warnings("cannot open"))
        assert statuses() == [401, 200, 200]
        until(lambda: statuses() == [401, 401, 401])
        tokens.write_text(f"{OLD}\n{NEW}")
        until(lambda: statuses() == [401, 200, 200])
        tokens.write_text(f"{stray}\n{OLD[:5]}\n{NEW}")
        until(lambda: warnings("tokens:2"))
        assert statuses() == [401, 200, 200]
        until(lambda: warnings("1 token is valid"))
        assert statuses() == [401, 401, 200]
        tokens.write_text("")
        until(lambda: warnings("has no token"))
        assert statuses() == [401, 401, 200]
        until(lambda: warnings("0 tokens are valid") == 2)
        assert statuses() == [401, 401, 401]
        tokens.write_text(OLD)
        until(lambda: statuses() == [401, 200, 401])
        assert warnings("has no token") == 1


def traces():
    Path("tokens").write_text(NEW)
    with Server("--token-file", "tokens", "--log-lists", "lists", "-v") as server:
        refused = [server.ask(None), server.ask(OLD), server.ask(None, path=f"{RECOMMEND}?access_token={NEW}")]
        assert all(a.status == 401 and a.headers["WWW-Authenticate"].startswith("Bearer") for a in refused)
        served = json.loads(server.ask(NEW).text)["request_id"]
        metrics = server.ask(NEW, path="/metrics", body=None).text
    assert 'form="recommend",code="401"} 3' in metrics, metrics
    lists = "".join(path.read_text() for path in Path("lists").rglob("*.jsonl"))
    assert {json.loads(line)["request_id"] for line in lists.splitlines()} == {served}
    for text in (log(), metrics, lists, *(a.text for a in refused)):
        assert OLD not in text and NEW not in text, text


def foreign_site():
    with Server("--log-lists", "local-lists") as server:
        assert server.ask("a-token-for-the-proxy", Host="proxy.example").status == 200
        assert server.ask(None, Origin=server.url).status == 200
        assert server.ask(None, **FOREIGN).status == server.ask(None, Origin="null").status == 403
        assert 'form="recommend",code="403"} 2' in server.ask(None, path="/metrics", body=None).text
    assert sum(len(path.read_text().splitlines()) for path in Path("local-lists").rglob("*.jsonl")) == 2 * 2
    with Server("--no-token") as server:
        assert server.ask(None, **FOREIGN).status == 200
    Path("tokens").write_text(NEW)
    with Server("--token-file", "tokens") as server:
        assert [server.ask(token, **FOREIGN).status for token in (None, NEW)] == [401, 200]


def exposure():
    for address in ("0.0.0.0", "::", "0", "*"):
        refuses(64, "--token-file", "--listen", address)
    Path("tokens").write_text(NEW)
    refuses(64, "contradict", "--token-file", "tokens", "--no-token")
    for options in (["--token-file", "tokens"], ["--no-token"]):
        with Server("--listen", "0.0.0.0", *options):
            assert not warnings(""), log()


def dated(pem, year):
    """The certificate, valid only at the start of that year."""
    der = ssl.PEM_cert_to_DER_cert(pem)
    dates = der.index(b"\x30\x1e\x17\x0d") + 2
    return ssl.DER_cert_to_PEM_cert(der[:dates] + 2 * (b"\x17\x0d" + year + b"0101000000Z") + der[dates + 30 :])


def chains():
    def issue(name, issuer, days):
        openssl(
            f"req -new -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN={name} -keyout {name}.key -out csr"
        )
        openssl(
            f"x509 -req -in csr -CA {issuer}.crt -CAkey {issuer}.key -set_serial 1 -days {days} "
            f"-extfile extensions -out {name}.crt"
        )
        return Path(f"{name}.crt").read_text()

    def days_left():
        metrics = server.ask(NEW, path="/metrics", body=None).text
        end = int(metrics.split("\nmtps_certificate_expiry_timestamp_seconds ")[1].split()[0])
        return round((end - time.time()) / 86400)

    make_certificates()
    Path("extensions").write_text("basicConstraints=CA:TRUE\nsubjectAltName=IP:127.0.0.1\n")
    middle, leaf = issue("middle", "a", 5), issue("leaf", "middle", 9)
    Path("chain.crt").write_text(leaf + dated(middle, b"01"))
    refuses(64, "intermediate certificate expired on 2001", "--tls-cert", "chain.crt", "--tls-key", "leaf.key")
    Path("chain.crt").write_text(leaf + middle + dated(Path("a.crt").read_text(), b"01"))
    mount([NEW], "chain", "leaf")
    with Server(*SECRET) as server:
        server.tls.verify_flags = ssl.VERIFY_X509_TRUSTED_FIRST
        assert days_left() == 5
        mount([NEW])
        until(lambda: days_left() == 30)


def ciphers():
    openssl(
        "req -x509 -newkey rsa:2048 -nodes -subj /CN=rsa -addext subjectAltName=IP:127.0.0.1 "
        "-keyout rsa.key -out trusted.crt"
    )
    accepted = []
    with Server("--tls-cert", "trusted.crt", "--tls-key", "rsa.key") as server:
        server.tls.maximum_version = ssl.TLSVersion.TLSv1_2
        for offer in ("kRSA", "SHA1", "ECDHE+AESGCM"):
            server.tls.set_ciphers(offer)
            with contextlib.suppress(OSError):
                accepted.append((offer, server.ask(None).status))
    assert accepted == [("ECDHE+AESGCM", 200)], accepted


def bad_certificates():
    make_certificates()
    openssl("pkey -in a.key -aes128 -passout pass:phrase -out locked.key")
    pem = Path("a.crt").read_text()
    Path("half.crt").write_text(pem + pem[:200])
    Path("empty").touch()
    for name, year in (("past", b"01"), ("future", b"49")):
        Path(f"{name}.crt").write_text(dated(pem, year))
    openssl("req -x509 -key a.key -subj /CN=client -addext extendedKeyUsage=clientAuth -out client.crt")
    openssl("req -x509 -key a.key -subj /CN=a -addext keyUsage=keyAgreement -out unsigning.crt")
    openssl("req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-224 -nodes -subj /CN=a -keyout odd.key -out odd.crt")
    for certificate, key, part in [
        ("unsigning.crt", "a.key", "digitalSignature"),
        ("odd.crt", "odd.key", "key"),
        ("a.crt", "b.key", "do not match"),
        ("a.crt", "locked.key", "the key cannot be used"),
        ("a.crt", "empty", "the key cannot be used"),
        ("a.key", "a.crt", "the certificate cannot be read"),
        ("half.crt", "a.key", "the certificate cannot be read"),
        ("empty", "a.key", "the certificate cannot be read"),
        ("past.crt", "a.key", "expired on 2001-01-01"),
        ("future.crt", "a.key", "not valid before 2049-01-01"),
        ("client.crt", "a.key", "serverAuth"),
        ("", "", "--tls-"),
    ]:
        refuses(64, part, "--tls-cert", certificate, "--tls-key", key)
    refuses(66, "missing", "--tls-cert", "a.crt", "--tls-key", "missing")
    refuses(64, "requires --tls-key", "--tls-cert", "a.crt")
    refuses(64, "requires --tls-cert", "--tls-key", "a.key")


def replace_under_load():
    make_certificates()
    mount([OLD])
    token, used, stop = OLD, [None] * 4, threading.Event()

    def client(number):
        connection = server.connect()
        while not stop.wait(0.005):
            sent = token
            assert ask(connection, sent).text == expected
            used[number] = sent
            if number == 0:
                connection.close()

    with Server(*SECRET) as server, ThreadPoolExecutor(len(used)) as pool:
        kept = server.connect()
        expected = ask(kept, OLD).text
        assert len(json.loads(expected)["items"]) == 2
        clients = [pool.submit(client, number) for number in range(len(used))]
        try:
            until(lambda: set(used) == {OLD})
            mount([OLD, NEW], certificate="b", key="a")
            until(lambda: "2 tokens are valid" in log() and warnings("the earlier certificate stays"))
            assert server.presents("a")
            token = NEW
            until(lambda: set(used) == {NEW})
            mount([NEW], certificate="b", key="b")
            until(lambda: server.presents("b") and server.ask(OLD).status == 401)
            assert [ask(kept, sent).status for sent in (NEW, OLD)] == [200, 401]
            used[:] = [None] * len(used)
            until(lambda: all(used))
        finally:
            stop.set()
            for done in clients:
                done.result()


def tickets():
    def visit(session=None):
        with server.tls.wrap_socket(server.socket(), server_hostname="127.0.0.1", session=session) as s:
            s.sendall(b"GET /v2 HTTP/1.1\r\nHost: localhost\r\n\r\n")
            assert s.recv(65536).startswith(b"HTTP/1.1 401")
            return s.session, s.session_reused

    make_certificates()
    for version in (ssl.TLSVersion.TLSv1_2, ssl.TLSVersion.TLSv1_3):
        mount([NEW])
        with Server(*SECRET) as server:
            server.tls.maximum_version = version
            assert visit(visit()[0])[1], version
            earlier = visit()[0]
            mount([NEW], "b", "b")
            until(lambda: server.presents("b"))
            assert not visit(earlier)[1], version


def open_files():
    resource.setrlimit(resource.RLIMIT_NOFILE, (100, 600))
    refuses(64, "open files with 192 threads", "--threads", "192", "--max-connections", "200")
    with Server("--max-connections", "280") as server:
        assert resource.prlimit(server.process.pid, resource.RLIMIT_NOFILE) == (600, 600)


def stalled_handshakes():
    make_certificates()
    mount([NEW])

    def stall(server):
        outgoing = ssl.MemoryBIO()
        with contextlib.suppress(ssl.SSLWantReadError):
            server.tls.wrap_bio(ssl.MemoryBIO(), outgoing, server_hostname="127.0.0.1").do_handshake()
        hello = outgoing.read()
        for part in (b"", hello[:20], hello):
            connection = server.socket()
            connection.sendall(part)
            yield connection

    with Server(*SECRET, "--header-time", "600") as server:
        stalled = list(stall(server))
        assert server.ask(NEW).status == 200
        until(server.is_asleep)
    with Server(*SECRET, "--header-time", "2") as server:
        stalled = list(stall(server))
        for connection in stalled:
            rest_of(connection)
        assert '"header"} 3' in server.ask(NEW, path="/metrics", body=None).text


def limits_with_tls():
    make_certificates()
    mount([NEW])
    large = BODY + b" " * 900_000
    with Server(*SECRET, "--max-body", "1000000", "--batch-rows", "8") as server:
        assert server.url.startswith("https://")
        assert server.ask(NEW, path=server.url + RECOMMEND).status == 200
        for token, pieces, status in ((NEW, [large], 200), (NEW, [large] * 8, 413), (OLD, [large] * 8, 401)):
            assert server.ask(token, body=b"".join(pieces)).status == status
            assert server.ask(token, body=iter(pieces)).status == status
        plain = server.socket()
        plain.sendall(b"GET /v2/health/live HTTP/1.0\r\n\r\n")
        assert b"HTTP" not in rest_of(plain)
    with Server(*SECRET, "--max-connections", "1") as server:
        kept = server.connect()
        assert ask(kept, NEW).status == 200
        assert rest_of(server.socket()) == b""


globals()[sys.argv[1]]()
