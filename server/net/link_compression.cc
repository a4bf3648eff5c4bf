#include "server/net/link_compression.h"

#include <zstd.h>

#include "common/check.h"

namespace starling::net {
namespace {

constexpr int link_zstd_level = 1;
constexpr int link_window_log = 17;
constexpr std::size_t link_output_bytes = 64u << 10;
constexpr std::string_view zstd_magic = "\x28\xB5\x2F\xFD";

}  // namespace

LinkCompressor::LinkCompressor() : context_(ZSTD_createCCtx(), ZSTD_freeCCtx) {
  STARLING_CHECK(context_ != nullptr);
  (void)ZSTD_CCtx_setParameter(context_.get(), ZSTD_c_compressionLevel, link_zstd_level);
  (void)ZSTD_CCtx_setParameter(context_.get(), ZSTD_c_windowLog, link_window_log);
}

Expected<void> LinkCompressor::compress(std::string_view plain, bool flushes, std::string& out) {
  ZSTD_inBuffer input{plain.data(), plain.size(), 0};
  for (std::size_t room = ZSTD_compressBound(plain.size());;) {
    const std::size_t begin = out.size();
    out.resize(begin + room);
    ZSTD_outBuffer output{out.data() + begin, room, 0};
    const std::size_t left = ZSTD_compressStream2(context_.get(), &output, &input,
                                                  flushes ? ZSTD_e_flush : ZSTD_e_continue);
    out.resize(begin + output.pos);
    if (ZSTD_isError(left) != 0) {
      return errors::unavailable(std::string("cannot compress: ") + ZSTD_getErrorName(left));
    }
    if (input.pos == input.size && (!flushes || left == 0)) {
      return {};
    }
    room = ZSTD_compressBound(left + input.size - input.pos);
  }
}

LinkDecompressor::LinkDecompressor()
    : context_(ZSTD_createDCtx(), ZSTD_freeDCtx), output_(link_output_bytes, '\0') {
  STARLING_CHECK(context_ != nullptr);
  (void)ZSTD_DCtx_setParameter(context_.get(), ZSTD_d_windowLogMax, link_window_log);
}

// zstd also reads its older formats, and does not limit their window. So the stream must begin with
// the magic number of the current format, and no second zstd frame may follow.
Expected<std::string_view> LinkDecompressor::next() {
  if (!has_magic_ && input_.size() < zstd_magic.size()) {
    return std::string_view();
  }
  has_magic_ = has_magic_ || input_.starts_with(zstd_magic);
  if (!has_magic_) {
    return errors::invalid("the compressed stream is not zstd");
  }
  ZSTD_inBuffer input{input_.data(), input_.size(), consumed_};
  ZSTD_outBuffer output{output_.data(), output_.size(), 0};
  while (output.pos == 0 && (input.pos < input.size || may_have_output_)) {
    const std::size_t result = ZSTD_decompressStream(context_.get(), &output, &input);
    if (result == 0 || ZSTD_isError(result) != 0) {
      return errors::invalid(std::string("the compressed stream is invalid: ") +
                             (result == 0 ? "it ends" : ZSTD_getErrorName(result)));
    }
    may_have_output_ = output.pos == output.size;
  }
  consumed_ = input.pos;
  if (consumed_ == input_.size()) {
    input_.clear();
    consumed_ = 0;
  }
  return std::string_view(output_.data(), output.pos);
}

}  // namespace starling::net
