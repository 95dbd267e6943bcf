# One folder for each feature. A folder includes only the kernel and the folders before it;
# tests/layout_test.py checks that.
set(features import pki backup follow spares quota pods)

foreach(feature ${features})
  add_subdirectory(${feature})
endforeach()
list(TRANSFORM features PREPEND stele_feature_)
stele_library(stele_features SOURCES features.cc LIBS ${features})
stele_cold(stele_features)
