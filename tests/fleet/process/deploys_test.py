"""With real containers: names of plain jobs, limited roles, a restored store, and an upgrade."""

import json
import shutil
import signal
import unittest

from lab_case import ROOT, fleet_lab, main, serves
from outcomes_test import OutcomeCase
from releases_test import site
from volume_case import wait_until

from fleet_workshop import Workshop  # lab_case has extended the path

LAST_RELEASE = ROOT / "build/long/release-0bb1eed1"
QUICK = ["--init", "--update-monitor=0s"]


class DeployCase(OutcomeCase):
    def serve(self, name, page, *flags):
        script = f"echo {page} >/tmp/index.html; exec httpd -f -p 8000 -h /tmp"
        return self.run_job(name, *QUICK, *flags, "--", "sh", "-c", script)


class PlainJobsTest(DeployCase):
    def test_a_name_and_a_container_port_lead_to_that_job_on_any_host(self):
        first, second = self.hosts
        self.serve("orders", "orders", "--port=8000", "--constraint=host==host1")
        admin = ["--port=8000:8000", "--constraint=host==host1"]
        self.serve("admin", "admin", *admin)
        self.run_job("client", *QUICK, "--constraint=host==host2", "--", "sleep", "999")
        pages = self.shell("client", "wget -qO- http://orders:8000 http://admin:8000")
        self.assertEqual(pages.split(), ["orders", "admin"])
        self.assertTrue(serves(f"{first.address}:8000"))
        self.assertFalse(serves(f"{second.address}:8000"))
        self.assertIn("unchanged", self.serve("admin", "admin", *admin).stdout)

    def test_a_name_leads_to_no_other_job_across_networks(self):
        self.serve("stock", "stock", "--port=8180:8000", "--constraint=host==host1")
        self.serve("rival", "rival", "--port=8000:8000", "--constraint=host==host1")
        for host in ("host1", "host2"):
            caller = "caller-" + host
            self.run_job(caller, *QUICK, "--network=other", f"--constraint=host=={host}", "--",
                         "sleep", "999")
            pages = self.shell(caller, "for url in stock:8180 stock:8000 rival:8000; do "
                               "timeout 5 wget -qO- http://$url 2>&- || echo refused; done")
            self.assertEqual(pages.split(), ["stock", "refused", "rival"])

    def test_the_name_of_a_stopped_service_leads_to_no_other_project(self):
        self.deploy("shop", {"db": site("shop", ports=["80:80"])})
        # After SIGTERM, the app runs on until eight calls have not reached its own db.
        script = ("left=999; trap left=8 TERM; while [ $$left -gt 0 ]; do "
                  "page=$$(timeout 1 wget -qO- http://db 2>&- || echo refused); echo $$page; "
                  '[ "$$page" = blog ] || left=$$((left - 1)); sleep 1; done')
        blog = {"db": site("blog"),
                "app": {"image": fleet_lab.IMAGE, "restart": "always", "stop_grace_period": "30s",
                        "depends_on": ["db"], "command": ["sh", "-c", script]}}
        for command in ["stop", "blog-db"], ["down", "-p", "blog"]:
            self.deploy("blog", blog)
            refused = self.logs("app").count("refused")
            self.fleet(*command, "--detach")
            wait_until("four calls have failed or gone astray", lambda: (
                self.logs("app").count("refused") >= refused + 4 or "shop" in self.logs("app")))
            self.assertNotIn("shop", self.logs("app"))
        wait_until("only the other project has names", lambda: self.stele(
            "get", "--prefix", "--keys-only", "/stele/fleet/network/jobs/").stdout.split()
            == ["/stele/fleet/network/jobs/db"])

    def test_run_does_not_break_the_service_of_a_project(self):
        self.deploy("shop", {"web": site("shop", ports=["8080:80"])})
        said = self.fleet("run", "web", f"--image={fleet_lab.IMAGE}", "--port=8000", code=1)
        self.assertIn("would lose its port 8080/tcp", said)
        self.assertTrue(serves(f"{self.hosts[0].address}:8080"))

    def test_the_output_outlasts_the_duration(self):
        self.run_job("load", *QUICK, "--for=15s", "--", "sh", "-c", "echo 912 requests; sleep 99")
        wait_until("the job has ended", lambda: not self.instances("load"))
        self.assertIn("912 requests", self.logs("load"))
        self.assertEqual(self.stele("fleet", "logs", "-f", "load").stdout.count("912 requests"), 1)

    def test_an_assumed_task_is_announced_and_reported(self):
        worker = {"image": fleet_lab.IMAGE, "command": ["true"]}
        said = self.deploy("queue", {"worker": worker, "seed": {**worker, "restart": "no"}})
        self.assertRegex(said, "Warning: worker is assumed to be a one-time task.*`restart")
        self.assertNotIn("seed is assumed", said)
        status = self.stele("status", "--fleet").stdout
        self.assertIn("job worker has exited with code 0", status)
        self.assertNotIn("job seed", status)


