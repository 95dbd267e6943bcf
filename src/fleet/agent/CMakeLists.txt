stele_library(stele_fleet_agent
  SOURCES agent.cc engine.cc instance_runner.cc instance_steps.cc presence.cc
          reporter.cc scheduler_loop.cc supervisor.cc volume_keeper.cc continuity.cc guarded_feed.cc
          port_checks.cc
  LIBS stele_checks stele_fleet_scheduler)
stele_optimize(1 stele_fleet_agent)
