"""An S3 bucket in memory that counts the requests of each access key. It checks no signature."""

import asyncio
import bisect
import collections
import contextlib
import re
from urllib.parse import parse_qsl, unquote, urlsplit

from connection import LOST


def _error(status, code):
    return status, {}, f"<Error><Code>{code}</Code></Error>".encode()


def _actions_of(method, name, url, headers):
    if method == "PUT":
        is_locked = "x-amz-object-lock-mode" in headers
        return {"s3:PutObject", "s3:PutObjectRetention"} if is_locked else {"s3:PutObject"}
    if method == "DELETE":
        return {"s3:DeleteObjectVersion" if "versionId=" in url.query else "s3:DeleteObject"}
    return {"s3:GetObject" if name else "s3:ListBucket"}


class Bucket:
    def __init__(self):
        self.objects = {}  # The contents and the metadata.
        self.names = []  # Sorted.
        self.counts = collections.defaultdict(collections.Counter)
        self.listing_delay_s = 0
        self.actions = set()  # What a policy must allow for the requests so far.
        self._locked = set()

    async def start(self, run):
        def on_connection(reader, writer):
            run.spawn(self._serve(reader, writer))

        server = await asyncio.start_server(on_connection, "127.0.0.1", 0)
        run.cleanups.append(server.close)
        self.url = (
            f"s3://backup/aged?endpoint=http://127.0.0.1:{server.sockets[0].getsockname()[1]}"
        )
        return self

    def add_placeholders(self, names):
        """Objects that only fill listings. They cannot be deleted."""
        self._locked.update(names)
        self.objects.update(dict.fromkeys(names, (bytes(1000), {})))
        self.names = sorted(self.objects)

    async def _serve(self, reader, writer):
        with contextlib.closing(writer), contextlib.suppress(*LOST):
            while True:
                first, *lines = (await reader.readuntil(b"\r\n\r\n")).decode().strip().splitlines()
                method, target, _ = first.split()
                fields = (line.split(":", 1) for line in lines)
                headers = {name.lower(): value.strip() for name, value in fields}
                if "expect" in headers:
                    writer.write(b"HTTP/1.1 100 Continue\r\n\r\n")
                body = await reader.readexactly(int(headers.get("content-length", 0)))
                status, headers, body = await self._answer(method, urlsplit(target), headers, body)
                head = f"HTTP/1.1 {status} -\r\nContent-Length: {len(body)}\r\n"
                head += "".join(f"{name}: {value}\r\n" for name, value in headers.items())
                writer.write(f"{head}\r\n".encode() + (b"" if method == "HEAD" else body))

    async def _answer(self, method, url, headers, body):
        counts = self.counts[re.search(r"Credential=(\w+)", headers["authorization"])[1]]
        name = unquote(url.path)[len("/backup/") :]
        counts[method if name else "LIST"] += 1
        self.actions |= _actions_of(method, name, url, headers)
        if not name:
            await asyncio.sleep(self.listing_delay_s)
            return self._list(dict(parse_qsl(url.query)), counts)
        if method == "PUT":
            return self._create(name, headers, body)
        return self._delete(name) if method == "DELETE" else self._read(name, headers)

    def _list(self, query, counts):
        prefix = query.get("prefix", "")
        after = query.get("continuation-token") or query.get("start-after", "")
        first = max(bisect.bisect_left(self.names, prefix), bisect.bisect(self.names, after))
        end = bisect.bisect(self.names, prefix + "\x7f")
        page = self.names[first : min(end, first + int(query["max-keys"]))]
        counts["listed names"] += len(page)
        has_more = first + len(page) < end
        text = f"<IsTruncated>{str(has_more).lower()}</IsTruncated>"
        if has_more:
            text += f"<NextContinuationToken>{page[-1]}</NextContinuationToken>"
        text += "".join(
            f"<Contents><Key>{name}</Key><Size>{len(self.objects[name][0])}</Size></Contents>"
            for name in page
        )
        return 200, {}, f"<ListBucketResult>{text}</ListBucketResult>".encode()

    def _create(self, name, headers, body):
        if name in self.objects:
            return _error(412, "PreconditionFailed")
        self.objects[name] = body, {k: v for k, v in headers.items() if k.startswith("x-amz-meta-")}
        bisect.insort(self.names, name)
        return 200, {}, b""

    def _delete(self, name):
        if name in self._locked:
            return _error(403, "AccessDenied")
        if self.objects.pop(name, None):
            self.names.remove(name)
        return 204, {}, b""

    def _read(self, name, headers):
        if name not in self.objects:
            return _error(404, "NoSuchKey")
        data, metadata = self.objects[name]
        if "range" not in headers:
            return 200, metadata, data
        first, last = map(int, headers["range"].removeprefix("bytes=").split("-"))
        if not (part := data[first : last + 1]):
            return _error(416, "InvalidRange")
        span = f"bytes {first}-{first + len(part) - 1}/{len(data)}"
        return 206, {**metadata, "Content-Range": span}, part
