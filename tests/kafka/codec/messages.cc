#include <string>
#include <tuple>

#include "absl/strings/escaping.h"
#include "server/kafka/wire/metadata_records.h"
#include "server/kafka/wire/requests.h"
#include "server/metadata/kafka_features.h"
#include "tests/kafka/codec/tool.h"

namespace kvorum::kafka {
namespace {

using MetadataRecords =
    std::tuple<RegisterBrokerRecord, UnregisterBrokerRecord, BrokerRegistrationChangeRecord,
               TopicRecord, RemoveTopicRecord, PartitionRecord, PartitionChangeRecord, ConfigRecord,
               ClientQuotaRecord, AccessControlEntryRecord, RemoveAccessControlEntryRecord,
               UserScramCredentialRecord, RemoveUserScramCredentialRecord, FeatureLevelRecord,
               ProducerIdsRecord, NoOpRecord>;
using ControlRecords =
    std::tuple<SnapshotHeaderRecord, SnapshotFooterRecord, KraftVersionRecord, VotersRecord>;

// Calls `visit` with an empty record of each type.
template <typename Records>
void ForEachRecord(auto visit) {
  std::apply([&visit](auto... record) { (visit(record), ...); }, Records());
}

template <typename Request>
std::string RecodeRequest(Reader& reader) {
  const RequestHeader header = ReadRequestHeader(reader);
  const Request request = ReadRequestBody<Request>(reader, header.api_version);
  const Format format = Request::kApi.FormatOf(header.api_version);
  return Encode(header, {.is_flexible = false}) + Encode(NoFields(), format) +
         Encode(request, format);
}

template <typename Request>
std::string RecodeResponse(Reader& reader, int16_t version) {
  int32_t correlation_id = 0;
  NoFields header_tags;
  typename Request::Response response;
  reader.set_format(Request::kApi.FormatOf(version));
  reader(correlation_id);
  if (Request::kApi.key != kApiVersionsKey) {
    reader(header_tags);
  }
  reader(response);
  return EncodeResponse<Request>(correlation_id, version, response).ToString();
}

std::string Recode(const std::string& kind, int16_t key, int16_t version, Reader& reader) {
  std::string bytes;
  const auto recode_if = [&](bool is_wanted, auto& record) {
    if (is_wanted) {
      reader(record);
      bytes = Encode(record, {});
    }
  };
  if (kind == "record") {
    ForEachRecord<MetadataRecords>(
        [&](auto& record) { recode_if(record.kType.key == static_cast<uint32_t>(key), record); });
  } else if (kind == "control") {
    ForEachRecord<ControlRecords>(
        [&](auto& record) { recode_if(record.kControlType == key, record); });
  } else {
    AllRequests::Visit(key, [&]<typename Request>(RequestType<Request>) {
      bytes = kind == "request" ? RecodeRequest<Request>(reader)
                                : RecodeResponse<Request>(reader, version);
    });
  }
  return bytes;
}

}  // namespace

void ListCodecs(std::ostream& out) {
  AllRequests::ForEach([&out]<typename Request>(RequestType<Request>) {
    constexpr Api kApi = Request::kApi;
    out << "api " << kApi.key << ' ' << kApi.min_version << ' ' << kApi.max_version << '\n';
  });
  ForEachRecord<MetadataRecords>([&out](auto& record) {
    out << "record " << record.kType.key << ' ' << record.kType.version << '\n';
    if constexpr (requires { record.cordoned_log_dirs; }) {
      record.cordoned_log_dirs.emplace();
      out << "record " << record.kType.key << ' ' << record.version() << '\n';
    }
  });
  ForEachRecord<ControlRecords>(
      [&out](auto& record) { out << "control " << record.kControlType << '\n'; });
  for (const KafkaFeature& feature : kKafkaFeatures) {
    out << "feature " << *ToKafkaFeatureName(feature.name) << ' ' << feature.min_level << ' '
        << feature.max_level() << '\n';
  }
  out << "feature " << kKraftVersionFeature << " 1 1\n";
}

void RecodeMessages(std::istream& in, std::ostream& out) {
  std::string kind;
  std::string hex;
  int16_t key = 0;
  int16_t version = 0;
  while (in >> kind >> key >> version >> hex) {
    const std::string bytes = BytesFromHex(hex);
    Reader reader(bytes, {});
    const std::string recoded = Recode(kind, key, version, reader);
    if (!reader.error().empty() || !reader.rest().empty()) {
      out << "error: " << reader.error() << "; " << reader.rest().size() << " bytes left"
          << std::endl;
    } else {
      out << absl::BytesToHexString(recoded) << std::endl;
    }
  }
}

}  // namespace kvorum::kafka
