package kvorum.client;

import java.time.Duration;
import java.util.List;
import java.util.function.Supplier;
import kvorum.v1.Broker.PartitionLogEnd;
import kvorum.v1.Broker.RegisterBrokerRequest;
import kvorum.v1.Common.Endpoint;
import kvorum.v1.Common.SupportedFeature;

/** Who a broker is, and how it keeps its session. To be filled in before it is used. */
public final class BrokerOptions {
  final RegisterBrokerRequest.Builder registration = RegisterBrokerRequest.newBuilder();
  Supplier<List<PartitionLogEnd>> logEnds; // null: the broker cannot tell
  Duration heartbeatInterval = Duration.ofSeconds(2);
  Duration acknowledgeInterval = Duration.ofMillis(100);
  Duration callTimeout = Duration.ofSeconds(3);
  Duration shutdownTimeout = Duration.ofSeconds(10);

  public BrokerOptions(int brokerId) {
    registration.setBrokerId(brokerId);
  }

  /** Adds a place where the broker's own clients reach it; 1 to 32. */
  public BrokerOptions endpoint(String name, String host, int port) {
    registration.addEndpoints(Endpoint.newBuilder().setName(name).setHost(host).setPort(port));
    return this;
  }

  public BrokerOptions rack(String rack) {
    registration.setRack(rack);
    return this;
  }

  /** Adds a feature with the levels that the broker can work with. */
  public BrokerOptions feature(String name, int minLevel, int maxLevel) {
    registration.addFeatures(
        SupportedFeature.newBuilder().setName(name).setMinLevel(minLevel).setMaxLevel(maxLevel));
    return this;
  }

  /** Of the process before, if that stopped in good order: its replicas may then still lead. */
  public BrokerOptions previousEpoch(long epoch) {
    registration.setPreviousBrokerEpoch(epoch);
    return this;
  }

  /** How far each replica's log goes. Asked for after a restore, on the session's thread. */
  public BrokerOptions logEnds(Supplier<List<PartitionLogEnd>> supplier) {
    logEnds = supplier;
    return this;
  }

  /** 2 s by default; well below the controllers' session timeout, which is 9 s by default. */
  public BrokerOptions heartbeatInterval(Duration interval) {
    heartbeatInterval = Times.positive("heartbeatInterval", interval);
    return this;
  }

  /** The least time between two acknowledgements; 100 ms by default. */
  public BrokerOptions acknowledgeInterval(Duration interval) {
    acknowledgeInterval = Times.positive("acknowledgeInterval", interval);
    return this;
  }

  /** Of one registration, heartbeat or acknowledgement with its attempts; 3 s by default. */
  public BrokerOptions callTimeout(Duration timeout) {
    callTimeout = Times.positive("callTimeout", timeout);
    return this;
  }

  /** How long closing waits for the controller to let the broker go; 10 s by default. */
  public BrokerOptions shutdownTimeout(Duration timeout) {
    shutdownTimeout = Times.positive("shutdownTimeout", timeout);
    return this;
  }
}
