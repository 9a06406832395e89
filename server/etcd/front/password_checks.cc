#include "server/etcd/front/password_checks.h"

#include <crypt.h>

#include <algorithm>
#include <utility>

#include "client/common/scram/scram.h"

namespace kvorum::etcd {
namespace {

bool IsBcryptPassword(const std::string& hash, const std::string& password) {
  const auto scratch = std::make_unique<crypt_data>();
  const char* computed =
      crypt_rn(password.c_str(), hash.c_str(), scratch.get(), sizeof(crypt_data));
  return password.find('\0') == std::string::npos && computed != nullptr &&
         IsSamePassword(hash, computed);
}

}  // namespace

bool PasswordVerifier::Verify(const v1::TenantBinding::Password& stored,
                              const std::string& password) {
  constexpr size_t kMaxVerified = 10'000;
  v1::UserScramCredentialRecord scram;
  scram.set_mechanism(v1::SCRAM_MECHANISM_SHA_256);
  scram.set_iterations(stored.iterations());
  scram.set_salt(stored.salt());
  scram.set_stored_key(stored.stored_key());
  scram.set_server_key(stored.SerializeAsString());
  std::string digest = ScramServerSignature(scram, password);
  if (verified_.contains(digest)) {
    return true;
  }
  if (stored.bcrypt().empty() ? !IsScramPassword(scram, password)
                              : !IsBcryptPassword(stored.bcrypt(), password)) {
    return false;
  }
  if (verified_.size() >= kMaxVerified) {
    verified_.clear();
  }
  verified_.insert(std::move(digest));
  return true;
}

void PasswordChecks::Add(TenantId tenant, Job job) {
  lines_.try_emplace(tenant, Line{{}, least_used_}).first->second.jobs.push_back(std::move(job));
  StartNext();
}

void PasswordChecks::StartNext() {
  while (!is_busy_ && !lines_.empty()) {
    const auto line =
        std::ranges::min_element(lines_, {}, [](const auto& entry) { return entry.second.used; });
    least_used_ = line->second.used;
    std::deque<Job>& jobs = line->second.jobs;
    while (!jobs.empty() && jobs.front().is_cancelled->is_set()) {
      jobs.pop_front();
    }
    if (jobs.empty()) {
      lines_.erase(line);
      continue;
    }
    Job job = std::move(jobs.front());
    jobs.pop_front();
    is_busy_ = true;
    host_.RunInBackground(
        [verifier = verifier_, work = std::move(job.work)] { return work(*verifier); },
        [this, line, start = host_.ReadClock().now, is_cancelled = std::move(job.is_cancelled),
         done = std::move(job.done)](bool result) {
          line->second.used += host_.ReadClock().now - start;
          is_busy_ = false;
          if (!is_cancelled->is_set()) {
            done(result);
          }
          StartNext();
        });
  }
}

}  // namespace kvorum::etcd
