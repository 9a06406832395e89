import java.lang.reflect.Field;
import java.util.Map;
import java.util.Properties;
import java.util.Set;
import java.util.TreeSet;
import kafka.server.ControllerConfigurationValidator;
import kafka.server.KafkaConfig;
import org.apache.kafka.common.config.ConfigDef;
import org.apache.kafka.common.config.ConfigException;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.protocol.Errors;
import org.apache.kafka.coordinator.group.GroupConfig;
import org.apache.kafka.server.metrics.ClientMetricsConfigs;
import org.apache.kafka.storage.internals.log.LogConfig;

/** Kafka's own definitions and validation of configs, with default settings. */
final class KafkaConfigs {
  private final ControllerConfigurationValidator validator =
      new ControllerConfigurationValidator(brokerConfig(Map.of()));

  static ConfigDef definitions(ConfigResource.Type type) throws ReflectiveOperationException {
    Class<?> owner =
        switch (type) {
          case TOPIC -> LogConfig.class;
          case GROUP -> GroupConfig.class;
          case CLIENT_METRICS -> ClientMetricsConfigs.class;
          default -> null;
        };
    if (owner == null) {
      return KafkaConfig.configDef();
    }
    for (Field field : owner.getDeclaredFields()) {
      if (field.getName().startsWith("CONFIG")
          && ConfigDef.class.isAssignableFrom(field.getType())) {
        field.setAccessible(true);
        return (ConfigDef) field.get(null);
      }
    }
    throw new AssertionError(owner + " has no ConfigDef");
  }

  /** Returns the keys that can be changed at run time. Only the newest release is supported. */
  @SuppressWarnings("unchecked")
  static Set<String> dynamicKeys(ConfigResource.Type type) throws ReflectiveOperationException {
    return new TreeSet<>(
        type == ConfigResource.Type.BROKER
            ? (Set<String>)
                Kafka.find("server.config.DynamicBrokerConfig")
                    .getField("ALL_DYNAMIC_CONFIGS")
                    .get(null)
            : definitions(type).names());
  }

  /** Returns the error code for a value, or 0. KRaft leaves broker configs to the brokers. */
  short errorOf(ConfigResource.Type type, String name, String value) {
    try {
      if (type == ConfigResource.Type.BROKER) {
        new LogConfig(brokerConfig(Map.of(name, value)).extractLogConfigMap());
      } else {
        validator.validate(new ConfigResource(type, "name"), Map.of(name, value), Map.of());
      }
      return Errors.NONE.code();
    } catch (ConfigException invalid) {
      return Errors.INVALID_CONFIG.code();
    } catch (RuntimeException other) {
      return Errors.forException(other).code();
    }
  }

  private static KafkaConfig brokerConfig(Map<String, String> overrides) {
    Properties properties = new Properties();
    properties.putAll(
        Map.of(
            "process.roles",
            "broker",
            "node.id",
            "1",
            "controller.listener.names",
            "CONTROLLER",
            "controller.quorum.voters",
            "9001@localhost:9093"));
    properties.putAll(overrides);
    return KafkaConfig.fromProps(properties, false);
  }
}
