// Libraries of functions: FUNCTION and FCALL.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/error.h"
#include "server/resp/call.h"
#include "server/scripts/interpreter.h"

namespace starling::resp {

class InternalTexts;

// The code of each library is replicated. If two nodes load a library under the same name at the
// same time, the later one stays. If two libraries register the same function, FCALL runs that of
// the library whose name comes first.
// Runs on: main thread.
class Functions {
 public:
  explicit Functions(Server& server);
  ~Functions();
  Functions(const Functions&) = delete;
  Functions& operator=(const Functions&) = delete;

  void call(Call& call);
  void load(Call& call);
  void remove(Call& call);
  void flush(Call& call);
  void list(Call& call);
  void stats(Call& call);
  void dump(Call& call);
  void restore(Call& call);

  // True if the function that FCALL names has the flag no-writes.
  [[nodiscard]] bool declares_no_writes(Call& call);
  // The functions of all libraries. Loads libraries that have changed on any node.
  [[nodiscard]] std::size_t count(Call& call);
  // Keeps or takes back the changes that a transaction has made to libraries and their variables.
  void end_transaction(bool kept);
  // Bytes that Lua uses for libraries on this node.
  [[nodiscard]] std::size_t memory() const { return interpreter_ ? interpreter_->memory() : 0; }

 private:
  struct Library {
    std::string code;
    std::vector<scripts::RegisteredFunction> functions;
  };
  using Libraries = std::map<std::string, Library, std::less<>>;
  struct Named {
    std::string name;
    Library library;
  };

  // Loads libraries that have changed on any node. Returns false if the transaction has failed.
  bool refresh(Call& call);
  void forget(const Library& library);
  // Forgets a library, unless the transaction that has replaced or deleted it is discarded.
  void retire(Call& call, Named library);
  void name_functions();
  Expected<std::vector<scripts::RegisteredFunction>> run_code(std::string_view code);
  // Loads the code. Refuses functions that one of `others` has already. The error text is Redis's.
  Expected<Named> compile(std::string_view code, const Libraries& others, bool replaces);
  void keep(Call& call, InternalTexts& texts, Named library);

  Server& server_;
  std::unique_ptr<scripts::Interpreter> interpreter_;
  Libraries libraries_;
  Libraries retired_;  // as they were before the open transaction
  std::map<std::string, const scripts::RegisteredFunction*, std::less<>> by_name_;  // lower case
  std::optional<std::uint64_t> fresh_at_;  // WatchedKeys::internal_writes() at the last refresh
  std::string reply_;
};

}  // namespace starling::resp
