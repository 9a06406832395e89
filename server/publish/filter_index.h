#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string_view>
#include <tuple>
#include <utility>
#include <vector>

#include "kvorum/v1/record.pb.h"
#include "server/base/uuid.h"
#include "server/publish/subscription_filter.h"
#include "server/publish/touched_topics.h"

namespace kvorum::publish {

// The records of one commit that a filter may want.
struct Candidates {
  bool is_all = false;
  std::vector<size_t> indexes;  // ascending; ignored if is_all
};

// Finds the filters that a commit concerns, so that a commit costs nothing for the others. Owned by
// FilteredTails; publish loop only.
class FilterIndex {
 public:
  // `filter` must stay valid until it is removed.
  void Add(const SubscriptionFilter& filter) { Update(filter, /*is_added=*/true); }
  void Remove(const SubscriptionFilter& filter) { Update(filter, /*is_added=*/false); }

  // Returns the candidates by filter id. A filter that is absent wants none of the records.
  std::map<uint64_t, Candidates> Match(const std::vector<v1::MetadataRecord>& records,
                                       const TouchedTopics& touched) const;

 private:
  // Maps names and prefixes to filter ids.
  class Names {
   public:
    void Update(const NameSet& names, uint64_t id, bool is_added);
    template <typename Visitor>
    void VisitMatches(std::string_view name, const Visitor& visit) const;

   private:
    std::set<std::tuple<std::string_view, bool, uint64_t>> ranges_;  // start, is_exact, id
    std::map<size_t, size_t> prefix_lengths_;                        // counts by length
  };

  void Update(const SubscriptionFilter& filter, bool is_added);

  Names entries_;
  Names topics_;
  std::set<std::pair<Uuid, uint64_t>> topic_ids_;
  // The filters that select no names within a kind, or within all that belongs to topics.
  std::map<std::string_view, std::set<uint64_t>> by_group_;
};

}  // namespace kvorum::publish
