stele_library(stele_fleet_model
  SOURCES cron.cc data.cc deployment.cc host.cc job.cc json_record.cc log_ticket.cc records.cc
          service.cc text.cc validation.cc
  LIBS stele_json_fields stele_text OpenSSL::Crypto)
stele_optimize(1 stele_fleet_model)
