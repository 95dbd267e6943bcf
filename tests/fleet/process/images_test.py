"""Images are built on one machine and travel between the hosts, without a registry."""

import concurrent.futures
import gzip
import hashlib
import http.client
import json
import os
import re
import shutil
import signal
import socket
import ssl

from lab_case import LabCase, fleet_lab, get, main

from fleet_workshop import Workshop  # lab_case has extended the path

DOCKERFILE = f"""FROM {fleet_lab.IMAGE}
COPY large /large
COPY page /www/index.html
HEALTHCHECK --interval=1s CMD ["wget", "-qO-", "http://127.0.0.1:8000/"]
CMD ["sh", "-c", "trap 'exit 0' TERM; httpd -f -p 8000 -h /www & wait"]
"""
COMPOSE = """name: site
services:
  web:
    build: .
    ports: ["8080:8000"]
    deploy: {update_config: {monitor: 1s, order: stop-first}}
"""


class ImagesCase(LabCase):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.workshop = Workshop(cls.lab)
        cls.source = cls.lab.directory / "source"
        cls.source.mkdir()
        (cls.source / "Dockerfile").write_text(DOCKERFILE)
        (cls.source / "compose.yaml").write_text(COMPOSE)
        (cls.source / "large").write_bytes(os.urandom(20 << 20))

    def apply(self, page, *flags, **how):
        (self.source / "page").write_text(page)
        return self.stele("fleet", "apply", "-f", self.source / "compose.yaml",
                          f"--builder={self.workshop.builder}", *flags, **how)

    def images(self):
        return json.loads(self.stele("fleet", "images", "-w", "json").stdout)["images"]

    def await_page(self, host, text, port=8080):
        def shows():
            try:
                return get(f"{host.address}:{port}")[1] == text
            except (OSError, http.client.HTTPException):
                return False
        fleet_lab.wait_until(f"{host.name} serves {text}", shows)


class TravelTest(ImagesCase):
    def await_two_copies(self, *gone):
        def has_them():
            return all(len(set(image["hosts"]) - {host.name for host in gone}) >= 2
                       for image in self.images())
        fleet_lab.wait_until("each image is on two hosts", has_them)

    def test_one_line_is_one_layer_and_the_builder_is_not_needed_again(self):
        self.assertIn("add --build", self.apply("one", code=3).stderr)
        self.assertIn("sent 3 of 3 layers", self.apply("one", "--build").stderr)
        self.await_page(self.hosts[2], "one")
        again = self.apply("one", "--build")
        self.assertIn("web unchanged", again.stdout)
        self.assertIn("sent 0 of 3 layers", again.stderr)
        changed = self.apply("two", "--build")
        self.assertRegex(changed.stderr, r"sent 1 of 3 layers \([\d.]+ k?B\)")
        self.assertIn("changed image", changed.stdout)
        self.await_page(self.hosts[2], "two")
        self.await_two_copies()

        self.workshop.kill()
        self.assertIn("web unchanged", self.apply("not built").stdout)
        first, second = (host for host in self.hosts if host.name in self.images()[0]["hosts"][:2])
        first.kill()
        added = self.lab.add_host()
        self.await_two_copies(first)
        for host in self.hosts:
            if host not in (first, added):
                self.stele("fleet", "drain", host.name)
        self.assertTrue(all(added.name in each["hosts"] for each in self.images()))
        self.await_page(added, "two")
        second.kill()
        self.stele("fleet", "rollback", "web", "--detach")
        self.await_page(added, "one")
        self.assertEqual({each["host"] for each in self.instances("web")
                          if each["state"] == "ready"}, {added.name})


