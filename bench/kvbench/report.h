// The report of a kvbench run, with the machine and commit. It is printed as tables or JSON, or
// written as a self-contained HTML page with plots.
#pragma once

#include <filesystem>
#include <string>
#include <utility>
#include <vector>

#include <nlohmann/json.hpp>

#include "bench/kvbench/histogram.h"

namespace starling::bench {

using Json = nlohmann::ordered_json;

struct Table {
  std::string title;
  std::vector<std::string> columns;  // the first is text, the others are numbers
  std::vector<std::vector<std::string>> rows;
  std::string note{};
};

// A bar plot has a group of bars for each label, with one bar for each series. A bar with low <
// high has whiskers.
struct Bar {
  double value = 0;
  double low = 0;
  double high = 0;
};
struct BarPlot {
  std::string title;
  std::vector<std::string> labels;
  std::vector<std::string> series;
  std::vector<std::vector<Bar>> bars;  // [label][series]
  double reference = 0;                // draws a line at this value; 0 draws none
};

// A line plot. The x axis is logarithmic, or linear from 0.
struct LinePlot {
  std::string title;
  std::string x;
  std::string y;
  struct Line {
    std::string name;
    std::vector<std::pair<double, double>> points;
  };
  std::vector<Line> lines;
  bool from_zero = false;
};

struct Report {
  std::string title;
  Json results = Json::object();  // printed together with run_info
  std::vector<Table> tables{};
  std::vector<BarPlot> bars{};
  std::vector<LinePlot> lines{};
  std::vector<std::string> notes{};
  bool failed = false;  // there are results, but a part of the run failed
};

// p50_us, p99_us, p999_us, max_us
[[nodiscard]] Json latency_json(const Histogram& latency);

// machine, commit, build, command, date
[[nodiscard]] Json run_info(const std::string& command);
[[nodiscard]] std::string machine();
[[nodiscard]] std::string commit();
[[nodiscard]] std::string version();

// Throw Failure if a result could not be written there. Call them before a long run.
void check_file(const std::filesystem::path& file);
void check_directory(const std::filesystem::path& directory);

void print_text(const Report& report, const std::string& command);
void print_markdown(const Report& report, const std::string& command);
void print_json(const Report& report, const std::string& command);
// Writes DIR/<title>.html and each line plot as DIR/<title>-N.svg, for use in documents. Returns
// the path of the page. Throws Failure.
std::filesystem::path write_html(const Report& report, const std::string& command,
                                 const std::filesystem::path& directory);

// Formats a number in at most five characters: 1234567 is "1.2M".
[[nodiscard]] std::string short_number(double value);

}  // namespace starling::bench
