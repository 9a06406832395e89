#include "server/bootstrap/broker_survey.h"

#include <unistd.h>

#include <utility>

#include "server/base/status_macros.h"
#include "server/bootstrap/kafka_settings.h"
#include "server/config/listeners.h"

namespace kvorum {

absl::Status BrokerSurvey::Begin(const MetadataImage& candidate) {
  const MutexLock listener_lock(listener_mutex_);
  if (listener_ == nullptr) {
    kafka::FrontConfig front = MakeKafkaConfig(config_, MetaProperties(), access_);
    front.on_fetch_without_data = [this](const v1::BrokerPosition& position) { Record(position); };
    auto listener = std::make_unique<kafka::KafkaListener>(std::move(front),
                                                           MakeKafkaOptions(config_, security_));
    if (SharesKafkaPort(config_)) {
      listener->Start();
    } else {
      KVORUM_RETURN_IF_ERROR(
          listener->Listen(config_.kafka_listener.value_or(HostPort()).ToString()));
    }
    listener_ = std::move(listener);
  }
  listener_->AdmitBy(candidate);
  const MutexLock lock(mutex_);
  positions_.clear();
  return absl::OkStatus();
}

void BrokerSurvey::Stop() {
  const MutexLock lock(listener_mutex_);
  listener_.reset();
}

void BrokerSurvey::Adopt(int fd) {
  const MutexLock lock(listener_mutex_);
  if (listener_ == nullptr) {
    ::close(fd);
  } else {
    listener_->Adopt(fd);
  }
}

void BrokerSurvey::Record(const v1::BrokerPosition& position) {
  constexpr size_t kMaxBrokers = 10'000;
  const MutexLock lock(mutex_);
  if (positions_.size() < kMaxBrokers || positions_.contains(position.broker_id())) {
    positions_[position.broker_id()] = position;
  }
}

void BrokerSurvey::AddPositionsTo(v1::DescribeNodeResponse& description) const {
  const MutexLock lock(mutex_);
  for (const auto& [id, position] : positions_) {
    *description.add_kafka_brokers() = position;
  }
}

}  // namespace kvorum
