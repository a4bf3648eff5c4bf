// Takes the place of raft_engine.cc in a build without the source of libraft. Such a program
// refuses directories, peers and commands that have to do with strong keys, so it makes no voter.
#include <cstdlib>

#include "server/raft/raft_engine.h"

struct raft {};

namespace starling::strong {

const bool has_raft = false;

RaftEngine::RaftEngine(RaftOptions options, RaftState state, std::uint64_t now_ms)
    : options_(std::move(options)), state_(std::move(state)), now_ms_(now_ms) {
  std::abort();
}
RaftEngine::~RaftEngine() = default;
bool RaftEngine::receive(std::uint64_t, RaftMessage, std::uint64_t) { std::abort(); }
void RaftEngine::advance(std::uint64_t) { std::abort(); }
bool RaftEngine::submit(std::shared_ptr<const Batch>, std::uint64_t) { std::abort(); }
bool RaftEngine::hand_over(std::uint64_t, std::span<const std::uint64_t>) { std::abort(); }
void RaftEngine::trim(std::uint64_t) { std::abort(); }
std::optional<RaftWrite> RaftEngine::take_write() { std::abort(); }
std::uint64_t RaftEngine::commit_index() const { std::abort(); }
std::uint64_t RaftEngine::leader() const { std::abort(); }
bool RaftEngine::is_handing_over() const { std::abort(); }
std::uint64_t RaftEngine::due_ms() const { std::abort(); }
std::uint64_t RaftEngine::match_index(std::uint64_t) const { std::abort(); }

}  // namespace starling::strong
