import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.AlterConfigOp;
import org.apache.kafka.clients.admin.Config;
import org.apache.kafka.clients.admin.ConfigEntry;
import org.apache.kafka.clients.admin.NewPartitions;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.utils.AppInfoParser;

/** Creates, alters and deletes a topic. The test runs it with the jar of a 3.x client. */
public final class OldClient {
  public static void main(String[] arguments) throws Exception {
    String name = "old-java-client";
    var topic = new ConfigResource(ConfigResource.Type.TOPIC, name);
    try (Admin admin = Admin.create(Map.of("bootstrap.servers", arguments[0]))) {
      admin.createTopics(List.of(new NewTopic(name, 1, (short) 2))).all().get();
      admin.createPartitions(Map.of(name, NewPartitions.increaseTo(2))).all().get();
      admin.alterConfigs(Map.of(topic,
          new Config(List.of(new ConfigEntry("retention.ms", "1000000"))))).all().get();
      admin.incrementalAlterConfigs(Map.of(topic, List.of(new AlterConfigOp(
          new ConfigEntry("segment.ms", "2000000"), AlterConfigOp.OpType.SET)))).all().get();
      // The test inspects the topic now, and sends a line when it is done.
      System.out.println("altered with " + AppInfoParser.getVersion());
      System.in.read();
      admin.deleteTopics(List.of(name)).all().get();
    }
  }
}
