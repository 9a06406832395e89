#pragma once

#include <cstdint>
#include <memory>

#include "server/metadata/acls/acls_image.h"
#include "server/metadata/brokers/brokers_image.h"
#include "server/metadata/configs/configs_image.h"
#include "server/metadata/credentials/credentials_image.h"
#include "server/metadata/domain.h"
#include "server/metadata/entries/entries_image.h"
#include "server/metadata/features/features_image.h"
#include "server/metadata/kafka/kafka_image.h"
#include "server/metadata/producer_ids/producer_ids_image.h"
#include "server/metadata/provenance.h"
#include "server/metadata/quotas/quotas_image.h"
#include "server/metadata/requests/requests_image.h"
#include "server/metadata/sessions/sessions_image.h"
#include "server/metadata/topics/topics_image.h"

namespace kvorum {

// All domains, in the order of a snapshot: a record needs only what stands before it, and what is
// private to controllers stands last. The only list of them: image, delta, snapshots, state hash
// and text follow from it.
using Domains = DomainList<FeaturesImage, BrokersImage, TopicsImage, ConfigsImage, QuotasImage,
                           ProducerIdsImage, AclsImage, CredentialsImage, EntriesImage,
                           SessionsImage, KafkaImage, RequestsImage>;

template <typename Image>
using SharedImage = std::shared_ptr<const Image>;

// The whole metadata at one position of the log: its domains' images, shared with the metadata
// before and after where nothing changed. Copies are cheap. Any thread.
class MetadataImage {
 public:
  using Images = Domains::Each<SharedImage>;

  // The image of the empty log.
  MetadataImage();
  MetadataImage(const Provenance& provenance, Images images);

  // Shared, so that whoever holds an image holds it in the same way.
  static std::shared_ptr<const MetadataImage> Empty();

  const Provenance& provenance() const { return provenance_; }
  const Images& images() const { return images_; }

  template <typename Image>
  const Image& Get() const {
    return *std::get<SharedImage<Image>>(images_);
  }
  const FeaturesImage& features() const { return Get<FeaturesImage>(); }
  const BrokersImage& brokers() const { return Get<BrokersImage>(); }
  const TopicsImage& topics() const { return Get<TopicsImage>(); }
  const ConfigsImage& configs() const { return Get<ConfigsImage>(); }
  const QuotasImage& quotas() const { return Get<QuotasImage>(); }
  const ProducerIdsImage& producer_ids() const { return Get<ProducerIdsImage>(); }
  const AclsImage& acls() const { return Get<AclsImage>(); }
  const CredentialsImage& credentials() const { return Get<CredentialsImage>(); }
  const EntriesImage& entries() const { return Get<EntriesImage>(); }
  const SessionsImage& sessions() const { return Get<SessionsImage>(); }
  const KafkaImage& kafka() const { return Get<KafkaImage>(); }
  const RequestsImage& requests() const { return Get<RequestsImage>(); }

  // Sum over all entities of a hash of each, kept by the domains: O(1). Equal on all nodes that
  // have applied the same log; says nothing of the provenance.
  uint64_t StateHash() const;

 private:
  Provenance provenance_;
  Images images_;
};

}  // namespace kvorum
