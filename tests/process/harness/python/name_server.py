"""A name server for SRV records, in namespaces of the test's own."""

import os
import socket
import struct
import subprocess
import sys
import tempfile
import threading

UNSHARE = ["unshare", "--map-root-user", "--mount", "--net"]
IN_NAMESPACES = "NAME_SERVER_IN_NAMESPACES"
RECORDS = {}  # the ports on localhost that each SRV name lists; None makes the lookup fail


def dns_response(query):
    labels, end = [], 12
    while query[end]:
        labels.append(query[end + 1:end + 1 + query[end]].decode())
        end += 1 + query[end]
    ports = RECORDS.get(".".join(labels), [])
    server_failure, no_such_name = 2, 3
    code = server_failure if ports is None else 0 if ports else no_such_name
    response = query[:2] + struct.pack(">5H", 0x8580 | code, 1, len(ports or []), 0, 0)
    response += query[12:end + 5]
    for port in ports or []:
        data = struct.pack(">3H", 0, 0, port) + b"\x09localhost\0"
        response += struct.pack(">3HIH", 0xC00C, 33, 1, 0, len(data)) + data
    return response


def serve_dns(server):
    while True:
        query, client = server.recvfrom(512)
        server.sendto(dns_response(query), client)


def use_own_name_server():
    """Runs this program again in new namespaces, and returns there."""
    if IN_NAMESPACES not in os.environ:
        if subprocess.run([*UNSHARE, "ip", "link", "set", "lo", "up"], check=False).returncode != 0:
            print("skipped: needs ip, and user, mount and network namespaces")
            sys.exit(77)
        os.environ[IN_NAMESPACES] = "1"
        os.execvp(UNSHARE[0], [*UNSHARE, sys.executable, "-B", *sys.argv])
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
    with tempfile.NamedTemporaryFile("w") as settings:
        settings.write("nameserver 127.0.0.1\noptions timeout:1 attempts:1\n")
        settings.flush()
        subprocess.run(["mount", "--bind", settings.name, "/etc/resolv.conf"], check=True)
    server = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
    server.bind(("127.0.0.1", 53))
    threading.Thread(target=serve_dns, args=(server,), daemon=True).start()
