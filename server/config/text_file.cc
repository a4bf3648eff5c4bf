#include "server/config/text_file.h"

#include <array>
#include <cerrno>
#include <cstdio>
#include <filesystem>
#include <memory>
#include <random>
#include <sys/stat.h>
#include <system_error>
#include <tuple>
#include <unistd.h>

#include "common/file/atomic_file.h"
#include "common/text/editor_text.h"

namespace starling {

Expected<std::string> read_text_file(const std::string& path, std::size_t max_mib) {
  const auto failed = [] {
    return errors::system("cannot be read: " + std::generic_category().message(errno));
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
    if (text.size() > max_mib << 20) {
      return errors::invalid("has more than " + std::to_string(max_mib) +
                             " MiB; is it the right file?");
    }
  }
  if (std::ferror(file.get()) != 0) {
    return failed();
  }
  if (is_utf16(text)) {
    return errors::invalid(std::string(utf16_problem));
  }
  return text;
}

Expected<void> replace_text_file(const std::string& path, std::string_view text,
                                 std::optional<mode_t> mode) {
  std::error_code is_missing;
  const std::filesystem::path target = std::filesystem::canonical(path, is_missing);
  const std::string real = is_missing ? path : target.string();
  // Several nodes may share the file, and in containers also their process id.
  auto file =
      AtomicFile::create(real, real + "." + std::to_string(std::random_device()()) + ".tmp", 0600);
  if (!file) {
    return errors::system("cannot be written; kvd needs permission to write in its directory: " +
                          file.error().message());
  }
  if (struct stat old{}; ::stat(real.c_str(), &old) == 0) {
    // The packaged service is not root, and its filter of system calls ends it at fchown.
    if (::geteuid() == 0 && (old.st_uid != 0 || old.st_gid != ::getegid())) {
      std::ignore = ::fchown(file->descriptor(), old.st_uid, old.st_gid);
    }
    (void)::fchmod(file->descriptor(), mode.value_or(old.st_mode & ACCESSPERMS));
  }
  const FileResult written = file->append(text);
  if (const FileResult done = written ? file->commit() : written; !done) {
    return errors::system("cannot be replaced: " + done.error().message());
  }
  return {};
}

}  // namespace starling
