#include "server/node/live_config.h"

#include <string_view>
#include <vector>

#include "common/try.h"
#include "server/config/config_rewrite.h"
#include "server/node/setup.h"

namespace starling {
namespace {

std::string_view find_text(const GivenValues& given, std::string_view flag) {
  const auto found = given.find(flag);
  return found == given.end() ? std::string_view() : found->second.text;
}

std::vector<std::string> security_files_of(const Config& config) {
  const TlsConfig tls = config.tls.value_or(TlsConfig());
  return {config.acl_file, config.default_password_file, tls.certificate, tls.key, tls.authority};
}

}  // namespace

void LiveConfig::reload() {
  if (config_.file.empty()) {
    return;
  }
  auto wanted = parse_command_line(config_.args, {host_name(), system_memory_bytes_});
  if (!wanted) {
    const std::string& text = wanted.error().text;  // the other lines are for the terminal
    log_.error("the configuration file is invalid; the node keeps its current settings",
               {{"error", text.substr(0, text.find('\n'))}});
    return;
  }
  security_file_problem_.clear();
  if (security_files_of(*wanted) != security_files_of(config_)) {
    security_file_problem_ =
        config_.file.string() +
        " names other files for users or TLS than this node uses; restart the node";
    log_.warning("a security file is not in force", {{"problem", security_file_problem_}});
  }
  unsaved_.clear();
  adopt(std::move(*wanted));
}

Expected<void> LiveConfig::set(const resp::Backend::NewOptions& options) {
  auto wanted =
      TRY(configure(with_options(config_.given, options), {host_name(), system_memory_bytes_}));
  unsaved_ = with_options(std::move(unsaved_), options);
  adopt(std::move(wanted));
  return {};
}

Expected<void> LiveConfig::save() {
  auto written = rewrite_config_file(config_, {host_name(), system_memory_bytes_}, unsaved_);
  if (written) {
    unsaved_.clear();
  }
  return written;
}

// Takes the settings that can change while the node runs, and names the others in the log.
void LiveConfig::adopt(Config wanted) {
  std::string changed;
  std::string after_restart;
  for (const Flag& flag : flags()) {
    const std::string_view text = find_text(wanted.given, flag.name);
    if (text == find_text(config_.given, flag.name)) {
      continue;
    }
    std::string& list = flag.kind == Flag::Kind::while_running ? changed : after_restart;
    list += (list.empty() ? "" : " ") + std::string(flag.name.substr(2));
    if (flag.kind == Flag::Kind::while_running) {
      if (auto value = wanted.given.extract(std::string(flag.name))) {
        config_.given.insert_or_assign(value.key(), std::move(value.mapped()));
      } else {
        config_.given.erase(std::string(flag.name));
      }
    }
  }
  config_.sync = wanted.sync;
  config_.max_clients = wanted.max_clients;
  config_.output_limit_bytes = wanted.output_limit_bytes;
  config_.refuse_overload = wanted.refuse_overload;
  config_.log_budget_bytes = wanted.log_budget_bytes;
  config_.away_limit_hours = wanted.away_limit_hours;
  config_.expiry_wait_seconds = wanted.expiry_wait_seconds;
  config_.feed_retention_seconds = wanted.feed_retention_seconds;
  config_.data_bound = wanted.data_bound;
  config_.rest.users = std::move(wanted.rest.users);
  config_.rest.origins = std::move(wanted.rest.origins);
  config_.rest.proxies = std::move(wanted.rest.proxies);
  config_.redis = std::move(wanted.redis);
  apply_();
  log_.info("new settings", {{"changed", changed}, {"after_restart", after_restart}});
}

}  // namespace starling
