#include "server/etcd/front/lease_scans.h"

#include <string>
#include <utility>

#include "etcd/rpc.pb.h"
#include "server/metadata/tenants/permissions.h"

namespace kvorum::etcd {
namespace {

class LeaseKeysScan final : public Scan {
 public:
  explicit LeaseKeysScan(tenants::Lease lease) : lease_(std::move(lease)) {}

  bool Step(const tenants::Keyspace& /*keyspace*/, Work& budget) override {
    for (; budget > kNoWork && next_ != lease_.keys.end();
         ++next_, budget -= tenants::kWorkOfItem) {
      found_.versions.push_back(next_->value);
      found_.bytes += wire::SizeOfBytes(next_->key.size());
    }
    if (next_ != lease_.keys.end()) {
      return false;
    }
    response.AppendKeys(std::exchange(found_, {}));
    lease_ = {};
    return true;
  }

  size_t held_bytes() const override {
    return found_.versions.capacity() * sizeof(tenants::KeyVersion);
  }

 private:
  tenants::Lease lease_;
  decltype(lease_.keys)::const_iterator next_ = lease_.keys.begin();
  ResponseParts::Keys found_{.field = etcdserverpb::LeaseTimeToLiveResponse::kKeysFieldNumber};
};

class LeasesScan final : public Scan {
 public:
  LeasesScan(tenants::Keyspace::Leases leases, std::shared_ptr<const tenants::KeySet> readable)
      : leases_(std::move(leases)), readable_(std::move(readable)) {}

  bool Step(const tenants::Keyspace& /*keyspace*/, Work& budget) override {
    for (; budget > kNoWork && next_ != leases_.end(); ++next_, budget -= tenants::kWorkOfItem) {
      budget -= tenants::WorkOfCovering(*readable_, &next_->value);
      if (!readable_->CoversKeysOf(next_->value)) {
        refusal = Error::kPermissionDenied;
        return true;
      }
      std::string status;
      wire::AppendNumber(etcdserverpb::LeaseStatus::kIDFieldNumber, next_->key.value(), status);
      wire::AppendBytes(etcdserverpb::LeaseLeasesResponse::kLeasesFieldNumber, status,
                        response.text());
    }
    response.AppendKeys({});  // lets a part end here
    if (next_ != leases_.end()) {
      return false;
    }
    leases_ = {};
    return true;
  }

  size_t held_bytes() const override { return 0; }

 private:
  tenants::Keyspace::Leases leases_;
  std::shared_ptr<const tenants::KeySet> readable_;
  tenants::Keyspace::Leases::const_iterator next_ = leases_.begin();
};

}  // namespace

std::unique_ptr<Scan> ScanKeysOfLease(const tenants::Keyspace& keyspace,
                                      const tenants::Lease* lease) {
  auto scan = std::make_unique<LeaseKeysScan>(lease == nullptr ? tenants::Lease() : *lease);
  scan->first_place = tenants::Place::After(keyspace.revision());
  return scan;
}

std::unique_ptr<Scan> ScanLeases(const tenants::Keyspace& keyspace,
                                 std::shared_ptr<const tenants::KeySet> readable) {
  return std::make_unique<LeasesScan>(keyspace.leases(), std::move(readable));
}

}  // namespace kvorum::etcd