class RefusalTest(ImagesCase):
    host_flags = [[], []]

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        (cls.source / "large").write_bytes(b"small")

    def test_a_full_disk_and_another_architecture_stop_nothing(self):
        self.apply("one", "--build")
        fleet_lab.wait_until("earlier jobs have stopped", lambda: len(self.containers()) == 1)
        before = self.containers()
        host = self.host_of(self.instances("web")[0])
        blobs = host.directory / "agent/images/blobs"
        fleet_lab.run([*host.namespaces.enter, "mount", "-t", "tmpfs", "-o", "size=8m", "full",
                       str(blobs)])
        self.assertRegex(self.apply("two", "--build", code=1).stderr,
                         f"nothing has changed, because {host.name} runs web.*too full")
        fleet_lab.wait_until("the status names the full disk",
                             lambda: "can take no image" in self.stele("status").stdout)
        fleet_lab.run([*host.namespaces.enter, "umount", str(blobs)])
        archive = self.archive_with(architecture="s390x")
        refused = self.stele("fleet", "push", f"--archive={archive}", "site-web", code=1)
        self.assertIn("built for s390x", refused.stderr)
        self.assertIn("web unchanged", self.apply("two").stdout)
        self.assertEqual(self.containers(), before)

    def archive_with(self, damages=False, magic=b"", **settings):
        """The lab's image as an OCI archive with one more layer, which is compressed."""
        directory = self.lab.directory / "layout"
        shutil.rmtree(directory, ignore_errors=True)
        (directory / "blobs/sha256").mkdir(parents=True)

        def add(content):
            digest = hashlib.sha256(content).hexdigest()
            (directory / "blobs/sha256" / digest).write_bytes(content)
            return {"digest": f"sha256:{digest}"}

        layer = self.lab.image.read_bytes() + bytes(512 if damages else 1024)
        config = {"architecture": fleet_lab.run(["dpkg", "--print-architecture"]).strip(),
                  "os": "linux", "config": {"Cmd": ["/bin/hello"]}, **settings,
                  "rootfs": {"type": "layers",
                             "diff_ids": [f"sha256:{hashlib.sha256(layer).hexdigest()}"]}}
        manifest = {"config": add(json.dumps(config).encode()),
                    "layers": [add(magic + gzip.compress(layer + b"x" * damages, 1))]}
        (directory / "index.json").write_text(
            json.dumps({"manifests": [add(json.dumps(manifest).encode())]}))
        return shutil.make_archive(str(directory), "tar", directory)

    def test_digests_are_checked(self):
        push = ["fleet", "push", "--archive"]
        self.assertIn("does not match its digest",
                      self.stele(*push, self.archive_with(damages=True), "tool", code=1).stderr)
        zstd = self.archive_with(magic=bytes.fromhex("28b52ffd"))
        self.assertIn("with zstd", self.stele(*push, zstd, "tool", code=1).stderr)
        self.assertIn("add a name", self.stele(*push, self.archive_with(), code=1).stderr)
        self.assertIn("no image", self.stele(*push, self.lab.image, "tool", code=1).stderr)
        self.stele(*push, self.archive_with(), "tool")
        # The second host has not loaded it yet, and must fetch a good copy first.
        image = next(each for each in self.images() if each["name"] == "tool:latest")
        host = next(each for each in self.hosts if image["id"] not in each.cli("images"))
        for blob in (host.directory / "agent/images/blobs").iterdir():
            if blob.stat().st_size > 100_000:
                blob.write_bytes(gzip.compress(b"rotten"))
        self.stele("fleet", "run", "tool", "--image=tool", f"--constraint=host=={host.name}")
        self.assertEqual(self.jobs()["tool"]["image_id"], image["id"])

    def test_a_project_keeps_what_it_has_built(self):
        def apply(project, *flags, code=0):
            file = self.source / f"{project}.yaml"
            file.write_text(json.dumps({"name": project, "services": {project: {
                "build": ".", "image": "same", "deploy": {"update_config": {"monitor": "1s"}}}}}))
            (self.source / "page").write_text(project)
            return self.stele("fleet", "apply", "-f", file, f"--builder={self.workshop.builder}",
                              *flags, code=code)

        apply("live", "--build")
        self.assertIn("only project live has built same", apply("test", code=1).stderr)
        apply("test", "--build")
        self.assertIn("live unchanged", apply("live").stdout)

    def test_a_build_that_takes_the_tag_meanwhile_is_not_deployed(self):
        builder, racing = self.workshop.builder, self.lab.directory / self.lab.engine
        racing.write_text(f'#!/bin/sh\n{builder} "$@" || exit\n'
                          f'[ "$1" != build ] || {builder} tag {fleet_lab.IMAGE} raced\n')
        racing.chmod(0o755)
        file = self.source / "raced.yaml"
        file.write_text(json.dumps({"name": "raced", "services": {"raced": {
            "build": ".", "image": "raced", "ports": ["8081:8000"],
            "deploy": {"update_config": {"monitor": "1s"}}}}}))
        (self.source / "page").write_text("mine")
        self.stele("fleet", "apply", "-f", file, f"--builder={racing}", "--build")
        self.await_page(self.hosts[0], "mine", 8081)

    def test_only_a_deployer_may_push(self):
        connection = http.client.HTTPConnection(f"{self.hosts[0].address}:2390", timeout=20)
        for method, path in ("POST", "blob?offset=0&digest="), ("GET", "provide?id="):
            connection.request(method, f"/v1/images/{path}{'0' * 64}", b"",
                               {"Authorization": "Bearer guessed"})
            self.assertEqual(connection.getresponse().status, 403)
            connection.close()


