"""The service manager's end of NOTIFY_SOCKET, for the tests in Python."""

import socket
import time

from etcdctl_cluster import PATIENCE_S


class NotifySocket:
    def __init__(self, path):
        self.path = str(path)
        self.socket = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
        self.socket.bind(self.path)

    def messages(self, seconds):
        """What comes within this time, each as it comes."""
        deadline = time.monotonic() + seconds
        while (left := deadline - time.monotonic()) > 0:
            self.socket.settimeout(left)
            try:
                yield self.socket.recv(4096).decode()
            except socket.timeout:
                return

    def await_message(self, text):
        """All that comes until a message begins with the text."""
        seen = []
        for message in self.messages(PATIENCE_S):
            seen.append(message)
            if message.startswith(text):
                return seen
        raise AssertionError(f"no {text!r} in {seen}")
