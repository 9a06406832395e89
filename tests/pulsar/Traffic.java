import java.util.concurrent.TimeUnit;
import org.apache.pulsar.client.api.Consumer;
import org.apache.pulsar.client.api.Message;
import org.apache.pulsar.client.api.PulsarClient;
import org.apache.pulsar.client.api.Schema;

/**
 * Sends numbered messages until a line of input arrives, or reads them back from a subscription
 * that is older than they are.
 * Usage: Traffic URL send | Traffic URL append FIRST END | Traffic URL read COUNT
 */
public final class Traffic {
  private static final String TOPIC = "persistent://public/default/numbers";
  private static final int TIMEOUT_SECONDS = 120;

  public static void main(String[] arguments) throws Exception {
    try (var client = PulsarClient.builder().serviceUrl(arguments[0])
        .operationTimeout(TIMEOUT_SECONDS, TimeUnit.SECONDS).build()) {
      if (arguments[1].equals("send")) {
        send(client);
      } else if (arguments[1].equals("append")) {
        append(client, Long.parseLong(arguments[2]), Long.parseLong(arguments[3]));
      } else {
        try (var consumer = subscribe(client, "later")) {
          for (long number = 0; number < Long.parseLong(arguments[2]); number++) {
            receive(consumer, number);
          }
        }
        System.out.println("read all");
      }
    }
  }

  private static void send(PulsarClient client) throws Exception {
    subscribe(client, "later").close();
    try (var consumer = subscribe(client, "live");
        var producer = client.newProducer(Schema.INT64).topic(TOPIC).enableBatching(false)
            .sendTimeout(TIMEOUT_SECONDS, TimeUnit.SECONDS).create()) {
      for (long number = 0; System.in.available() == 0; number++) {
        producer.send(number);
        System.out.println("acknowledged " + (number + 1));
        receive(consumer, number);
      }
    }
  }

  private static void append(PulsarClient client, long first, long end) throws Exception {
    subscribe(client, "later").close();
    try (var producer = client.newProducer(Schema.INT64).topic(TOPIC).create()) {
      for (long number = first; number < end; number++) {
        producer.send(number);
      }
    }
  }

  private static Consumer<Long> subscribe(PulsarClient client, String name) throws Exception {
    return client.newConsumer(Schema.INT64).topic(TOPIC).subscriptionName(name).subscribe();
  }

  /** Skips duplicates, which Pulsar allows. */
  private static void receive(Consumer<Long> consumer, long number) throws Exception {
    while (true) {
      Message<Long> message = consumer.receive(TIMEOUT_SECONDS, TimeUnit.SECONDS);
      if (message == null || message.getValue() > number) {
        throw new AssertionError("message " + number + " is lost");
      }
      consumer.acknowledge(message);
      if (message.getValue() == number) {
        return;
      }
    }
  }
}