class LossTest(ImagesCase):
    host_flags = [[], []]

    @classmethod
    def prepare_store(cls):
        cls.key = cls.lab.directory / "secret.key"
        cls.key.write_text(os.urandom(32).hex())
        cls.host_flags = [[f"--secret-key={cls.key}"] for _ in cls.host_flags]

    def test_of_the_store_and_then_of_a_host_that_receives(self):
        (self.source / "compose.yaml").write_text(
            COMPOSE.replace("deploy: {", "deploy: {mode: global, ")
            + "    x-stele: {domains: [{name: own.example.com, port: 8000}]}\n")
        certificate, key = (self.lab.directory / name for name in ("own.pem", "own.key"))
        fleet_lab.run(["openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-subj",
                       "/CN=own", "-addext", "subjectAltName=DNS:own.example.com", "-days", "100",
                       "-out", str(certificate), "-keyout", str(key)])
        add = ["fleet", "tls", "add", "own.example.com", f"--secret-key={self.key}",
               f"--cert-file={certificate}", f"--key-file={key}"]

        def serves_https():
            context = ssl.create_default_context(cafile=certificate)
            try:
                with context.wrap_socket(socket.create_connection((self.hosts[0].address, 443), 5),
                                         server_hostname="own.example.com"):
                    return True
            except OSError:
                return False

        self.apply("one", "--build")
        self.stele(*add)
        self.kill_store()
        shutil.rmtree(self.lab.directory / "store")
        self.start_store()
        fleet_lab.wait_until("both hosts object", lambda: self.stele(
            "fleet", "hosts").stdout.count("hosts accept") == 2)
        self.apply("two", "--build", "--detach")
        self.assertIn("tls add 'own.example.com'",
                      self.stele("fleet", "hosts", "accept", "--all", code=1).stderr)
        self.assertTrue(serves_https())
        self.stele(*add, "--detach")
        self.stele("fleet", "hosts", "accept", "--all")
        self.await_page(self.hosts[0], "two")
        fleet_lab.wait_until("HTTPS is served", serves_https)

        # With its engine stopped, the host is cut off while the command waits for the answer.
        victim = self.hosts[0]
        victim.engine.send(signal.SIGSTOP)
        with concurrent.futures.ThreadPoolExecutor() as pool:
            pushed = pool.submit(self.stele, "fleet", "push", f"--builder={self.workshop.builder}",
                                 fleet_lab.IMAGE)
            fleet_lab.wait_until("it has waited for a second", lambda: re.search(
                r"lastrcv:\d{4}", fleet_lab.run(["ss", "-Htni", "dst", f"{victim.address}:2390"])))
            victim.set_connected(False)
            self.assertIn("to host2", pushed.result().stderr)


class BuildahTest(LabCase):
    host_flags = [[]]

    def test_it_builds_an_inline_file_with_arguments(self):
        buildah = fleet_lab.DOCKER_ROOT / "usr/bin/buildah"
        wrapper = self.lab.directory / "buildah"
        wrapper.write_text(f'#!/bin/sh\nexec {buildah} --root {self.lab.directory}/buildah-root '
                           f'--runroot {self.lab.directory}/buildah-run '
                           '--storage-driver vfs "$@"\n')
        wrapper.chmod(0o755)
        source = self.lab.directory / "inline"
        source.mkdir()
        shutil.copy(self.lab.image, source)
        (source / "compose.yaml").write_text(json.dumps({"services": {"inline": {"build": {
            "args": {"WORD": "built"},
            "dockerfile_inline": "FROM scratch\nARG WORD\nADD image.tar /\nENV GREETING=$$WORD\n"
                                 'CMD ["/bin/hello"]'}}}}))
        words = ["fleet", "apply", "-f", source / "compose.yaml", "--build", f"--builder={wrapper}"]
        self.stele(*words)
        self.wait_for_log("inline", "built from")
        self.assertIn("inline unchanged", self.stele(*words).stdout)


if __name__ == "__main__":
    main()
