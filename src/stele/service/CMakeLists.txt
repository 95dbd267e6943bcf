# `stele service`: registrations, their states and drains, and DNS for them.
stele_library(stele_service_states
  SOURCES drain_plan.cc instance_state.cc service_access.cc service_survey.cc service_text.cc
          timeline.cc
  LIBS stele_discovery stele_config_plans)
stele_optimize(1 COLD stele_service_states)

stele_library(stele_service_commands
  SOURCES command_parts.cc drain_commands.cc list_commands.cc overview.cc
          register_command.cc registration_claim.cc serve_command.cc
  LIBS stele_dns stele_http stele_service_states stele_supervisor)
stele_optimize(0 stele_service_commands)
# The HTTP library brings a macro named DELETE.
stele_unity_group(serve_command.cc)
