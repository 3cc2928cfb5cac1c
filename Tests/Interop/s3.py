#!/usr/bin/env python3
"""OpenStack Swift with `s3api` as an S3 service for tests, and boto3 as another client of it.

`Scripts/s3-server.sh` says how it is called, and installs both. The four servers of Swift (proxy,
account, container, object) run in one process. Where CAIRN_S3_SERVICE is `ceph`, it is Ceph instead
(`ceph.py`). The account is `test:tester` with the secret `testing`, the region us-east-1, and the
buckets are `cairn` and, with versioning enabled, `versioned`. The command
`versions PORT PREFIX` counts the versions and delete markers in the latter.

It can also misbehave: lines `PREFIX MODE` in FOLDER/faults say how requests for keys below a prefix
end. Modes: silent   nothing comes until the client goes away
            slow     the right answer, after a second
            error    status 500
            lie      other bytes than were put, of the same length; all else is right
            endless  a body without an end
            once     each first request fails, with status 503, and a second one does not
Listings are subject to the following modes only:
            denied   403 AccessDenied
            headers-only  403 for reading a whole object; listings and ranges work
            sparse   each page of a listing follows a truncated page without keys
            complete-fails, complete-fails-once
                     CompleteMultipartUpload returns status 200 with an error in the body
            versions-locked       deleting a version returns 403
            versions-kept         deleting a version returns 204 and deletes nothing
            versions-unlisted     ListObjectVersions returns 403
            versions-unsupported  ListObjectVersions returns 501
            version-ids           the same, and HEAD returns a version id without versioning
            head-unversioned      HEAD returns no version id despite versioning
"""
import os
import shutil
import sys
from collections.abc import Callable, Iterable
from typing import Any
from urllib.parse import parse_qsl

Environ = dict[str, Any]
StartResponse = Callable[..., Any]

KEY, SECRET, BUCKET = "test:tester", "testing", "cairn"
VERSIONED_BUCKET = "versioned"
PROXY = f"""
[DEFAULT]
swift_dir = {{folder}}
[pipeline:main]
pipeline = catch_errors cache listing_formats s3api tempauth slo versioned_writes symlink
    proxy-server
[app:proxy-server]
use = egg:swift#proxy
account_autocreate = true
[filter:catch_errors]
use = egg:swift#catch_errors
[filter:cache]
use = egg:swift#memcache
[filter:listing_formats]
use = egg:swift#listing_formats
[filter:s3api]
use = egg:swift#s3api
storage_domain = localhost
[filter:tempauth]
use = egg:swift#tempauth
user_{KEY.replace(":", "_")} = {SECRET} .admin
[filter:slo]
use = egg:swift#slo
[filter:versioned_writes]
use = egg:swift#versioned_writes
allow_object_versioning = true
[filter:symlink]
use = egg:swift#symlink
"""
STORE = """
[DEFAULT]
swift_dir = {folder}
devices = {folder}/devices
mount_check = false
[pipeline:main]
pipeline = {name}-server
[app:{name}-server]
use = egg:swift#{name}
"""
HASHING = """
[swift-hash]
swift_hash_path_suffix = test
[storage-policy:0]
name = one
default = yes
"""


def xml_response(start: StartResponse, status: str, document: str) -> list[bytes]:
    body = f'<?xml version="1.0" encoding="UTF-8"?>\n  \n{document}'.encode()
    start(status, [("content-type", "application/xml"), ("content-length", str(len(body)))])
    return [body]


def error_response(start: StartResponse, status: str, code: str) -> list[bytes]:
    return xml_response(start, status, f"<Error><Code>{code}</Code></Error>")


