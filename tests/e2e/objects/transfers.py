"""Large files reach a store that throttles, breaks off or is slow, and come back. The store is played here."""
import email.utils
import glob
import hashlib
import http.server
import os
import shutil
import threading
import urllib.parse

from cases import HEADER, check, config, digest, errors, mtps, rows, run_cases, write
from store import FOREIGN, Proxy

WRITTEN = 1700000000


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def log_message(self, *_):
        pass

    def answer(self, status, body=b"", headers=(), most=None):
        self.send_response(status)
        for name, value in {"Content-Length": len(body), **dict(headers)}.items():
            self.send_header(name, value)
        self.end_headers()
        if self.command != "HEAD":
            self.wfile.write(body[:most])
            self.close_connection = len(body[:most]) < len(body)

    def take_part(self, number, body):
        bucket = self.server.bucket
        bucket.sent.append(number)
        if bucket.ignores(number):
            self.close_connection = True
            return self.rfile.read(1)  # until the client hangs up
        if bucket.refuses(number):
            return self.answer(503, b"<Error><Code>SlowDown</Code></Error>")
        bucket.parts[number] = body
        return self.answer(200, headers={"ETag": hashlib.md5(body).hexdigest()})

    def send_object(self, key):
        bucket = self.server.bucket
        data, tag = bucket.objects[key]
        headers = {"ETag": tag, "Last-Modified": email.utils.formatdate(WRITTEN, usegmt=True)}
        if self.command == "GET":
            bucket.fetched.append(key)
        if "Range" not in self.headers:
            return self.answer(200, data, headers)
        first, last = map(int, self.headers["Range"][len("bytes="):].split("-"))
        return self.answer(206, data[first:last + 1], {**headers, "Content-Range": f"bytes {first}-{last}/{len(data)}"}, bucket.longest_reply)

    def handle_request(self):
        bucket, url = self.server.bucket, urllib.parse.urlsplit(self.path)
        query, key = dict(urllib.parse.parse_qsl(url.query, True)), urllib.parse.unquote(url.path).partition("/bucket/")[2]
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        if "uploads" in query:
            bucket.parts = {}
            return self.answer(200, b"<InitiateMultipartUploadResult><UploadId>1</UploadId></InitiateMultipartUploadResult>")
        if "partNumber" in query:
            return self.take_part(int(query["partNumber"]), body)
        if self.command == "POST":
            bucket.put(key, b"".join(part for _, part in sorted(bucket.parts.items())))
            return self.answer(200, b"<CompleteMultipartUploadResult/>")
        if self.command == "PUT":
            return self.answer(200, headers={"ETag": bucket.put(key, body)})
        if self.command == "DELETE":
            bucket.objects.pop(key, None)
            return self.answer(204)
        if key in bucket.objects:
            return self.send_object(key)
        if key:
            return self.answer(404, b"<Error><Code>NoSuchKey</Code></Error>")
        entries = "".join(f"<Contents><Key>{name}</Key><Size>{len(data)}</Size><ETag>{tag}</ETag><LastModified>2023-11-14T22:13:20Z</LastModified></Contents>"
                          for name, (data, tag) in sorted(bucket.objects.copy().items()) if name.startswith(query.get("prefix", "")))
        return self.answer(200, f"<ListBucketResult><IsTruncated>false</IsTruncated>{entries}</ListBucketResult>".encode())

    do_GET = do_HEAD = do_PUT = do_POST = do_DELETE = handle_request


class Bucket:
    """A bucket of S3 that takes parts of 5 MiB, one at a time."""

    def __init__(self):
        self.objects, self.parts = {}, {}
        self.sent, self.fetched = [], []  # the numbers of all parts that have come; the keys of all reads
        self.refuses = self.ignores = lambda number: False
        self.longest_reply = None  # bytes of an object, after which the connection breaks
        server = Proxy(("127.0.0.1", 0), Handler)
        server.bucket = self
        self.url = f"http://127.0.0.1:{server.server_port}"
        threading.Thread(target=server.serve_forever, daemon=True).start()

    def put(self, key, data):
        self.objects[key] = (data, hashlib.md5(data).hexdigest())
        return self.objects[key][1]

    def environment(self, **more):
        own = {k: v for k, v in os.environ.items() if not k.startswith(FOREIGN) and not k.lower().endswith("_proxy")}
        # A client that overlooks the endpoint ends up at this server, which refuses to connect it.
        return {**own, "HTTP_PROXY": self.url, "HTTPS_PROXY": self.url, "AWS_ENDPOINT_URL": self.url, "AWS_EC2_METADATA_DISABLED": "true",
                "AWS_ACCESS_KEY_ID": "dummy", "AWS_SECRET_ACCESS_KEY": "dummy", "AWS_REGION": "us-east-1",
                "AWS_CONFIG_FILE": os.devnull, "AWS_SHARED_CREDENTIALS_FILE": os.devnull, "RCLONE_CONFIG": os.devnull,
                "RCLONE_S3_CHUNK_SIZE": "5Mi", "RCLONE_S3_UPLOAD_CUTOFF": "5Mi", "RCLONE_S3_UPLOAD_CONCURRENCY": "1", **more}


