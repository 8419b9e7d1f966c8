"""One run of the saved calls on a new Restate cluster, in the folder argv[2].

argv[1] is the program `restate-server`. The sample goes to `sample.json` in that folder. Each of
the three nodes has all roles, and the log has two copies. The virtual objects run under Granian,
which imports this file for `app`.
"""

import asyncio
import contextlib
import json
import subprocess
import sys
import time
from pathlib import Path

import restate

import timing

NODES = 3
# Each node uses its number plus these ports.
FABRIC_PORT, INGRESS_PORT, ADMIN_PORT = 5120, 8080, 9070
SERVICE_PORT = 9080
# Time for the cluster to form; it normally takes ten seconds.
START_SECONDS = 90

# A partition for each node, and no copies of finished invocations: Covey keeps none either.
CONFIG = """
node-name = "node-{number}"
base-dir = "{folder}"
auto-provision = {is_first}
default-replication = 2
default-num-partitions = {nodes}
default-journal-retention = "0s"
disable-telemetry = true
listen-mode = "tcp"
bind-ip = "127.0.0.1"
bind-port = {fabric}
advertised-address = "http://127.0.0.1:{fabric}"
log-filter = "warn"

[metadata-client]
addresses = ["http://127.0.0.1:{first_fabric}"]

[ingress]
bind-port = {ingress}

[admin]
bind-port = {admin}
disable-web-ui = true
"""

store = restate.VirtualObject("store")


@store.handler()
async def put(context: restate.ObjectContext, value: str) -> None:
    context.set("value", value)


app = restate.app([store], protocol="request_response")


class Client:
    """HTTP/1.1 over connections that stay open. A library would take more of the shared CPU."""

    def __init__(self, port):
        self.port = port
        self.idle = []

    async def post(self, path, value):
        if not self.idle:
            self.idle.append(await asyncio.open_connection("127.0.0.1", self.port))
        reader, writer = self.idle.pop()

        body = json.dumps(value).encode()
        writer.write(
            f"POST {path} HTTP/1.1\r\nhost: localhost\r\ncontent-type: application/json\r\n"
            f"content-length: {len(body)}\r\n\r\n".encode() + body
        )
        head = (await reader.readuntil(b"\r\n\r\n")).lower()
        length = head.partition(b"content-length:")[2].partition(b"\r\n")[0]
        answer = await reader.readexactly(int(length or 0))

        self.idle.append((reader, writer))
        if not head.startswith(b"http/1.1 2"):
            raise OSError(f"{path}: {head!r} {answer!r}")


async def until_accepted(client, path, value):
    deadline = time.monotonic() + START_SECONDS
    while True:
        try:
            return await asyncio.wait_for(client.post(path, value), START_SECONDS)
        except (OSError, EOFError):
            if time.monotonic() > deadline:
                raise
        await asyncio.sleep(0.2)


async def measure():
    deployment = {"uri": f"http://127.0.0.1:{SERVICE_PORT}"}
    await until_accepted(Client(ADMIN_PORT), "/deployments", deployment)

    # Every node must have joined, and every partition must have a leader.
    for number in range(NODES):
        client = Client(INGRESS_PORT + number)
        for key in range(timing.IN_FLIGHT):
            await until_accepted(client, f"/store/{key}/put", "")

    client = Client(INGRESS_PORT)
    return await timing.measure_saves(lambda key, value: client.post(f"/store/{key}/put", value))


def write_config(folder, number):
    path = folder / f"node-{number}.toml"
    path.write_text(
        CONFIG.format(
            number=number,
            folder=folder,
            is_first="true" if number == 0 else "false",
            nodes=NODES,
            fabric=FABRIC_PORT + number,
            first_fabric=FABRIC_PORT,
            ingress=INGRESS_PORT + number,
            admin=ADMIN_PORT + number,
        )
    )
    return path


def main():
    server, folder = sys.argv[1], Path(sys.argv[2])
    granian = [sys.executable, "-m", "granian", "--interface", "asginl", "--http", "2"]
    granian += ["--loop", "uvloop", "--no-log", "--workers-kill-timeout", "1"]
    granian += ["--port", str(SERVICE_PORT), "restate_objects:app"]

    with contextlib.ExitStack() as processes:
        # A killed Granian would leave its worker behind. After SIGTERM, it kills the worker.
        service = processes.enter_context(subprocess.Popen(granian, cwd=Path(__file__).parent))
        processes.callback(service.terminate)

        for number in range(NODES):
            command = [server, "--no-logo", "--config-file", write_config(folder, number)]
            node = processes.enter_context(subprocess.Popen(command, stdout=sys.stderr))
            processes.callback(node.kill)

        sample = asyncio.run(measure())

    (folder / "sample.json").write_text(json.dumps(sample))


if __name__ == "__main__":
    main()
