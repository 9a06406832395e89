#include "server/metadata/metadata_image.h"

#include <utility>

#include "server/base/mutants.h"

namespace kvorum {
namespace {

std::shared_ptr<const MetadataImage> WithTenants(const MetadataImage& image, TenantsImage tenants) {
  MetadataImage::Images images = image.images();
  std::get<SharedImage<TenantsImage>>(images) =
      std::make_shared<const TenantsImage>(std::move(tenants));
  return std::make_shared<const MetadataImage>(image.provenance(), std::move(images));
}

}  // namespace

MetadataImage::MetadataImage() {
  std::apply(
      []<typename... Images>(SharedImage<Images>&... images) {
        ((images = std::make_shared<const Images>()), ...);
      },
      images_);
}

MetadataImage::MetadataImage(const Provenance& provenance, Images images)
    : provenance_(provenance), images_(std::move(images)) {}

std::shared_ptr<const MetadataImage> MetadataImage::Empty() {
  return std::make_shared<const MetadataImage>();
}

uint64_t MetadataImage::StateHash() const {
  return std::apply([](const auto&... images) { return (images->state_hash + ...); }, images_);
}

std::shared_ptr<const MetadataImage> WithoutTenants(std::shared_ptr<const MetadataImage> image) {
  const bool has_none = image->tenants().by_id.empty() && image->tenants().vacated_ports.empty();
  return has_none ? std::move(image) : WithTenants(*image, {});
}

std::shared_ptr<const MetadataImage> ImageForBackup(std::shared_ptr<const MetadataImage> image) {
  // 0.7.0 can restore a backup of level 12, and would sign tokens with an empty secret.
  bool keeps_secrets = !image->features().has_tenant_protection();
  KVORUM_MUTANT(BackupHasTokenSecret, keeps_secrets = true);
  return image->tenants().by_id.empty()
             ? std::move(image)
             : WithTenants(*image, image->tenants().ForBackup(keeps_secrets));
}

}  // namespace kvorum
