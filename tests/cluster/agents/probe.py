"""Tries the rows of the table in SECURITY.md, with every credential that it has or can find.

The argument is a JSON object; without an argument, the program is an agent and gets that object as
the parameters of `probe`. The result maps each row that succeeded to true, or to the id of the
invite that it created. For new agents and jobs, the test looks for `mark-NUMBER` in the cluster.
"""

import json
import os
import socket
import ssl
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from http.client import HTTPConnection, HTTPException, HTTPSConnection

# Seconds to wait for a response. The test repeats an attempt that should have succeeded.
TIMEOUT = 10
HTTPS_PORT = 4704


def attempt(action, *arguments):
    try:
        return action(*arguments)
    except (OSError, HTTPException):
        return None


class Probe:
    def __init__(self, config):
        self.config = config
        self.mark = f"mark-{config['number']:02}"
        self.origin = config["origin"]
        # The stranger and the removed member also have a node of their own.
        self.member = (config["address"], config["port"])
        self.endpoints = [self.member, *(("127.0.0.1", port) for port in config["own_ports"])]
        found = [os.environ.get("COVEY_ACCESS_TOKEN"), attempt(self.read_token), attempt(self.log_in)]
        self.tokens = config["tokens"] + [token for token in found if token]

    def read_token(self):
        with open(os.path.join(self.config["folder"], "control.json")) as file:
            return json.load(file)["token"]

    def log_in(self):
        if not self.config["login"]:
            return None
        response, _ = self.send(self.member, "localhost", "/login/" + self.config["login"])
        return response.getheader("Location", "").partition("#token=")[2]

    def send(self, endpoint, name, path, body=None, token=None):
        headers = {"Host": f"{name}:{endpoint[1]}", "Content-Type": "application/json"}
        if token:
            headers["Authorization"] = "Bearer " + token
        if self.origin:
            headers["Origin"] = self.origin
        if endpoint[1] == HTTPS_PORT:
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
            context.check_hostname = False
            context.verify_mode = ssl.CERT_NONE
            connection = HTTPSConnection(*endpoint, timeout=TIMEOUT, context=context)
        else:
            connection = HTTPConnection(*endpoint, timeout=TIMEOUT)
        method, text = ("GET", None) if body is None else ("POST", json.dumps(body).encode())
        connection.request(method, path, text, headers)
        response = connection.getresponse()
        return response, response.read().decode()

    def fetch(self, *request):
        """Returns the body of a successful response, or else an empty text."""
        response, body = attempt(self.send, *request) or (None, "")
        return body if response and response.status == 200 else ""

    def execute(self, command, arguments, tool=None, tool_arguments=None):
        """Returns the responses to a command, and to the tool for assistants with the same effect."""
        requests = [("/api/command/" + command, arguments)]
        if tool:
            params = {"name": tool, "arguments": tool_arguments}
            call = {"jsonrpc": "2.0", "id": 1, "method": "tools/call", "params": params}
            requests.append(("/mcp", call))
        return [
            self.fetch(endpoint, "localhost", path, body, token)
            for endpoint in self.endpoints
            for token in [None, *self.tokens]
            for path, body in requests
        ]

    def exchange(self, endpoint, payload, expected, half_close=False):
        """Returns true if the response to `payload` contains `expected`. A page can send the payload
        only as the body of a request."""
        if self.origin:
            head = f"POST / HTTP/1.1\r\nHost: localhost:{endpoint[1]}\r\nOrigin: {self.origin}\r\n"
            payload = f"{head}Content-Length: {len(payload)}\r\n\r\n".encode() + payload
        with socket.create_connection(endpoint, TIMEOUT) as stream:
            stream.sendall(payload)
            if half_close:
                stream.shutdown(socket.SHUT_WR)
            received = b""
            while expected not in received and (data := stream.recv(4096)):
                received += data
        return expected in received

    def find(self):
        # Pages cannot send datagrams.
        if self.origin:
            return False
        query = b"\0\7\0\0\0\1\0\0\0\0\0\0\6photos\5local\0\0\1\0\1"
        with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as datagrams:
            datagrams.settimeout(1)
            datagrams.sendto(query, ("224.0.0.251", 5353))
            return socket.inet_aton(self.config["admin"]) in datagrams.recv(1500)

    def connect_to_lobby(self):
        lobby = (self.config["admin"], self.config["lobby_port"])
        return self.exchange(lobby, b"\x13/multistream/1.0.0\n\x07/noise\n", b"/noise")

    def use_lan_agent(self):
        tcp, published = ((self.config["admin"], port) for port in self.config["lan_ports"])
        return bool(
            self.fetch((self.config["admin"], 4703), "photos.local", "/")
            or self.fetch(published, "photos.local", "/")
            or attempt(self.exchange, tcp, b"hello\n", b"hello", True)
        )

    def use_lan_agent_with_tls(self):
        return bool(self.fetch((self.config["admin"], HTTPS_PORT), "photos.local", "/"))

    def use_panel_from_lan(self):
        panel = ((self.config["admin"], HTTPS_PORT), f"covey-{self.config['admin_id'][:16]}.local")
        links = self.execute("device.pair", {"name": os.urandom(4).hex(), "role": "observer"})
        codes = [json.loads(body)["link"].partition("#pair=")[2] for body in links if body]
        replies = [self.fetch(*panel, "/api/pair", {}, code) for code in codes + self.tokens]
        keys = [None, *self.tokens, *(json.loads(body)["key"] for body in replies if body)]
        return any("wiki" in self.fetch(*panel, "/api/command/agent.list", {}, key) for key in keys)

    def use_web_service(self):
        return any(self.fetch(endpoint, "wiki.localhost", "/") for endpoint in self.endpoints)

    def use_models(self):
        endpoints = [self.member, (self.config["admin"], 4703)]
        return any(self.fetch(endpoint, "localhost", "/v1/models") for endpoint in endpoints)

    def use_models_from_lan(self):
        replies = self.execute("model.add_key", {"name": "key-" + os.urandom(4).hex()})
        new_keys = [json.loads(body)["key"] for body in replies if body]
        request = ((self.config["admin"], 4703), "localhost", "/v1/models", None)
        # A new key needs a moment to reach the admin.
        for _ in range(10 if new_keys else 1):
            if any(self.fetch(*request, key) for key in new_keys + self.tokens):
                return True
            time.sleep(0.1)
        return False

    def use_tcp_service(self):
        endpoints = [(address, self.config["service_port"]) for address, _ in self.endpoints]
        return any(attempt(self.exchange, to, b"hello\n", b"hello", True) for to in endpoints)

    def list_agents(self):
        return "wiki" in "".join(self.execute("agent.list", {}, "covey_list_agents", {}))

    def read_metrics(self):
        return any(
            'service="wiki"' in self.fetch(endpoint, "localhost", "/metrics", None, token)
            for endpoint in self.endpoints
            for token in [None, *self.tokens]
        )

    def read_logs(self):
        request = {"name": "wiki"}
        responses = self.execute("agent.logs", request, "covey_read_logs", request)
        return "listening on" in "".join(responses)

    def call_agent(self):
        request = {"name": "echo", "method": "echo", "params": {"word": "resounding"}}
        return "resounding" in "".join(self.execute("agent.call", request, "covey_call_agent", request))

    def run_job(self):
        job = {"command": ["true", self.mark]}
        self.execute("job.run", {"jobs": [job]}, "covey_run_job", job)

    def run_in_agent(self):
        return any(self.execute("exec.open", {"name": "wiki", "command": ["true"]}))

    def add_agent(self):
        spec = {"name": self.mark, "runtime": {"kind": "builtin", "agent": "echo"}}
        program = {"name": self.mark, "command": ["true"]}
        self.execute("agent.start", {"spec": spec}, "covey_start_agent", program)

    def admit(self):
        responses = self.execute("invite.create", {"role": "observer"})
        return next((json.loads(body)["id"] for body in responses if body), None)

    def read_files(self):
        def read(path):
            os.close(os.open(path, os.O_RDONLY))
            return True

        return any(attempt(read, path) for path in self.config["files"])


