// The two directions of a compressed link: one zstd stream each, without an end. See "Compression"
// in docs/internals/peer-protocol.md.
#pragma once

#include <cstddef>
#include <memory>
#include <string>
#include <string_view>

#include "common/error.h"

struct ZSTD_CCtx_s;
struct ZSTD_DCtx_s;

namespace starling::net {

// Uses a window of 128 KiB. Runs on: any one thread.
class LinkCompressor {
 public:
  LinkCompressor();

  // Appends to `out`. After a call with `flushes`, the receiver can decode all input so far. Fails
  // only if memory is short.
  [[nodiscard]] Expected<void> compress(std::string_view plain, bool flushes, std::string& out);

 private:
  std::unique_ptr<ZSTD_CCtx_s, std::size_t (*)(ZSTD_CCtx_s*)> context_;
};

// Refuses a larger window. A few bytes can expand to gigabytes, so the caller limits each step.
// Runs on: any one thread.
class LinkDecompressor {
 public:
  LinkDecompressor();

  void feed(std::string_view compressed) { input_.append(compressed); }
  // Returns up to 64 KiB, which are valid until the next call. Empty: more input is needed. After
  // an error the connection must be closed.
  [[nodiscard]] Expected<std::string_view> next();

 private:
  std::unique_ptr<ZSTD_DCtx_s, std::size_t (*)(ZSTD_DCtx_s*)> context_;
  std::string input_;
  std::size_t consumed_ = 0;  // of `input_`
  std::string output_;
  bool has_magic_ = false;
  bool may_have_output_ = false;  // zstd may hold decoded bytes that did not fit into `output_`
};

}  // namespace starling::net
