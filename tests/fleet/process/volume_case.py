"""What the tests of volumes share: a project's directory, backups, and a store that is lost."""

import json
import pathlib
import shutil

from lab_case import LabCase, fleet_lab

wait_until = fleet_lab.wait_until


class VolumeCase(LabCase):
    @classmethod
    def prepare_store(cls):
        key = cls.lab.directory / "backup.key"
        key.write_text("0123456789abcdef" * 4)
        cls.agent_flags = ["--ttl=10s", f"--backup-key-file={key}", *cls.prepare_bucket()]
        cls.host_flags = [cls.agent_flags] * 2

    @classmethod
    def prepare_bucket(cls):
        cls.bucket = cls.lab.directory / "bucket"
        (cls.bucket / "volumes").mkdir(parents=True)  # consent to a repository on the same disk
        return [f"--backup-url=file://{cls.bucket}"]

    def write(self, path, text=""):
        file = self.lab.directory / path
        file.parent.mkdir(parents=True, exist_ok=True)
        file.write_text(text)
        return file

    def fleet(self, *words, code=0):
        done = self.stele("fleet", *words, code=code)
        print("$ stele fleet", *words, f"\n{done.stderr}{done.stdout}", end="", flush=True)
        return done.stderr + done.stdout

    def apply(self, project, text, *flags, code=0):
        file = self.write(f"{project}/compose.yaml", text)
        return self.fleet("apply", "-f", file, *flags, code=code)

    def shell(self, job, script):
        return self.stele("fleet", "exec", job, "--", "sh", "-c", script).stdout

    def volumes(self, project):
        listed = json.loads(self.stele("fleet", "volumes", "-w", "json").stdout)["volumes"]
        return [volume for volume in listed if volume["project"] == project]

    def home_and_other(self, job):
        home = self.host_of(self.instances(job)[0])
        return home, next(host for host in self.hosts if host is not home)

    def place(self, host, volume):
        return pathlib.Path(
            host.cli("volume", "inspect", "--format={{.Mountpoint}}", volume).strip())

    def lose_the_store(self):
        self.kill_store()
        shutil.rmtree(self.lab.directory / "store")
        self.start_store()
