"""A container engine that runs nothing, for the behaviour of engines that the tests do not have."""

import http.server
import json
import queue
import socketserver
import struct
import threading
import urllib.parse

NO_TIME = "0001-01-01T00:00:00Z"


class FakeEngine(socketserver.ThreadingUnixStreamServer):
    """Holds one container."""

    daemon_threads = True

    def __init__(self, path):
        super().__init__(str(path), Call)
        self.oldest_api = 24
        self.labels = None
        self.state = {"Status": "created"}
        self.starts = 0
        self.listings = 0
        self.races_with_removal = False
        self.races_with_exit = False
        self.commands = 0
        self.is_command_running = False
        self.log_lines = []
        self.events = queue.Queue()
        threading.Thread(target=self.serve_forever, args=[0.05], daemon=True).start()

    def handle_error(self, request, client_address):
        """The agent may hang up at any time."""

    def end_container(self, code, finished_at):
        self.state = {**self.state, "Status": "exited", "ExitCode": code, "FinishedAt": finished_at}


class Call(http.server.BaseHTTPRequestHandler):
    def log_message(self, *_):
        pass

    def answer(self, body, code=200):
        self.send_response(code)
        self.end_headers()
        self.wfile.write(body if isinstance(body, bytes) else json.dumps(body).encode())

    def do_GET(self):
        engine = self.server
        body = self.rfile.read(int(self.headers["Content-Length"] or 0))
        version, *path = urllib.parse.urlsplit(self.path).path.split("/")[1:]
        if version == "version":
            self.answer({"MinAPIVersion": f"1.{engine.oldest_api}"})
        elif int(version.removeprefix("v1.")) < engine.oldest_api:
            self.answer({"message": "this API version is too old"}, 400)
        elif path == ["events"]:
            self.answer(b"")
            while True:
                self.wfile.write(engine.events.get())
        elif path == ["containers", "json"] and engine.races_with_exit:
            engine.races_with_exit = False
            self.answer({"message": "read /proc/1139/cgroup: no such process"}, 500)
        elif path == ["containers", "json"]:
            entry = {"Labels": engine.labels, "State": engine.state["Status"]}
            engine.listings += 1
            self.answer([entry] if engine.labels else [])
        elif path == ["containers", "create"]:
            engine.labels = json.loads(body)["Labels"]
            self.answer({})
        elif path[0] == "containers":
            self.serve_container(engine, path[-1])
        elif path[0] == "exec":
            self.answer({"Running": engine.is_command_running} if path[-1] == "json" else b"")
        else:
            self.answer({})

    def serve_container(self, engine, action):
        if not engine.labels:
            self.answer({"message": "there is no container"}, 404)
        elif action == "json" and engine.races_with_removal:
            engine.races_with_removal = False
            self.answer({"cause": "no such container", "message": "it is being removed"}, 500)
        elif action == "logs":
            self.answer(b"".join(struct.pack(">BxxxI", 1, len(line)) + line
                                 for line in engine.log_lines))
        else:
            if action == "start":
                engine.state = {"Status": "running", "StartedAt": "2026-01-01T00:00:00Z",
                                "FinishedAt": NO_TIME}
                engine.starts += 1
            engine.commands += action == "exec"
            self.answer({"State": engine.state, "Id": "command"})

    do_POST = do_DELETE = do_GET
