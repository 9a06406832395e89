#pragma once

#include <cstddef>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "kvorum/v1/broker.pb.h"
#include "kvorum/v1/record.pb.h"
#include "server/base/ids.h"
#include "server/commands/partitions/partition_moves.h"
#include "server/metadata/metadata_image.h"

namespace kvorum {

// Decisions on a broker's session, as records. Pure; the controller calls them on heartbeats and
// time-outs. None of these results need be atomic: they may be cut at any point.

// True if a broker that has applied everything below `applied_offset` has seen its own
// registration, and so may be unfenced (KIP-631).
bool IsCaughtUp(const Broker& broker, Offset applied_offset);

// False while that config holds the broker back: its own, else that of all.
bool MayUnfence(const MetadataImage& image, BrokerId id);

// Takes the broker out of in-sync replicas and leadership, then marks it fenced, in this order so
// that no prefix leaves a fenced leader. Empty if it is fenced or not registered. In steps, the
// first from PartitionKey() on, each planned on an image that holds those before it; the last one
// also has what ends the session, as it is of one commit. Or all of it at once.
SweepStep FenceBroker(const MetadataImage& image, BrokerId id, const PartitionKey& from,
                      size_t max_changes);
std::vector<v1::MetadataRecord> FenceBroker(const MetadataImage& image, BrokerId id);

// Marks the broker unfenced, then elects it where no one leads and it may. Empty if it is unfenced
// or not registered.
std::vector<v1::MetadataRecord> UnfenceBroker(const MetadataImage& image, BrokerId id);

// Marks the broker as on its way out, and takes it out of in-sync replicas and leadership; the rest
// of that if it is marked already. Empty if there is nothing left to do, or it is fenced.
std::vector<v1::MetadataRecord> BeginControlledShutdown(const MetadataImage& image, BrokerId id);

// Takes the broker out of its partitions, deletes its entries, and then unregisters it.
std::vector<v1::MetadataRecord> RemoveRegistration(const MetadataImage& image,
                                                   const Broker& broker);

// Marks the broker drained and moves leaders away from it, or marks it undrained. Empty if it is so
// already and nothing can move. REQUIRES: it is registered.
std::vector<v1::MetadataRecord> DrainBroker(const MetadataImage& image, BrokerId id);
std::vector<v1::MetadataRecord> UndrainBroker(const MetadataImage& image, BrokerId id);

// Returns the directories that are offline after this heartbeat, in the order of the registration.
// An unregistered id is INVALID_REQUEST, except in a Kafka cluster, where an imported registration
// lacks the directories that had failed. There a directory also stays offline until a restart.
// REQUIRES: the sender is registered.
absl::StatusOr<std::vector<Uuid>> OfflineLogDirsAfter(const MetadataImage& image,
                                                      const v1::HeartbeatRequest& heartbeat);

// Takes the replicas in the `offline` directories out of their ISRs, and then records those
// directories. A later heartbeat therefore completes a result that a failover cut short. It works
// in steps or at once, like FenceBroker, and is empty if nothing changes. REQUIRES: the broker is
// registered with these directories.
SweepStep SetOfflineLogDirs(const MetadataImage& image, BrokerId id,
                            const std::vector<Uuid>& offline, const PartitionKey& from,
                            size_t max_changes);
std::vector<v1::MetadataRecord> SetOfflineLogDirs(const MetadataImage& image, BrokerId id,
                                                  const std::vector<Uuid>& offline);

// Records the cordoned directories of a heartbeat, without those that are not registered. It is
// empty if they are unchanged, or if Kafka's level has no cordons. REQUIRES: the sender is
// registered.
std::vector<v1::MetadataRecord> SetCordonedLogDirs(const MetadataImage& image,
                                                   const v1::HeartbeatRequest& heartbeat);

}  // namespace kvorum
