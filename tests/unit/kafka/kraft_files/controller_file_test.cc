#include "server/kafka/properties/controller_file.h"

#include <netdb.h>
#include <unistd.h>

#include <cstdlib>
#include <map>

#include "server/base/errors.h"
#include "tests/unit/kafka/kraft_files/kraft_fixture.h"

namespace kvorum::kafka {
namespace {

using std::chrono::milliseconds;
using ::testing::Not;
using ::testing::Pair;

TEST(JavaPropertiesTest, FollowsJavasSyntax) {
  EXPECT_THAT(ParseProperties("a=1\r\n  ! comment \\\r\nb : two \\\r\n    lines\rc 3\na=last\n"
                              "d\\ e\\=f==\\tx\\\\\ng\n# h=1\ni=\\\n#kept"),
              ElementsAre(Pair("a", "last"), Pair("b", "two lines"), Pair("c", "3"),
                          Pair("d e=f", "=\tx\\"), Pair("g", ""), Pair("i", "#kept")));
}

TEST(JavaPropertiesTest, DecodesCharactersAsKafkaDoes) {
  const auto value = [](const std::string& text) { return ParseProperties("k=" + text).at("k"); };
  EXPECT_EQ(value(R"(\u0041\u00e9\u20AC\ud83d\ude00)"), "Aé€😀");
  EXPECT_EQ(value(R"(\ud83dx \u12 C:\users)"), R"(?x \u12 C:\users)");
}

class ControllerFileTest : public ::testing::Test {
 protected:
  ControllerFileTest() {
    for (const char* name : {"KAFKA_OPTS", "KAFKA_JMX_OPTS", "EXTRA_ARGS", "TEST_SECRET"}) {
      ::unsetenv(name);
    }
  }

  // Loads a minimal file followed by `lines`, and returns the error.
  std::string Load(const std::string& lines, const std::vector<std::string>& overrides = {}) {
    scratch_.Write(path_,
                   "process.roles=controller\nnode.id=1\ncontroller.listener.names=CONTROLLER\n"
                   "listeners=CONTROLLER://:9093\nlog.dirs=/first, /second\n"
                   "controller.quorum.bootstrap.servers=localhost:9093\n" +
                       lines);
    absl::StatusOr<ControllerFile> loaded = LoadControllerFile(path_, overrides);
    file_ = loaded.value_or(ControllerFile());
    return MessageOf(loaded.status());
  }
  const ServerConfig& config() const { return file_.settings.config; }
  const std::vector<std::string>& warnings() const { return file_.settings.warnings; }

