add_executable(stele-fence main.cc)
target_link_libraries(stele-fence PRIVATE stele_options)
# Sanitizers need shared libraries, which an arbitrary image does not have.
target_compile_options(stele-fence PRIVATE -fno-sanitize=all -fno-exceptions)
target_link_options(stele-fence PRIVATE -static-pie -fno-sanitize=all)
set_target_properties(stele-fence PROPERTIES POSITION_INDEPENDENT_CODE ON)
install(TARGETS stele-fence DESTINATION libexec/stele COMPONENT agent)
