# Service records, and the catalog of a domain.
stele_library(stele_discovery SOURCES catalog.cc notation.cc service.cc service_record.cc
  LIBS stele_json_fields stele_records stele_text)
stele_optimize(1 COLD stele_discovery)
