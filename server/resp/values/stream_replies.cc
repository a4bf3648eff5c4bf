#include "server/resp/values/stream_replies.h"

#include <algorithm>

#include "server/resp/server.h"

namespace starling::resp {

void reply_entry(ReplyWriter& reply, const StreamId& id, const StreamEntry& entry) {
  const auto fields = stream_fields(entry.fields);
  reply.array(2);
  reply.bulk(stream_id_text(id));
  reply.array(fields.size());
  for (const std::string_view part : fields) {
    reply.bulk(part);
  }
}

EntryList::EntryList(const Call& call, std::uint64_t max)
    : tx_(*call.tx), writer_(bytes_), max_count_(max) {
  writer_.set_protocol(call.reply.protocol());
  writer_.limit(call.server.options().max_reply_bytes);
  writer_.on_overflow([&call] { call.reply.overflow(); });
}

bool EntryList::add(const StreamId& id, const DottedCell& cell) {
  const std::size_t before = bytes_.size();
  const auto add_entry = [&](const StreamEntry& entry) {
    reply_entry(writer_, id, entry);
    ++entries_;
  };
  if (cell.siblings().size() == 1) {
    add_entry(decode_stream_entry(cell.siblings().front().bytes));
  } else {
    std::ranges::for_each(stream_entries(cell), add_entry);
  }
  return tx_.charge(bytes_.size() - before) && ++ids_ != max_count_;
}

StreamReader EntryList::add_next(const ObjectKey& key, const replica::Stream& stream,
                                 const replica::StreamArrivals& arrivals, StreamReader reader) {
  for (const auto& late : arrivals.since(key, reader.arrivals, reader.last)) {
    bool has_room = true;
    stream.for_each(late.id, late.id, [&](const StreamId& id, const DottedCell& cell) {
      reader.answered = id;
      has_room = add(id, cell);
      return has_room;
    });
    reader.arrivals = late.number;
    if (!has_room) {
      return reader;
    }
  }
  reader.arrivals = arrivals.last();
  if (const auto first = next_stream_id(reader.last)) {
    stream.for_each(*first, last_stream_id, [&](const StreamId& id, const DottedCell& cell) {
      reader.answered = reader.last = id;
      return add(id, cell);
    });
  }
  return reader;
}

void EntryList::add_id(const StreamId& id) {
  writer_.bulk(stream_id_text(id));
  ++entries_;
}

void EntryList::add_removed(const StreamId& id) {
  writer_.array(2);
  writer_.bulk(stream_id_text(id));
  writer_.nil_array();
  ++entries_;
}

void EntryList::write(ReplyWriter& reply) const {
  reply.array(entries_);
  if (!tx_.error()) {
    reply.parts(writer_);
  }
}

}  // namespace starling::resp
