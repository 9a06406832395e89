#include "tests/bench/systems/etcd_api.h"

#include "etcd/rpc.grpc.pb.h"

namespace kvorum::bench {
namespace {

namespace etcd = etcdserverpb;

etcd::PutRequest EtcdPut(uint64_t n) {
  etcd::PutRequest request;
  request.set_key(KeyOf(n));
  request.set_value(Value());
  return request;
}

}  // namespace

std::optional<LoadResult> EtcdApi::Run(Work work, const LoadOptions& options) {
  const Address leader = members().front().address;
  switch (work) {
    case Work::kPut:
      return RunCalls<etcd::KV, etcd::PutResponse>(
          leader, options, [](auto& stub, auto& context, auto& queue, uint64_t n) {
            return stub.AsyncPut(&context, EtcdPut(n), &queue);
          });
    case Work::kBatch:
      return RunCalls<etcd::KV, etcd::TxnResponse>(
          leader, options, [](auto& stub, auto& context, auto& queue, uint64_t n) {
            etcd::TxnRequest request;
            for (uint64_t i = 0; i < kPutsPerBatch; ++i) {
              *request.add_success()->mutable_request_put() = EtcdPut(n * kPutsPerBatch + i);
            }
            return stub.AsyncTxn(&context, request, &queue);
          });
    case Work::kRead:
    case Work::kLocalRead:
      return RunCalls<etcd::KV, etcd::RangeResponse>(
          leader, options, [work](auto& stub, auto& context, auto& queue, uint64_t n) {
            etcd::RangeRequest request;
            request.set_key(KeyOf(n % kReadKeys));
            request.set_serializable(work == Work::kLocalRead);
            return stub.AsyncRange(&context, request, &queue);
          });
    default:
      return std::nullopt;
  }
}

RawCall EtcdApi::Put(const std::string& key, const std::string& value) const {
  etcd::PutRequest request;
  request.set_key(key);
  request.set_value(value);
  return {"/etcdserverpb.KV/Put", request.SerializeAsString()};
}

RawCall EtcdApi::Subscribe() const {
  const std::string all_keys(1, '\0');
  etcd::WatchRequest request;
  request.mutable_create_request()->set_key(all_keys);
  request.mutable_create_request()->set_range_end(all_keys);
  return {"/etcdserverpb.Watch/Watch", request.SerializeAsString()};
}

}  // namespace kvorum::bench
