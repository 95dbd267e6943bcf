stele_test(stele_fleet_unit_test
           SOURCES cron_test.cc engine_test.cc files_test.cc images_test.cc instance_steps_test.cc
                   placement_test.cc records_test.cc text_test.cc volumes_test.cc renewal_test.cc
           LIBS stele_fleet_engine stele_fleet_calls stele_fleet_tree stele_fleet_health
                stele_fleet_images stele_fleet_orderer)
