#include "server/security/certificate_folder.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <span>
#include <utility>

#include "client/common/tls/issue.h"
#include "server/base/check.h"
#include "server/base/log.h"
#include "server/security/tls_context.h"

namespace kvorum {
namespace {

constexpr std::chrono::hours kBetweenReminders{24};

int OpenMemory() {
  const int fd = ::memfd_create("kvorum-tls", MFD_CLOEXEC);
  KVORUM_CHECK(fd >= 0, "no memory for certificates: {}", std::strerror(errno));
  return fd;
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
                                     OwnerCheck check_owner, Use use)
    : files_(std::move(files)),
      hosts_(std::move(hosts)),
      check_owner_(std::move(check_owner)),
      use_(use) {}

tls::IdentityFiles CertificateFolder::published() const {
  return {own_.path(), own_.path(), authorities_.path()};
}

std::shared_ptr<const tls::Identity> CertificateFolder::identity() const {
  MutexLock lock(mutex_);
  return identity_;
}

CertificateFolder::Fault CertificateFolder::FindFault(const tls::Identity& found,
                                                      const tls::Identity* current,
                                                      tls::Time now) const {
  const bool is_proven = current != nullptr && IsSame(found, *current);
  if (const std::string why = is_proven ? "" : FindHandshakeFault(found); !why.empty()) {
    return {Severity::kUnusable,
            fmt::format("{}: TLS cannot use this certificate ({}); its chain needs P-256, P-384 or "
                        "RSA keys of at least 2048 bits, and signatures with SHA-256 or better",
                        files_.certificate, why)};
  }
  // Kafka's peers have their own trust stores, so ca.crt need not contain this certificate's CA.
  tls::Identity trust = found;
  if (use_ == Use::kServerOnly &&
      !tls::FindRefusal(found.chain, found.authorities, tls::Role::kServer, now).empty()) {
    trust.authorities = {found.chain.back()};
  }
  for (const tls::Role role : {tls::Role::kServer, tls::Role::kClient}) {
    const std::string why = role == tls::Role::kClient && use_ == Use::kServerOnly
                                ? ""
                                : tls::VerifyPeer(trust, found.chain, role, now).refusal;
    if (!why.empty()) {
      return {Severity::kRefused,
              fmt::format("{}: peers will refuse this certificate: {}", files_.certificate, why)};
    }
  }
  if (const std::string why = current == nullptr ? "" : FindLostName(found, current->leaf());
      !why.empty()) {
    return {Severity::kLosesName,
            fmt::format("{}: peers will refuse this certificate: {}", files_.certificate, why)};
  }
  if (!found.revocations.fault.empty()) {
    return {Severity::kRevocationsIncomplete,
            fmt::format("{}: {}", files_.authorities, found.revocations.fault)};
  }
  return {};
}

// A name that both certificates lack causes only a warning, because the node may work without it,
// for example if all clients connect through another name.
std::string CertificateFolder::FindLostName(const tls::Identity& found,
                                            const tls::Certificate& current) const {
  for (const std::string& host : hosts_) {
    if (tls::NamesHost(found, current, host) && !tls::NamesHost(found, found.leaf(), host)) {
      return fmt::format("it does not name the advertised host {}", host);
    }
  }
  return check_owner_ && check_owner_(current).empty() ? check_owner_(found.leaf()) : "";
}

// Faulty files are better than none or worse ones. For example, a certificate that is not valid
// yet replaces an expired one.
bool CertificateFolder::MayReplace(const Fault& fault, const tls::Identity* current,
                                   tls::Time now) const {
  return fault.severity != Severity::kUnusable &&
         (current == nullptr || fault.severity <= FindFault(*current, current, now).severity);
}

std::string CertificateFolder::TryFiles(tls::IdentityFiles files, tls::Time now) const {
  const Reading<tls::Identity> found = tls::ReadIdentity(files);
  if (!found.value.has_value()) {
    return found.why;
  }
  const CertificateFolder trial(std::move(files), hosts_, check_owner_, use_);
  const std::shared_ptr<const tls::Identity> current = identity();
  const Fault fault = trial.FindFault(*found.value, current.get(), now);
  return trial.MayReplace(fault, current.get(), now) ? "" : fault.text;
}

void CertificateFolder::SetFiles(tls::IdentityFiles files) {
  {
    MutexLock looking(look_mutex_);
    if (files.stores == files_.stores) {
      return;
    }
    files_ = std::move(files);
  }
  Look(std::chrono::system_clock::now());
}

void CertificateFolder::Look(tls::Time now) {
  MutexLock looking(look_mutex_);
  const std::shared_ptr<const tls::Identity> current = identity();
  Reading<tls::Identity> found = tls::ReadIdentity(files_);
  Fault fault{Severity::kUnusable, found.why};
  bool is_in_use = false;
  if (found.value.has_value()) {
    fault = FindFault(*found.value, current.get(), now);
    is_in_use = current != nullptr && IsSame(*found.value, *current);
  }
  if (!is_in_use && MayReplace(fault, current.get(), now)) {
    Publish(*std::move(found.value));
    is_in_use = true;
  }
  std::string before;
  {
    MutexLock lock(mutex_);
    before = std::exchange(problem_, fault.text);
  }
  if (fault.text != before && fault.text.empty()) {
    LogInfo("tls", "{}: the files are valid again", files_.certificate);
  } else if (fault.text != before) {
    LogError("tls", "{}{}", fault.text,
             current != nullptr && !is_in_use ? "; the previous certificates stay in use" : "");
  }
  RemindOfEnd(now);
}

void CertificateFolder::Publish(tls::Identity found) {
  const auto taken = std::make_shared<const tls::Identity>(std::move(found));
  own_.Replace(taken->certificate_pem + taken->key_pem);
  authorities_.Replace(taken->authorities_pem);
  {
    MutexLock lock(mutex_);
    identity_ = taken;
  }
  next_reminder_ = {};
  LogInfo("tls", "{}: in use, until {}", files_.certificate,
          tls::TimeText(taken->leaf().not_after));
  for (const tls::RevocationList& list : taken->revocations.lists) {
    LogInfo("tls", "{}: enforcing the revocation list that {} issued at {}", files_.authorities,
            list.issuer.subject, tls::TimeText(list.this_update));
  }
  if (const size_t count = taken->revocations.other_lists.size(); count > 0) {
    LogWarning("tls",
               "{}: no CA in this file has signed {} of the revocation lists, so those apply only "
               "if a peer presents their issuer",
               files_.authorities, count);
  }
  LogWarnings(*taken);
}

void CertificateFolder::LogWarnings(const tls::Identity& found) const {
  for (const std::string& host : hosts_) {
    if (!tls::NamesHost(found, found.leaf(), host)) {
      LogWarning("tls",
                 "{} does not name {}, the advertised host, so peers will refuse this node. Add "
                 "the host to the certificate, or advertise another address",
                 files_.certificate, host);
    }
  }
  if (const std::string fault = check_owner_ ? check_owner_(found.leaf()) : ""; !fault.empty()) {
    LogWarning("tls", "{}: {}: other controllers will refuse this node", files_.certificate, fault);
  }
  if (const std::string warning = tls::FindKeyWarning(found.leaf()); !warning.empty()) {
    LogWarning("tls", "{}: {}", files_.certificate, warning);
  }
  if (found.is_key_open) {
    LogWarning("tls", "{} is readable by all users of this machine; run chmod 600 on it",
               files_.key);
  }
  if (found.leaf().issuer.find(tls::kDevelopmentAuthority) != std::string::npos) {
    LogWarning("tls", "{} was issued by a development CA, whose key is stored in a file",
               files_.certificate);
  }
}

void CertificateFolder::RemindOfEnd(tls::Time now) {
  const std::shared_ptr<const tls::Identity> current = identity();
  if (current == nullptr || now < next_reminder_) {
    return;
  }
  next_reminder_ = now + kBetweenReminders;
  const auto remind = [now](const std::string& path, const std::vector<tls::Certificate>& all) {
    for (const tls::Certificate& certificate : all) {
      if (tls::EndsSoon(certificate, now)) {
        LogWarning("tls", "{}: a certificate expires at {}; renew it ({})", path,
                   tls::TimeText(certificate.not_after), certificate.subject);
      }
    }
  };
  remind(files_.certificate, current->chain);
  remind(files_.authorities, current->authorities);
  for (const tls::RevocationList& list : current->revocations.lists) {
    if (list.next_update.has_value() && *list.next_update <= now) {
      LogWarning("tls", "{}: the revocation list of {} has been outdated since {}; replace it",
                 files_.authorities, list.issuer.subject, tls::TimeText(*list.next_update));
    }
  }
}

CertificateFolder::State CertificateFolder::state() const {
  State result;
  MutexLock lock(mutex_);
  result.problem = problem_;
  if (identity_ != nullptr) {
    result.own = ValidityOf(identity_->leaf());
    result.intermediate = FirstToExpireOf(std::span(identity_->chain).subspan(1));
    result.authority = FirstToExpireOf(identity_->authorities);
    for (const tls::RevocationList& list : identity_->revocations.lists) {
      if (list.next_update.has_value()) {
        result.revocation_list =
            Earlier(result.revocation_list, Validity{list.this_update, *list.next_update});
      }
    }
  }
  return result;
}

}  // namespace kvorum
