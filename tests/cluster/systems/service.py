"""Web service that answers with its node, and starts a daemon.

Both processes have the argument `of-NODE`. With a data folder, the service adds its system to a
file at each start, and answers with that file too.
"""

import os
import subprocess
import sys
import time
from http.server import BaseHTTPRequestHandler
from socketserver import ThreadingTCPServer

answer = os.environ["COVEY_NODE"]


def start(role):
    return subprocess.Popen([sys.executable, __file__, role, f"of-{answer}"])


class Service(BaseHTTPRequestHandler):
    def do_GET(self):
        self.send_response(200)
        self.send_header("Content-Length", str(len(answer)))
        self.end_headers()
        self.wfile.write(answer.encode())


if "daemon" in sys.argv:
    time.sleep(3600)
elif "parent" in sys.argv:
    start("daemon")
elif "server" in sys.argv:
    if "COVEY_DATA" in os.environ:
        with open(os.path.join(os.environ["COVEY_DATA"], "starts"), "a+") as starts:
            starts.write(f" {sys.platform}")
            starts.seek(0)
            answer += starts.read()
    ThreadingTCPServer(("127.0.0.1", int(os.environ["PORT_WEB"])), Service).serve_forever()
else:
    start("parent").wait()
    sys.exit(start("server").wait())
