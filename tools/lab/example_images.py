"""The images of examples/shop, from the packages that tools/references/unpack_example has unpacked.

Each has busybox, its programs and their libraries, and behaves like the usual image of its name.
"""

import hashlib
import io
import json
import os
import pathlib
import re
import sysconfig
import tarfile
from collections.abc import Mapping, Sequence

from fleet_lab import run, write_image

ROOT = pathlib.Path(__file__).resolve().parents[2] / "build/example/root"
LIBRARIES = f"usr/lib/{sysconfig.get_config_var('MULTIARCH')}"
POSTGRESQL = "usr/lib/postgresql/" + next(
    (path.name for path in ROOT.glob("usr/lib/postgresql/*")), "")
CREATED = "2026-01-01T00:00:00Z"  # a builder's cache compares the history
DATA = "/var/lib/postgresql/data"

ACCOUNTS = {"etc/passwd": "root:x:0:0::/:/bin/sh\nnobody:x:65534:65534::/:/bin/sh\n"
                          "postgres:x:999:999::/tmp:/bin/sh\n",
            "etc/group": "root:x:0:\nnogroup:x:65534:\npostgres:x:999:\n"}

START_POSTGRES = f"""#!/bin/sh -e
chown postgres {DATA} && chmod 700 {DATA} && echo "$POSTGRES_PASSWORD" >/tmp/password
if [ ! -e {DATA}/PG_VERSION ]; then
  su postgres -c '/{POSTGRESQL}/bin/initdb -D {DATA} -A scram-sha-256 --pwfile /tmp/password'
  echo 'host all all all scram-sha-256' >>{DATA}/pg_hba.conf
fi
exec start-stop-daemon -S -c postgres -x /{POSTGRESQL}/bin/postgres -- -D {DATA} -h '*' -k /tmp
"""

SOURCE = pathlib.Path(__file__).resolve().parents[2] / "examples/shop/app"


class Image:
    def __init__(self, name: str, config: Mapping[str, object], programs: Sequence[str],
                 texts: Mapping[str, str] | None = None, trees: Sequence[str] = ()) -> None:
        self.name = name
        self.config: dict[str, object] = dict(config)
        self.config["Env"] = [f"PATH=/bin:/usr/bin:/usr/sbin:/{POSTGRESQL}/bin"]
        self.programs, self.texts, self.trees = programs, texts or {}, trees


SHOP_BASE = Image("localhost/shop-base:1", {}, [f"{POSTGRESQL}/bin/psql", "usr/bin/redis-cli"],
                  {"www/index.html": "up\n"})
# What the example's Dockerfile makes of it, for hosts that get their images by hand.
SHOP = Image("localhost/shop:1",
             {"Cmd": ["start-shop"],
              "Healthcheck": {"Test": ["CMD", "wget", "-qO-", "http://127.0.0.1:8000/"]}},
             SHOP_BASE.programs,
             {**SHOP_BASE.texts, "bin/start-shop": (SOURCE / "start-shop").read_text(),
              "www/cgi-bin/order": (SOURCE / "order").read_text()})

IMAGES = [
    Image("localhost/nginx:1", {"Cmd": ["nginx", "-g", "daemon off;"], "StopSignal": "SIGQUIT"},
          ["usr/sbin/nginx"], {"var/lib/nginx/.keep": "", "run/.keep": "", "etc/nginx/.keep": ""}),
    Image("localhost/redis:1",
          {"Cmd": ["redis-server", "--protected-mode", "no"], "Volumes": {"/data": {}},
           "WorkingDir": "/data"}, ["usr/bin/redis-server"]),
    Image("localhost/postgres:1",
          {"Cmd": ["start-postgres"], "Volumes": {DATA: {}}, "StopSignal": "SIGINT"},
          [f"{POSTGRESQL}/{name}" for name in ("bin/postgres", "bin/initdb", "bin/pg_isready",
                                               "bin/psql", "lib/plpgsql.so",
                                               "lib/dict_snowball.so")],
          {"bin/start-postgres": START_POSTGRES, "usr/share/zoneinfo/.keep": ""},
          ["usr/share/postgresql"]),
    SHOP,
]


def add_bytes(archive: tarfile.TarFile, name: str, content: bytes) -> None:
    entry = tarfile.TarInfo(name)
    entry.size, entry.mode = len(content), 0o755
    archive.addfile(entry, io.BytesIO(content))


def files_for(programs: Sequence[str]) -> dict[str, pathlib.Path]:
    files = {name: ROOT / name for name in programs}
    if not files:
        return files
    listing = run(["ldd", *(str(path.resolve()) for path in files.values())],
                  {**os.environ, "LD_LIBRARY_PATH": str(ROOT / LIBRARIES), "LD_PRELOAD": ""})
    if missing := re.findall(r"(\S+) => not found", listing):
        raise RuntimeError(
            f"add the packages of {', '.join(missing)} to tools/references/unpack_example")
    for name, path in re.findall(r"^\t(\S+) => (\S+)", listing, re.M):
        files[f"{LIBRARIES}/{name}"] = pathlib.Path(path)
    for loader in re.findall(r"^\t(/\S+) \(", listing, re.M):
        files[loader[1:]] = pathlib.Path(loader)
    return files


def layer_of(image: Image) -> bytes:
    buffer = io.BytesIO()
    with tarfile.open(fileobj=buffer, mode="w") as layer:
        for name, path in files_for(image.programs).items():
            add_bytes(layer, name, path.read_bytes())
        for name, text in {**ACCOUNTS, **image.texts}.items():
            add_bytes(layer, name, text.encode())
        for tree in image.trees:
            layer.add(ROOT / tree, tree,
                      filter=lambda entry: None if entry.name.endswith("/man") else entry)
    return buffer.getvalue()


def write_archive(path: pathlib.Path, images: Sequence[Image] = IMAGES) -> None:
    """For `podman load` and `docker load`."""
    write_image(path)
    busybox = path.read_bytes()
    architecture = run(["dpkg", "--print-architecture"]).strip()
    manifest = []
    with tarfile.open(path, "w") as archive:
        def add(content: bytes, suffix: str) -> str:
            name = hashlib.sha256(content).hexdigest() + suffix
            if name not in archive.getnames():
                add_bytes(archive, name, content)
            return name

        for image in images:
            layers = [add(busybox, ".tar"), add(layer_of(image), ".tar")]
            config = {"architecture": architecture, "os": "linux", "config": image.config,
                      "created": CREATED, "history": [{"created": CREATED} for _ in layers],
                      "rootfs": {"type": "layers",
                                 "diff_ids": ["sha256:" + name[:-4] for name in layers]}}
            manifest.append({"Config": add(json.dumps(config).encode(), ".json"),
                             "RepoTags": [image.name], "Layers": layers})
        add_bytes(archive, "manifest.json", json.dumps(manifest).encode())
