#include "server/replica/checkpoint/pages/state_check.h"

#include <algorithm>

#include "common/error.h"
#include "common/text/json_writer.h"
#include "common/try.h"
#include "crdt/varint.h"
#include "server/replica/base/bytes_json.h"
#include "server/replica/base/forward_reads.h"
#include "server/replica/base/row_keys.h"
#include "server/replica/base/text_format.h"
#include "server/replica/memtable/stored/stored_object.h"

namespace starling::replica {
namespace {

constexpr unsigned bucket_bits = key_hash_bits - 10;
constexpr std::uint64_t places = std::uint64_t{1} << key_hash_bits;

void write_key(JsonWriter& json, const ObjectKey& key) {
  json.key("db").value(unsigned{key.db});
  json.key("key");
  write_bytes(json, key.key);
}

}  // namespace

bool StateCheck::are_key_hashes_of(std::uint16_t bucket, std::string_view bytes) {
  std::uint64_t min = 0;
  for (ByteReader in(bytes); !in.at_end();) {
    const auto key_hash = in.be<std::uint64_t>();
    if (!in.ok() || key_hash < min || key_hash >> bucket_bits != bucket) {
      return false;
    }
    min = key_hash + 1;
  }
  return true;
}

StoreResult<void> StateCheck::run(const Part& part) {
  const auto version = TRY(snapshot_.get(derived_version_key()));
  counted_ = version == derived_version;
  lists_objects_ = part.objects;
  if (!part.key_hashes.empty()) {
    for (ByteReader in(part.key_hashes); in.ok() && !in.at_end();) {
      const auto key_hash = in.be<std::uint64_t>();
      check_objects(key_hash, key_hash + 1);
    }
    return status_;
  }
  for (std::uint16_t bucket = part.first; bucket < bucket_count; ++bucket) {
    check_bucket(bucket);
    if (part.objects || !status_) {
      return status_;
    }
    if (bytes_ >= part.bytes && bucket + 1 < bucket_count) {
      next_ = static_cast<std::uint16_t>(bucket + 1);
      return {};
    }
  }
  const auto own = snapshot_.scan(meta_prefix, {});
  while (own->valid()) {
    own->next();
  }
  if (const auto read = own->status(); !read) {
    report_failed_read({}, read.error());
  } else if (const auto counted = keys_.compare(snapshot_); !counted) {
    report_failed_read({}, counted.error());
  }
  return status_;
}

void StateCheck::check_bucket(std::uint16_t bucket) {
  digest_ = {};
  cells_ = 0;
  check_objects(std::uint64_t{bucket} << bucket_bits, (bucket + std::uint64_t{1}) << bucket_bits);
  if (cells_ > 0) {
    JsonWriter json;
    json.begin_object();
    json.key("bucket").value(unsigned{bucket});
    json.key("digest").value(digest_text(digest_));
    json.key("cells").value(cells_);
    json.end_object();
    lines_.push_back(json.take());
  }
}

void StateCheck::check_objects(std::uint64_t place, std::uint64_t end) {
  while (place < end && status_) {
    const auto rows = rows_from(place, end);
    for (; rows->valid(); rows->next()) {
      check_row(*rows);
    }
    const auto read = rows->status();
    if (read) {
      break;
    }
    if (object_) {
      object_->whole = false;
      place = std::max(place, hash_key(object_->key));
    }
    report_failed_read(object_ ? object_->prefix : std::string(), read.error());
    place = place_behind_damage(place, end);
  }
  end_object();
}

std::unique_ptr<RowIterator> StateCheck::rows_from(std::uint64_t place, std::uint64_t end) const {
  return snapshot_.scan(encode_key_hash(only_group, place), end == places
                                                                ? std::string(meta_prefix)
                                                                : encode_key_hash(only_group, end));
}

// Rows lie in the order of key hashes. The search doubles its step until it finds a key hash from
// which rows can be read. Then it bisects the last step to find the first such key hash.
std::uint64_t StateCheck::place_behind_damage(std::uint64_t place, std::uint64_t end) const {
  const auto readable = [&](std::uint64_t at) {
    const auto rows = rows_from(at, end);
    return rows->valid() || rows->status();
  };
  std::uint64_t damaged = place;
  std::uint64_t next = place + 1;
  while (next < end && !readable(next)) {
    damaged = next;
    next = std::min(end, next + 2 * (next - place));
  }
  while (next - damaged > 1) {
    const std::uint64_t middle = damaged + (next - damaged) / 2;
    (readable(middle) ? next : damaged) = middle;
  }
  return next;
}

void StateCheck::check_row(const RowIterator& row) {
  const std::string_view key = row.key();
  const std::string_view value = row.value();
  bytes_ += key.size() + value.size();
  const bool ours = ByteReader(key).be<std::uint16_t>() == only_group;
  const auto cell = ours ? decode_cell_key(key) : std::nullopt;
  if (!cell) {
    report_problem({}, "a row has a corrupt key");
    return;
  }
  if (!object_ || object_->key != cell->object) {
    end_object();
    object_ = Object{.prefix = encode_object_prefix(only_group, cell->object),
                     .key = cell->object,
                     .digest = {},
                     .counts = {}};
    if (!row.key_row().empty()) {
      object_->in_key_row = counts_in_key_row(row.key_row());
    }
  }
  const auto decoded = decode_stored(cell->cell.kind(), value, origins_);
  if (!decoded) {
    object_->whole = false;
    report_problem(key, "a stored cell does not decode: " + decoded.error().message);
    return;
  }
  keys_.see(*cell, *decoded);
  const Digest digest = digest_of(*cell, *decoded);
  object_->digest += digest;
  cells_ += digest == Digest() ? 0 : 1;
  if (is_present(*decoded)) {
    count_present(cell->cell.kind(), object_->counts, [&] {
      const CellName half = twin_of(cell->cell);
      std::string other = object_->prefix;
      append_cell_name(other, half);
      const auto stored = snapshot_.get(other);
      if (!stored) {
        object_->whole = false;
        report_failed_read(other, stored.error());
      }
      const auto twin = stored && *stored ? decode_stored(half.kind(), **stored, origins_)
                                          : Expected<CellValue>(empty_cell(half.kind()));
      return twin && is_present(*twin);
    });
  }
}

void StateCheck::end_object() {
  if (!object_) {
    return;
  }
  digest_ += object_->digest;
  if (object_->whole) {
    check_counts(*object_);
  }
  if (lists_objects_ && object_->digest != Digest()) {
    JsonWriter json;
    json.begin_object();
    write_key(json, object_->key);
    json.key("hash").value(hash_key(object_->key));
    json.key("digest").value(digest_text(object_->digest));
    json.end_object();
    lines_.push_back(json.take());
  }
  object_.reset();
}

// The rows of counts lie in the order of their objects, and one scan is cheaper than a read of
// each.
bool StateCheck::scan_confirms(const std::string& row, const Counts& counts) {
  if (counts_rows_ == nullptr) {
    counts_rows_ = snapshot_.scan(row, counts_end());
  }
  const auto stored = read_forward(*counts_rows_, row);
  return stored && (stored->empty() ? Counts{} : decode_counts(*stored)) == counts;
}

// Only a point read names a problem, because the scan may have failed at the row of another object.
void StateCheck::check_counts(const Object& object) {
  if (object.in_key_row ? object.in_key_row == object.counts
                        : scan_confirms(counts_key(object.prefix), object.counts)) {
    return;
  }
  const auto counted = stored_counts(snapshot_, object.prefix);
  if (!counted) {
    report_failed_read(object.prefix, counted.error());
  } else if (counted_ && *counted != object.counts) {
    report_problem(object.prefix, std::string(missing_items));
  }
}

// The store notes an unreadable sector itself. Any other I/O error, such as too many open files,
// tells nothing about the data.
void StateCheck::report_failed_read(std::string_view row, const StoreError& error) {
  if (error.code == StoreError::Code::corruption || damage_.any()) {
    report_problem(row, error.message);
  } else {
    status_ = std::unexpected(error);
  }
}

void StateCheck::report_problem(std::string_view row, const std::string& problem) {
  damage_.note(row, problem);
  JsonWriter json;
  json.begin_object();
  if (object_) {
    write_key(json, object_->key);
  }
  json.key("problem").value(problem);
  json.end_object();
  lines_.push_back(json.take());
}

}  // namespace starling::replica
