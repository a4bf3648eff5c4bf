#include "storage/rocksdb/warning_log.h"

#include <array>
#include <cstdarg>
#include <cstdio>
#include <ctime>
#include <fstream>
#include <mutex>
#include <string_view>
#include <system_error>
#include <utility>

#include <fmt/chrono.h>

namespace starling {
namespace {

class WarningLog final : public rocksdb::Logger {
 public:
  explicit WarningLog(std::filesystem::path file)
      : Logger(rocksdb::WARN_LEVEL), file_(std::move(file)) {}

  // The header lists the options, which the file OPTIONS has, too.
  void LogHeader(const char* /*format*/, va_list /*arguments*/) override {}

  using Logger::Logv;
  void Logv(const char* format, va_list arguments) override {
    std::array<char, 2048> buffer{};
    (void)std::vsnprintf(buffer.data(), buffer.size(), format, arguments);
    const std::string_view text = buffer.data();
    const std::lock_guard lock(mutex_);
    rotate_if_full();
    std::ofstream(file_, std::ios::app) << fmt::format(
        "{:%FT%TZ} {}{}", fmt::gmtime(std::time(nullptr)), text, text.ends_with('\n') ? "" : "\n");
  }

 private:
  void rotate_if_full() const {
    constexpr std::uintmax_t max_bytes = 1 << 20;
    std::error_code error;
    if (std::filesystem::file_size(file_, error) >= max_bytes && !error) {
      std::filesystem::rename(file_, file_.string() + ".1", error);
    }
  }

  std::filesystem::path file_;
  std::mutex mutex_;
};

}  // namespace

std::shared_ptr<rocksdb::Logger> warning_log(std::filesystem::path file) {
  return std::make_shared<WarningLog>(std::move(file));
}

}  // namespace starling
