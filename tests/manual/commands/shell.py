"""An operator's shell, with the programs under test and a namespace $N of its own."""

import json
import os
import re
import subprocess
import uuid
from pathlib import Path

from cluster import DAEMON, PATIENCE_S, take_port, until

TOP = Path(__file__).parents[3]
FEATURES = (TOP / "storage/schema/feature.h").read_text()
LEVEL = int(re.search(r"#define FEATURE_LEVEL (\d+)", FEATURES)[1])
READY = "holdfast ping -e $API --ready --wait -t $PATIENCE_S"
FUNCTIONS = r"""
# printed WORDS [ARGUMENT...]: run the command in $MESSAGE that begins with the words.
printed() {
    local found
    found=$(grep -o "holdfast $1[^\\\");]*" <<<"$MESSAGE" | sed -n 1p) && $found "${@:2}"
}
has() { grep -- "$@" >/dev/null; }
fails() { ! "$@"; }
await() { until eval "$*"; do ((SECONDS < PATIENCE_S)); sleep 0.1; done; }
api() {
    curl -sS --fail-with-body -X "$1" "$HOLDFAST_ENDPOINTS/v1/namespaces/$N/$2" \
        ${3:+--json "$3"}
}
role() { holdfast status -o json | jq -r ".members[] | select(.name == \"$1\") | .role"; }
public_key() { openssl genpkey -algorithm EC -pkeyopt group:P-256 | openssl pkey -pubout; }
"""


class Shell:
    def __init__(self, cluster, directory, **variables):
        self.cluster = cluster
        self.directory = directory
        self.processes = []
        self.node = None
        self.prefix = []
        self.env = variables | {
            "PATH": f"{DAEMON.parent}:{os.environ['PATH']}",
            "PATIENCE_S": str(PATIENCE_S),
            "HOLDFAST_ENDPOINTS": cluster.endpoints[0],
            "DATA": str(cluster.nodes[0].directory),
            "TMPDIR": str(directory),
        }
        if cluster.ca:
            (directory / "ca.pem").write_text(cluster.ca)
            self.env |= {"HOLDFAST_CA": "ca.pem", "HOLDFAST_TOKEN": cluster.token}

    def __enter__(self):
        until(lambda: self.json("holdfast status -o json")["feature_level"] == LEVEL)
        self.renew()
        return self

    def __exit__(self, *error):
        for process in self.processes:
            process.kill()
            process.wait()

    def renew(self):
        """Switches to a new namespace, and to new $ADDRESSES for a node."""
        name = f"t{uuid.uuid4().hex[:8]}"
        api, peer = (f"127.0.0.1:{take_port()}" for _ in range(2))
        self.env |= {"N": name, "HOLDFAST_NAMESPACE": name, "API": api, "PEER": peer}
        self.env["ADDRESSES"] = f"--api-address {api} --peer-address {peer}"
        self.run("holdfast namespace create $N")

    def enter_network(self, *addresses):
        """Runs all further commands in an isolated network namespace with these addresses."""
        holder = self.start("unshare --map-root-user --net sleep infinity", "network").pid
        self.run(f"await has ^sleep /proc/{holder}/comm")
        self.prefix = ["nsenter", f"--target={holder}", "--user", "--net", "--preserve-credentials"]
        self.run("ip link set lo up")
        for address in addresses:
            self.run(f"ip address add {address} dev lo")

    def _spawn(self, script, output, variables):
        return subprocess.Popen(
            [*self.prefix, "bash", "-euo", "pipefail", "-c", FUNCTIONS + script],
            cwd=self.directory,
            env=self.env | variables,
            text=True,
            stdin=subprocess.DEVNULL,
            stdout=output,
            stderr=subprocess.STDOUT,
        )

    def start(self, command, suffix="log", **variables):
        """Runs one command in the background. Its output is in the file $N.log."""
        with (self.directory / f"{self.env['N']}.{suffix}").open("w") as log:
            process = self._spawn(f"exec setpriv --pdeathsig=KILL {command}", log, variables)
        self.processes.append(process)
        return process

    def attempt(self, script, **variables):
        process = self._spawn(script, subprocess.PIPE, variables)
        self.processes.append(process)
        output = process.communicate(timeout=2 * PATIENCE_S)[0]
        return process.returncode, output

    def run(self, script, **variables):
        status, output = self.attempt(script, **variables)
        assert status == 0, f"{script}\n{output}"
        return output

    def json(self, script):
        return json.loads(self.run(script))

    def follow(self, advice, cause, remedy):
        """`cause` prints `advice`, and `remedy` succeeds. It can call `again` and `printed`."""
        message = self.attempt(cause)[1]
        assert advice in " ".join(message.split()), f"{cause}\n{message}"
        return self.run(f'again() {{ eval "$CAUSE $*"; }}\n{remedy}', CAUSE=cause, MESSAGE=message)

    def join(self, flags="--role standby --join $HOLDFAST_ENDPOINTS"):
        """Starts the node $N."""
        self.node = self.start(
            f"holdfastd --name $N --data-dir $N $ADDRESSES --archive none {flags}", "node"
        )

    def stop_node(self):
        self.node.kill()
        self.node.wait()

    def write_export(self, records):
        """Writes the file f, which needs --edited."""
        lines = [{"kind": "header", "format": 1}, *records]
        (self.directory / "f").write_text("".join(json.dumps(line) + "\n" for line in lines))

    def load(self, records):
        self.write_export(records)
        self.run("holdfast namespace import $N f --edited --replace --full-speed")

    def load_tasks(self, count, **fields):
        self.load({"kind": "task", "id": f"t{i}", "agent_id": "a"} | fields for i in range(count))
