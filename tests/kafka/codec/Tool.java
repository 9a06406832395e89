import java.io.BufferedReader;
import java.io.IOException;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;

/** A running kafka_codec_tool, whose commands tool.h describes. */
final class Tool implements AutoCloseable {
  static final HexFormat HEX = HexFormat.of();

  /** An older release may lack versions and keys that Kvorum has. */
  static final boolean IS_NEWEST_KAFKA = Boolean.getBoolean("newest");

  private final Process process;
  private final BufferedReader output;
  private final PrintStream input;

  Tool(String... arguments) throws IOException {
    List<String> command = new ArrayList<>(List.of(System.getProperty("tool")));
    command.addAll(List.of(arguments));
    process = new ProcessBuilder(command).redirectError(ProcessBuilder.Redirect.INHERIT).start();
    output = process.inputReader(StandardCharsets.UTF_8);
    input = new PrintStream(process.getOutputStream(), true, StandardCharsets.UTF_8);
  }

  /** Runs a command that takes no input, and returns its output. */
  static List<String> lines(String... arguments) throws IOException, InterruptedException {
    try (Tool tool = new Tool(arguments)) {
      return tool.output.lines().toList();
    }
  }

  static void check(boolean condition, String failure) {
    if (!condition) {
      throw new AssertionError(failure);
    }
  }

  String ask(String line) throws IOException {
    input.println(line);
    String answer = output.readLine();
    check(answer != null, "the tool exited on: " + line);
    return answer;
  }

  @Override
  public void close() throws InterruptedException {
    input.close();
    int code = process.waitFor();
    check(code == 0, "the tool exited with code " + code);
  }
}
