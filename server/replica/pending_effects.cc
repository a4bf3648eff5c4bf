#include "server/replica/pending_effects.h"

#include <iterator>

namespace starling::replica {

void PendingEffects::reply(RequestId id, std::uint64_t request, std::vector<wire::Result> results,
                           bool repeated) {
  wire::Response response;
  response.id = request;
  response.token = group_.applied();
  response.shard = group_.shard().id();
  response.repeated = repeated;
  response.results = std::move(results);
  for (const wire::Result& result : response.results) {
    reply_bytes_ += result_bytes(result);
  }
  replies_.push_back({id, std::move(response)});
}

void PendingEffects::reply(const ClientRequest& request, wire::Result result) {
  std::vector<wire::Result> results;
  results.push_back(std::move(result));
  reply(request.id, request.request.id, std::move(results));
}

void PendingEffects::refuse(const ClientRequest& request, wire::Error error) {
  reply(request, wire::Result(std::move(error)));
}

void PendingEffects::move_to(Effects& effects) {
  effects.sync_first = std::exchange(sync_first_, false) || effects.sync_first;
  effects.replies = std::exchange(replies_, {});
  reply_bytes_ = 0;
  effects.fetches = std::exchange(fetches_, {});
  effects.events.insert(effects.events.begin(), std::make_move_iterator(events_.begin()),
                        std::make_move_iterator(events_.end()));
  events_.clear();
}

}  // namespace starling::replica
