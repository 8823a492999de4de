"""What clouds do and SeaweedFS does not: regions, keys that expire, archives, and Azure's secrets. The stores are played here."""
import base64
import email.utils
import hashlib
import http.server
import os
import re
import threading
import urllib.parse

from cases import HEADER, IDLE, Job, check, config, digest, errors, mtps, rows, run_cases, until, write
from store import FOREIGN, Proxy

WRITTEN = 1700000000


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def log_message(self, *_):
        pass

    def answer(self, status, body=b"", headers=()):
        self.send_response(status)
        for name, value in {"Content-Length": len(body), **dict(headers)}.items():
            self.send_header(name, value)
        self.end_headers()
        if self.command != "HEAD":
            self.wfile.write(body)

    def refuse(self, status, code, headers=()):
        self.answer(status, f"<Error><Code>{code}</Code><Message>no</Message></Error>".encode(), headers)

    def send_listing(self, query):
        prefix, entries = query.get("prefix", ""), {}
        for key, data in sorted(self.server.cloud.objects.copy().items()):
            folder, slash, _ = key[len(prefix):].partition("/")
            if key.startswith(prefix) and slash and query.get("delimiter"):
                entries[folder + "/"] = f"<CommonPrefixes><Prefix>{prefix}{folder}/</Prefix></CommonPrefixes>"
            elif key.startswith(prefix):
                entries[key] = (f"<Contents><Key>{key}</Key><Size>{len(data)}</Size><ETag>{hashlib.md5(data).hexdigest()}</ETag>"
                                "<LastModified>2023-11-14T22:13:20Z</LastModified></Contents>")
        self.answer(200, f"<ListBucketResult><IsTruncated>false</IsTruncated>{''.join(entries.values())}</ListBucketResult>".encode())

    def send_object(self, data):
        headers = {"ETag": hashlib.md5(data).hexdigest(), "Last-Modified": email.utils.formatdate(WRITTEN, usegmt=True)}
        span = re.match(r"bytes=(\d+)-(\d+)", self.headers.get("Range") or self.headers.get("x-ms-range", ""))
        if not span:
            return self.answer(200, data, headers)
        return self.answer(206, data[int(span[1]):int(span[2]) + 1], {**headers, "Content-Range": f"{span[0].replace('=', ' ')}/{len(data)}"})

    def handle_request(self):
        cloud, url = self.server.cloud, urllib.parse.urlsplit(self.path)
        query, key = dict(urllib.parse.parse_qsl(url.query)), urllib.parse.unquote(url.path).partition("/bucket/")[2]
        authorization = self.headers.get("Authorization", "")
        cloud.proofs.add(authorization.partition(":")[0] or query.get("sig"))
        signed = re.search(r"Credential=(\w+)/\d+/([\w-]+)", authorization)
        if signed and signed[1] != cloud.key:
            return self.refuse(400, "ExpiredToken")
        if signed and signed[2] != cloud.region:
            return self.refuse(301, "PermanentRedirect", {"x-amz-bucket-region": cloud.region})
        if query.get("comp") == "list":  # of Azure, whose keys here may only read
            return self.refuse(403, "AuthorizationPermissionMismatch")
        if not key:
            return self.send_listing(query)
        if key not in cloud.objects:
            return self.refuse(404, "NoSuchKey")
        if self.command == "GET" and key in cloud.refused:
            return self.refuse(*cloud.refused[key])
        return self.send_object(cloud.objects[key])

    do_GET = do_HEAD = handle_request


class Cloud:
    """A bucket that can be read as one of S3. Its objects can also be read as those of Azure."""
    address = "s3://bucket"

    def __init__(self):
        self.objects = {f"log/{i}.csv": (HEADER + rows(1000 * i, 600)).encode() for i in range(2)}
        self.refused = {}  # for each key, the status and the code that a GET gets
        self.proofs = set()  # who has signed the requests
        self.region, self.key = "us-east-1", None
        self.renew_key("first")
        write("aws-config", "")
        server = Proxy(("127.0.0.1", 0), Handler)
        server.cloud = self
        self.url = f"http://127.0.0.1:{server.server_port}"
        threading.Thread(target=server.serve_forever, daemon=True).start()

    def renew_key(self, key):
        write("aws-keys.new", "".join(f"[{p}]\naws_access_key_id = {key}\naws_secret_access_key = dummy\n" for p in ("default", "work")))
        os.replace("aws-keys.new", "aws-keys")
        self.key = key

    def environment(self, **more):
        own = {k: v for k, v in os.environ.items() if not k.startswith(FOREIGN) and not k.lower().endswith("_proxy")}
        # A client that overlooks the endpoint ends up at this server, which refuses to connect it.
        return {**own, "HTTP_PROXY": self.url, "HTTPS_PROXY": self.url, "AWS_ENDPOINT_URL": self.url, "AWS_EC2_METADATA_DISABLED": "true",
                "AWS_CONFIG_FILE": "aws-config", "AWS_SHARED_CREDENTIALS_FILE": "aws-keys", "RCLONE_CONFIG": os.devnull, **more}


def train(cloud, name, source, *words, **env):
    return mtps(cloud, "train", "-c", config(name, {"train": source}), "--run-dir", name, *words, **env)


def is_refused(result, words):
    return result.returncode == 64 and len(errors(result)) == 1 and words in errors(result)[0]


