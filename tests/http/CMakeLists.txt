stele_test(stele_http_test SOURCES server_test.cc LIBS stele_http ZLIB::ZLIB WAITS)
