package kvorum;

import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.FileOutputStream;
import java.io.IOException;
import java.io.PrintStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Stream;
import org.apache.kafka.common.test.api.ClusterTest;
import org.apache.kafka.common.test.api.ClusterTestDefaults;
import org.apache.kafka.common.test.api.Type;
import org.junit.jupiter.api.extension.ConditionEvaluationResult;
import org.junit.jupiter.api.extension.ExecutionCondition;
import org.junit.jupiter.api.extension.ExtensionContext;
import org.junit.platform.engine.TestExecutionResult;
import org.junit.platform.engine.discovery.DiscoverySelectors;
import org.junit.platform.engine.support.descriptor.MethodSource;
import org.junit.platform.launcher.TestExecutionListener;
import org.junit.platform.launcher.TestIdentifier;
import org.junit.platform.launcher.core.LauncherDiscoveryRequestBuilder;
import org.junit.platform.launcher.core.LauncherFactory;

/**
 * Usage: Runner RESULTS DONE SELECTOR... Runs each CLASS or CLASS#METHOD and appends a JSON line
 * per test to RESULTS, leaving out the test ids in the file DONE. It exits early if a failed test
 * leaves threads behind or hangs, and run.py then starts another JVM for the rest.
 */
public final class Runner implements TestExecutionListener {
  private static final PrintStream LOG = System.out;
  private static final long TIMEOUT_SECONDS = Long.getLong("kvorum.timeout", 180);
  private static final Set<String> DONE = new HashSet<>();
  private static final Set<String> SKIPS = new HashSet<>();
  private final PrintStream results;
  private volatile TestIdentifier running;
  private volatile long start;
  private String selector;

  /** Decides which tests run. JUnit finds it as a service. */
  public static final class Filter implements ExecutionCondition {
    @Override
    public ConditionEvaluationResult evaluateExecutionCondition(ExtensionContext context) {
      String reason = reasonToSkip(context);
      return reason == null ? ConditionEvaluationResult.enabled("")
                            : ConditionEvaluationResult.disabled(reason);
    }

    private static String reasonToSkip(ExtensionContext context) {
      if (DONE.contains(context.getUniqueId())) {
        return "done";
      }
      if (context.getTestMethod().isEmpty()
          || context.getUniqueId().matches(".*\\[test-template:[^/]*")) {
        return null; // a class or a template, not a test
      }
      Class<?> type = context.getRequiredTestClass();
      if (SKIPS.contains(type.getSimpleName() + "#" + context.getRequiredTestMethod().getName())) {
        return "skips.txt";
      }
      if (!context.getDisplayName().contains("Type=Raft-")
          && Arrays.stream(type.getDeclaredMethods())
              .anyMatch(method -> method.isAnnotationPresent(ClusterTest.class))) {
        return "done"; // a unit test beside cluster tests
      }
      // Kvorum is never a broker. A class that has only combined runs gets separate controllers.
      ClusterTestDefaults defaults = type.getAnnotation(ClusterTestDefaults.class);
      boolean isCombinedOnly =
          defaults != null && List.of(defaults.types()).equals(List.of(Type.CO_KRAFT));
      System.setProperty("kvorum.separate", String.valueOf(isCombinedOnly));
      if (context.getDisplayName().contains("Type=Raft-Combined") && !isCombinedOnly) {
        return "combined";
      }
      return Boolean.getBoolean("kvorum.list") ? "listed" : null;
    }
  }

  private Runner(String path) throws IOException {
    results = new PrintStream(new FileOutputStream(path, true), true);
  }

  public static void main(String[] arguments) throws Exception {
    DONE.addAll(Files.readAllLines(Path.of(arguments[1])));
    SKIPS.addAll(Files.readAllLines(Path.of(System.getProperty("kvorum.skips"))));
    Weaving.install();
    Runner runner = new Runner(arguments[0]);
    Thread watchdog = new Thread(runner::watch, "kvorum-watchdog");
    watchdog.setDaemon(true);
    watchdog.start();
    for (String selector : List.of(arguments).subList(2, arguments.length)) {
      runner.run(selector);
    }
    halt();
  }

