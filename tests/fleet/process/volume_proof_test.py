"""A backup that succeeds can be restored, and a job gets the data that a command has chosen."""

import json
import os
import pathlib

from lab_case import fleet_lab, main
from volume_case import VolumeCase

SERVICE = {"image": fleet_lab.IMAGE, "volumes": ["data:/d"],
           "deploy": {"update_config": {"monitor": "1s"}}}


class CopiesTest(VolumeCase):
    def test_a_volume_of_the_image_below_ours_is_restored_also_for_practice(self) -> None:
        for host in self.hosts:
            host.cli("import", '--change=CMD ["/bin/hello"]', "--change=VOLUME /d/rows",
                     str(self.lab.image), "localhost/nested:1")
        file = json.dumps({"services": {"deep": {**SERVICE, "image": "localhost/nested:1"}}})
        self.assertIn("the files of /d/rows are not in", self.apply("live", file))
        self.shell("deep", "echo saved | tee /d/f /d/rows/f")
        self.fleet("volumes", "backup", "live/data")
        self.shell("deep", "echo later | tee /d/f /d/rows/f")
        before = self.instances("deep")
        self.fleet("volumes", "restore", "live", "--into=practice")
        self.apply("practice", file)
        self.assertEqual(self.shell("practice-deep", "cat /d/f /d/rows/f"), "saved\n" * 2)
        self.fleet("volumes", "restore", "live", "--into=practice", "--yes")
        self.assertEqual(self.shell("deep", "cat /d/f /d/rows/f"), "later\n" * 2)
        self.assertEqual(self.instances("deep"), before)
        self.fleet("volumes", "restore", "live/data", "--yes")
        self.assertEqual(self.shell("deep", "cat /d/f /d/rows/f"), "saved\n" * 2)

    def test_practice_never_replaces_a_volume_that_the_original_shares(self) -> None:
        file = json.dumps({"services": {"up": SERVICE}, "volumes": {"data": {"name": "uploads"}}})
        for project in "one", "two":
            self.apply(project, file)
        self.fleet("volumes", "backup", "one/data")
        self.assertIn("shares",
                      self.fleet("volumes", "restore", "one", "--into=two", "--yes", code=1))

    def test_an_import_is_undone_and_other_data_gets_its_migration(self) -> None:
        file = json.dumps({"services": {
            "migrate": {**SERVICE, "command": ["sh", "-c", "echo migrated >>/d/f"]},
            "app": {**SERVICE,
                    "depends_on": {"migrate": {"condition": "service_completed_successfully"}}}}})
        self.apply("undo", file)
        older = self.write("older/f", "older\n").parent
        self.assertIn("migrate has not run",
                      self.fleet("volumes", "import", "undo/data", older, "--yes"))
        self.assertEqual(self.shell("app", "cat /d/f"), "older\n")
        for _ in range(2):
            self.apply("undo", file)
            self.assertEqual(self.shell("app", "cat /d/f"), "older\nmigrated\n")
        self.assertRegex(self.fleet("volumes"), r"-replaced-.*set aside by an import at \d{4}-")
        (kept,) = (each for each in self.volumes("undo") if each["state"] == "released")
        self.fleet("volumes", "use", kept["name"], "--host", kept["host"])
        self.assertEqual(self.shell("app", "cat /d/f"), "migrated\n")


def flip_a_byte(file: pathlib.Path) -> None:
    content = bytearray(file.read_bytes())
    content[len(content) // 2] ^= 1
    file.write_bytes(content)


class RepairTest(VolumeCase):
    def largest(self, pattern: str) -> pathlib.Path:
        return max((self.bucket / "volumes").glob(pattern), key=os.path.getsize)

    def test_a_backup_repairs_the_repository_and_reports_what_is_lost(self) -> None:
        self.apply("db", json.dumps({"services": {"db": SERVICE}}))
        fill = "head -c 2000000 /dev/urandom >/d/f; md5sum /d/f"
        rows = self.shell("db", fill)
        self.fleet("volumes", "backup", "db/data")
        for harm, pattern in ((os.remove, "data/*/*"), (flip_a_byte, "data/*/*"),
                              (os.remove, "index/*")):
            harm(self.largest(pattern))
            said = self.fleet("volumes", "backup", "db/data")
            self.assertIn("repairing", said)
            self.assertNotIn("damaged", said)
            self.fleet("volumes", "restore", "db", "--yes")
            self.assertEqual(self.shell("db", "md5sum /d/f"), rows)
        self.stele("status", "--fleet")

        self.largest("data/*/*").unlink()
        rows = self.shell("db", fill)
        self.assertIn("is damaged", self.fleet("volumes", "backup", "db/data"))
        self.assertIn("is damaged", self.stele("status", "--fleet", code=3).stdout)
        self.fleet("volumes", "restore", "db", "--yes")
        self.assertEqual(self.shell("db", "md5sum /d/f"), rows)


if __name__ == "__main__":
    main()
