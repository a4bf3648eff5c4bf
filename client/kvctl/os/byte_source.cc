#include "client/kvctl/os/byte_source.h"

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstring>
#include <sys/stat.h>
#include <unistd.h>
#include <utility>

#include <iconv.h>
#include <zlib.h>
#include <zstd.h>

#include "client/kvctl/os/temporary_file.h"
#include "common/text/editor_text.h"

namespace starling {
namespace {

constexpr std::size_t step = 256u << 10;

// `pzstd` begins with a frame that a reader skips.
bool is_zstd(std::string_view bytes) {
  return bytes.starts_with("\x28\xB5\x2F\xFD") ||
         (bytes.size() > 3 && (bytes[0] & 0xF0) == 0x50 && bytes.substr(1, 3) == "\x2A\x4D\x18");
}

std::FILE* temporary_stream() {
  const int file = open_temporary_file();
  return file < 0 ? std::tmpfile() : ::fdopen(file, "w+b");
}

}  // namespace

class ByteSource::Decompressor {
 public:
  virtual ~Decompressor() = default;
  // Takes bytes from the front of `packed` and appends to `out`. False if they are corrupt.
  virtual bool unpack(std::string_view& packed, std::string& out) = 0;
  // True if the file may end here.
  [[nodiscard]] virtual bool is_complete() const = 0;
};

class ByteSource::Gzip : public Decompressor {
 public:
  Gzip() {
    constexpr int with_gzip_header = 15 + 16;
    good_ = inflateInit2(&stream_, with_gzip_header) == Z_OK;
  }
  ~Gzip() override { (void)inflateEnd(&stream_); }
  Gzip(const Gzip&) = delete;
  Gzip& operator=(const Gzip&) = delete;

  bool unpack(std::string_view& packed, std::string& out) override {
    if (ended_ && !packed.empty()) {  // `cat a.gz b.gz` is a valid file
      good_ = good_ && inflateReset(&stream_) == Z_OK;
      ended_ = false;
    }
    const std::size_t before = out.size();
    out.resize(before + step);
    stream_.next_in = reinterpret_cast<Bytef*>(const_cast<char*>(packed.data()));
    stream_.avail_in = static_cast<uInt>(packed.size());
    stream_.next_out = reinterpret_cast<Bytef*>(out.data() + before);
    stream_.avail_out = static_cast<uInt>(step);
    const int result = good_ ? inflate(&stream_, Z_NO_FLUSH) : Z_DATA_ERROR;
    packed.remove_prefix(packed.size() - stream_.avail_in);
    out.resize(before + step - stream_.avail_out);
    ended_ = result == Z_STREAM_END;
    return result == Z_OK || result == Z_STREAM_END || result == Z_BUF_ERROR;
  }
  [[nodiscard]] bool is_complete() const override { return ended_; }

 private:
  z_stream stream_{};
  bool good_ = false;
  bool ended_ = false;
};

class ByteSource::Zstd : public Decompressor {
 public:
  Zstd() : stream_(ZSTD_createDStream()) {
    constexpr int largest_window = 31;  // as `zstd --long=31` writes it
    (void)ZSTD_DCtx_setParameter(stream_.get(), ZSTD_d_windowLogMax, largest_window);
  }

  bool unpack(std::string_view& packed, std::string& out) override {
    const std::size_t before = out.size();
    out.resize(before + step);
    ZSTD_inBuffer in{packed.data(), packed.size(), 0};
    ZSTD_outBuffer to{out.data() + before, step, 0};
    left_ = ZSTD_decompressStream(stream_.get(), &to, &in);
    packed.remove_prefix(in.pos);
    out.resize(before + to.pos);
    return ZSTD_isError(left_) == 0;
  }
  [[nodiscard]] bool is_complete() const override { return left_ == 0; }

 private:
  struct Free {
    void operator()(ZSTD_DStream* stream) const { (void)ZSTD_freeDStream(stream); }
  };
  std::unique_ptr<ZSTD_DStream, Free> stream_;
  std::size_t left_ = 0;
};

class ByteSource::Decoder {
 public:
  explicit Decoder(const std::string& encoding)
      : name_(encoding), handle_(iconv_open("UTF-8", encoding.c_str())) {}
  ~Decoder() {
    if (is_known()) {
      (void)iconv_close(handle_);
    }
  }
  Decoder(const Decoder&) = delete;
  Decoder& operator=(const Decoder&) = delete;

