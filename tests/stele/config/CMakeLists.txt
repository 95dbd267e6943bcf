stele_test(stele_history_unit_test WHOLE
  SOURCES diff_text_test.cc key_file_test.cc key_source_test.cc list_changes_test.cc point_test.cc
          section_files_test.cc
  LIBS stele_config_commands)
stele_python_test(stele_history_commands_test history_commands_test.py TIMEOUT 240)
stele_python_test(stele_safe_undo_test safe_undo_test.py TIMEOUT 240)
stele_python_test(stele_history_model_test history_model_test.py TIMEOUT 600
                  SHORT_ARGS --steps 120)
stele_python_test(stele_undo_test undo_test.py TIMEOUT 300)
