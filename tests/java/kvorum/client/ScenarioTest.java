package kvorum.client;

import static kvorum.client.Fixtures.PATIENCE;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;

import io.grpc.Deadline;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/** Runs tests/brokers/scenarios.txt, which describes its own format. */
public class ScenarioTest {
  @RegisterExtension final LocalCluster cluster = new LocalCluster();

  public static List<Object[]> scenarios() throws IOException {
    String table = Files.readString(Path.of("../brokers/scenarios.txt"));
    List<Object[]> scenarios = Arrays.stream(table.split("(?m)^scenario ")).skip(1)
        .map(text -> text.lines().filter(line -> !line.isBlank() && !line.startsWith("#")).toList())
        .map(all -> new Object[] {all.get(0), all.subList(1, all.size())})
        .toList();
    assertFalse(scenarios.isEmpty());
    return scenarios;
  }

  @ParameterizedTest(name = "{0}")
  @MethodSource("scenarios")
  public void passes(String head, List<String> lines) throws Exception {
    cluster.start(Integer.parseInt(head.split(" ")[1]));
    try (var steps = new ScenarioSteps(cluster)) {
      steps.run("sessions"); // waits for a leader
      for (String line : lines) {
        check(steps, line);
      }
    }
  }

  private static void check(ScenarioSteps steps, String line) throws Exception {
    String[] parts = line.split(" [=~]> ");
    String expected = parts.length > 1 ? parts[1] : "ok";
    Deadline deadline = Times.after(PATIENCE);
    while (true) {
      String result;
      try {
        result = steps.threads.submit(() -> steps.run(parts[0]))
            .get(PATIENCE.toSeconds(), TimeUnit.SECONDS);
      } catch (TimeoutException e) {
        throw new AssertionError("timed out: " + line, e);
      }
      if (result.equals(expected) || !line.contains(" ~> ") || deadline.isExpired()) {
        assertEquals(expected, result, line);
        return;
      }
      Times.sleepUntil(Times.after(Duration.ofMillis(30)));
    }
  }
}
