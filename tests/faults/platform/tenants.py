"""A namespace with its own token, and the JSON Web Tokens of its users."""

import asyncio
import base64
import hashlib
import json
import secrets
import subprocess
import time

from client import Client


async def create_token(admin, name, rights):
    secret = f"holdfast_{secrets.token_hex(32)}"
    digest = hashlib.sha256(secret.encode()).hexdigest()
    await admin.put(f"/v1/tokens/{name}", {"rights": rights, "sha256": [digest]})
    return secret


async def _openssl(*arguments, text=""):
    command = ["openssl", *arguments]
    options = {"input": text.encode(), "capture_output": True, "check": True}
    return (await asyncio.to_thread(subprocess.run, command, **options)).stdout


def _base64url(data):
    return base64.urlsafe_b64encode(data).decode().rstrip("=")


class Tenant:
    """The base class of the activities. Each one works in a namespace of its own.

    An activity runs in rounds and checks the history of each round when it ends, so the memory of
    the test does not grow with the length of a run.
    """

    namespace = None
    actors = 1  # How many rounds run at the same time.
    required = ()  # The counts that show that the activity took place.

    def __init__(self, cluster):
        self.cluster = cluster
        self.run = cluster.run
        self.admin = Client(cluster, f"{self.namespace}-admin", token=cluster.token)
        self._token = None
        self._key = self.run.directory / f"{self.namespace}.key"

    async def prepare(self):
        await self.admin.put(f"/v1/namespaces/{self.namespace}")
        self._token = await create_token(self.admin, self.namespace, [f"write:{self.namespace}"])

    async def round(self, name):
        """Do one piece of work, and check it. `name` is unique, and valid as any kind of id."""
        raise NotImplementedError

    async def verify(self):
        """Check, after the last fault, that the results of earlier rounds are still there."""

    def client(self, name):
        return Client(self.cluster, name, self.namespace, self._token)

    async def admit_users(self):
        """Let users reach their own sessions. Call this before the first fault."""
        public = self._key.with_suffix(".pem")
        await _openssl("genrsa", "-out", self._key, "2048")
        await _openssl("rsa", "-in", self._key, "-pubout", "-out", public)
        name = self.namespace
        flags = ["--issuer", name, "--audience", name, "--keys", public]
        await self.cluster.administer("issuer", "create", name, f"own:{name}", *flags)

    async def user_token(self, user_id):
        expiry = int(time.time()) + 3600
        claims = {"iss": self.namespace, "aud": self.namespace, "sub": user_id, "exp": expiry}
        text = ".".join(_base64url(json.dumps(p).encode()) for p in ({"alg": "RS256"}, claims))
        signature = await _openssl("dgst", "-sha256", "-sign", self._key, text=text)
        return f"{text}.{_base64url(signature)}"