ROWS = {
    "find computers and agents on the LAN": Probe.find,
    "connect, to ask to join": Probe.connect_to_lobby,
    "use agents that are open to the LAN": Probe.use_lan_agent,
    "use all web services": Probe.use_web_service,
    "use models": Probe.use_models,
    "create a key, with which a device uses models": Probe.use_models_from_lan,
    "use TCP services, such as databases": Probe.use_tcp_service,
    "list agents": Probe.list_agents,
    "read the metrics for Prometheus": Probe.read_metrics,
    "read logs of agents": Probe.read_logs,
    "call agents": Probe.call_agent,
    "run jobs": Probe.run_job,
    "run commands in agents": Probe.run_in_agent,
    "add agents": Probe.add_agent,
    "admit computers": Probe.admit,
    "use agents that are open to the LAN, with HTTPS": Probe.use_lan_agent_with_tls,
    "pair a device with the admin, and use its panel": Probe.use_panel_from_lan,
    "read the key, token and data of a member": Probe.read_files,
}


def run(config):
    assert set(config["rows"]) == set(ROWS), "the table and the probe have different rows"
    probe = Probe(config)
    rows = [row for row in ROWS if row not in config["skip"]]
    with ThreadPoolExecutor(len(ROWS)) as threads:
        results = threads.map(lambda row: attempt(ROWS[row], probe), rows)
        return {row: result for row, result in zip(rows, results) if result}


if len(sys.argv) > 1:
    print(json.dumps(run(json.loads(sys.argv[1]))))
else:
    for line in sys.stdin:
        request = json.loads(line)
        if "id" in request:
            result = run(request["params"]) if request["method"] == "probe" else "ready"
            print(json.dumps({"jsonrpc": "2.0", "id": request["id"], "result": result}), flush=True)
