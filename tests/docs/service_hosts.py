"""Hosts with the Debian service's paths and user, each in its own network and mount namespace."""

import pathlib
import subprocess

from packet_network import ip

# What the runbooks need of systemd.
SYSTEMCTL = r"""#!/bin/bash
if [[ $1 != start ]] && kill "$(cat /run/stele.pid 2>/dev/null)" 2>/dev/null; then
  tail --pid "$(cat /run/stele.pid)" --sleep-interval 0.1 -f /dev/null
fi
[[ $1 != stop ]] || exit 0
: >/run/stele.log
env -i PATH="$PATH" ETCD_NAME="$(hostname)" ETCD_DATA_DIR=/var/lib/stele/default sh -ac \
  '. /etc/default/stele; exec setpriv --reuid stele --regid stele --clear-groups steled' \
  </dev/null >>/run/stele.log 2>&1 &
echo $! >/run/stele.pid
[[ $2 != --no-block ]] || exit 0
timeout 60 sh -c 'until grep -q "ready to serve" /run/stele.log; do sleep 0.1; done' ||
  ! cat /run/stele.log
"""


class ServiceHost:
    def __init__(self, number, root, programs):
        """The hosts share `root` as /tmp, and need a bridge named lan."""
        self.address, self.name = f"10.0.0.{number}", f"host{number}"
        self.shell = subprocess.Popen(
            ["setpriv", "--pdeathsig=KILL", "unshare", "--net", "--mount", "--uts", "--pid",
             "--kill-child", "--mount-proc", "bash"], stdin=subprocess.PIPE, stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT, text=True, cwd=root)
        pathlib.Path(root, "systemctl").write_text(SYSTEMCTL)
        self.run(f"hostname {self.name}", "set -o pipefail", "mount -t tmpfs none /run",
                 "mkdir -p /run/{bin,programs,upper,work} backup " + self.name,
                 f"mount --bind {programs} /run/programs", "install systemctl /run/bin",
                 "mount -t overlay etc -o lowerdir=/etc,upperdir=/run/upper,workdir=/run/work /etc",
                 "PATH=/run/bin:/run/programs:/usr/sbin:/usr/bin", "unset TMPDIR",
                 "id stele || useradd --system --user-group --no-log-init stele",
                 f"mount --bind {self.name} /var/lib", "mount --bind . /mnt", "mount --bind . /tmp",
                 "cd /tmp", "chmod 1777 .",
                 "install -d -o stele /var/lib/stele /etc/stele /mnt/backup")
        ip([], f"link add {self.name} type veth peer name eth0 netns {self.shell.pid}",
           f"link set {self.name} master lan up")
        self.run(f"ip address add {self.address}/24 dev eth0", "ip link set eth0 up",
                 "ip link set lo up")

    def attempt(self, command):
        """The exit code and the output of a command in this host's shell."""
        print(f"{{ {command}\n}} </dev/null; echo \"@exit $?\"", file=self.shell.stdin, flush=True)
        output = ""
        for line in self.shell.stdout:
            text, ended, code = line.partition("@exit ")
            output += text
            if ended:
                return int(code), output
        raise AssertionError(f"the shell of {self.name} has ended: {output}")

    def run(self, *commands):
        for command in commands:
            code, output = self.attempt(command)
            assert code == 0, f"{self.name}$ {command}\n{output}"
        return output

    def close(self):
        ip([], f"link delete {self.name}")
        self.shell.communicate()