  private void run(String selector) throws ClassNotFoundException {
    this.selector = selector;
    String[] parts = selector.split("#");
    Class<?> type = Class.forName(parts[0], false, Runner.class.getClassLoader());
    var request =
        LauncherDiscoveryRequestBuilder.request()
            .configurationParameter("junit.jupiter.extensions.autodetection.enabled", "true")
            .configurationParameter(
                "junit.jupiter.execution.timeout.default", TIMEOUT_SECONDS + "s")
            .configurationParameter(
                "junit.jupiter.params.displayname.default", "{displayName}.{argumentsWithNames}");
    if (parts.length == 1) {
      request.selectors(DiscoverySelectors.selectClass(type));
    } else {
      Stream.concat(Arrays.stream(type.getMethods()), Arrays.stream(type.getDeclaredMethods()))
          .distinct()
          .filter(method -> method.getName().equals(parts[1]))
          .forEach(method -> request.selectors(DiscoverySelectors.selectMethod(type, method)));
    }
    LauncherFactory.create().execute(request.build(), this);
    write(Map.of("finished", selector));
  }

  private void watch() {
    while (true) {
      java.util.concurrent.locks.LockSupport.parkNanos(1_000_000_000L);
      TestIdentifier test = running;
      if (test != null && System.nanoTime() - start > (TIMEOUT_SECONDS + 30) * 1_000_000_000L) {
        Thread.getAllStackTraces().forEach(
            (thread, stack) -> LOG.println(thread + Arrays.toString(stack)));
        record
        (test, "failed", "no result after " + (TIMEOUT_SECONDS + 30) + " seconds");
        halt();
      }
    }
  }

  private static void halt() {
    ProcessHandle.current().children().forEach(ProcessHandle::destroyForcibly);
    Runtime.getRuntime().halt(0);
  }

  @Override
  public void executionStarted(TestIdentifier test) {
    if (test.isTest()) {
      LOG.println("=== START " + name(test));
      System.clearProperty("kvorum.used");
      System.clearProperty("kvorum.crash");
      start = System.nanoTime();
      running = test;
    }
  }

  @Override
  public void executionSkipped(TestIdentifier test, String reason) {
    if (!reason.equals("done")) {
      start = System.nanoTime();
      record
      (test, "skipped", reason);
    }
  }

  @Override
  public void executionFinished(TestIdentifier test, TestExecutionResult result) {
    running = null;
    Throwable error = result.getThrowable().orElse(null);
    if (error == null && !test.isTest()) {
      return;
    }
    String status = switch (result.getStatus()) {
      case SUCCESSFUL -> "passed";
      case ABORTED -> "skipped";
      case FAILED -> "failed";
    };
    String message = "";
    if (error != null) {
      error.printStackTrace(LOG);
      message = error.toString();
      for (Throwable cause = error; cause != null; cause = cause.getCause()) {
        if (String.valueOf(cause.getMessage()).startsWith("Kvorum has no equivalent")) {
          status = "unsupported";
          message = cause.getMessage();
        } else if (cause != error && cause.getCause() == null
            && !message.contains(cause.toString())) {
          message += " <- " + cause;
        }
      }
    }
    if (!Weaving.DEFERRED.isEmpty()) {
      status = "failed";
      message = String.join(" | ", Weaving.DEFERRED)
          + " | then: " + (error == null ? "the end" : message);
      Weaving.DEFERRED.clear();
    }
    if (System.getProperty("kvorum.crash") != null) {
      status = "failed";
      message = System.getProperty("kvorum.crash") + ". " + message;
    }
    record
    (test, status, message);
    if (error != null && test.isTest() && hasLeftovers()) {
      halt();
    }
  }

  private static boolean hasLeftovers() {
    return ProcessHandle.current().children().findAny().isPresent()
        || Thread.getAllStackTraces().keySet().stream().anyMatch(
            thread -> thread.getName().matches(".*(event-handler|kafka-.*-thread).*"));
  }

  private String name(TestIdentifier test) {
    String method =
        test.getSource().orElse(null) instanceof MethodSource source ? source.getMethodName() : "";
    String display = test.getDisplayName();
    return selector.split("#")[0] + "#"
        + (display.startsWith(method) ? display : method + " " + display);
  }

  private void record(TestIdentifier test, String status, String message) {
    LOG.println("=== " + status + " " + name(test));
    boolean isClusterTest = test.getDisplayName().contains("Type=Raft-");
    write(Map.of("id", test.getUniqueId(), "name", name(test), "status", status, "message", message,
        "controller",
        isClusterTest || System.getProperty("kvorum.used") != null || !status.equals("passed"),
        "seconds", (System.nanoTime() - start) / 100_000_000 / 10.0));
  }

  private void write(Map<String, Object> line) {
    results.println(new ObjectMapper().valueToTree(line));
  }
}
