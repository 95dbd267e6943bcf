"""A restore or an import brings the data that was meant, and a backup has all that it claims."""

import json
import subprocess

from lab_case import STORE, fleet_lab, main
from volume_case import VolumeCase, wait_until


class VolumeRestoreTest(VolumeCase):
    def deploy(self, job, mounts, project=None, backup=None, **deploy):
        return self.apply(project or job, json.dumps({"services": {job: {
            "image": fleet_lab.IMAGE, "volumes": mounts,
            "deploy": {"update_config": {"monitor": "1s"}, **deploy},
            "x-stele": {"backup": {"schedule": "0 0 29 2 *", **(backup or {})}}}}}))

    def back_up(self, *words):
        """Returns the number of the backup."""
        return self.stele("fleet", "volumes", "backup", *words).stdout.split()[1]

    def restore(self, *words, code=0):
        return self.fleet("volumes", "restore", *words, "--yes", code=code)

    def test_a_replica_gets_only_its_own_backup(self):
        self.deploy("pair", ["data:/d"], replicas=2,
                    placement={"preferences": [{"spread": "node.hostname"}]})
        first, second = (host.name for host in self.hosts)
        files = [self.place(host, "stele.pair.data") / "f" for host in self.hosts]
        files[1].write_text("own")
        number = self.back_up("pair/data", "--host", first)
        self.assertIn("no such backup", self.restore("pair/data", "--host", second, code=1))
        self.assertIn("replace both",
                      self.restore("pair/data", "--host", second, "--backup", number, code=1))
        self.back_up("pair/data", "--host", second)
        for file in files:
            file.write_text("late")
        self.restore("pair/data", "--host", second)
        self.assertEqual([file.read_text() for file in files], ["late", "own"])

    def test_backups_are_not_mixed(self):
        self.deploy("parts", ["a:/a", "b:/b"])
        number = self.back_up("parts/a")
        listed = json.loads(self.stele("fleet", "volumes", "backups", "parts", "-w", "json").stdout)
        self.assertEqual(len({each["time"] for each in listed["backups"]}), 1)
        self.deploy("parts", ["a:/a", "c:/c"])
        self.back_up("parts/a")
        self.assertIn("would mix", self.restore("parts", code=1))
        refusal = self.restore("parts", "--backup", number, code=1)
        self.assertIn("none of the chosen backups has stele.parts.c", refusal)
        self.restore(*refusal.split("in place of the project:")[1].split(), "--backup", number)

    def test_a_dump_does_not_stand_for_a_second_volume(self):
        self.deploy("album", ["data:/d", "uploads:/u"], backup={"dump": "cat /d/f"})
        self.shell("album", "echo rows >/d/f; echo photo >/u/f")
        number = self.back_up("album/uploads")
        self.shell("album", "rm /u/f")
        self.restore("album/uploads", "--backup", number)
        self.assertEqual(self.shell("album", "cat /u/f"), "photo\n")
        self.assertEqual(self.stele("fleet", "volumes", "dump", "album/data").stdout, "rows\n")
        self.assertIn("is a dump", self.restore("album/data", code=1))
        self.assertIn("is a dump", self.restore("album", "--backup", number, code=1))

    def test_a_dump_does_not_stand_for_a_volume_beside_a_shared_one(self):
        self.apply("both", json.dumps({"services": {
            job: {"image": fleet_lab.IMAGE, "volumes": mounts,
                  "x-stele": {"backup": {"schedule": "0 0 29 2 *", **more}}}
            for job, mounts, more in [("first", ["data:/d"], {}),
                                      ("second", ["data:/d", "uploads:/u"], {"dump": "echo"})]}}))
        self.back_up("both/uploads")
        self.assertIn("files", self.fleet("volumes", "backups", "both/uploads"))

    def test_a_failure_in_a_pipe_fails_the_dump(self):
        self.deploy("pipe", ["data:/d"], backup={"dump": "cat /d/f | wc -c"})
        self.assertIn("the dump failed", self.fleet("volumes", "backup", "pipe/data", code=1))
        self.shell("pipe", "echo rows >/d/f")
        self.back_up("pipe/data")
        self.assertNotIn("files", self.fleet("volumes", "backups", "pipe"))

    def test_sent_files_follow_the_project_after_a_restore_and_an_import(self):
        for name in ("conf", "rows", "dropped"):
            last = self.write(f"sent/cfg/{name}", "1")
        self.deploy("sent", ["./cfg:/c"])
        self.shell("sent", "printf live >/c/rows")
        self.back_up("sent/./cfg")
        archive = self.lab.directory / "cfg.tar"
        with open(archive, "wb") as file:
            subprocess.run([self.programs / "stele", f"--endpoints={STORE}", "fleet", "volumes",
                            "export", "sent/./cfg"], stdout=file, check=True, timeout=120)
        last.unlink()
        for name in ("conf", "rows"):
            self.write(f"sent/cfg/{name}", "2")
        self.deploy("sent", ["./cfg:/c"])
        for words in (["restore", "sent"], ["import", "sent/./cfg", archive]):
            self.fleet("volumes", *words, "--yes")
            self.assertEqual(self.shell("sent", "cat /c/*"), "2live")
        self.write("sent/cfg/conf", "3")
        self.deploy("sent", ["./cfg:/c"])
        self.assertEqual(self.shell("sent", "cat /c/*"), "3live")

    def test_an_import_names_the_files_that_no_longer_follow_the_project(self):
        for directory, text in ("kept/cfg", "new"), ("repacked", "old"):
            self.write(f"{directory}/equal", "same")
            file = self.write(f"{directory}/conf", text)
        self.deploy("kept", ["./cfg:/c"])
        said = self.fleet("volumes", "import", "kept/./cfg", file.parent, "--yes")
        for text in said, self.home_and_other("kept")[0].agent.log_path.read_text():
            self.assertIn("/conf differs", text)
            self.assertNotIn("/equal", text)
        self.assertEqual(self.shell("kept", "cat /c/conf; rm /c/conf"), "old")
        self.fleet("restart", "kept")
        self.assertEqual(self.shell("kept", "cat /c/conf"), "new")

    def test_a_name_does_not_mean_the_volume_of_a_former_project(self):
        self.deploy("reused", ["data:/d"], "former")
        self.back_up("former/data")
        self.fleet("stop", "reused")
        self.fleet("volumes", "rm", "former/data", "--yes")
        self.deploy("reused", ["data:/d"], "present")
        self.assertIn("no such backup", self.restore("stele.reused.data", code=1))

    def test_apply_warns_of_anonymous_volumes_that_are_left(self):
        self.deploy("named", ["/d", "/e"])
        wait_until("the volumes are measured",
                   lambda: sum(each["bytes"] > 0 for each in self.volumes("named")) == 2)
        said = self.deploy("named", ["data:/d"])
        self.assertIn("no service gets the data of /d", said)
        self.assertIn("no longer gets the data of /e", said)
        self.assertNotIn("use -p", said)
        self.assertNotIn("gets the data", self.deploy("named", ["data:/d"]))


if __name__ == "__main__":
    main()
