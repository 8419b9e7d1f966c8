"""Runs a command in a terminal, and plays a dialogue with it.

The first argument is a JSON list of steps, the others are the command. A step waits for a text in
the output, and then types a text, or sets the size of the terminal to [rows, columns]. The exit
code is that of the command, or 99 if the command has left the terminal in another mode.
"""

import fcntl
import json
import os
import signal
import struct
import subprocess
import sys
import termios

signal.alarm(90)
master, device = os.openpty()


def resize(rows, columns):
    fcntl.ioctl(master, termios.TIOCSWINSZ, struct.pack("4H", rows, columns, 0, 0))


def take_terminal():
    os.setsid()
    fcntl.ioctl(0, termios.TIOCSCTTY, 0)


resize(30, 100)
mode = termios.tcgetattr(master)
streams = dict(stdin=device, stdout=device, stderr=device)
command = subprocess.Popen(sys.argv[2:], preexec_fn=take_terminal, **streams)
os.close(device)
output = b""
for expected, action in json.loads(sys.argv[1]):
    while expected.encode() not in output:
        piece = os.read(master, 4096)
        assert piece, f"the output lacks {expected!r}"
        os.write(1, piece)
        output += piece
    output = output.partition(expected.encode())[2]
    if isinstance(action, str):
        os.write(master, action.encode())
    else:
        resize(*action)
try:
    while piece := os.read(master, 4096):
        os.write(1, piece)
except OSError:
    pass
code = command.wait()
sys.exit(code if termios.tcgetattr(master) == mode else 99)
