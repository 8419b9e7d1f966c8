"""Web service that has agents do its work: it calls two of them, and submits a task."""

import json
import os
import sys
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from queue import Queue
from threading import Thread

answers = {}


def send(message):
    print(json.dumps({"jsonrpc": "2.0", **message}), flush=True)


def ask(ident, method, params):
    """Asks the node, and waits for its answer, which the main thread reads."""
    answer = answers[ident] = Queue()
    send({"id": ident, "method": method, "params": params})
    return answer.get()


class Front(BaseHTTPRequestHandler):
    def do_GET(self):
        if self.path == "/":
            return self.send_error(404)  # Probes must cause no calls.
        context = {"traceparent": self.headers["traceparent"]}
        question = {"method": "agent.call", "params": {"name": "m3", "method": "who"}}
        task = {"capabilities": ["hear"], "method": "who"}
        work = [
            ask("a", "agent.call", {"name": "m2", "method": "ask", "params": question, **context}),
            ask("b", "agent.call", {"name": "m3", "method": "who", **context}),
            ask("c", "task.submit", {"tasks": [task], **context}),
        ]
        self.send_response(200)
        self.end_headers()
        self.wfile.write(json.dumps(work).encode())

    def log_message(self, *_):
        pass


server = ThreadingHTTPServer(("127.0.0.1", int(os.environ["PORT"])), Front)
Thread(target=server.serve_forever, daemon=True).start()
for line in sys.stdin:
    message = json.loads(line)
    method = message.get("method")
    if method == "shutdown":
        break
    if method is None:
        answers[message["id"]].put(message)
    else:
        send({"id": message["id"], "result": {}})
