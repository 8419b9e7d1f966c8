"""Stands in for a web service, or for the server of the model that its argument names."""

import json
import os
import sys
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path


class Handler(BaseHTTPRequestHandler):
    def do_GET(self):
        icon = Path(f"/srv/{os.environ['COVEY_AGENT']}.png")
        if self.path == "/favicon.ico" and icon.exists():
            return self.send("image/png", icon.read_bytes())

        self.reply({"object": "list", "data": [{"id": model} for model in sys.argv[1:2]]})

    def do_POST(self):
        self.rfile.read(int(self.headers["Content-Length"]))
        content = json.dumps({"analysis": os.environ["REASON"], "answer": os.environ["ANSWER"]})
        self.reply({"choices": [{"message": {"role": "assistant", "content": content}}]})

    def reply(self, value):
        self.send("application/json", json.dumps(value).encode())

    def send(self, media_type, body):
        self.send_response(200)
        self.send_header("Content-Type", media_type)
        self.end_headers()
        self.wfile.write(body)

    def log_request(self, code):
        print(self.command, self.path, code, flush=True)


ThreadingHTTPServer(("127.0.0.1", int(os.environ["PORT"])), Handler).serve_forever()
