#include <sstream>
#include <string>

#include "absl/strings/escaping.h"
#include "server/commands/configs/kafka_config_rules.h"
#include "server/commands/configs/resource_plan.h"
#include "server/kafka/view/names.h"
#include "server/metadata/configs/config_key_tables.h"
#include "tests/kafka/codec/tool.h"
#include "tests/unit/commands/kafka_world.h"

namespace kvorum::kafka {

void ListConfigKeys(std::ostream& out) {
  const auto print = [&out](int type, std::span<const ConfigKeyInfo> keys) {
    for (const ConfigKeyInfo& key : keys) {
      out << type << ' ' << key.name << ' ' << KafkaDefaultOf(key) << '\n';
    }
  };
  for (const auto& [ours, theirs] : kResourceTypes) {
    print(theirs, ConfigKeysOf(ours));
  }
  print(kTopicResource, InternalTopicConfigKeys());
  print(kGroupResource, InternalGroupConfigKeys());
  print(kBrokerResource, KafkaBrokerConfigKeys());
}

void TryConfigs(std::istream& in, std::ostream& out) {
  World world;
  world.Apply(BootstrapRecords(kMaxMetadataLevel));
  EnableKafkaIn(world);
  const CommandContext context = world.context();
  for (std::string line; std::getline(in, line);) {
    int type = 0;
    std::string name;
    std::string hex;
    std::istringstream(line) >> type >> name >> hex;
    v1::ConfigResource resource;
    resource.set_type(FromKafka(kResourceTypes, type));
    resource.set_name(type == kBrokerResource ? "" : "name");
    v1::AlterConfigsRequest::Operation operation;
    operation.set_operation(v1::CONFIG_OPERATION_SET);
    operation.set_name(name);
    operation.set_value(BytesFromHex(hex));
    ResourcePlan plan(context, resource);
    const absl::Status added = plan.Add(name, operation);
    const auto records = added.ok() ? plan.Finish() : added;
    if (!records.ok()) {
      out << GetErrorInfo(GetErrorReason(records.status())).kafka_code << ' ' << std::endl;
      continue;
    }
    const std::string& stored =
        records->empty() ? *world.image().configs().Find({resource.type(), resource.name(), name})
                         : records->front().config().value();
    out << "0 " << absl::BytesToHexString(stored) << std::endl;
  }
}

}  // namespace kvorum::kafka
