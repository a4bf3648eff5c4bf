#include "server/telemetry/history.h"

#include <utility>

#include "common/text/json_writer.h"

namespace starling {

void History::add(const Sample& sample) {
  const bool is_full = samples_->size() == max_samples;
  Samples next;
  next.reserve(samples_->size() + 1);
  next.assign(samples_->begin() + (is_full ? 1 : 0), samples_->end());
  next.push_back(sample);
  samples_ = std::make_shared<const Samples>(std::move(next));
}

std::string History::to_json(std::uint64_t now_us) const {
  JsonWriter json;
  json.begin_object();
  json.key("step_seconds").value(step_seconds);
  json.key("age_seconds").begin_array();
  for (const Sample& sample : *samples_) {
    json.value((now_us - sample.monotonic_us) / 1'000'000);
  }
  json.end_array();
  for (const auto& [name, figure] : {std::pair("requests_per_second", &Sample::requests_per_second),
                                     {"p50_seconds", &Sample::p50_seconds},
                                     {"p99_seconds", &Sample::p99_seconds},
                                     {"hit_rate", &Sample::hit_rate},
                                     {"keys", &Sample::keys},
                                     {"lag_seconds", &Sample::lag_seconds},
                                     {"clients", &Sample::clients},
                                     {"cpu_cores", &Sample::cpu_cores},
                                     {"resident_bytes", &Sample::resident_bytes}}) {
    json.key(name).begin_array();
    for (const Sample& sample : *samples_) {
      json.value(sample.*figure);  // null if it is unknown
    }
    json.end_array();
  }
  json.end_object();
  return json.take();
}

}  // namespace starling
