"""Sends a message and its parameter to the window of a node, as Windows would."""

import ctypes
import sys

user = ctypes.windll.user32
window = user.FindWindowW(None, "Covey node")
assert window, "the node has no window"
user.SendMessageW(window, int(sys.argv[1]), int(sys.argv[2]), None)
