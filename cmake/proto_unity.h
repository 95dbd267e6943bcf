// Lets the files that protoc generates share a translation unit, by giving their static arrays a
// different name in each file. CMake defines STELE_FILE_ID anew before each of them.
#pragma once

// This header has a field named `schemas`, so it comes before the macros.
#include <google/protobuf/generated_message_reflection.h>

#define STELE_PASTE(a, b) a##b
#define STELE_JOIN(a, b) STELE_PASTE(a, b)
#define schemas STELE_JOIN(schemas_, STELE_FILE_ID)
#define file_default_instances STELE_JOIN(file_default_instances_, STELE_FILE_ID)
