"""The crontab line of snapshots.md, through the balancers of deploy/ with shorter timeouts."""

import asyncio
import os
import re
import shutil
import socket
import subprocess

import harness
import repairs
from harness import SOURCE, Skipped, eventually, require, require_equal
from launcher import take_port
from pulls import SNAPSHOT, Pulls, size_of, wait_for_bytes

SHORTER = 25  # The usual timeout becomes 3 s.
UNITS_S = {"s": 1, "h": 3600}
TEMPORARY = "client_body", "proxy", "fastcgi", "uwsgi", "scgi"


def shorten(match):
    return f"{match[1]} {int(match[2]) * UNITS_S[match[3]] // SHORTER}s"


class Balancer:
    def __init__(self, pulls, name, file):
        self._pulls = pulls
        self._home = home = pulls.run.directory / name
        self._port = take_port()
        self.url = f"https://127.0.0.1:{self._port}"
        program = shutil.which(name, path=f"{os.environ['PATH']}:/usr/sbin")
        if program is None:
            raise Skipped(f'{name} is missing: "tools/dev setup --full=interop" installs it')
        home.mkdir()
        self._write_certificates()
        (home / "conf").write_text(self._adapt((SOURCE / "deploy" / file).read_text(), name))
        flags = ["-db", "-f", home / "conf"]
        if name == "nginx":
            own = f"daemon off; master_process off; pid {home}/pid;"
            flags = ["-e", "stderr", "-p", home, "-g", own, "-c", home / "conf"]
        with (home / "log").open("w") as log:
            process = subprocess.Popen([program, *flags], stdout=log, stderr=log)
        pulls.run.cleanups += [process.wait, process.kill]

    def _write_certificates(self):
        key, certificate = self._home / "site.key", self._home / "site.crt"
        command = ["openssl", "req", "-x509", "-newkey", "ec", "-nodes", "-subj", "/CN=balancer"]
        command += ["-pkeyopt", "ec_paramgen_curve:P-256", "-addext", "subjectAltName=IP:127.0.0.1"]
        command += ["-keyout", key, "-out", certificate]
        subprocess.run(command, check=True, capture_output=True)
        (self._home / "site.pem").write_text(certificate.read_text() + key.read_text())
        (self._home / "ca.pem").write_text(self._pulls.cluster.ca)
        for file in (SOURCE / "deploy/clusters").glob("*.map"):
            shutil.copy(file, self._home)

    def _adapt(self, text, name):
        nodes, home = self._pulls.nodes, self._home
        text = re.sub(r"10\.0\.\d\.(\d):7080", lambda m: nodes[int(m[1]) - 1].address, text)
        text = re.sub(r"(?m)^\s*(user|group|stats socket|worker_rlimit_nofile) .*", "", text)
        text = re.sub(
            r"(proxy_read_timeout|timeout server|timeout client) (\d+)([sh])", shorten, text
        )
        text = re.sub(r"(bind|listen) :?443 ", rf"\1 127.0.0.1:{self._port} ", text)
        paths = "".join(f"{kind}_temp_path {home}/{kind};" for kind in TEMPORARY)
        text = text.replace("\nhttp {", f"\nhttp {{ access_log off; {paths}")
        text = text.replace(f"/etc/{name}", str(home))
        require(not re.search(r"(?m)^[^#]*(10\.0\.|:443|/etc/)", text), f"it uses more: {text}")
        return text

    async def run(self, *command):
        process = await asyncio.create_subprocess_exec(
            *command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT
        )
        output, _ = await process.communicate()
        return process.returncode, output.decode()

    async def curl(self, path, *flags):
        """Returns the status."""
        command = ["curl", "-s", "-o", self._home / "body", "-w", "%{http_code}", *flags]
        command += ["--cacert", self._home / "site.crt", self.url + path]
        token = self._pulls.cluster.token
        return int((await self.run(*command, "-H", f"Authorization: Bearer {token}"))[1])

    async def wait_ready(self):
        async def is_ready():
            return await self.curl("/readyz") == 200

        await eventually(is_ready, "the balancer is ready")

    async def run_nightly_job(self, token):
        """As cron runs the line. Returns the file."""
        (line,) = re.findall(
            r"(?m)^    17 3 \* \* \* (.*)", (SOURCE / "docs/snapshots.md").read_text()
        )
        (self._home / "backup.token").write_text(token)
        (self._home / "backup.token").chmod(0o600)
        line = re.sub(r"-e \S+", f"-e {self.url}", line).replace(r"\%", "%")
        line = line.replace("/ca.pem", "/site.crt")
        line = re.sub("/etc/holdfast|/mnt/backup", str(self._home), line)
        path = f"PATH={self._pulls.cluster.build}:/usr/bin:/bin"
        status, output = await self.run("env", "-i", path, "sh", "-c", line)
        require(status == 0 and "warning" not in output, f"the job printed: {output}")
        return max(self._home.glob("holdfast-*.image"), key=os.path.getmtime)