def regions(cloud):
    cloud.region = "eu-north-1"
    remote = {"RCLONE_CONFIG_FAR_TYPE": "s3", "RCLONE_CONFIG_FAR_PROVIDER": "Other", "RCLONE_CONFIG_FAR_ENV_AUTH": "true",
              "RCLONE_CONFIG_FAR_ENDPOINT": cloud.url}
    for i, address in enumerate(("s3://bucket/log/", "rclone://far/bucket/log/")):
        result = train(cloud, f"far{i}", address, *IDLE, **remote)
        check(f"{address} in another region does not look empty", is_refused(result, "another region"), result.stderr)
    write("aws-config", "[default]\nregion = us-west-2\n[profile work]\nregion = eu-north-1\n")
    result = train(cloud, "profile", "s3://bucket/log", AWS_PROFILE="work")
    check("the profile gives the region", "1200 rows" in result.stderr.replace(",", "") and not result.returncode, result.stderr)
    result = train(cloud, "variable", "s3://bucket/log", AWS_REGION="eu-north-1")
    check("  unless a variable does", not result.returncode, result.stderr)


def renewed_keys(cloud):
    with Job(cloud, "renewed", {"train": "s3://bucket/log/"}) as job:
        job.awaits("a job follows a log", "log/1.csv")
        cloud.renew_key("second")
        cloud.objects["log/2.csv"] = (HEADER + rows(2000, 600)).encode()
        job.awaits("  and goes on with renewed keys", "log/2.csv")
    cloud.key = "third"
    result = train(cloud, "expired", "s3://bucket/log/")
    check("keys that are not renewed are refused", is_refused(result, "ExpiredToken"), result.stderr)


def unreadable_objects(cloud):
    for code, words in (("InvalidObjectState", "log/1.csv: the object is archived"), ("AccessDenied", "denies reading it (AccessDenied")):
        cloud.refused["log/1.csv"] = (403, code)
        result = train(cloud, code, "s3://bucket/log")
        check(f"{code} is told as the cause", is_refused(result, words), result.stderr)
    cloud.refused["log/1.csv"] = (403, "InvalidObjectState")
    cloud.objects["log/2.csv"] = (HEADER + rows(2000, 600)).encode()
    with Job(cloud, "archive", {"train": "s3://bucket/log/"}) as job:
        job.awaits("a followed job warns of an archived object", "log/1.csv: the object is archived", job.text)
        job.awaits("  and reads the next", "log/2.csv")


def failing_object(cloud):
    cloud.refused["log/1.csv"] = (500, "InternalError")
    with Job(cloud, "failing", {"train": "s3://bucket/log/"}) as job:
        job.awaits("one object that keeps failing is a notice, though listings work", "log/1.csv: the store does not answer", job.text)
        check("  with its cause", "InternalError" in job.text(), job.text())
        cloud.refused.clear()
        job.awaits("  and is read in the end", "log/1.csv")
        waiting = re.compile(r'waiting_since\S*store_unavailable\S* 0\b')
        check("  which ends the notice", until(lambda: waiting.search(job.text("failing/metrics.prom"))))


def namesakes(cloud):
    cloud.objects["log/day"] = cloud.objects["log/day.csv"] = cloud.objects["log/day/0.csv"] = (HEADER + rows(5000, 100)).encode()
    cloud.objects["log/marked"], cloud.objects["log/marked/0.csv"] = b"", (HEADER + rows(6000, 100)).encode()
    for i, (source, words) in enumerate((("log", "s3://bucket/log/day is left out"), ("log/d*", "s3://bucket/log/day is left out"),
                                         ("log/day", "the folder with the same name is left out"))):
        result = train(cloud, f"namesake{i}", "s3://bucket/" + source)
        check(f"one warning says what {source} hides", result.stderr.count("same name") == 1 and words in result.stderr, result.stderr)
    for i, source in enumerate(("log/day/", "log/marked", "log/day.csv")):
        result = train(cloud, f"plain{i}", "s3://bucket/" + source)
        check(f"{source} hides nothing", not result.returncode and "same name" not in result.stderr, result.stderr)


def azure_secrets(cloud):
    key, endpoint = base64.b64encode(b"a dummy key").decode(), cloud.url + "/shop"
    named = {"AZURE_STORAGE_ACCOUNT": "shop", "RCLONE_AZUREBLOB_ENDPOINT": endpoint}
    ways = {"key": ({**named, "AZURE_STORAGE_KEY": key}, "SharedKey shop"),
            "own-key": ({**named, "RCLONE_AZUREBLOB_KEY": key}, "SharedKey shop"),
            "token": ({**named, "AZURE_STORAGE_SAS_TOKEN": "?sv=2024-05-04&sig=dummysignature"}, "dummysignature"),
            "string": ({"AZURE_STORAGE_CONNECTION_STRING": f"AccountName=shop;AccountKey={key};BlobEndpoint={endpoint}"}, "SharedKey shop")}
    write("local.csv", cloud.objects["log/0.csv"])
    train(cloud, "local", "local.csv")
    for name, (env, proof) in ways.items():
        cloud.proofs.clear()
        result = train(cloud, name, "az://bucket/log/0.csv", **env)
        check(f"Azure is read with a {name}", cloud.proofs == {proof} and digest(cloud, name) == digest(cloud, "local"), cloud.proofs, result.stderr)
    closed = Proxy(("127.0.0.1", 0), Handler)
    closed.server_close()
    env = {**ways["token"][0], "RCLONE_AZUREBLOB_ENDPOINT": f"http://127.0.0.1:{closed.server_port}/shop", "MTPS_STORE_PATIENCE": "0"}
    result = train(cloud, "down", "az://bucket/log/0.csv", "-v", **env)
    check("a failure does not show the token", result.returncode == 74 and "dummysignature" not in result.stderr, result.stderr)


run_cases([regions, renewed_keys, unreadable_objects, failing_object, namesakes, azure_secrets], Cloud)
