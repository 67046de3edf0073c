#pragma once

#include <memory>
#include <optional>
#include <string>

#include "cmd/cairnctl/cli/command.h"
#include "cmd/cairnctl/commands/history/change_report.h"
#include "cmd/cairnctl/commands/history/cluster_timeline.h"
#include "cmd/cairnctl/commands/snapshot/archive_flags.h"

namespace cairn::ctl {

// The flags and timelines that history, diff and undo share.
class TimelineCommand : public Command {
 public:
  int Run(CommandContext& context, const FlagSet::Parsed& parsed) final;

 protected:
  struct Query {
    KeySelection keys;
    std::optional<kv::Moment> from = std::nullopt;
    std::optional<kv::Moment> to = std::nullopt;
  };
  struct Timelines {
    std::unique_ptr<ClusterTimeline> cluster;  // Null if the archive suffices.
    std::unique_ptr<Timeline> archive;         // Null without --archive.
    bool foreign = false;                      // The archive is not the cluster's own.

    [[nodiscard]] Timeline& past() const { return archive != nullptr ? *archive : *cluster; }
    [[nodiscard]] TimelinePoint now() const { return {cluster.get(), cluster->newest()}; }
    // Asks the archive only for what the cluster lacks, so that --archive changes no other result.
    [[nodiscard]] absl::StatusOr<TimelinePoint> InClusterOrArchive(const kv::Moment& moment) const;
    // The same, but a foreign archive is the only source.
    [[nodiscard]] absl::StatusOr<TimelinePoint> At(const kv::Moment& moment) const;
    // As At(), but a duration longer than the cluster's life gives its empty state. Too dangerous for undo.
    [[nodiscard]] absl::StatusOr<TimelinePoint> StartAt(const kv::Moment& moment) const;
  };

  void AddTimelineFlags(FlagSet& flags, std::string from_help, std::string to_help);
  [[nodiscard]] absl::StatusOr<Timelines> OpenTimelines(CommandContext& context, bool needs_cluster) const;
  [[nodiscard]] virtual bool prints_json_lines() const { return true; }
  virtual absl::Status Execute(CommandContext& context, const Query& query, ChangeReport& report) = 0;

 private:
  [[nodiscard]] absl::Status RejectSplitMoments(const std::vector<std::string>& arguments) const;
  [[nodiscard]] absl::StatusOr<Query> QueryOf(const std::vector<std::string>& arguments) const;
  [[nodiscard]] absl::StatusOr<std::optional<kv::Moment>> MomentOf(std::string_view flag,
                                                                   const std::string& text) const;

  const FlagSet* flags_ = nullptr;
  SelectionFlags selection_;
  ArchiveFlags archive_;
  std::string from_;
  std::string to_;
  bool full_values_ = false;
  bool pretty_ = false;
};

}  // namespace cairn::ctl
