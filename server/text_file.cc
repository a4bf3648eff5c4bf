#include "server/text_file.h"

#include <array>
#include <cerrno>
#include <cstdio>
#include <memory>
#include <system_error>

#include "wire/editor_text.h"

namespace starling {

std::expected<std::string, std::string> read_text_file(const std::string& path,
                                                       std::size_t most_mib) {
  const auto failed = [] {
    return std::unexpected("cannot be read: " + std::generic_category().message(errno));
  };
  const std::unique_ptr<std::FILE, int (*)(std::FILE*)> file(std::fopen(path.c_str(), "re"),
                                                             &std::fclose);
  if (!file) {
    return failed();
  }
  std::string text;
  std::array<char, 4096> part{};
  while (const std::size_t size = std::fread(part.data(), 1, part.size(), file.get())) {
    text.append(part.data(), size);
    if (text.size() > most_mib << 20) {
      return std::unexpected("has more than " + std::to_string(most_mib) +
                             " MiB; is it the right file?");
    }
  }
  if (std::ferror(file.get()) != 0) {
    return failed();
  }
  if (is_utf16(text)) {
    return std::unexpected(std::string(utf16_problem));
  }
  return text;
}

}  // namespace starling
