// Starts other programs.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <expected>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <sys/types.h>
#include <vector>

namespace starling {

enum class ChildLifetime : std::uint8_t {
  independent,
  tied_to_parent,  // Ctrl-C reaches only the parent, and the child is killed when the parent dies
};
// `args[0]` is the path of the program. `streams` become its standard input, output and error. The
// error is an `errno`.
[[nodiscard]] std::expected<pid_t, int> spawn_process(std::vector<std::string> args,
                                                      std::array<int, 3> streams,
                                                      ChildLifetime lifetime);

// A program that reads what this process sends, and answers on its standard output.
// It must end when its input or output is closed. The destructor waits for that.
class ChildProcess {
 public:
  // The error is an `errno`.
  [[nodiscard]] static std::expected<std::unique_ptr<ChildProcess>, int> start(std::string program,
                                                                               std::string flag);
  ChildProcess(const ChildProcess&) = delete;
  ChildProcess& operator=(const ChildProcess&) = delete;
  ~ChildProcess() { (void)exit_message(); }

  // These fail if the program has ended.
  [[nodiscard]] bool send(std::string_view bytes) const;
  [[nodiscard]] std::optional<std::string> receive(std::size_t size) const;
  // Ends the program. Returns the first line of its standard error, or else how it has ended.
  [[nodiscard]] std::string exit_message();
  // After `exit_message`; -1 if a signal has ended the program.
  [[nodiscard]] int exit_code() const { return exit_code_; }

 private:
  ChildProcess() = default;

  std::string program_;
  pid_t process_ = 0;
  int exit_code_ = -1;
  int socket_ = -1;  // to standard input and from standard output
  int errors_ = -1;  // from standard error
};

}  // namespace starling