  fuzz::ScratchDirectory scratch_;
  const std::string path_ = scratch_.path() + "/controller.properties";
  ControllerFile file_;
};

TEST_F(ControllerFileTest, TheKeysOfKafkasExampleLoadWithoutAWarning) {
  std::string lines = "advertised.listeners=CONTROLLER://localhost:9093\n";
  for (const char* key :
       {"num.network.threads", "num.io.threads", "socket.send.buffer.bytes",
        "socket.receive.buffer.bytes", "socket.request.max.bytes", "num.partitions",
        "num.recovery.threads.per.data.dir", "offsets.topic.replication.factor",
        "transaction.state.log.replication.factor", "transaction.state.log.min.isr",
        "share.coordinator.state.topic.replication.factor", "share.coordinator.state.topic.min.isr",
        "log.retention.hours", "log.segment.bytes", "log.retention.check.interval.ms"}) {
    lines += fmt::format("{}=168\n", key);
  }
  ASSERT_EQ(Load(lines), "");
  EXPECT_THAT(warnings(), IsEmpty());
  EXPECT_EQ(config().data_dir, "/first/kvorum");
  EXPECT_EQ(config().node_id, 1);
  EXPECT_EQ(config().http_listener, std::nullopt);
  EXPECT_EQ(config().kafka_default_partitions, 168);
  EXPECT_EQ(config().kafka_default_replication_factor, 1);
  const HostPort bound{"0.0.0.0", 9093};
  const HostPort advertised{"localhost", 9093};
  EXPECT_THAT(
      (std::vector<std::optional<HostPort>>{
          config().client_listener, config().controller_listener, config().kafka_listener,
          config().client_advertised, config().controller_advertised, config().kafka_advertised}),
      ElementsAre(bound, bound, bound, advertised, advertised, advertised));
  EXPECT_THAT(file_.bootstrap_servers, ElementsAre(advertised));
}

// Returns the name itself if it does not resolve.
std::string FirstAddressOf(const std::string& name) {
  const addrinfo hints{.ai_family = AF_INET};
  addrinfo* found = nullptr;
  if (::getaddrinfo(name.c_str(), nullptr, &hints, &found) != 0) {
    return name;
  }
  std::string address(found->ai_addr->sa_data, sizeof found->ai_addr->sa_data);
  ::freeaddrinfo(found);
  return address;
}

TEST_F(ControllerFileTest, FindsTheListenerAndItsAdvertisedAddress) {
  std::string host(256, '\0');
  ASSERT_EQ(::gethostname(host.data(), host.size()), 0);
  ASSERT_EQ(Load(""), "");
  EXPECT_EQ(FirstAddressOf(file_.listeners[0].advertised.host),
            FirstAddressOf(host.substr(0, host.find('\0'))));
  const std::string lines =
      "controller.listener.names=quorum,unbound\nlisteners=Quorum://[::]:1\nmetadata.log.dir=/m\n"
      "listener.security.protocol.map=X:SSL, quorum:plaintext\n"
      "controller.quorum.voters=2@c2:3,1@QUORUM://c1:2\n";
  ASSERT_EQ(Load(lines), "");
  ASSERT_EQ(file_.listeners.size(), 1);
  EXPECT_EQ(file_.listeners[0].name, "QUORUM");
  EXPECT_EQ(file_.listeners[0].protocol, "PLAINTEXT");
  EXPECT_EQ(file_.listeners[0].address, (HostPort{"::", 1}));
  EXPECT_EQ(file_.listeners[0].advertised, (HostPort{"c1", 2}));
  EXPECT_EQ(file_.metadata_dir, "/m");
  ASSERT_EQ(Load(lines, {"advertised.listeners=quorum://outside:4"}), "");
  EXPECT_EQ(file_.listeners[0].advertised, (HostPort{"c1", 2}));
  ASSERT_EQ(Load(lines, {"advertised.listeners=quorum://outside:4", "controller.quorum.voters="}),
            "");
  EXPECT_EQ(file_.listeners[0].advertised, (HostPort{"outside", 4}));
}

TEST_F(ControllerFileTest, KvorumsKeysWinOverKafkasAndLimitsAreFitted) {
  ASSERT_EQ(Load("num.partitions=3\nkvorum.kafka-default-partitions=4\nmax.connections=2147483647\n"
                 "kvorum.client-listener=127.0.0.1:7401\nkvorum.http-listener=127.0.0.1:7400\n"
                 "broker.session.timeout.ms=1000\nmetadata.max.retention.ms=-1\n"
                 "delete.topic.enable=FALSE\nleader.imbalance.check.interval.seconds=7\n"),
            "");
  EXPECT_EQ(config().kafka_default_partitions, 4);
  EXPECT_EQ(config().kafka_max_connections, 1'000'000);
  EXPECT_EQ(config().client_listener.port, 7401);
  EXPECT_EQ(config().client_advertised, std::nullopt);
  EXPECT_EQ(config().controller_listener.port, 9093);
  EXPECT_EQ(config().broker_session_timeout, milliseconds(1000));
  EXPECT_EQ(config().quorum_fetch_timeout, milliseconds(500));
  EXPECT_EQ(config().log_retention_age, std::chrono::hours(3650 * 24));
  EXPECT_FALSE(config().topic_deletion);
  EXPECT_EQ(config().leader_balance_interval, milliseconds(7000));
  ASSERT_EQ(Load("auto.leader.rebalance.enable=false"), "");
  EXPECT_EQ(config().leader_balance_interval, milliseconds(0));
}

TEST_F(ControllerFileTest, KeepsTheDefaultsOfConfigs) {
  ASSERT_EQ(
      Load("log.retention.hours=1\nlog.retention.minutes=2\nlog.roll.ms=+5\nlog.roll.hours=1\n"
           "log.preallocate=TRUE\ngroup.consumer.min.session.timeout.ms=10"),
      "");
  EXPECT_THAT(config().kafka_static_configs,
              ElementsAre(Pair("group.consumer.min.session.timeout.ms", "10"),
                          Pair("log.preallocate", "true"), Pair("log.retention.ms", "120000"),
                          Pair("log.roll.ms", "5")));
}

TEST_F(ControllerFileTest, UnknownKeysShareOneWarningThatShowsNoStrayLine) {
  ASSERT_EQ(Load("zookeeper.connect=zk:2181\nssl.keystore.filename=hunter2\nkvorum.log-levle=info\n"
                 "hunter2+base64/\n"),
            "");
  EXPECT_THAT(warnings(),
              ElementsAre(AllOf(HasSubstr("kvorum.log-levle, ssl.keystore.filename, "
                                          "zookeeper.connect, lines without a property name (1)"),
                                Not(HasSubstr("hunter2")))));
}

TEST_F(ControllerFileTest, AnErrorNamesTheFileAndTheKey) {
  for (const auto& [lines, error] : std::map<std::string, std::string>{
           {"process.roles=broker", "process.roles is 'broker'"},
           {"process.roles=controller,broker", "[In the broker's file, set process.roles=broker]"},
           {"node.id=", "node.id must be set"},
           {"node.id=one", "node.id must be a whole number"},
           {"listeners=OTHER://:1", "listeners has no address"},
           {"listeners=CONTROLLER://host", "listeners: "},
           {"listeners=host:1", "listeners: write each"},
           {"listener.security.protocol.map=OTHER:SSL", "must map CONTROLLER"},
           {"listener.security.protocol.map=CONTROLLER:TLS", "must map CONTROLLER"},
           {"controller.listener.names=A,B\nlisteners=B://:1,A://:2", "only the first, A"},
           {"controller.quorum.bootstrap.servers=", "or controller.quorum.voters"},
           {"controller.quorum.voters=c1", "controller.quorum.voters cannot be parsed"},
           {"num.partitions=0", "num.partitions: "},
           {"max.connections=-1", "max.connections must not be negative"},
           {"delete.topic.enable=yes", "delete.topic.enable must be true or false"},
           {"log.cleanup.policy=shred", "log.cleanup.policy: "},
           {"kvorum.log-level=loud", "kvorum.log-level: "},
           {"kvorum.data-dir=/elsewhere", "kvorum.data-dir cannot be set"},
           {"kvorum.http-listener=0.0.0.0:9093", "are the same address"},
           {"authorizer.class.name=a.B\nkvorum.ignore-plugins=authorizer.class.name", "'a.B'"}}) {
    EXPECT_THAT(Load(lines), AllOf(::testing::StartsWith(path_), HasSubstr(error))) << lines;
  }
  EXPECT_THAT(Load("", {"hunter2"}), AllOf(HasSubstr("KEY=VALUE"), Not(HasSubstr("hunter2"))));
  EXPECT_THAT(MessageOf(LoadControllerFile("/missing", {}).status()), HasSubstr("/missing"));
}

TEST_F(ControllerFileTest, APolicyPluginStopsTheStartUntilItsLossIsAccepted) {
  const std::string plugin = "create.topic.policy.class.name=a.B\n";
  const std::string accepted = "kvorum.ignore-plugins=create.topic.policy.class.name";
  EXPECT_THAT(Load(plugin), AllOf(HasSubstr("kvorumctl policy"), HasSubstr(accepted)));
  ASSERT_EQ(Load(plugin + accepted), "");
  EXPECT_THAT(warnings(), ElementsAre(HasSubstr("no effect: create.topic.policy.class.name")));
}

TEST_F(ControllerFileTest, ReadsLatin1AndRefusesUtf16) {
  scratch_.Write(path_, "\xef\xbb\xbfk=caf\xe9\xa0\xff");
  EXPECT_THAT(LoadProperties(path_, {}).value(), ElementsAre(Pair("k", "café\u00a0ÿ")));
  for (const std::string& utf16 :
       {std::string("\xff\xfek\0=\0v\0", 8), std::string("\0k\0=\0v", 6)}) {
    scratch_.Write(path_, utf16);
    EXPECT_THAT(MessageOf(LoadProperties(path_, {}).status()), HasSubstr("not UTF-16"));
  }
}

TEST_F(ControllerFileTest, TheFilesOfConfigProvidersMustBeUtf8) {
  const std::string values = scratch_.path() + "/values";
  const std::string lines = fmt::format(
      "config.providers=f,d\nconfig.providers.f.class={0}FileConfigProvider\n"
      "config.providers.d.class={0}DirectoryConfigProvider\na.b=",
      "org.apache.kafka.common.config.provider.");
  for (const auto& [variable, value] : std::map<std::string, std::string>{
           {"${f:" + values + ":k}", "café"},
           {"${d:" + scratch_.path() + ":values}", "\ufeffk=café"}}) {
    scratch_.Write(values, "\ufeffk=café");
    ASSERT_EQ(Load(lines + variable), "");
    EXPECT_EQ(file_.properties.at("a.b"), value);
    for (const std::string& bytes : {std::string("k=caf\xe9"), std::string("k\0=\0v\0", 6)}) {
      scratch_.Write(values, bytes);
      EXPECT_THAT(Load(lines + variable), HasSubstr("save it as UTF-8")) << variable;
    }
  }
}

TEST_F(ControllerFileTest, RefusesLogDirectoriesThatKafkaWouldNameDifferently) {
  for (const std::string list : {R"("/a")", "'/a,/b'", R"(/a, "/b")", "[/a,/b]"}) {
    EXPECT_THAT(Load("log.dirs=" + list), HasSubstr("log.dirs has quotes")) << list;
    EXPECT_THAT(Load("log.dirs=\nlog.dir=" + list), HasSubstr("log.dir has quotes")) << list;
  }
  ASSERT_EQ(Load("log.dirs=/it's [1] , /b,"), "");
  EXPECT_EQ(file_.metadata_dir, "/it's [1]");
}

TEST_F(ControllerFileTest, ResolvesConfigProviders) {
  const std::string folder = scratch_.path();
  scratch_.Write(folder + "/values", "id = 7\n");
  scratch_.Write(folder + "/password", "hunter2\n");
  ::setenv("TEST_SECRET", "${f:unresolved}", 1);
  const std::string providers = fmt::format(
      "config.providers=f,d,e,x\nconfig.providers.f.class={0}FileConfigProvider\n"
      "config.providers.d.class={0}DirectoryConfigProvider\nconfig.providers.x.class=a.Vault\n"
      "config.providers.e.class={0}EnvVarConfigProvider\n"
      "config.providers.d.param.allowed.paths={1}\n"
      "config.providers.e.param.allowlist.pattern=^TEST_.*\n",
      "org.apache.kafka.common.config.provider.", folder);
  ASSERT_EQ(Load(providers + "a.b=${e:TEST_SECRET} ${other:x} ${d:" + folder + ":password}",
                 {"node.id=${f:" + folder + "/values:id}"}),
            "");
  EXPECT_EQ(file_.node_id, 7);
  EXPECT_EQ(file_.properties.at("a.b"), "${f:unresolved} ${other:x} hunter2");
  for (const auto& [variable, error] : std::map<std::string, std::string>{
           {"f:" + folder + "/values:other", "has no key other"},
           {"f:" + folder + "/missing:id", "cannot read"},
           {"f:" + folder + ":id", "cannot read"},
           {"d:" + folder + "/..:password", "allowed.paths does not allow"},
           {"d:" + folder + ":../password", "DIRECTORY:FILE"},
           {"e:TEST_UNSET", "TEST_UNSET is not set"},
           {"e:PATH", "allowlist.pattern does not allow"},
           {"x:key", "config.providers.x.class must be"}}) {
    EXPECT_THAT(Load(providers + "a.b=${" + variable + "}"),
                AllOf(HasSubstr(path_ + ": a.b: "), HasSubstr(error)));
  }
}

TEST_F(ControllerFileTest, NamesTheLineThatReplacesAJmxExporter) {
  ::setenv("EXTRA_ARGS", "-Xmx1g -javaagent:/opt/jmx_prometheus_javaagent.jar=7071:/etc/x.yml", 1);
  ASSERT_EQ(Load(""), "");
  EXPECT_THAT(warnings(), ElementsAre(HasSubstr("kvorum.http-listener=0.0.0.0:7071")));
  ::setenv("KAFKA_OPTS", "-javaagent:/jmx-exporter.jar=127.0.0.1:9404:x.yml", 1);
  ASSERT_EQ(Load(""), "");
  EXPECT_THAT(warnings(), ElementsAre(HasSubstr("kvorum.http-listener=127.0.0.1:9404")));
  ASSERT_EQ(Load("kvorum.http-listener=127.0.0.1:9404"), "");
  EXPECT_THAT(warnings(), IsEmpty());
  ::unsetenv("EXTRA_ARGS");
  ::unsetenv("KAFKA_OPTS");
}

}  // namespace
}  // namespace kvorum::kafka
