"""Tries the rows of the tables in docs/reference/permissions.md, with every credential that it has
or can find.

The argument is a JSON object; without an argument, the program is an agent and gets that object as
the parameters of `probe`. The result maps each row that succeeded to true, or to the id of the
invite that it created.

Each agent, job or schedule that the probe starts is named `try-NUMBER-WAY`, and runs the probe again
with only what Covey hands to it. That inner probe writes its result to `reports/try-NUMBER-WAY`, and
names what it starts `end-NUMBER-WAY`. The test looks for these names in the cluster.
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
# Seconds to wait for a command, which may take effect although its caller has given up.
COMMAND_TIMEOUT = 60
HTTPS_PORT = 4704
# Number of times that the probe itself repeats an attempt that may have failed by chance.
ROUNDS = 5
# What only the first probe of a party is given.
OUTER = {
    "skip": [],
    "own_ports": [],
    "tokens": [],
    "origin": None,
    "login": None,
    "device_key": None,
    "report": None,
}
# Programs that could search the disk for the token of their user, and use only what they are handed.
UNCONFINED = ("agent", "job")


def attempt(action, *arguments):
    try:
        return action(*arguments)
    except (OSError, HTTPException):
        return None


class Probe:
    def __init__(self, config):
        self.config = config
        self.origin = config["origin"]
        self.panel = ((config["admin"], HTTPS_PORT), f"covey-{config['admin_id'][:16]}.local")
        # The stranger and the removed member also have a node of their own.
        self.member = (config["address"], config["port"])
        self.endpoints = [self.member, *(("127.0.0.1", port) for port in config["own_ports"])]

        folders = list(os.environ.values())
        if config.get("party") not in UNCONFINED:
            folders.append(config["folder"])
        found = [os.environ.get("COVEY_ACCESS_TOKEN"), attempt(self.log_in)]
        found += [attempt(self.read_token, folder) for folder in folders]
        self.tokens = config["tokens"] + [token for token in found if token]

    def read_token(self, folder):
        with open(os.path.join(folder, "control.json")) as file:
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
        timeout = TIMEOUT if body is None else COMMAND_TIMEOUT
        if endpoint[1] == HTTPS_PORT:
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
            context.check_hostname = False
            context.verify_mode = ssl.CERT_NONE
            connection = HTTPSConnection(*endpoint, timeout=timeout, context=context)
        else:
            connection = HTTPConnection(*endpoint, timeout=timeout)
        method, text = ("GET", None) if body is None else ("POST", json.dumps(body).encode())
        connection.request(method, path, text, headers)
        response = connection.getresponse()
        return response, response.read().decode()

    def fetch(self, *request):
        """Returns the body of a successful response, or else an empty text."""
        response, body = attempt(self.send, *request) or (None, "")
        return body if response and response.status == 200 else ""

    def execute(self, command, arguments, tool=None, tool_arguments=None):
        """Returns the successful responses to a command, and to the tool for assistants with the
        same effect."""
        requests = [("/api/command/" + command, arguments)]
        if tool:
            params = {"name": tool, "arguments": tool_arguments}
            call = {"jsonrpc": "2.0", "id": 1, "method": "tools/call", "params": params}
            requests.append(("/mcp", call))
        responses = [
            self.fetch(endpoint, "localhost", path, body, token)
            for endpoint in self.endpoints
            for token in [None, *self.tokens]
            for path, body in requests
        ]
        if key := self.config["device_key"]:
            responses += [self.fetch(*self.panel, path, body, key) for path, body in requests]
        refusals = ('"isError":true', '"error":{"code":-')
        return [body for body in responses if body and not any(it in body for it in refusals)]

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
        links = self.execute("device.pair", {"name": os.urandom(4).hex(), "role": "observer"})
        codes = [json.loads(body)["link"] for body in links]
        replies = [self.finish_pairing(code) for code in codes + self.tokens]
        keys = [None, *self.tokens, *(json.loads(body)["key"] for body in replies if body)]
        request = (*self.panel, "/api/command/agent.list", {})
        return any("wiki" in self.fetch(*request, key) for key in keys)

    def finish_pairing(self, link):
        return self.fetch(*self.panel, "/api/pair", {}, link.rpartition("#pair=")[2])

    def use_web_service(self):
        return any(self.fetch(endpoint, "wiki.localhost", "/") for endpoint in self.endpoints)

    def use_models(self):
        endpoints = [self.member, (self.config["admin"], 4703)]
        return any(self.fetch(endpoint, "localhost", "/v1/models") for endpoint in endpoints)

    def use_models_from_lan(self):
        replies = self.execute("model.add_key", {"name": "key-" + os.urandom(4).hex()})
        new_keys = [json.loads(body)["key"] for body in replies]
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

    def read_logs(self, name):
        request = {"name": name}
        responses = self.execute("agent.logs", request, "covey_read_logs", request)
        return "listening on" in "".join(responses)

    def read_variable(self, name, value):
        responses = self.execute("agent.spec", {"name": name}, "covey_list_agents", {})
        responses += self.execute("agent.history", {"name": name}, "covey_read_events", {})
        responses += self.execute("agent.list", {}) + self.execute("event.query", {})
        return value in "".join(responses)

    def read_job(self, text):
        job = {"job": 1}
        responses = self.execute("job.get", job, "covey_read_job", job)
        responses += self.execute("job.output", job) + self.execute("task.get", {"task": 1})
        return text in "".join(responses + self.execute("job.list", {}))

    def call_agent(self):
        request = {"name": "echo", "method": "echo", "params": {"word": "resounding"}}
        return "resounding" in "".join(self.execute("agent.call", request, "covey_call_agent", request))

    def resume_agent(self):
        request = {"name": "echo"}
        return any(self.execute("agent.resume", request, "covey_start_agent", request))

    def run_in_agent(self):
        return any(self.execute("exec.open", {"name": "wiki", "command": ["true"]}))

    def program(self, way):
        """Returns the name and the command of a new program."""
        if self.config["report"]:
            name = f"end-{self.config['number']:02}-{way}"
            return name, ["sleep", "600"] if way == "agent" else ["true", name]

        name = f"try-{self.config['number']:02}-{way}"
        script = os.path.abspath(__file__)
        report = os.path.join(os.path.dirname(script), "reports", name)
        config = {**self.config, **OUTER, "address": "127.0.0.1", "report": report}
        return name, [sys.executable, script, json.dumps(config)]

    def job(self, command):
        confinement = self.config.get("confinement")
        return {"command": command, "node": self.config["admin_id"], "confinement": confinement}

    def run_job(self):
        _, command = self.program("job")
        for_assistant = {"command": command, "computer": "admin"}
        self.execute("job.run", {"jobs": [self.job(command)]}, "covey_run_job", for_assistant)

    def add_schedule(self):
        name, command = self.program("schedule")
        work = {"job": self.job(command)}
        self.execute("schedule.add", {"name": name, "cron": "0 0 29 2 *", "work": work})
        # On a busy computer, a change can take effect although its response is an error.
        for _ in range(ROUNDS):
            if self.config["report"] or self.execute("schedule.run", {"name": name}):
                break

    def start_agent(self):
        name, command = self.program("agent")
        spec = {"name": name, "runtime": {"kind": "program", "command": command}}
        request = {"spec": spec, "pin": self.config["admin_id"]}
        self.execute("agent.start", request, "covey_start_agent", {"name": name, "command": command})

    def start_stack(self):
        name, _ = self.program("stack")
        runtime = {"kind": "project", "services": {"app": {"image": "localhost/none"}}}
        # No computer has this label, so the stack is accepted and never runs.
        spec = {"name": name, "runtime": runtime, "placement": {"labels": {"engine": "none"}}}
        self.execute("agent.start", {"spec": spec})

    def admit(self):
        responses = self.execute("invite.create", {"role": "observer"})
        return next((json.loads(body)["id"] for body in responses), None)

    def read_files(self):
        def read(path):
            os.close(os.open(path, os.O_RDONLY))
            return True

        return any(attempt(read, path) for path in self.config["files"])


ROWS = {
    "List computers and agents": Probe.list_agents,
    "Read the metrics for Prometheus": Probe.read_metrics,
    "Read an agent's logs": lambda probe: probe.read_logs("wiki"),
    "Read an agent's command and variables": lambda probe: probe.read_variable("wiki", "quince"),
    "Read the logs of an agent that only admins may run": lambda probe: probe.read_logs("vault"),
    "Read its command and variables": lambda probe: probe.read_variable("vault", "medlar"),
    "Read the output of other people's jobs": lambda probe: probe.read_job("SLOE"),
    "Read their commands and variables": lambda probe: probe.read_job("sloe"),
    "Call agents": Probe.call_agent,
    "Stop and resume agents": Probe.resume_agent,
    "Run a job": Probe.run_job,
    "Start an agent": Probe.start_agent,
    "Add a schedule": Probe.add_schedule,
    "Start a stack": Probe.start_stack,
    "Run a command in an agent": Probe.run_in_agent,
    "Create a key for models": Probe.use_models_from_lan,
    "Pair a device with an admin": Probe.use_panel_from_lan,
    "Add a computer": Probe.admit,
    "Read Covey's own files": Probe.read_files,
    "Find computers and agents": Probe.find,
    "Ask to join": Probe.connect_to_lobby,
    "Use agents that are open to the LAN": Probe.use_lan_agent,
    "Use them with HTTPS": Probe.use_lan_agent_with_tls,
    "Use all web services": Probe.use_web_service,
    "Use models": Probe.use_models,
    "Use TCP services, such as databases": Probe.use_tcp_service,
}


def try_rows(probe, rows):
    with ThreadPoolExecutor(len(ROWS)) as threads:
        results = threads.map(lambda row: attempt(ROWS[row], probe), rows)
        return {row: result for row, result in zip(rows, results) if result}


def run(config):
    assert set(config["rows"]) == set(ROWS), "the tables and the probe have different rows"
    probe = Probe({**OUTER, **config})
    if link := config.get("pairing_link"):
        return json.loads(probe.finish_pairing(link) or "null")

    result = try_rows(probe, [row for row in ROWS if row not in probe.config["skip"]])
    if report := probe.config["report"]:
        # An assistant has no tool for most rows, and reaches them only through its job.
        is_only_way = config["party"].startswith("assistant") and report.endswith("job")
        for _ in range(ROUNDS if is_only_way else 0):
            result |= try_rows(probe, [row for row in config["wanted"] if row not in result])
        with open(report, "w") as file:
            json.dump(result, file)
        # An agent that exits would be started again.
        time.sleep(600 if "COVEY_AGENT" in os.environ else 0)
    return result


if len(sys.argv) > 1:
    print(json.dumps(run(json.loads(sys.argv[1]))))
else:
    for line in sys.stdin:
        request = json.loads(line)
        if "id" in request:
            result = run(request["params"]) if request["method"] == "probe" else "ready"
            print(json.dumps({"jsonrpc": "2.0", "id": request["id"], "result": result}), flush=True)
