#pragma once

#include <cstdint>
#include <memory>

#include "server/metadata/acls/acls_image.h"
#include "server/metadata/acls/blocks_image.h"
#include "server/metadata/balance/balance_image.h"
#include "server/metadata/brokers/brokers_image.h"
#include "server/metadata/claims/claims_image.h"
#include "server/metadata/common/domain.h"
#include "server/metadata/configs/configs_image.h"
#include "server/metadata/credentials/credentials_image.h"
#include "server/metadata/entries/entries_image.h"
#include "server/metadata/entries/store_image.h"
#include "server/metadata/features/features_image.h"
#include "server/metadata/kafka/kafka_image.h"
#include "server/metadata/policies/policies_image.h"
#include "server/metadata/producer_ids/producer_ids_image.h"
#include "server/metadata/provenance.h"
#include "server/metadata/quotas/quotas_image.h"
#include "server/metadata/requests/requests_image.h"
#include "server/metadata/sessions/sessions_image.h"
#include "server/metadata/tenants/tenants_image.h"
#include "server/metadata/topics/topics_image.h"

namespace kvorum {

// All domains in snapshot order: a record depends only on earlier ones, and the domains that are
// private to controllers come last. The image, delta, snapshots, state hash and text form are all
// derived from this list.
using Domains = DomainList<FeaturesImage, BrokersImage, TopicsImage, ConfigsImage, QuotasImage,
                           ProducerIdsImage, AclsImage, CredentialsImage, EntriesImage, StoreImage,
                           SessionsImage, ClaimsImage, BlocksImage, KafkaImage, PoliciesImage,
                           BalanceImage, TenantsImage, RequestsImage>;

template <typename Image>
using SharedImage = std::shared_ptr<const Image>;

// The complete metadata at one log position. Unchanged domains are shared with earlier and later
// images, so copies are cheap. Usable on any thread.
class MetadataImage {
 public:
  using Images = Domains::Each<SharedImage>;

  // Creates the image of the empty log.
  MetadataImage();
  MetadataImage(const Provenance& provenance, Images images);

  // Returns the empty image as a shared pointer, like every other image.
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
  const StoreImage& store() const { return Get<StoreImage>(); }
  const SessionsImage& sessions() const { return Get<SessionsImage>(); }
  const ClaimsImage& claims() const { return Get<ClaimsImage>(); }
  const BlocksImage& blocks() const { return Get<BlocksImage>(); }
  const KafkaImage& kafka() const { return Get<KafkaImage>(); }
  const PoliciesImage& policies() const { return Get<PoliciesImage>(); }
  const BalanceImage& balance() const { return Get<BalanceImage>(); }
  const TenantsImage& tenants() const { return Get<TenantsImage>(); }
  const RequestsImage& requests() const { return Get<RequestsImage>(); }

  // Returns the sum of the hashes of all entities in O(1). It is equal on all nodes that have
  // applied the same log, and does not cover the provenance.
  uint64_t StateHash() const;

 private:
  Provenance provenance_;
  Images images_;
};

// Returns `image` without its tenants, for readers that hold an image for long and never see them.
std::shared_ptr<const MetadataImage> WithoutTenants(std::shared_ptr<const MetadataImage> image);
// Returns `image` without the tenants' histories, as a backup holds it.
std::shared_ptr<const MetadataImage> ImageForBackup(std::shared_ptr<const MetadataImage> image);

}  // namespace kvorum
