"""Stands in for a web service, or for the server of the model that its argument names."""

import json
import os
import sys
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer


class Handler(BaseHTTPRequestHandler):
    def do_GET(self):
        self.reply({"object": "list", "data": [{"id": model} for model in sys.argv[1:2]]})

    def do_POST(self):
        self.rfile.read(int(self.headers["Content-Length"]))
        content = json.dumps({"analysis": os.environ["REASON"], "answer": os.environ["ANSWER"]})
        self.reply({"choices": [{"message": {"role": "assistant", "content": content}}]})

    def reply(self, value):
        self.send_response(200)
        self.send_header("Content-Type", "application/json")
        self.end_headers()
        self.wfile.write(json.dumps(value).encode())

    def log_request(self, code):
        print(self.command, self.path, code, flush=True)


ThreadingHTTPServer(("127.0.0.1", int(os.environ["PORT"])), Handler).serve_forever()
