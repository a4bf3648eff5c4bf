// A stand-in for RedisJSON, which no distribution has. It lets a real Redis write documents into
// dumps, append-only files and the stream of a replica. It stores the text of `JSON.SET key $`, and
// passes all other writes on without running them. The argument of the module is the version of its
// encoding, by default 3. For version 4, pass CBOR to `JSON.SET` in place of the text.
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

namespace {

// Contexts, keys, strings and types of the module interface are opaque pointers.
int (*find_function)(const char* name, void* function) = nullptr;
void* document_type = nullptr;

template <typename Result = int, typename... Arguments>
Result call_redis(std::string_view name, Arguments... arguments) {
  Result (*function)(Arguments...) = nullptr;
  find_function(("RedisModule_" + std::string(name)).c_str(), static_cast<void*>(&function));
  return function(arguments...);
}

std::string text_of(void* string) {
  std::size_t size = 0;
  const char* const bytes = call_redis<const char*>("StringPtrLen", string, &size);
  return {bytes, size};
}

void* open_key(void* context, void* name) {
  constexpr int read_and_write = 3;
  call_redis<void>("AutoMemory", context);
  return call_redis<void*>("OpenKey", context, name, read_and_write);
}

int pass_on(void* context, void** /*words*/, int /*count*/) {
  call_redis("ReplicateVerbatim", context);
  return call_redis("ReplyWithSimpleString", context, "OK");
}

int set_document(void* context, void** words, int count) {
  if (text_of(words[2]) == "$") {
    call_redis("ModuleTypeSetValue", open_key(context, words[1]), document_type,
               new std::string(text_of(words[3])));
  }
  return pass_on(context, words, count);
}

int get_document(void* context, void** words, int /*count*/) {
  const auto* text = call_redis<std::string*>("ModuleTypeGetValue", open_key(context, words[1]));
  return call_redis("ReplyWithStringBuffer", context, text->data(), text->size());
}

std::string* load_document(void* file, int /*version*/) {
  return new std::string(text_of(call_redis<void*>("LoadString", file)));
}

void save_document(void* file, std::string* text) {
  call_redis<void>("SaveStringBuffer", file, text->data(), text->size());
}

struct TypeMethods {
  std::uint64_t version = 1;
  std::string* (*load)(void*, int) = load_document;
  void (*save)(void*, std::string*) = save_document;
  void* rewrite = nullptr;
  void* memory_usage = nullptr;
  void* digest = nullptr;
  void (*free)(std::string*) = [](std::string* text) { delete text; };
};

}  // namespace

// NOLINTNEXTLINE(readability-identifier-naming): Redis looks for this name
extern "C" [[gnu::visibility("default")]] int RedisModule_OnLoad(void* context, void** arguments,
                                                                 int count) {
  find_function = *static_cast<decltype(find_function)*>(context);
  call_redis<void>("SetModuleAttribs", context, "ReJSON", 1, 1);
  TypeMethods methods;
  const int version = count > 0 ? std::stoi(text_of(arguments[0])) : 3;
  document_type = call_redis<void*>("CreateDataType", context, "ReJSON-RL", version, &methods);
  call_redis("CreateCommand", context, "json.set", set_document, "write", 1, 1, 1);
  call_redis("CreateCommand", context, "json.get", get_document, "readonly", 1, 1, 1);
  for (const char* name :
       {"json.arrappend", "json.del", "json.merge", "json.mset", "json.numincrby"}) {
    call_redis("CreateCommand", context, name, pass_on, "write", 1, 1, 1);
  }
  return 0;
}
