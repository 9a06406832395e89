package kvorum.client;

import static kvorum.client.Fixtures.assertContains;
import static org.junit.jupiter.api.Assertions.assertFalse;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/** The examples of the client's page in the manual are compiled and run as one program. */
public class ManualTest {
  @RegisterExtension final LocalCluster cluster = new LocalCluster();

  @Test
  public void examplesRun() throws Exception {
    cluster.start(1);
    cluster.leader();
    String manual = Files.readString(Path.of("../../docs/development/java.md"));
    var imports = new StringBuilder();
    var body = new StringBuilder();
    Pattern.compile("```java\n(.*?)```", Pattern.DOTALL).matcher(manual).results()
        .flatMap(block -> block.group(1).lines())
        .forEach(line -> (line.startsWith("import ") ? imports : body).append(line).append('\n'));
    String program = imports + "class Manual { public static void main(String[] x) {" + body + "}}";
    Files.writeString(cluster.path("Manual.java"),
        program.replaceAll("\"localhost:7400[^\"]*", "\"" + cluster.endpoints()));
    Files.writeString(cluster.path("flags"), "-cp '" + System.getProperty("java.class.path") + "'");
    String output = cluster.run("java -XX:TieredStopAtLevel=1 @flags Manual.java");
    var promised = Pattern.compile("// prints (.*)").matcher(manual).results().toList();
    assertFalse(promised.isEmpty());
    promised.forEach(line -> assertContains("\n" + line.group(1) + "\n", "\n" + output));
  }
}
