#include "src/stele/values/schema.h"

#include <google/protobuf/descriptor.h>
#include <google/protobuf/descriptor.pb.h>
#include <google/protobuf/dynamic_message.h>
#include <google/protobuf/stubs/logging.h>

#include <vector>

#include "absl/strings/str_cat.h"
#include "src/base/text/printable.h"
#include "src/stele/values/built_in_descriptors.h"

namespace stele::values {

struct Schema::Types {
  google::protobuf::DescriptorPool pool;
  google::protobuf::DynamicMessageFactory factory;
  std::vector<std::string> packages;

  // `group` is the end of a package's name, such as ".apps.v1".
  std::unique_ptr<google::protobuf::Message> New(const std::string& group,
                                                 const std::string& kind) {
    for (const std::string& package : packages) {
      if (!absl::StrCat(".", package).ends_with(group)) continue;
      if (const auto* type = pool.FindMessageTypeByName(absl::StrCat(package, ".", kind))) {
        return std::unique_ptr<google::protobuf::Message>(factory.GetPrototype(type)->New());
      }
    }
    return nullptr;
  }
};

Schema::Schema() : types_(std::make_unique<Types>()) {}
Schema::~Schema() = default;

std::shared_ptr<const Schema> Schema::BuiltIn() {
  static const std::shared_ptr<const Schema> schema =
      Parse(BuiltInDescriptors()).value_or(std::shared_ptr<const Schema>(new Schema));
  return schema;
}

absl::StatusOr<std::shared_ptr<const Schema>> Schema::Parse(std::string_view descriptors) {
  const google::protobuf::LogSilencer silencer;
  google::protobuf::FileDescriptorSet set;
  if (!set.ParseFromString(std::string(descriptors)) || set.file().empty()) {
    return absl::InvalidArgumentError(
        "is not a descriptor set; make one with `protoc --include_imports -o FILE`");
  }
  const std::shared_ptr<const Schema> schema(new Schema);
  for (const google::protobuf::FileDescriptorProto& file : set.file()) {
    if (schema->types_->pool.BuildFile(file) == nullptr) {
      return absl::InvalidArgumentError(absl::StrCat("lacks types that ", text::Quoted(file.name()),
                                                     " needs; give protoc --include_imports"));
    }
    schema->types_->packages.push_back(file.package());
  }
  return schema;
}

// A package is named after the first label of its group.
std::unique_ptr<google::protobuf::Message> Schema::New(const std::string& api_version,
                                                       const std::string& kind) const {
  const std::size_t slash = api_version.find('/');
  std::string group = "core";
  if (slash != std::string::npos) group = api_version.substr(0, api_version.find_first_of("./"));
  if (api_version.starts_with("internal.apiserver.")) group = "apiserverinternal";
  return types_->New(absl::StrCat(".", group, ".", api_version.substr(slash + 1)), kind);
}

std::unique_ptr<google::protobuf::Message> Schema::NewPartial() const {
  return types_->New(".meta.v1", "PartialObjectMetadata");
}

}  // namespace stele::values
