#include "src/server/api/reflection.h"

#include <memory>
#include <set>
#include <string>
#include <utility>

#include "google/protobuf/descriptor.h"
#include "google/protobuf/descriptor.pb.h"
#include "proto/reflection.pb.h"
#include "proto/reflection_v1alpha.pb.h"
#include "src/server/rpc/parse_request.h"

namespace stele::server {
namespace {

using google::protobuf::DescriptorPool;
using google::protobuf::FileDescriptor;
using Files = std::set<const FileDescriptor*>;

// A client that asks on and on without reading loses its stream.
constexpr std::size_t kQueuedBytesMax = std::size_t{4} << 20U;

void AddWithImports(const FileDescriptor* file, Files* files) {
  if (!files->insert(file).second) return;
  for (int i = 0; i < file->dependency_count(); ++i) AddWithImports(file->dependency(i), files);
}

// What may be told; the generated pool also knows what members say among themselves.
struct Public {
  std::set<std::string> services;
  Files files;

  void AddService(const std::string& name) {
    const google::protobuf::ServiceDescriptor* service =
        DescriptorPool::generated_pool()->FindServiceByName(name);
    if (service == nullptr) return;
    services.insert(name);
    AddWithImports(service->file(), &files);
  }
  const FileDescriptor* Known(const FileDescriptor* file) const {
    return file != nullptr && files.contains(file) ? file : nullptr;
  }
};

template <class Response>
void SetError(absl::StatusCode code, const std::string& text, Response* response) {
  response->mutable_error_response()->set_error_code(static_cast<int>(code));
  response->mutable_error_response()->set_error_message(text);
}

template <class Response>
void TellFile(const FileDescriptor* file, const std::string& asked, Response* response) {
  if (file == nullptr) return SetError(absl::StatusCode::kNotFound, asked + " not found", response);
  Files files;
  AddWithImports(file, &files);
  const auto add = [&](const FileDescriptor* each) {
    google::protobuf::FileDescriptorProto proto;
    each->CopyTo(&proto);
    response->mutable_file_descriptor_response()->add_file_descriptor_proto(
        proto.SerializeAsString());
  };
  add(file);
  files.erase(file);
  for (const FileDescriptor* import : files) add(import);
}

template <class Request, class Response>
Response Answer(const Public& known, const Request& request) {
  Response response;
  response.set_valid_host(request.host());
  *response.mutable_original_request() = request;
  const DescriptorPool& pool = *DescriptorPool::generated_pool();
  switch (request.message_request_case()) {
    case Request::kListServices:
      for (const std::string& name : known.services) {
        response.mutable_list_services_response()->add_service()->set_name(name);
      }
      break;
    case Request::kFileByFilename: {
      const std::string& name = request.file_by_filename();
      TellFile(known.Known(pool.FindFileByName(name)), name, &response);
      break;
    }
    case Request::kFileContainingSymbol: {
      const std::string& name = request.file_containing_symbol();
      TellFile(known.Known(pool.FindFileContainingSymbol(name)), name, &response);
      break;
    }
    case Request::kFileContainingExtension:
      SetError(absl::StatusCode::kNotFound, "there are no extensions", &response);
      break;
    case Request::kAllExtensionNumbersOfType: {
      const std::string& name = request.all_extension_numbers_of_type();
      const google::protobuf::Descriptor* type = pool.FindMessageTypeByName(name);
      if (type == nullptr || known.Known(type->file()) == nullptr) {
        SetError(absl::StatusCode::kNotFound, name + " not found", &response);
      } else {
        response.mutable_all_extension_numbers_response()->set_base_type_name(name);
      }
      break;
    }
    case Request::MESSAGE_REQUEST_NOT_SET:
      SetError(absl::StatusCode::kInvalidArgument, "empty reflection request", &response);
      break;
  }
  return response;
}

template <class Request, class Response>
class ReflectionStream final : public CallHandler {
 public:
  ReflectionStream(std::shared_ptr<const Public> known, std::shared_ptr<Call> call)
      : known_(std::move(known)), call_(std::move(call)) {}

  void OnMessage(std::string_view message) override {
    Request request;
    const absl::Status fault = ParseStreamMessage(message, &request);
    if (!fault.ok()) return call_->Finish(fault);
    if (call_->queued_bytes() > kQueuedBytesMax) {
      return call_->Finish(absl::ResourceExhaustedError("the client does not read the responses"));
    }
    call_->Write(Answer<Request, Response>(*known_, request).SerializeAsString());
  }
  void OnHalfClose() override { call_->Finish(absl::OkStatus()); }

 private:
  const std::shared_ptr<const Public> known_;
  const std::shared_ptr<Call> call_;
};

template <class Request, class Response>
Method Row(const std::string& service, const std::shared_ptr<const Public>& known) {
  Method row;
  row.path = "/" + service + "/ServerReflectionInfo";
  row.kind = MethodKind::kBidiStream;
  row.on_stream = [known](std::shared_ptr<Call> call) {
    return std::make_unique<ReflectionStream<Request, Response>>(known, std::move(call));
  };
  return row;
}

}  // namespace

void AddReflectionMethods(MethodRows* rows) {
  namespace v1 = grpc::reflection::v1;
  namespace v1alpha = grpc::reflection::v1alpha;
  const std::string current =
      v1::ServerReflectionRequest::descriptor()->file()->service(0)->full_name();
  const std::string former =
      v1alpha::ServerReflectionRequest::descriptor()->file()->service(0)->full_name();
  auto known = std::make_shared<Public>();
  for (const Method* method : rows->Rows()) {
    known->AddService(method->path.substr(1, method->path.rfind('/') - 1));
  }
  known->AddService(current);
  known->AddService(former);
  rows->Add(Row<v1::ServerReflectionRequest, v1::ServerReflectionResponse>(current, known));
  rows->Add(
      Row<v1alpha::ServerReflectionRequest, v1alpha::ServerReflectionResponse>(former, known));
}

}  // namespace stele::server