def trained(bucket, megabytes):
    """A run whose bundle has about that size."""
    run = f"run{megabytes}"
    if not os.path.exists(run):
        write(run + ".csv", HEADER + rows(0, 250 * megabytes))
        mtps(bucket, "train", "--run-dir", run, "-c", config(
            run, {"train": run + ".csv"}, features=[{"name": "time", "kind": "id"}], cluster={"threads": 1},
            tables={"default": {"dim": 1000, "optimizer": {"sgd": {"lr": 0.1}}}}, model={"type": "dnn", "bottom": {"layers": [4]}}))
    return run


def scores(bucket, place):
    write("probe.csv", HEADER + rows(0, 20))
    result = mtps(bucket, "predict", place, "-i", "probe.csv", "-o", "-")
    return result.stdout if not result.returncode else result.stderr


def throttled_parts(bucket):
    run = trained(bucket, 18)
    # One refusal more than rclone's own second try.
    bucket.refuses = lambda number: number in (2, 4) and bucket.sent.count(number) <= 2
    result = mtps(bucket, "export", run, "-o", "s3://bucket/throttled", MTPS_STORE_PATIENCE="1")
    check("only the parts that are throttled are sent again", not result.returncode and bucket.sent == [1, 2, 2, 2, 3, 4, 4, 4], bucket.sent, result.stderr)
    mtps(bucket, "export", run, "-o", "local")
    bucket.longest_reply = 3 << 20
    check("  and the version comes back whole over connections that always break", scores(bucket, "s3://bucket/throttled") == scores(bucket, "local"))


def silent_part(bucket):
    bucket.ignores = lambda number: number == 2 and bucket.sent.count(number) == 1
    result = mtps(bucket, "export", trained(bucket, 18), "-o", "s3://bucket/silent", RCLONE_TIMEOUT="2s")
    check("a part that gets no answer is sent again", not result.returncode and bucket.sent.count(2) >= 2, bucket.sent, result.stderr)


def failing_part(bucket):
    run = trained(bucket, 18)
    bucket.refuses = lambda number: number == 2
    result = mtps(bucket, "export", run, "-o", "s3://bucket/failing", MTPS_STORE_PATIENCE="0.1")
    check("a part that always fails ends the command, with its cause", result.returncode == 74 and "SlowDown" in "".join(errors(result)), result.stderr)
    check("  and leaves no version", not any(key.endswith("model.mtps") for key in bucket.objects), list(bucket.objects))


def later_outages(bucket):
    run = trained(bucket, 18)
    # With so little patience a part is tried four times, so each of these outages costs all parts.
    bucket.refuses = lambda number: number in (2, 3) and bucket.sent.count(number) <= 4
    result = mtps(bucket, "export", run, "-o", "s3://bucket/outages", MTPS_STORE_PATIENCE="0.5")
    check("an upload that has come further than before gets new patience", not result.returncode, bucket.sent, result.stderr)


def broken_reads(bucket):
    write("log.csv", HEADER + rows(0, 3000))
    with open("log.csv", "rb") as log:
        bucket.put("log.csv", log.read())
    bucket.longest_reply = 20000
    for run, source in (("near", "log.csv"), ("far", "s3://bucket/log.csv")):
        result = mtps(bucket, "train", "-c", config(run, {"train": source}), "--run-dir", run, MTPS_STORE_PATIENCE="0")
    check("a read that breaks off goes on where it stopped", not result.returncode and digest(bucket, "far") == digest(bucket, "near"), result.stderr)


def slow_reply(bucket):
    # rclone's server has a limit of an hour, which this shortens.
    write("slow-rclone", f'#!/bin/sh\nRCLONE_RC_SERVER_WRITE_TIMEOUT=500ms exec {shutil.which("rclone")} "$@" --bwlimit 1M\n')
    os.chmod("slow-rclone", 0o755)
    result = mtps(bucket, "export", trained(bucket, 2), "-o", "s3://bucket/slow", MTPS_RCLONE="./slow-rclone", MTPS_STORE_PATIENCE="0")
    check("an upload may take longer than rclone's server would wait", not result.returncode, result.stderr)


def nights(bucket):
    job = config("nights", {"train": "day.csv", "time": "time"}, cluster={"threads": 1})

    def night(day, place):
        write("day.csv", HEADER + rows(1000 * day, 1000))
        write("test.csv", HEADER + rows(1000 * day + 1000, 500))
        result = mtps(bucket, "retrain", "-c", job, "--hot", "--test", "test.csv", "--publish", place)
        check(f"night {day} is published at {place}", not result.returncode, result.stderr)
        return sorted(path.split("/")[-2] for path in glob.glob("runs/**/published/*/model.mtps", recursive=True))

    copies = [night(day, "s3://bucket/nights") for day in range(3)][-1]
    check("the runs hold the two newest versions, once each", copies == ["2", "3"], copies)
    fetched = [key for key in bucket.fetched if not key.endswith("/STARTED")]  # the lease of the last job
    check("  and no night has downloaded one", not fetched, fetched)
    del bucket.objects[next(key for key in bucket.objects if key.endswith("/3/model.mtps"))]
    night(3, "s3://bucket/nights")
    copies = night(4, "s3://bucket/other")
    check("the versions of another address do not count as served", copies == ["1"], copies)


run_cases([throttled_parts, silent_part, failing_part, later_outages, broken_reads, slow_reply, nights], Bucket)
