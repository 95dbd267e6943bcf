"""Three nginx replicas behind a rendered HAProxy get good and bad changes under load.
usage: --server STELED"""

import collections
import concurrent.futures
import threading
import unittest
import urllib.request

from delivery_case import PATIENCE_S, DeliveryCase, main
from etcdctl_cluster import free_ports
from haproxy import HAPROXY, RENDER_FLAGS, start_haproxy
from render_test import NGINX

SITE = """\
daemon off;
pid {{lua getenv("PORT")}}.pid;
events {}
http {
  access_log off;
  client_body_temp_path tmp; proxy_temp_path tmp; fastcgi_temp_path tmp;
  uwsgi_temp_path tmp; scgi_temp_path tmp;
  server {
    listen 127.0.0.1:{{lua getenv("PORT")}};
    {{#has extra}}listen 127.0.0.1:{{key extra}};{{/has extra}}
    location = /health/{{config_id}} { rewrite ^ / last; }
    location /health/ { return 503; }
    location / { return {{key status}} "{{key text}}"; }
  }
}
"""
# The retries cover the one replica that tries a change which nginx -t accepts.
BALANCER = """\
global
  maxconn 200
listen web
  mode http
  bind 127.0.0.1:%d
  timeout connect 20s
  timeout client 20s
  timeout server 20s
  retry-on all-retryable-errors
  option redispatch 1
  {{#service web}}
  server {{instance}} {{address}}
  {{/service web}}
"""


def answer(port):
    try:
        with urllib.request.urlopen(f"http://127.0.0.1:{port}/", timeout=PATIENCE_S) as response:
            return response.read().decode()
    except OSError as error:
        return repr(error)


@unittest.skipUnless(NGINX.exists() and HAPROXY.exists(),
                     "run tools/references/unpack_example and _engine")
class NginxRolloutTest(DeliveryCase):
    def start_replica(self, port):
        nginx, url = f"{NGINX} -p {self.directory} -e stderr", f"http://127.0.0.1:{port}/"
        self.environment["PORT"] = str(port)
        self.follow("render", "--prefix=/c/", "--rollout=web", "--min-healthy=2s",
                    f"site:{port}.conf", f'--check={nginx} -t -c "$1"',
                    "--program-check=" + url + "health/{{config_id}}",
                    f'--reload=test ! -s {port}.pid || {nginx} -s reload -c "$1"')
        self.wait_for("listen", f"{port}.conf")
        self.follow("service", "register", "web", f"127.0.0.1:{port}", f"--check={url}", "--",
                    *nginx.split(), "-c", f"{port}.conf")
        self.wait_for(f":{port}\n", "haproxy.cfg")

    def apply(self, status, text, code, more=""):
        (self.directory / "web.yaml").write_text(f"status: {status}\ntext: {text}\n{more}")
        print(self.stele("apply", "-f", self.directory / "web.yaml", "--prefix=/c/", "--wait",
                         code=code))

    def test_no_request_fails(self):
        front, *ports = free_ports(4)
        self.put_all(status="200", text="old")
        (self.directory / "site").write_text(SITE)
        (self.directory / "balancer").write_text(BALANCER % front)
        self.follow("render", "balancer:haproxy.cfg", *RENDER_FLAGS)
        for port in ports:
            self.start_replica(port)
        start_haproxy(self, self.directory)
        self.wait_for_replicas(3)
        self.eventually(lambda: answer(front) == "old")
        done = threading.Event()

        def load():
            return collections.Counter(answer(front) for _ in iter(lambda: done.wait(0.005), True))

        with concurrent.futures.ThreadPoolExecutor(4) as pool:
            clients = [pool.submit(load) for _ in range(4)]
            try:
                self.apply(200, "new", code=0)
                for status in "2OO", 500:
                    self.apply(status, "new", code=1)
                    self.assertEqual(list(map(answer, ports)), ["new"] * 3)
                # The port is taken, which nginx notices only after `-s reload` has succeeded.
                self.apply(200, "newer", code=1, more=f"extra: {front}")
            finally:
                done.set()
        answers = sum((client.result() for client in clients), collections.Counter())
        print(self.stele("rollout", "status"), answers)
        self.assertEqual(set(answers), {"old", "new"})


if __name__ == "__main__":
    main()
