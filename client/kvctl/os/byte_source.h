// Reads a file or standard input, and unpacks .gz and .zst on the way.
#pragma once

#include <cstddef>
#include <cstdint>
#include <cstdio>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/error.h"

namespace starling {

inline constexpr std::size_t longest_line = 64u << 20;

// The first bytes of the file decide whether it is packed, not its name.
class ByteSource {
 public:
  // "-" is standard input. The error is a sentence without the path.
  [[nodiscard]] static Expected<ByteSource> open(const std::string& path);
  ByteSource(ByteSource&&) noexcept;
  ByteSource& operator=(ByteSource&&) noexcept;
  ~ByteSource();

  // Returns fewer bytes than `size` only at the end or after an error.
  std::size_t read(char* to, std::size_t size);
  // The next line with its "\n". nullopt at the end or after an error. A line that is longer than
  // `longest_line` comes in pieces, of which the first is longer, too.
  [[nodiscard]] std::optional<std::string_view> line();
  // The next bytes, which stay to be read: fewer than `size` only at the end. At most 64 KiB.
  [[nodiscard]] std::string_view peek(std::size_t size);
  // Turns the text into UTF-8 from here on. `encoding` is a name as iconv knows it, such as
  // "windows-1252". A byte order mark overrides it. Without both, zero bytes tell UTF-16.
  [[nodiscard]] Expected<void> decode(const std::string& encoding = {});
  // Reads from the beginning again, as bytes. Input that comes through a pipe is kept in a
  // temporary file.
  [[nodiscard]] Expected<void> rewind();
  // Promises that `rewind` will not be called, so that a pipe needs no temporary file.
  void read_once() { copy_.reset(); }

  [[nodiscard]] const std::string& error() const { return error_; }  // empty: none
  // Bytes of the file, packed or not, for the progress. The size is 0 if it is not known.
  [[nodiscard]] std::uint64_t position() const { return position_; }
  [[nodiscard]] std::uint64_t size() const { return size_; }

 private:
  struct CloseFile {
    void operator()(std::FILE* file) const {
      if (file != stdin) {
        (void)std::fclose(file);
      }
    }
  };
  using File = std::unique_ptr<std::FILE, CloseFile>;
  class Decompressor;
  class Gzip;
  class Zstd;
  class Decoder;

  explicit ByteSource(File file);
  bool fill();
  bool fill_bytes(std::string& to);
  std::size_t read_compressed(char* to, std::size_t size);
  void choose_decompressor();

  File file_;
  File copy_;  // of a pipe
  bool reads_copy_ = false;
  std::unique_ptr<Decompressor> decompressor_;
  std::unique_ptr<Decoder> decoder_;
  std::string buffer_;
  std::size_t at_ = 0;
  std::string packed_;
  std::uint64_t position_ = 0;
  std::uint64_t size_ = 0;
  bool begun_ = false;
  std::string error_;
};

}  // namespace starling