class WithdrawnBuildTest(DeployCase):
    def test_neither_build_of_a_task_runs_after_a_rollback_until_one_is_sent(self):
        builder = f"--builder={Workshop(self.lab).builder}"
        self.write("app/Dockerfile", f"FROM {fleet_lab.IMAGE}\nCOPY build /build\n")

        def deploy(setting, *flags):
            common = {"build": ".", "environment": {"SETTING": setting}, "init": True}
            order = {"migrate": {"condition": "service_completed_successfully"}}
            return self.deploy("app", {
                "migrate": {**common, "command": ["cat", "/build"]},
                "api": {**common, "command": ["hello"], "expose": [8000], "depends_on": order,
                        "deploy": {"update_config": {"monitor": "0s"}}}}, builder, *flags)

        def run_of_task():
            return self.instances("migrate")[0]["id"]

        for build in "one", "two":
            self.write("app/build", build)
            deploy("a", "--build")
        self.fleet("rollback", "-p", "app")
        withdrawn = run_of_task()
        for setting in "b", "c":
            self.assertIn("migrate does not run", deploy(setting))
            self.assertEqual(self.shell("api", "cat /build; echo $SETTING"), f"one{setting}\n")
            self.assertEqual(run_of_task(), withdrawn)
        self.assertIn("migrate runs again", deploy("a", "--build"))
        self.assertNotEqual(run_of_task(), withdrawn)
        self.assertEqual(self.shell("api", "cat /build"), "two")


class RestoreTest(DeployCase):
    def test_no_host_returns_to_the_version_in_the_backup(self):
        snapshot, store = self.lab.directory / "backup", self.lab.directory / "store"
        self.deploy("shop", {"web": site("old", "shop.test")})
        self.serve("plain", "old", "--port=8000")
        self.stele("snapshot", "save", snapshot)
        self.deploy("shop", {"web": site("new", "shop.test")})
        self.serve("plain", "new", "--port=8000")
        self.kill_store()
        shutil.rmtree(store)
        self.stele("snapshot", "restore", snapshot, f"--data-dir={store}")
        self.start_store()
        wait_until("the hosts object", lambda: self.fleet("hosts").count("is older than") == 2)
        before = self.containers()
        self.assertIn("later version of plain, web", self.fleet("hosts", "accept", "--all", code=1))
        self.deploy("shop", {"web": site("new", "shop.test")}, "--detach")
        self.assertIn("restart --detach plain", self.fleet("hosts", "accept", "--all", code=1))
        self.assertEqual(self.containers(), before)
        self.fleet("restart", "--detach", "plain")
        self.fleet("hosts", "accept", "--all")
        self.deploy("shop", {"web": site("new", "shop.test")})
        self.assertEqual(self.page("shop.test"), "new")
        self.serve("plain", "old", "--port=8000")
        self.assertEqual(self.shell("plain", "cat /tmp/index.html").strip(), "old")


class LimitedRoleTest(DeployCase):
    user = ["--user=root:p"]

    @classmethod
    def prepare_store(cls):
        cls.host_flags = [cls.user]
        writes = ["jobs/blog-", "log-tickets/blog-", "network/test"]
        for line in ["user add root:p", "user grant-role root root", "user add ci:p", "role add ci",
                     "user grant-role ci ci",
                     "role grant-permission ci --prefix read /stele/fleet/",
                     *(f"role grant-permission ci --prefix write /stele/fleet/{key}"
                       for key in writes), "auth enable"]:
            cls.stele(*line.split(), user=["--user="])

    def test_a_role_for_one_project_deploys_it(self):
        services = {"api": site("api"), "web": site("web", depends_on=["api"])}
        file = self.write("blog/compose.yaml", json.dumps({"services": services}))
        self.stele("fleet", "apply", "-f", file, user=["--user=ci:p"])
        self.assertEqual(self.shell("blog-web", "wget -qO- http://api").strip(), "api")
        self.stele("fleet", "apply", "-f", file, "-p", "shop", user=["--user=ci:p"], code=1)
        self.assertCountEqual(self.jobs(), ["blog-api", "blog-web"])


class UpgradeTest(DeployCase):
    @classmethod
    def prepare_store(cls):
        if not (LAST_RELEASE / "stele-agent").exists():
            raise unittest.SkipTest("release 0.7.0 is not built; ./dev test --long builds it")
        cls.host_flags = [[], []]
        cls.lab.programs = LAST_RELEASE

    def test_no_container_restarts(self):
        def deploy_all():
            return (self.serve("plain", "one", "--port=8000", "--count=2").stdout +
                    self.deploy("up", {"web": site("one", "up.test", scale=2)}))

        programs, type(self).programs = self.programs, LAST_RELEASE
        deploy_all()
        self.lab.programs = type(self).programs = programs
        before = self.containers()
        with self.visitors_see("up.test", "one"):
            for host in self.hosts:
                host.agent.end(signal.SIGTERM)
                host.start_agent()
                self.wait_for_hosts()
                self.assertEqual(deploy_all().count("unchanged"), 2)
        self.assertEqual(self.containers(), before)
        with self.visitors_see("up.test", "one", "two"):
            self.deploy("up", {"web": site("two", "up.test", scale=2)})
        with self.visitors_see("up.test", "two", "one"):
            self.fleet("rollback", "-p", "up")


if __name__ == "__main__":
    main()