  [[nodiscard]] bool is_known() const {
    return handle_ != reinterpret_cast<iconv_t>(-1);  // NOLINT: iconv's own way to say it
  }
  std::string& bytes() { return bytes_; }
  [[nodiscard]] bool is_empty() const { return bytes_.empty(); }
  // Returns an error sentence, or an empty one. `at_end`: no more bytes will come.
  std::string decode(std::string& out, bool at_end) {
    char* from = bytes_.data();
    std::size_t left = bytes_.size();
    std::string problem;
    while (left > 0 && problem.empty()) {
      std::array<char, 4096> text;
      char* to = text.data();
      std::size_t room = text.size();
      const std::size_t result = iconv(handle_, &from, &left, &to, &room);
      const int error = result == static_cast<std::size_t>(-1) ? errno : 0;
      out.append(text.data(), text.size() - room);
      line_ += std::count(text.data(), to, '\n');
      if (error != 0 && error != E2BIG) {
        if (error == EINVAL && !at_end) {
          break;  // the rest of a character is still to come
        }
        problem = "the text is not " + name_ + " in line " + std::to_string(line_);
      }
    }
    bytes_.erase(0, bytes_.size() - left);
    return problem;
  }

 private:
  std::string name_;
  iconv_t handle_;
  std::string bytes_;
  std::ptrdiff_t line_ = 1;
};

ByteSource::ByteSource(File file) : file_(std::move(file)) {}
ByteSource::ByteSource(ByteSource&&) noexcept = default;
ByteSource& ByteSource::operator=(ByteSource&&) noexcept = default;
ByteSource::~ByteSource() = default;

Expected<ByteSource> ByteSource::open(const std::string& path) {
  ByteSource source(File(path == "-" ? stdin : std::fopen(path.c_str(), "rb")));
  struct stat info{};
  if (!source.file_ || fstat(fileno(source.file_.get()), &info) != 0) {
    return errors::system(std::strerror(errno));
  }
  if (S_ISDIR(info.st_mode)) {
    return errors::system(std::strerror(EISDIR));
  }
  if (S_ISREG(info.st_mode)) {
    source.size_ = static_cast<std::uint64_t>(info.st_size);
  } else {
    source.copy_.reset(temporary_stream());  // without one, `rewind` fails
  }
  return source;
}

std::size_t ByteSource::read_compressed(char* to, std::size_t size) {
  std::FILE* const from = reads_copy_ ? copy_.get() : file_.get();
  const std::size_t got = std::fread(to, 1, size, from);
  if (got < size && std::ferror(from) != 0) {
    error_ = std::strerror(errno);
  }
  if (copy_ && !reads_copy_ && std::fwrite(to, 1, got, copy_.get()) != got) {
    error_ = std::string("cannot keep it in a temporary file: ") + std::strerror(errno);
    return 0;
  }
  position_ += got;
  return got;
}

void ByteSource::choose_decompressor() {
  begun_ = true;
  packed_.resize(step);
  packed_.resize(read_compressed(packed_.data(), packed_.size()));
  if (packed_.starts_with("\x1F\x8B")) {
    decompressor_ = std::make_unique<Gzip>();
  } else if (is_zstd(packed_)) {
    decompressor_ = std::make_unique<Zstd>();
  }
}

// Appends to the buffer. False at the end or after an error.
bool ByteSource::fill() {
  if (!error_.empty()) {
    return false;
  }
  buffer_.erase(0, std::exchange(at_, 0));
  if (!decoder_) {
    return fill_bytes(buffer_);
  }
  const std::size_t before = buffer_.size();
  while (buffer_.size() == before && error_.empty()) {
    const bool at_end = !fill_bytes(decoder_->bytes());
    if (at_end && decoder_->is_empty()) {
      return false;
    }
    const std::string problem = decoder_->decode(buffer_, at_end);
    error_ = error_.empty() ? problem : error_;
  }
  return buffer_.size() > before;
}

// Appends the next bytes of the unpacked file.
bool ByteSource::fill_bytes(std::string& to) {
  const std::size_t before = to.size();
  if (!begun_) {
    choose_decompressor();
    if (!decompressor_) {
      to += std::exchange(packed_, {});
      return to.size() > before;
    }
  }
  if (!decompressor_) {
    to.resize(before + step);
    to.resize(before + read_compressed(to.data() + before, step));
    return to.size() > before;
  }
  while (to.size() == before) {
    if (packed_.empty()) {
      packed_.resize(step);
      packed_.resize(read_compressed(packed_.data(), packed_.size()));
      if (packed_.empty()) {
        if (error_.empty() && !decompressor_->is_complete()) {
          error_ = "the compressed file is truncated";
        }
        return false;
      }
    }
    std::string_view rest = packed_;
    if (!decompressor_->unpack(rest, to)) {
      error_ = "the compressed file is corrupt";
      return false;
    }
    packed_.erase(0, packed_.size() - rest.size());
  }
  return true;
}

Expected<void> ByteSource::decode(const std::string& encoding) {
  const std::string first(peek(4));
  std::string name = encoding;
  std::size_t mark = 0;
  if (first.starts_with(utf8_mark)) {
    mark = utf8_mark.size();
    name.clear();
  } else if (is_utf16(first)) {
    mark = 2;
    name = first.starts_with("\xFF") ? "UTF-16LE" : "UTF-16BE";
  } else if (name.empty() && first.size() == 4 && (first[0] == '\0') != (first[1] == '\0')) {
    name = first[0] == '\0' ? "UTF-16BE" : "UTF-16LE";
  }
  at_ += mark;
  if (name.empty() || name == "UTF-8" || name == "utf-8") {
    return {};
  }
  auto decoder = std::make_unique<Decoder>(name);
  if (!decoder->is_known()) {
    return errors::unknown("the encoding '" + name + "' is not known; `iconv -l` lists all");
  }
  decoder->bytes() = buffer_.substr(std::exchange(at_, 0));
  buffer_.clear();
  decoder_ = std::move(decoder);
  error_ = decoder_->decode(buffer_, false);
  return {};
}

std::size_t ByteSource::read(char* to, std::size_t size) {
  std::size_t got = 0;
  while (got < size && (at_ < buffer_.size() || fill())) {
    const std::size_t part = std::min(size - got, buffer_.size() - at_);
    std::memcpy(to + got, buffer_.data() + at_, part);
    at_ += part;
    got += part;
  }
  return got;
}

std::optional<std::string_view> ByteSource::line() {
  std::size_t searched = 0;
  while (true) {
    const std::size_t end = buffer_.find('\n', at_ + searched);
    if (end != std::string::npos) {
      const std::size_t begin = std::exchange(at_, end + 1);
      return std::string_view(buffer_).substr(begin, end + 1 - begin);
    }
    searched = buffer_.size() - at_;
    if (searched > longest_line) {
      return std::string_view(buffer_).substr(std::exchange(at_, buffer_.size()));
    }
    if (!fill()) {
      if (at_ == buffer_.size() || !error_.empty()) {
        return std::nullopt;
      }
      return std::string_view(buffer_).substr(std::exchange(at_, buffer_.size()));
    }
  }
}

std::string_view ByteSource::peek(std::size_t size) {
  while (buffer_.size() - at_ < size && fill()) {
  }
  return std::string_view(buffer_).substr(at_, size);
}

Expected<void> ByteSource::rewind() {
  if (size_ == 0 && !copy_) {
    return errors::system("it comes through a pipe, and there is no place for a temporary file");
  }
  reads_copy_ = copy_ != nullptr;
  if (std::fseek(reads_copy_ ? copy_.get() : file_.get(), 0, SEEK_SET) != 0) {
    return errors::system(std::strerror(errno));
  }
  decompressor_.reset();
  decoder_.reset();
  buffer_.clear();
  packed_.clear();
  at_ = 0;
  position_ = 0;
  begun_ = false;
  error_.clear();
  return {};
}

}  // namespace starling
