#include "server/kafka/properties/property_table.h"

#include <algorithm>
#include <array>
#include <functional>
#include <map>

#include "absl/strings/str_split.h"

namespace kvorum::kafka {
namespace {

// It names every server property of Kafka 4.0 and 4.4.
constexpr auto kPropertyRules = std::to_array<PropertyRule>({
    {.use = PropertyUse::kUsed, .names = "process.roles", .detail = "must be controller"},
    {.use = PropertyUse::kUsed,
     .names = "node.id broker.id",
     .detail = "the node id, which must match meta.properties",
     .advice = "set --node-id, to a new id for a combined node"},
    {.use = PropertyUse::kUsed,
     .names = "controller.listener.names",
     .detail = "the name of the listener; only one is served",
     .advice = "the import stores the first name"},
    {.use = PropertyUse::kUsed,
     .names = "listeners",
     .detail = "the address for brokers, controllers and kvorumctl",
     .advice = "set --kafka-listener"},
    {.use = PropertyUse::kUsed,
     .names = "advertised.listeners",
     .detail = "the address that others connect to, unless controller.quorum.voters has it",
     .advice = "set --kafka-advertised"},
    {.use = PropertyUse::kUsed,
     .names = "listener.security.protocol.map",
     .detail = "the security protocol of the listener",
     .advice = "set --tls-directory if the controller listener has TLS"},
    {.use = PropertyUse::kUsed,
     .names = "controller.quorum.voters controller.quorum.bootstrap.servers",
     .detail = "the addresses of the other controllers"},
    {.use = PropertyUse::kUsed,
     .names = "controller.quorum.auto.join.enable",
     .detail = "makes a new controller of a dynamic quorum a voter once it has caught up",
     .advice = "add new voters with `kvorumctl quorum add-voter`"},
    {.use = PropertyUse::kUsed,
     .names = "metadata.log.dir log.dirs log.dir",
     .detail = "the metadata directory; Kvorum's data is in its subdirectory kvorum"},
    {.use = PropertyUse::kUsed,
     .names = "config.providers",
     .detail = "resolves the variables in other properties"},
    {.use = PropertyUse::kUsed, .names = "num.partitions", .setting = "kafka-default-partitions"},
    {.use = PropertyUse::kUsed,
     .names = "default.replication.factor",
     .setting = "kafka-default-replication-factor"},
    {.use = PropertyUse::kUsed, .names = "delete.topic.enable", .setting = "topic-deletion"},
    {.use = PropertyUse::kUsed,
     .names = "remote.log.storage.system.enable",
     .setting = "kafka-remote-storage"},
    {.use = PropertyUse::kLimit,
     .names = "broker.session.timeout.ms",
     .setting = "broker-session-timeout-ms"},
    {.use = PropertyUse::kLimit, .names = "max.connections", .setting = "kafka-max-connections"},
    {.use = PropertyUse::kLimit,
     .names = "controller.quorum.election.timeout.ms",
     .setting = "quorum-election-timeout-ms"},
    {.use = PropertyUse::kLimit,
     .names = "controller.quorum.fetch.timeout.ms",
     .setting = "quorum-fetch-timeout-ms"},
    {.use = PropertyUse::kLimit,
     .names = "controller.quorum.request.timeout.ms",
     .setting = "quorum-request-timeout-ms"},
    {.use = PropertyUse::kLimit,
     .names = "controller.quorum.retry.backoff.ms",
     .setting = "quorum-retry-backoff-ms"},
    {.use = PropertyUse::kLimit,
     .names = "controller.quorum.fetch.max.bytes",
     .setting = "quorum-fetch-max-bytes"},
    {.use = PropertyUse::kLimit,
     .names = "metadata.max.idle.interval.ms",
     .setting = "metadata-max-idle-interval-ms"},
    {.use = PropertyUse::kLimit,
     .names = "metadata.log.max.record.bytes.between.snapshots",
     .setting = "snapshot-max-log-bytes"},
    {.use = PropertyUse::kLimit,
     .names = "metadata.log.max.snapshot.interval.ms",
     .setting = "snapshot-max-interval-ms"},
    {.use = PropertyUse::kLimit,
     .names = "metadata.max.retention.bytes",
     .setting = "log-retention-bytes"},
    {.use = PropertyUse::kLimit,
     .names = "metadata.max.retention.ms",
     .setting = "log-retention-ms"},
    {.use = PropertyUse::kLimit,
     .names = "unclean.leader.election.interval.ms",
     .setting = "unclean-leader-election-interval-ms"},
    {.use = PropertyUse::kUsed,
     .names = "auto.leader.rebalance.enable",
     .detail = "if it is false, leader-balance-interval-ms is 0",
     .advice = "if it is false, set --leader-balance-interval-ms=0"},
    {.use = PropertyUse::kUsed,
     .names = "leader.imbalance.check.interval.seconds",
     .detail = "as leader-balance-interval-ms",
     .advice = "set --leader-balance-interval-ms={}000"},
    {.use = PropertyUse::kStatic,
     .names = "min.insync.replicas",
     .detail =
         "the default for topics; it is stored only if eligible leader replicas are on, as in "
         "KRaft",
     .advice = "as the cluster-wide config; see --min-insync-replicas"},
    {.use = PropertyUse::kUsed,
     .names = "unclean.leader.election.enable",
     .detail = "if it is true, a new cluster stores it as the cluster-wide config, and an existing "
               "one must have that config",
     .advice = "as the cluster-wide config"},
    {.use = PropertyUse::kStatic,
     .names =
         "compression.gzip.level compression.lz4.level compression.type compression.zstd.level "
         "log.cleaner.delete.retention.ms log.cleaner.max.compaction.lag.ms "
         "log.cleaner.min.cleanable.ratio log.cleaner.min.compaction.lag.ms log.cleanup.policy "
         "log.flush.interval.messages log.flush.interval.ms log.index.interval.bytes "
         "log.index.size.max.bytes log.local.retention.bytes log.local.retention.ms "
         "log.message.timestamp.after.max.ms log.message.timestamp.before.max.ms "
         "log.message.timestamp.type log.preallocate log.remote.copy.lag.bytes "
         "log.remote.copy.lag.ms log.retention.bytes log.retention.hours log.retention.minutes "
         "log.retention.ms log.roll.hours log.roll.jitter.hours log.roll.jitter.ms log.roll.ms "
         "log.segment.bytes log.segment.delete.delay.ms message.max.bytes",
     .detail = "the default with which topic configs are validated and reported; it is not stored",
     .advice =
         "the import validates topics with it; Kvorum needs the cluster-wide config for that"},
    {.use = PropertyUse::kStatic,
     .names = "group.consumer.assignment.interval.ms group.consumer.heartbeat.interval.ms "
              "group.consumer.max.assignment.interval.ms group.consumer.max.heartbeat.interval.ms "
              "group.consumer.max.session.timeout.ms group.consumer.min.assignment.interval.ms "
              "group.consumer.min.heartbeat.interval.ms group.consumer.min.session.timeout.ms "
              "group.consumer.session.timeout.ms group.share.assignment.interval.ms "
              "group.share.delivery.count.limit group.share.heartbeat.interval.ms "
              "group.share.max.assignment.interval.ms group.share.max.delivery.count.limit "
              "group.share.max.heartbeat.interval.ms group.share.max.partition.max.record.locks "
              "group.share.max.record.lock.duration.ms group.share.max.session.timeout.ms "
              "group.share.min.assignment.interval.ms group.share.min.delivery.count.limit "
              "group.share.min.heartbeat.interval.ms group.share.min.partition.max.record.locks "
              "group.share.min.record.lock.duration.ms group.share.min.session.timeout.ms "
              "group.share.partition.max.record.locks group.share.record.lock.duration.ms "
              "group.share.session.timeout.ms group.streams.assignment.interval.ms "
              "group.streams.heartbeat.interval.ms group.streams.max.assignment.interval.ms "
              "group.streams.max.heartbeat.interval.ms group.streams.max.session.timeout.ms "
              "group.streams.max.standby.replicas group.streams.max.warmup.replicas "
              "group.streams.min.assignment.interval.ms group.streams.min.heartbeat.interval.ms "
              "group.streams.min.session.timeout.ms group.streams.min.task.offset.interval.ms "
              "group.streams.num.standby.replicas group.streams.num.warmup.replicas "
              "group.streams.session.timeout.ms group.streams.task.offset.interval.ms",
     .detail = "a default or bound with which group configs are validated; it is not stored",
     .advice = "the import validates groups with it; afterwards Kafka's default applies"},
    {.use = PropertyUse::kUsed,
     .names = "ssl.client.auth",
     .detail = "whether clients need a certificate",
     .advice = "set --kafka-authentication=mtls if the listener has no SASL"},
    {.use = PropertyUse::kUsed,
     .names =
         "ssl.key.password ssl.keystore.certificate.chain ssl.keystore.key ssl.keystore.location "
         "ssl.keystore.password ssl.keystore.type ssl.truststore.certificates "
         "ssl.truststore.location ssl.truststore.password ssl.truststore.type",
     .detail = "the key store and trust store of the listener",
     .advice = "convert to PEM for --kafka-tls-directory"},
    {.use = PropertyUse::kUsed,
     .names = "ssl.principal.mapping.rules",
     .detail = "maps certificates to principals",
     .advice = "set --kafka-principal-mapping-rules='{}'"},
    {.use = PropertyUse::kUsed,
     .names = "ssl.endpoint.identification.algorithm",
     .detail = "whether a controller checks its peers' host names"},
    {.use = PropertyUse::kUsed,
     .names = "sasl.enabled.mechanisms",
     .detail = "the SASL mechanisms of the listener",
     .advice = "list them in --kafka-authentication"},
    {.use = PropertyUse::kUsed,
     .names = "sasl.jaas.config sasl.mechanism.controller.protocol",
     .detail = "the listener's users, and the controllers' own login"},
    {.use = PropertyUse::kUsed,
     .names = "super.users",
     .detail = "the principals that need no ACL",
     .advice = "set --kafka-super-users='{}'"},
    {.use = PropertyUse::kUsed,
     .names = "allow.everyone.if.no.acl.found",
     .detail = "whether a resource without ACLs is open to all",
     .advice = "set --kafka-allow-everyone-if-no-acl={}"},
    {.use = PropertyUse::kSecurityPlugin,
     .names = "authorizer.class.name",
     .detail = "turns authorization on",
     .advice = "set --authorization=on and --super-users",
     .builtin_class = "org.apache.kafka.metadata.authorizer.StandardAuthorizer"},
    {.use = PropertyUse::kSecurityPlugin,
     .names = "principal.builder.class",
     .builtin_class =
         "org.apache.kafka.common.security.authenticator.DefaultKafkaPrincipalBuilder"},
    {.use = PropertyUse::kSecurityPlugin,
     .names = "sasl.server.callback.handler.class",
     .builtin_class =
         "org.apache.kafka.common.security.plain.internals.PlainServerCallbackHandler"},
    {.use = PropertyUse::kSecurityPlugin,
     .names = "ssl.engine.factory.class",
     .builtin_class = "org.apache.kafka.common.security.ssl.DefaultSslEngineFactory"},
    {.use = PropertyUse::kPlugin,
     .names = "alter.config.policy.class.name create.topic.policy.class.name",
     .detail = "set its rules with `kvorumctl policy set`"},
    {.use = PropertyUse::kPlugin,
     .names = "client.quota.callback.class",
     .detail = "Kvorum applies the quotas that kafka-configs stores"},
    {.use = PropertyUse::kUnsupported,
     .names = "kafka.metrics.reporters metric.reporters",
     .detail = "Kvorum serves its metrics on kvorum.http-listener"},
    {.use = PropertyUse::kUnsupported,
     .names = "max.connection.creation.rate",
     .detail = "Kvorum has no such limit"},
    {.use = PropertyUse::kAdmission,
     .names = "max.connections.per.ip max.connections.per.ip.overrides",
     .detail = "an address whose limit is 0 is refused; other limits are not applied"},
    {.use = PropertyUse::kIrrelevant,
     .names = "ssl.protocol",
     .detail = "ssl.enabled.protocols selects the versions"},
    {.use = PropertyUse::kAdmission,
     .names = "ssl.cipher.suites ssl.enabled.protocols",
     .detail = "limits TLS for Kafka's protocol and for gRPC"},
    {.use = PropertyUse::kRestricted,
     .names = "security.providers ssl.provider ssl.trustmanager.algorithm",
     .detail = "must not replace Java's own rules for TLS"},
    {.use = PropertyUse::kRestricted,
     .names = "sasl.server.max.receive.size socket.request.max.bytes",
     .detail =
         "without TLS, must be below 1,347,569,952, which is how KRaft reads gRPC's first bytes"},
    {.use = PropertyUse::kRestricted,
     .names = "connections.max.reauth.ms",
     .detail = "must be 0, because Kvorum does not expire SASL sessions"},
    {.use = PropertyUse::kRestricted,
     .names =
         "sasl.client.callback.handler.class sasl.login.callback.handler.class sasl.login.class",
     .detail = "must not name a Java class for the controllers' own login"},
    {.use = PropertyUse::kUnsupported,
     .names = "delegation.token.expiry.check.interval.ms delegation.token.expiry.time.ms "
              "delegation.token.max.lifetime.ms delegation.token.secret.key",
     .detail = "Kvorum has no delegation tokens"},
    {.use = PropertyUse::kUnsupported,
     .names = "unstable.api.versions.enable unstable.feature.versions.enable",
     .detail = "Kvorum offers only released versions"},
    {.use = PropertyUse::kIrrelevant,
     .names =
         "sasl.kerberos.kinit.cmd "
         "sasl.kerberos.min.time.before.relogin sasl.kerberos.principal.to.local.rules "
         "sasl.kerberos.service.name sasl.kerberos.ticket.renew.jitter "
         "sasl.kerberos.ticket.renew.window.factor "
         "sasl.login.connect.timeout.ms sasl.login.read.timeout.ms "
         "sasl.login.refresh.buffer.seconds sasl.login.refresh.min.period.seconds "
         "sasl.login.refresh.window.factor sasl.login.refresh.window.jitter "
         "sasl.login.retry.backoff.max.ms sasl.login.retry.backoff.ms "
         "sasl.oauthbearer.allow.unverified.audience sasl.oauthbearer.allow.unverified.issuer "
         "sasl.oauthbearer.assertion.algorithm sasl.oauthbearer.assertion.claim.aud "
         "sasl.oauthbearer.assertion.claim.exp.seconds sasl.oauthbearer.assertion.claim.iss "
         "sasl.oauthbearer.assertion.claim.jti.include "
         "sasl.oauthbearer.assertion.claim.nbf.seconds sasl.oauthbearer.assertion.claim.sub "
         "sasl.oauthbearer.assertion.file sasl.oauthbearer.assertion.private.key.file "
         "sasl.oauthbearer.assertion.private.key.passphrase "
         "sasl.oauthbearer.assertion.template.file sasl.oauthbearer.client.credentials.client.id "
         "sasl.oauthbearer.client.credentials.client.secret sasl.oauthbearer.clock.skew.seconds "
         "sasl.oauthbearer.expected.audience sasl.oauthbearer.expected.issuer "
         "sasl.oauthbearer.jwks.endpoint.refresh.ms "
         "sasl.oauthbearer.jwks.endpoint.retry.backoff.max.ms "
         "sasl.oauthbearer.jwks.endpoint.retry.backoff.ms sasl.oauthbearer.jwks.endpoint.url "
         "sasl.oauthbearer.jwt.retriever.class sasl.oauthbearer.jwt.validator.class "
         "sasl.oauthbearer.scope sasl.oauthbearer.scope.claim.name sasl.oauthbearer.sub.claim.name"
         " sasl.oauthbearer.token.endpoint.url",
     .detail = "only Kerberos and OAuth use it"},
    {.use = PropertyUse::kIrrelevant,
     .names =
         "controller.performance.always.log.threshold.ms controller.performance.sample.period.ms "
         "controller.quorum.append.linger.ms controller.quorum.election.backoff.max.ms "
         "controller.quorum.fetch.snapshot.max.bytes internal.metadata.delete.delay.millis "
         "internal.metadata.log.segment.bytes internal.metadata.max.batch.size.in.bytes "
         "metadata.log.segment.bytes metadata.log.segment.min.bytes metadata.log.segment.ms",
     .detail = "it configures KRaft's own quorum or storage"},
    {.use = PropertyUse::kIrrelevant,
     .names =
         "background.threads connection.failed.authentication.delay.ms connections.max.idle.ms "
         "controller.quota.window.num controller.quota.window.size.seconds early.start.listeners "
         "kafka.metrics.polling.interval.secs metrics.num.samples metrics.recording.level "
         "metrics.sample.window.ms num.io.threads num.network.threads queued.max.request.bytes "
         "queued.max.requests quota.window.num quota.window.size.seconds request.timeout.ms "
         "server.max.startup.time.ms "
         "socket.connection.setup.timeout.max.ms socket.connection.setup.timeout.ms "
         "socket.listen.backlog.size socket.receive.buffer.bytes "
         "socket.send.buffer.bytes ssl.allow.dn.changes ssl.allow.san.changes "
         "ssl.keymanager.algorithm ssl.secure.random.implementation",
     .detail = "it configures Kafka's process"},
    {.use = PropertyUse::kIrrelevant,
     .names =
         "add.partitions.to.txn.retry.backoff.max.ms add.partitions.to.txn.retry.backoff.ms "
         "alter.log.dirs.replication.quota.window.num "
         "alter.log.dirs.replication.quota.window.size.seconds auto.create.topics.enable "
         "broker.heartbeat.interval.ms broker.rack controlled.shutdown.enable "
         "controller.socket.timeout.ms cordoned.log.dirs "
         "delete.records.purgatory.purge.interval.requests "
         "errors.deadletterqueue.auto.create.topics.enable "
         "errors.deadletterqueue.topic.name.prefix fetch.max.bytes "
         "fetch.purgatory.purge.interval.requests follower.fetch.last.tiered.offset.enable "
         "group.consumer.assignor.offload.enable group.consumer.assignors group.consumer.max.size "
         "group.consumer.migration.policy group.consumer.regex.refresh.interval.ms "
         "group.coordinator.append.linger.ms group.coordinator.background.threads "
         "group.coordinator.cached.buffer.max.bytes group.coordinator.new.enable "
         "group.coordinator.rebalance.protocols group.coordinator.threads "
         "group.initial.rebalance.delay.ms group.max.session.timeout.ms group.max.size "
         "group.min.session.timeout.ms group.share.assignor.offload.enable group.share.assignors "
         "group.share.dlq.manager.class.name group.share.enable "
         "group.share.initialize.retry.interval.ms group.share.max.groups "
         "group.share.max.share.sessions group.share.max.size group.share.persister.class.name "
         "group.streams.acceptable.recovery.lag group.streams.assignor.offload.enable "
         "group.streams.assignors group.streams.initial.rebalance.delay.ms group.streams.max.size "
         "group.streams.rack.aware.assignment.tags group.streams.topology.description.plugin.class"
         " initial.broker.registration.timeout.ms inter.broker.listener.name "
         "log.cleaner.backoff.ms log.cleaner.dedupe.buffer.size log.cleaner.enable "
         "log.cleaner.io.buffer.load.factor log.cleaner.io.buffer.size "
         "log.cleaner.io.max.bytes.per.second log.cleaner.threads log.dir.failure.timeout.ms "
         "log.flush.offset.checkpoint.interval.ms log.flush.scheduler.interval.ms "
         "log.flush.start.offset.checkpoint.interval.ms log.initial.task.delay.ms "
         "log.retention.check.interval.ms max.decompressed.message.bytes "
         "max.incremental.fetch.session.cache.slots max.request.partition.size.limit "
         "num.recovery.threads.per.data.dir num.replica.alter.log.dirs.threads "
         "num.replica.fetchers offset.metadata.max.bytes offsets.commit.timeout.ms "
         "offsets.load.buffer.size offsets.retention.check.interval.ms offsets.retention.minutes "
         "offsets.topic.compression.codec offsets.topic.num.partitions "
         "offsets.topic.replication.factor offsets.topic.segment.bytes "
         "producer.id.expiration.check.interval.ms producer.id.expiration.ms "
         "producer.purgatory.purge.interval.requests remote.fetch.max.wait.ms "
         "remote.list.offsets.request.timeout.ms remote.log.index.file.cache.total.size.bytes "
         "remote.log.index.file.cache.ttl.ms remote.log.manager.copier.thread.pool.size "
         "remote.log.manager.copy.max.bytes.per.second remote.log.manager.copy.quota.window.num "
         "remote.log.manager.copy.quota.window.size.seconds "
         "remote.log.manager.expiration.thread.pool.size "
         "remote.log.manager.fetch.max.bytes.per.second remote.log.manager.fetch.quota.window.num "
         "remote.log.manager.fetch.quota.window.size.seconds "
         "remote.log.manager.follower.thread.pool.size remote.log.manager.task.interval.ms "
         "remote.log.manager.task.retry.backoff.max.ms remote.log.manager.task.retry.backoff.ms "
         "remote.log.manager.task.retry.jitter remote.log.manager.thread.pool.size "
         "remote.log.metadata.custom.metadata.max.bytes remote.log.metadata.manager.class.name "
         "remote.log.metadata.manager.class.path remote.log.metadata.manager.impl.prefix "
         "remote.log.metadata.manager.listener.name remote.log.reader.max.pending.tasks "
         "remote.log.reader.threads remote.log.storage.manager.class.name "
         "remote.log.storage.manager.class.path remote.log.storage.manager.impl.prefix "
         "replica.fetch.backoff.ms replica.fetch.max.bytes replica.fetch.min.bytes "
         "replica.fetch.response.max.bytes replica.fetch.wait.max.ms "
         "replica.high.watermark.checkpoint.interval.ms replica.lag.time.max.ms "
         "replica.selector.class replica.socket.receive.buffer.bytes replica.socket.timeout.ms "
         "replication.quota.window.num replication.quota.window.size.seconds "
         "sasl.mechanism.inter.broker.protocol security.inter.broker.protocol "
         "share.coordinator.append.linger.ms share.coordinator.cached.buffer.max.bytes "
         "share.coordinator.cold.partition.snapshot.interval.ms share.coordinator.load.buffer.size"
         " share.coordinator.snapshot.update.records.per.snapshot "
         "share.coordinator.state.topic.compression.codec share.coordinator.state.topic.min.isr "
         "share.coordinator.state.topic.num.partitions "
         "share.coordinator.state.topic.prune.interval.ms "
         "share.coordinator.state.topic.replication.factor "
         "share.coordinator.state.topic.segment.bytes share.coordinator.threads "
         "share.coordinator.write.timeout.ms share.fetch.max.fetch.records "
         "share.fetch.purgatory.purge.interval.requests telemetry.max.bytes "
         "transaction.abort.timed.out.transaction.cleanup.interval.ms transaction.max.timeout.ms "
         "transaction.partition.verification.enable "
         "transaction.remove.expired.transaction.cleanup.interval.ms "
         "transaction.state.log.load.buffer.size transaction.state.log.min.isr "
         "transaction.state.log.num.partitions transaction.state.log.replication.factor "
         "transaction.state.log.segment.bytes transaction.two.phase.commit.enable "
         "transactional.id.expiration.ms",
     .detail = "only brokers use it"},
});

}  // namespace

std::span<const PropertyRule> PropertyRules() { return kPropertyRules; }

std::string UseOf(const PropertyRule& rule) {
  if (!rule.setting.empty()) {
    return "as " + std::string(rule.setting);
  }
  return std::string(rule.detail.empty() ? "Kvorum behaves like Kafka's own class" : rule.detail);
}

const PropertyRule* FindPropertyRule(std::string_view name) {
  static const auto by_name = [] {
    std::map<std::string, const PropertyRule*, std::less<>> rules;
    for (const PropertyRule& rule : kPropertyRules) {
      for (const auto one : absl::StrSplit(std::string(rule.names), ' ')) {
        rules[std::string(one)] = &rule;
      }
    }
    return rules;
  }();
  // The parameters of config providers have no fixed names.
  const auto found =
      by_name.find(name.starts_with("config.providers.") ? "config.providers" : name);
  return found == by_name.end() ? nullptr : found->second;
}

}  // namespace kvorum::kafka
