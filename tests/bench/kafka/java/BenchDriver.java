import com.fasterxml.jackson.databind.JsonNode;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;

/** Runs the clients of kafka_bench, with the protocol of Driver. */
public final class BenchDriver {
  private TopicCreator creator;
  private ConfigLoad configs;
  private ProducerProbe producer;

  public static void main(String[] arguments) throws Exception {
    Driver.serve(new BenchDriver()::execute);
  }

  private Object execute(JsonNode command) throws Exception {
    List<String> addresses = texts(command.path("addresses"));
    String topic = command.path("topic").asText();
    switch (command.get("op").asText()) {
      case "connect_to_brokers" -> creator = new TopicCreator(addresses);
      case "create_topic" -> creator.create(topic);
      case "create_and_look" -> {
        return creator.createAndLook(topic);
      }
      case "open_config_clients" ->
          configs = new ConfigLoad(addresses, texts(command.get("topics")));
      case "change_configs" -> {
        return configs.run(command.get("seconds").asDouble());
      }
      case "close_config_clients" -> configs.close();
      case "start_producer" ->
          producer = new ProducerProbe(addresses, topic, command.path("client"));
      case "finish_producer" -> {
        return producer.finish();
      }
      case "call_each_controller" -> {
        return firstAnswer(addresses, command.get("api").asText(), command.get("body"));
      }
      default -> throw new IllegalArgumentException("unknown command " + command);
    }
    return true;
  }

  /**
   * Repeats a request at each controller until one of them executes it. Each has its own thread,
   * because a controller that is starting can accept a connection long before it answers.
   */
  private static JsonNode firstAnswer(List<String> addresses, String api, JsonNode body)
      throws Exception {
    var first = new CompletableFuture<JsonNode>();
    var threads = new ArrayList<Thread>();
    for (String address : addresses) {
      threads.add(new Thread(() -> {
        try (var one = new ControllerLink(List.of(address))) {
          first.complete(one.call(api, body));
        } catch (Exception e) {
          first.completeExceptionally(e);
        }
      }));
    }
    threads.forEach(Thread::start);
    try {
      return first.get();
    } finally {
      threads.forEach(Thread::interrupt);
    }
  }

  private static List<String> texts(JsonNode array) {
    var texts = new ArrayList<String>();
    array.forEach(item -> texts.add(item.asText()));
    return texts;
  }
}
