"""The fleet's actions. The first one starts the fleet, which then runs through all others."""

from actions import restore_after_total_loss
from fleet import Fleet
from site_under_test import wait_until
from web_site import WebSite

FLEET_ACTIONS = {}


def fleet_action(function):
    def perform(drill, site):
        if drill.load.fleet is None:
            drill.load.fleet = site.enter_context(Fleet(site, drill.load.files))
            drill.load.fleet.open()
        function(drill, drill.load.fleet)
    FLEET_ACTIONS[function.__name__] = perform
    return function


@fleet_action
def rename_a_service(_drill, fleet):
    fleet.job = "sql" if fleet.job == "db" else "db"
    fleet.apply()


@fleet_action
def push_a_new_image(_drill, fleet):
    builder, fleet.archive = fleet.lab.hosts[0], fleet.lab.directory / "pushed.tar"
    fleet.archive.unlink(missing_ok=True)
    builder.import_image(fleet.lab.image, "localhost/new", "/bin/hello")
    builder.cli("save", f"--output={fleet.archive}", "localhost/new")
    builder.cli("rmi", "localhost/new")
    fleet.apply()


@fleet_action
def serve_a_new_domain_with_https(_drill, fleet):
    fleet.web_site = fleet.web_site or WebSite(fleet)
    fleet.web_site.add_domain()


@fleet_action
def move_a_volume(drill, fleet):
    _, target = fleet.home_and_other()
    drill.site.admin("fleet", "volumes", "move", "drill/data", "--to", target.name)
    assert fleet.home_and_other()[0] is target, "the job has not moved"


@fleet_action
def kill_an_agent(drill, fleet):
    host = drill.random.choice(fleet.home_and_other())
    host.agent.end()
    drill.endure()
    host.start_agent()


@fleet_action
def kill_the_host_of_a_volume(_drill, fleet):
    home, _ = fleet.home_and_other()
    home.kill()
    wait_until("status says that the job is down",
               lambda: f"job {fleet.job} is down" in str(fleet.report()))
    home.boot()


@fleet_action
def restore_the_store_to_before_a_move(drill, fleet):
    report = drill.site.restorable()
    move_a_volume(drill, fleet)
    fleet.await_rows()
    restore_after_total_loss(drill, drill.site, report, report["newest_revision"])
