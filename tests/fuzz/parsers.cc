#include "tests/fuzz/parsers.h"

#include <array>

#include "tests/fuzz/amounts.h"
#include "tests/fuzz/backup.h"
#include "tests/fuzz/birth_file.h"
#include "tests/fuzz/certificates.h"
#include "tests/fuzz/command_line.h"
#include "tests/fuzz/config_value.h"
#include "tests/fuzz/control_batch.h"
#include "tests/fuzz/endpoints.h"
#include "tests/fuzz/error_details.h"
#include "tests/fuzz/etcd_gateway.h"
#include "tests/fuzz/etcd_snapshot.h"
#include "tests/fuzz/grpc_client.h"
#include "tests/fuzz/guard.h"
#include "tests/fuzz/host_port.h"
#include "tests/fuzz/initial_voters.h"
#include "tests/fuzz/jaas.h"
#include "tests/fuzz/kafka_request.h"
#include "tests/fuzz/key_store.h"
#include "tests/fuzz/kraft_log.h"
#include "tests/fuzz/meta_properties.h"
#include "tests/fuzz/page_token.h"
#include "tests/fuzz/password.h"
#include "tests/fuzz/raft_message.h"
#include "tests/fuzz/record_batch.h"
#include "tests/fuzz/records.h"
#include "tests/fuzz/saved_text.h"
#include "tests/fuzz/settings_file.h"
#include "tests/fuzz/snapshot_manifest.h"
#include "tests/fuzz/waiting_identity.h"
#include "tests/fuzz/wal.h"

namespace kvorum::fuzz {

std::span<const Parser> Parsers() {
  static constexpr auto kParsers = std::to_array<Parser>({
      // from disks
      {"record_batch", RecordBatchFault},
      {"records", RecordsFault},
      {"control_batch", ControlBatchFault},
      {"snapshot_manifest", SnapshotManifestFault},
      {"meta_properties", MetaPropertiesFault},
      {"guard", GuardFault},
      {"birth_file", BirthFileFault},
      {"waiting_identity", WaitingIdentityFault},
      {"wal", WalFault},
      {"backup", BackupFault},
      {"kraft_log", KraftLogFault},
      {"etcd_snapshot", EtcdSnapshotFault},
      // from people
      {"settings_file", SettingsFileFault},
      {"host_port", HostPortFault},
      {"endpoints", EndpointsFault},
      {"initial_voters", InitialVotersFault},
      {"amounts", AmountsFault},
      {"saved_text", SavedTextFault},
      {"password", PasswordFault},
      {"command_line", CommandLineFault},
      {"jaas", JaasFault},
      {"key_store", KeyStoreFault},
      // from networks
      {"raft_message", RaftMessageFault},
      {"certificates", CertificatesFault},
      {"grpc_client", GrpcClientFault},
      {"etcd_http1", EtcdHttp1Fault},
      {"etcd_http2", EtcdHttp2Fault},
      {"etcd_json", EtcdJsonFault},
      {"kafka_request", KafkaRequestFault},
      {"page_token", PageTokenFault},
      {"config_value", ConfigValueFault},
      {"error_details", ErrorDetailsFault},
  });
  return kParsers;
}

}  // namespace kvorum::fuzz