def sparse_page(port: str, query: dict[str, str]) -> str:
    """An empty, truncated page, or the real page if the token comes from an empty one."""
    token = query.get("continuation-token", "")
    keys: list[str] = []
    if token.startswith("gap+/="):
        token = token.removeprefix("gap+/=")
        page = client(port).list_objects_v2(
            Bucket=BUCKET, Prefix=query["prefix"], MaxKeys=int(query["max-keys"]),
            **({"ContinuationToken": token} if token else {}))
        keys = [item["Key"] for item in page.get("Contents", [])]
        token = page.get("NextContinuationToken", "")
    else:
        token = f"gap+/={token}"
    return (
        f"<ListBucketResult><IsTruncated>{'true' if token else 'false'}</IsTruncated>"
        + (f"<NextContinuationToken>{token}</NextContinuationToken>" if token else "")
        + "".join(f"<Contents><Key>{key}</Key></Contents>" for key in keys)
        + "</ListBucketResult>")


class Faults:
    def __init__(self, app, path):
        self.app, self.path = app, path
        self.failed = set()

    def mode(self, key: str) -> str | None:
        if not os.path.exists(self.path):
            return None
        with open(self.path) as file:
            modes = dict(line.split() for line in file)
        return modes.get(key.split("/")[0])

    def api_fault(
        self, key: str, environ: Environ, start: StartResponse
    ) -> Iterable[bytes] | None:
        """The response in a mode that depends on the S3 operation. boto3 is exempt."""
        query = dict(parse_qsl(environ.get("QUERY_STRING", ""), keep_blank_values=True))
        method = environ["REQUEST_METHOD"]
        mode = self.mode(key or query.get("prefix", ""))
        if environ.get("HTTP_USER_AGENT") != "cairn":
            return None
        if (mode == "denied" or mode == "versions-locked" and "versionId" in query
                or mode == "headers-only" and key and "HTTP_RANGE" not in environ
                or mode == "versions-unlisted" and "versions" in query):
            return error_response(start, "403 Forbidden", "AccessDenied")
        if mode in ("versions-unsupported", "version-ids") and "versions" in query:
            return error_response(start, "501 Not Implemented", "NotImplemented")
        if mode == "version-ids" and method == "HEAD":
            return self.app(environ, lambda status, headers, *rest: start(
                status, [*headers, ("x-amz-version-id", "1")], *rest))
        if mode == "head-unversioned" and method == "HEAD":
            return self.app(environ, lambda status, headers, *rest: start(
                status, [pair for pair in headers if pair[0].lower() != "x-amz-version-id"], *rest))
        if mode == "versions-kept" and "versionId" in query:
            start("204 No Content", [])
            return []
        if mode == "sparse" and "list-type" in query:
            return xml_response(start, "200 OK", sparse_page(environ["SERVER_PORT"], query))
        if method == "POST" and "uploadId" in query and (
                mode == "complete-fails"
                or mode == "complete-fails-once" and query["uploadId"] not in self.failed):
            self.failed.add(query["uploadId"])
            return error_response(start, "200 OK", "InternalError")
        return None

    def __call__(self, environ: Environ, start: StartResponse) -> Iterable[bytes]:
        import eventlet

        key = environ["PATH_INFO"].removeprefix("/").partition("/")[2]
        if (response := self.api_fault(key, environ, start)) is not None:
            return response
        mode = self.mode(key)
        if mode == "silent":
            eventlet.sleep(3600)
        if mode == "slow":
            eventlet.sleep(1)
        request = environ["REQUEST_METHOD"], environ["PATH_INFO"]
        if mode == "once" and request not in self.failed:
            self.failed.add(request)
            start("503 Slow Down", [("content-length", "0")])
            return []
        if mode == "error":
            start("500 Internal Server Error", [("content-length", "0")])
            return []
        if mode == "endless" and environ["REQUEST_METHOD"] == "GET":
            start("200 OK", [])
            return iter(lambda: bytes(65536), None)
        answer = self.app(environ, start)
        if mode == "lie" and environ["REQUEST_METHOD"] == "GET":
            return (bytes(byte ^ 1 for byte in part) for part in answer)
        return answer


def write(path, text):
    with open(path, "w") as file:
        file.write(text)


