#include "jepsen/checker/transactions/versions.h"

#include <fmt/format.h>

#include <algorithm>
#include <tuple>

namespace cairn::jepsen {

std::optional<Cycle> Versions::FindCycle(std::span<const Call> calls) {
  std::sort(accesses_.begin(), accesses_.end(), [](const Access& a, const Access& b) {
    return std::tie(a.key, a.version, a.read, a.transaction) <
           std::tie(b.key, b.version, b.read, b.transaction);
  });
  DependencyGraph graph(calls.size());
  const std::span<const Access> all = accesses_;
  for (std::size_t begin = 0; begin < all.size();) {
    std::size_t end = begin;
    while (end < all.size() && all[end].key == all[begin].key) ++end;
    AddKeyEdges(all.subspan(begin, end - begin), graph);
    begin = end;
  }
  AddRealTimeEdges(calls, graph);
  return jepsen::FindCycle(graph);
}

void Versions::AddKeyEdges(std::span<const Access> accesses, DependencyGraph& graph) const {
  std::vector<std::uint32_t> writers;  // Writers of the last version that has any.
  std::vector<std::uint32_t> readers;  // Readers of that version and later ones.
  for (std::size_t at = 0; at < accesses.size();) {
    const auto tag = static_cast<std::uint32_t>(&accesses[at] - accesses_.data());
    const std::int64_t version = accesses[at].version;
    std::vector<std::uint32_t> next;
    for (; at < accesses.size() && accesses[at].version == version && !accesses[at].read; ++at) {
      next.push_back(accesses[at].transaction);
    }
    if (!next.empty()) {
      graph.AddAll(writers, next, EdgeKind::kWriteWrite, tag);
      graph.AddAll(readers, next, EdgeKind::kReadWrite, tag);
      writers = std::move(next);
      readers.clear();
    }
    const std::size_t first_reader = readers.size();
    for (; at < accesses.size() && accesses[at].version == version; ++at) {
      readers.push_back(accesses[at].transaction);
    }
    graph.AddAll(writers, std::span(readers).subspan(first_reader), EdgeKind::kWriteRead, tag);
  }
}

void Versions::AddRealTimeEdges(std::span<const Call> calls, DependencyGraph& graph) const {
  std::vector<std::uint32_t> which;
  which.reserve(accesses_.size());
  for (const Access& access : accesses_) which.push_back(access.transaction);
  std::sort(which.begin(), which.end());
  which.erase(std::unique(which.begin(), which.end()), which.end());
  std::vector<DependencyGraph::Span> spans;
  spans.reserve(which.size());
  for (const std::uint32_t transaction : which) {
    const Call& call = calls[transaction];
    spans.push_back({.start = call.start, .end = call.end, .ended = call.ok()});
  }
  graph.AddRealTime(which, spans);
}

namespace {

// A plain description of an anomaly name.
std::string_view Meaning(std::string_view name) {
  if (name.starts_with("G0")) return "write cycle";
  if (name.starts_with("G1c")) return "circular information flow";
  if (name.starts_with("G-single")) return "read skew or stale read";
  return "anti-dependency cycle";
}

std::string Letter(std::size_t number) {
  return number < 26 ? std::string(1, static_cast<char>('A' + number)) : fmt::format("T{}", number);
}

}  // namespace

Anomaly Explain(const Cycle& cycle, const Versions& versions, std::span<const Call> calls,
                absl::FunctionRef<std::string(std::uint32_t transaction)> transaction,
                absl::FunctionRef<std::string(std::uint32_t key)> key) {
  Anomaly anomaly{.rule = std::string(cycle.Name())};
  std::string who;
  std::string why;
  for (std::size_t i = 0; i < cycle.edges.size(); ++i) {
    const Dependency& edge = cycle.edges[i];
    const std::string from = Letter(i);
    const std::string to = Letter((i + 1) % cycle.edges.size());
    who += fmt::format("{} = {} [{}]; ", from, Describe(calls[edge.from]), transaction(edge.from));
    if (i > 0) why += ", ";
    switch (edge.kind) {
      case EdgeKind::kWriteWrite:
        why += fmt::format("{} wrote {} after {}", to, key(versions.KeyOf(edge)), from);
        break;
      case EdgeKind::kWriteRead:
        why += fmt::format("{} read what {} wrote to {}", to, from, key(versions.KeyOf(edge)));
        break;
      case EdgeKind::kReadWrite:
        why += fmt::format("{} did not see what {} wrote to {}", from, to, key(versions.KeyOf(edge)));
        break;
      case EdgeKind::kRealTime:
      case EdgeKind::kPass:
        why += fmt::format("{} had ended when {} began", from, to);
        break;
    }
    anomaly.operations.push_back(calls[edge.from].operation);
  }
  anomaly.reason = fmt::format("{}: no serial order exists. {}{}", Meaning(anomaly.rule), who, why);
  return anomaly;
}

}  // namespace cairn::jepsen
