#pragma once

#include <memory>

#include "server/etcd/front/scan_call.h"
#include "server/metadata/tenants/key_set.h"
#include "server/metadata/tenants/keyspace.h"

// The parts of the Lease service's responses that grow with the data. Each reads `keyspace` as it
// is now, and follows the fields that the caller has put into the scan's response.
namespace kvorum::etcd {

// Lists the keys of `lease` for a LeaseTimeToLiveResponse. It lists none if `lease` is null.
std::unique_ptr<Scan> ScanKeysOfLease(const tenants::Keyspace& keyspace,
                                      const tenants::Lease* lease);

// Lists all leases for a LeaseLeasesResponse. As etcd does, it refuses the call if a lease has a
// key outside `readable`.
std::unique_ptr<Scan> ScanLeases(const tenants::Keyspace& keyspace,
                                 std::shared_ptr<const tenants::KeySet> readable);

}  // namespace kvorum::etcd
