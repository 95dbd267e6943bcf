stele_test(stele_fleet_unit_test SOURCES engine_test.cc records_test.cc text_test.cc
           LIBS stele_fleet_engine)
