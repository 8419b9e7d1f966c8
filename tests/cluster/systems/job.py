"""Job of a map: writes its node and its input to a file, once the folder `gate` lists three nodes."""

import os
import sys
import time
from pathlib import Path

source, gate = map(Path, sys.argv[1:])
node = os.environ["COVEY_NODE"]
(gate / node).touch()
deadline = time.monotonic() + 120
while len(os.listdir(gate)) < 3 and time.monotonic() < deadline:
    time.sleep(0.2)
source.with_suffix(".out").write_text(f"{node} {source.read_text()}")
