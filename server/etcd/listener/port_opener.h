#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "server/etcd/front/member.h"
#include "server/etcd/listener/server.h"

namespace kvorum::etcd {

// Makes the server accept connections on the main port and on the tenants' own ports, once the
// member has caught up. Until then, clients use the other members. Each loop has its own, so
// that the rules of a port change together with the image that the loop's calls see.
class PortOpener {
 public:
  PortOpener(Server& server, size_t loop) : server_(server), loop_(loop) {}

  // Follows the member's image. It is cheap if the tenants' settings are unchanged.
  void Update(const Member& member);
  // Lets the next update try again to open the ports that have failed.
  void Retry() { is_done_ = is_done_ && problems_.empty(); }

  // Returns when the first of each tenant's client CAs expires, by the tenant's name.
  std::map<std::string, std::chrono::system_clock::time_point> DescribeCaExpiries() const;

 private:
  struct Authorities {
    std::string pem;  // parsed again only if it changes
    std::chrono::system_clock::time_point first_expiry;
  };

  void UpdateAuthorities(const TenantsImage& image);
  // Gives `port` the tenant's own server certificate, if it has one. Returns why the port must stay
  // closed, or an empty string.
  std::string AddCertificate(const FrontConfig& config, const v1::TenantRecord& tenant,
                             Server::Port& port);

  Server& server_;
  const size_t loop_;
  bool is_done_ = false;  // the ports follow `settings_hash_` and `registered_offset_`
  uint64_t settings_hash_ = 0;
  std::optional<int32_t> registered_offset_;
  std::set<std::string> problems_;                  // that were logged, and still exist
  std::map<std::string, Authorities> authorities_;  // by tenant
  // Keeps the unusable ones in use too, so that their files are read again and reported.
  std::vector<std::shared_ptr<const CertificateFolder>> certificates_;
};

}  // namespace kvorum::etcd