def start(folder, name, text, wrap=lambda app: app):
    """Starts one of Swift's servers and gives its port."""
    import logging

    import eventlet.wsgi
    from swift.common.wsgi import loadapp

    path = f"{folder}/{name}.conf"
    write(path, text.format(folder=folder, name=name))
    socket = eventlet.listen(("127.0.0.1", 0), backlog=256)

    def run():
        app = wrap(loadapp(path))
        eventlet.wsgi.server(socket, app, logging.getLogger(name), log_output=False)

    eventlet.spawn(run)
    return socket.getsockname()[1]


def serve(folder):
    import eventlet

    eventlet.monkey_patch()
    from eventlet import tpool

    folder = os.path.abspath(folder)
    os.makedirs(folder, exist_ok=True)
    is_ceph = os.environ.get("CAIRN_S3_SERVICE") == "ceph"
    port = serve_ceph(folder) if is_ceph else serve_swift(folder)
    s3 = client(port)
    s3.create_bucket(Bucket=BUCKET)
    s3.create_bucket(Bucket=VERSIONED_BUCKET)
    s3.put_bucket_versioning(Bucket=VERSIONED_BUCKET, VersioningConfiguration={"Status": "Enabled"})
    print(f"ready {port}", flush=True)
    tpool.execute(sys.stdin.read)
    shutil.rmtree(folder, ignore_errors=True)
    os._exit(0)


def serve_ceph(folder):
    import logging

    import eventlet.wsgi

    import ceph

    app = Faults(ceph.Gateway(ceph.start(folder, KEY, SECRET)), f"{folder}/faults")
    socket = eventlet.listen(("127.0.0.1", 0), backlog=256)
    eventlet.spawn(
        eventlet.wsgi.server, socket, app, logging.getLogger("ceph"), log_output=False)
    return socket.getsockname()[1]


def serve_swift(folder):
    from swift.common import utils
    from swift.common.ring import RingBuilder

    os.makedirs(f"{folder}/devices/disk", exist_ok=True)
    utils.SWIFT_CONF_FILE = f"{folder}/swift.conf"
    write(utils.SWIFT_CONF_FILE, HASHING)
    for name in ["account", "container", "object"]:
        ring = RingBuilder(1, 1, 0)
        ring.add_dev({
            "id": 0, "region": 1, "zone": 1, "weight": 1, "ip": "127.0.0.1",
            "port": start(folder, name, STORE), "device": "disk"})
        ring.rebalance()
        ring.get_ring().save(f"{folder}/{name}.ring.gz")
    return start(folder, "proxy", PROXY, lambda app: Faults(app, f"{folder}/faults"))


def client(port):
    import boto3
    from botocore.config import Config

    return boto3.client(
        "s3", endpoint_url=f"http://localhost:{port}", aws_access_key_id=KEY,
        aws_secret_access_key=SECRET, region_name="us-east-1",
        config=Config(s3={"addressing_style": "path"}))


def main(command, *arguments):
    if command == "serve" and len(arguments) == 1:
        serve(*arguments)
    elif command == "put" and len(arguments) == 3:
        client(arguments[0]).upload_file(arguments[2], BUCKET, arguments[1])
    elif command == "get" and len(arguments) == 3:
        client(arguments[0]).download_file(BUCKET, arguments[1], arguments[2])
    elif command == "list" and len(arguments) == 2:
        pages = client(arguments[0]).get_paginator("list_objects_v2")
        for page in pages.paginate(Bucket=BUCKET, Prefix=arguments[1]):
            for item in page.get("Contents", []):
                print(item["Size"], item["Key"])
    elif command == "versions" and len(arguments) == 2:
        page = client(arguments[0]).list_object_versions(
            Bucket=VERSIONED_BUCKET, Prefix=arguments[1])
        print(len(page.get("Versions", [])), "versions,", len(page.get("DeleteMarkers", [])),
              "markers")
    else:
        sys.exit(__doc__)


if __name__ == "__main__":
    main(*(sys.argv[1:] or [""]))
