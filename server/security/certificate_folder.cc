#include "server/security/certificate_folder.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <utility>

#include "client/common/tls/issue.h"
#include "server/base/check.h"
#include "server/base/log.h"

namespace kvorum::rpc {
namespace {

constexpr std::chrono::hours kBetweenReminders{24};

int OpenMemory() {
  const int fd = ::memfd_create("kvorum-tls", MFD_CLOEXEC);
  KVORUM_CHECK(fd >= 0, "no memory for certificates: {}", std::strerror(errno));
  return fd;
}

// Returns why peers that trust the same CAs would reject `identity` as a server or a client, or an
// empty string.
std::string FindFault(const tls::Identity& identity, const std::string& path, tls::Time now) {
  for (const tls::Role role : {tls::Role::kServer, tls::Role::kClient}) {
    if (const std::string why = tls::FindRefusal(identity.chain, identity.authorities, role, now);
        !why.empty()) {
      return fmt::format("{}: peers will refuse this certificate: {}", path, why);
    }
  }
  return "";
}

bool IsSame(const tls::Identity& a, const tls::Identity& b) {
  return a.certificate_pem == b.certificate_pem && a.key_pem == b.key_pem &&
         a.authorities_pem == b.authorities_pem;
}

}  // namespace

MemoryFile::MemoryFile() : fd_(OpenMemory()) {}

MemoryFile::~MemoryFile() { ::close(fd_); }

std::string MemoryFile::path() const { return fmt::format("/proc/self/fd/{}", fd_); }

void MemoryFile::Replace(std::string_view text) {
  const int draft = OpenMemory();
  while (!text.empty()) {
    const ssize_t written = ::write(draft, text.data(), text.size());
    KVORUM_CHECK(written > 0, "no memory for certificates: {}", std::strerror(errno));
    text.remove_prefix(static_cast<size_t>(written));
  }
  // Each version adds a second, because readers compare modification times in whole seconds.
  const timespec time{.tv_sec = ++version_, .tv_nsec = 0};
  const timespec times[] = {time, time};
  KVORUM_CHECK(::futimens(draft, times) == 0, "cannot set the time of the certificate file: {}",
               std::strerror(errno));
  ::dup3(draft, fd_, O_CLOEXEC);
  ::close(draft);
}

CertificateFolder::CertificateFolder(tls::IdentityFiles files, std::vector<std::string> hosts,
                                     OwnerCheck check_owner)
    : files_(std::move(files)), hosts_(std::move(hosts)), check_owner_(std::move(check_owner)) {}

tls::IdentityFiles CertificateFolder::published() const {
  return {own_.path(), own_.path(), authorities_.path()};
}

void CertificateFolder::Look(tls::Time now) {
  Reading<tls::Identity> found = tls::ReadIdentity(files_);
  std::string problem = found.why;
  MutexLock lock(mutex_);
  if (found.value.has_value()) {
    problem = FindFault(*found.value, files_.certificate, now);
    const bool is_new = !identity_.has_value() || !IsSame(*found.value, *identity_);
    // An invalid certificate is better than none, but it never replaces a valid one.
    if (is_new && (problem.empty() || !identity_.has_value() ||
                   !FindFault(*identity_, files_.certificate, now).empty())) {
      Publish(*std::move(found.value), now);
    }
  }
  if (problem != problem_) {
    if (problem.empty()) {
      LogInfo("tls", "{}: the files are valid again", files_.certificate);
    } else {
      LogError("tls", "{}{}", problem,
               identity_.has_value() ? "; the previous certificates stay in use" : "");
    }
    problem_ = std::move(problem);
  }
  RemindOfEnd(now);
}

void CertificateFolder::Publish(tls::Identity identity, tls::Time now) {
  own_.Replace(identity.certificate_pem + "\n" + identity.key_pem);
  authorities_.Replace(identity.authorities_pem);
  LogInfo("tls", "{}: in use, until {}", files_.certificate,
          tls::TimeText(identity.leaf().not_after));
  for (const std::string& host : hosts_) {
    if (!tls::CoversHost(identity.leaf(), host)) {
      LogWarning("tls",
                 "{} does not name {}, the advertised host, so peers will refuse this node. Add "
                 "the host to the certificate, or set client-advertised and controller-advertised",
                 files_.certificate, host);
    }
  }
  if (const std::string fault = check_owner_ ? check_owner_(identity.leaf()) : ""; !fault.empty()) {
    LogWarning("tls", "{}: {}: other controllers will refuse this node", files_.certificate, fault);
  }
  if (identity.is_key_open) {
    LogWarning("tls", "{} is readable by all users of this machine; run chmod 600 on it",
               files_.key);
  }
  if (identity.leaf().issuer.find(tls::kDevelopmentAuthority) != std::string::npos) {
    LogWarning("tls", "{} was issued by a development CA, whose key is stored in a file",
               files_.certificate);
  }
  identity_ = std::move(identity);
  next_reminder_ = now;
}

void CertificateFolder::RemindOfEnd(tls::Time now) {
  if (!identity_.has_value() || now < next_reminder_) {
    return;
  }
  next_reminder_ = now + kBetweenReminders;
  const auto remind = [now](const std::string& path, const tls::Certificate& certificate) {
    if (tls::EndsSoon(certificate, now)) {
      LogWarning("tls", "{}: a certificate expires at {}; renew it", path,
                 tls::TimeText(certificate.not_after));
    }
  };
  remind(files_.certificate, identity_->leaf());
  for (const tls::Certificate& authority : identity_->authorities) {
    remind(files_.authorities, authority);
  }
}

CertificateFolder::State CertificateFolder::state() const {
  MutexLock lock(mutex_);
  State state{.problem = problem_, .own = {}, .authority = {}};
  if (identity_.has_value()) {
    state.own = ValidityOf(identity_->leaf());
    state.authority = ValidityOf(
        *std::min_element(identity_->authorities.begin(), identity_->authorities.end(),
                          [](const auto& a, const auto& b) { return a.not_after < b.not_after; }));
  }
  return state;
}

}  // namespace kvorum::rpc
