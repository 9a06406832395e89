import com.fasterxml.jackson.core.json.JsonReadFeature;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.json.JsonMapper;
import com.sun.tools.attach.VirtualMachine;
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.util.HashMap;
import java.util.Map;
import javax.management.MBeanServerConnection;
import javax.management.ObjectName;
import javax.management.remote.JMXConnectorFactory;
import javax.management.remote.JMXServiceURL;

/**
 * Runs Kafka's client code for the Python tests, so that a test starts only one client JVM. Reads
 * one JSON command per line and writes one JSON answer per line.
 */
public final class Driver {
  static final ObjectMapper JSON =
      JsonMapper.builder().enable(JsonReadFeature.ALLOW_NON_NUMERIC_NUMBERS).build();

  private final Map<Map<String, Object>, Wire> wires = new HashMap<>();
  private final Map<String, AdminCalls> admins = new HashMap<>();
  private final Map<String, MBeanServerConnection> brokers = new HashMap<>();
  private Traffic traffic;

  interface Commands {
    Object execute(JsonNode command) throws Exception;
  }

  public static void main(String[] arguments) throws Exception {
    serve(new Driver()::execute);
  }

  /** Exits the JVM at the end of the input. */
  static void serve(Commands commands) throws Exception {
    var input = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
    var output = new PrintStream(System.out, true, StandardCharsets.UTF_8);
    for (String line = input.readLine(); line != null; line = input.readLine()) {
      try {
        Object result = commands.execute(JSON.readTree(line));
        output.println(JSON.writeValueAsString(Map.of("result", result)));
      } catch (Exception e) {
        e.printStackTrace();
        output.println(JSON.writeValueAsString(Map.of("failure", e + " " + e.getCause())));
      }
    }
    System.exit(0);
  }

  private Object execute(JsonNode command) throws Exception {
    String address = command.path("address").asText();
    String api = command.path("api").asText();
    var client = new HashMap<String, Object>();
    command.path("client").properties().forEach(
        property -> client.put(property.getKey(), property.getValue().asText()));
    Wire wire = wires.computeIfAbsent(client, Wire::new);
    return switch (command.get("op").asText()) {
      case "wire" -> wire.call(address, api, command.get("version").asInt(), command.get("body"),
          command.get("forwarded"));
      case "disconnect" -> {
        wire.disconnect(address);
        yield true;
      }
      case "admin" -> admins
          .computeIfAbsent(address + client,
              key -> new AdminCalls(command.get("bootstrap").asText(), address, client))
          .call(api, command.get("body"));
      case "metric" -> metric(command.get("pid").asText(), command.get("name").asText());
      case "start_traffic" -> {
        traffic = new Traffic(address, client, command.get("source").asText(),
            command.get("copy").asText(), command.get("rate").asInt());
        yield true;
      }
      case "describe" -> new Inventory(address, client).describe();
      case "fill" -> new Inventory(address, client)
          .fill(command.get("topic").asText(), command.get("count").asInt());
      case "count" -> new Inventory(address, client).count(command.get("topic").asText());
      case "traffic_progress" -> traffic.progress();
      case "take_longest_wait" -> traffic.takeLongestWait();
      case "finish_traffic" -> traffic.finish();
      default -> throw new IllegalArgumentException("unknown command " + command);
    };
  }

  /** Attaches to the broker's JVM, so that the broker needs no JMX port or plug-in. */
  private Object metric(String pid, String name) throws Exception {
    if (!brokers.containsKey(pid)) {
      VirtualMachine machine = VirtualMachine.attach(pid);
      var url = new JMXServiceURL(machine.startLocalManagementAgent());
      machine.detach();
      brokers.put(pid, JMXConnectorFactory.connect(url).getMBeanServerConnection());
    }
    var bean = new ObjectName("kafka.server:type=broker-metadata-metrics");
    return brokers.get(pid).getAttribute(bean, name);
  }
}
