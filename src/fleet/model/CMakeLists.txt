stele_library(stele_fleet_model
  SOURCES cron.cc data.cc deployment.cc exec.cc host.cc job.cc json_record.cc log_ticket.cc records.cc
          secret_key.cc templates.cc text.cc validation.cc volume_label.cc
          volume_records.cc image.cc traffic_ports.cc databases.cc program_versions.cc release.cc
  LIBS stele_discovery stele_json_fields stele_text stele_text_files OpenSSL::Crypto)
stele_optimize(1 COLD stele_fleet_model)