async def pull_through(run, options, name):
    flags = "--archive=none", "--transfer-rate=1M"
    pulls = await Pulls.start(run, options.build, *flags, size=3, has_tls=True)
    token = await pulls.cluster.administer("token", "create", "nightly", "backup")
    await pulls.fill(4)  # Writing its snapshot takes 5 s.
    writer = pulls.keep_writing()

    def count_files():
        return sum(len(list(node.directory.glob("images/*"))) for node in pulls.nodes)

    for number, file in enumerate((f"clusters/{name}", name)):
        shutil.rmtree(run.directory / name, ignore_errors=True)
        balancer = Balancer(pulls, name, file + (".cfg" if name == "haproxy" else ".conf"))
        await balancer.wait_ready()
        last = await pulls.write(f"before{number}")
        image = await balancer.run_nightly_job(token)
        require(await pulls.revision_of(image) >= last, "the snapshot lacks a write")
        require_equal(count_files(), number + 1, "the number of snapshots on all nodes")
    require("before1" in await (await pulls.restore(image, "snapshot")).keys(), "a write is lost")

    writer.cancel()
    for node in pulls.nodes:
        await pulls.restart(node, "--archive=local", "--transfer-rate=64M")
        # The node's journal is empty now. It offers a backup only after it has compared that
        # backup with its journal, so the journal needs an entry first.
        await pulls.write("in-backup")
        await pulls.client.get("items/in-backup", node=node)
        await pulls.back_up(node)
    await pulls.write("after-backup")
    await balancer.wait_ready()
    image = await balancer.run_nightly_job(token)
    require_equal(count_files(), 0, "the number of snapshots on all nodes")
    keys = await (await pulls.restore(image, "backup")).keys()
    require_equal(keys, await pulls.keys() - {"after-backup"}, "the items of the backup")


async def give_up_through(run, options, name, file):
    flags = "--archive=none", "--transfer-rate=1M"
    pulls = await Pulls.start(run, options.build, *flags, size=3, has_tls=True)
    await pulls.fill(20)
    pulls.keep_writing()
    balancer = Balancer(pulls, name, file)
    await balancer.wait_ready()
    request = run.spawn(balancer.curl(SNAPSHOT, "--max-time", "3"))
    waits = [run.spawn(wait_for_bytes(node.directory / "images")) for node in pulls.nodes]
    await asyncio.wait(waits, return_when=asyncio.FIRST_COMPLETED)
    (node,) = (node for node in pulls.nodes if size_of(node.directory / "images") > 0)
    for wait in waits:
        wait.cancel()
    require_equal(await request, 0, "the status")
    await repairs.logged(node, "stopped writing the snapshot")
    return pulls, balancer


async def the_nightly_job_works_through_haproxy(run, options):
    await pull_through(run, options, "haproxy")


async def the_nightly_job_works_through_nginx(run, options):
    await pull_through(run, options, "nginx")


async def haproxy_passes_on_that_a_client_has_left(run, options):
    await give_up_through(run, options, "haproxy", "haproxy.cfg")


async def nginx_passes_that_on_and_skips_a_dead_machine(run, options):
    pulls, balancer = await give_up_through(run, options, "nginx", "nginx.conf")
    # A dead machine accepts no connection, like a socket with a full queue.
    node = pulls.nodes[2]
    await node.kill()
    dead = socket.create_server(("127.0.0.1", node.api), backlog=0)
    run.cleanups.append(dead.close)
    for _ in range(3):
        client = socket.socket()
        run.cleanups.append(client.close)
        client.setblocking(False)
        client.connect_ex(dead.getsockname())
    statuses = [await balancer.curl("/v1/archives/none/content") for _ in range(6)]
    require_equal(statuses, [404] * 6, "the statuses")


harness.main_of(
    __doc__,
    the_nightly_job_works_through_haproxy,
    the_nightly_job_works_through_nginx,
    haproxy_passes_on_that_a_client_has_left,
    nginx_passes_that_on_and_skips_a_dead_machine,
)
