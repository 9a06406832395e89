import java.io.FileOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.lang.reflect.InvocationTargetException;
import java.nio.charset.StandardCharsets;
import java.util.HashMap;
import java.util.Map;

/**
 * Resolves the variables of config providers for kvorumd, with Kafka's own code.
 *
 * <p>The standard input has keys and values, of which the keys 0, 1 and so on hold the variables.
 * Their values go to descriptor 3, because providers may log to the standard output. Each text ends
 * with a NUL character. Reflection lets this class compile without Kafka's jars.
 */
public final class ResolveProviders {
  private ResolveProviders() {}

  public static void main(String[] arguments) throws IOException, ReflectiveOperationException {
    String[] texts = new String(System.in.readAllBytes(), StandardCharsets.UTF_8).split("\0", -1);
    Map<String, String> properties = new HashMap<>();
    for (int i = 0; i + 1 < texts.length; i += 2) {
      properties.put(texts[i], texts[i + 1]);
    }
    int exitCode = 0;
    try (OutputStream answer = new FileOutputStream("/proc/self/fd/3")) {
      Map<?, ?> resolved = resolve(properties);
      for (int i = 0; properties.containsKey(Integer.toString(i)); i++) {
        answer.write((resolved.get(Integer.toString(i)) + "\0").getBytes(StandardCharsets.UTF_8));
      }
    } catch (InvocationTargetException e) {
      for (Throwable cause = e.getCause(); cause != null; cause = cause.getCause()) {
        System.err.println("kvorum-java-providers: " + cause);
      }
      exitCode = 1;
    }
    Runtime.getRuntime().halt(exitCode); // a provider may have left threads running
  }

  private static Map<?, ?> resolve(Map<String, String> properties)
      throws ReflectiveOperationException {
    Class<?> definition = Class.forName("org.apache.kafka.common.config.ConfigDef");
    Class<?> config = Class.forName("org.apache.kafka.common.config.AbstractConfig");
    Object instance =
        config
            .getConstructor(definition, Map.class, boolean.class)
            .newInstance(definition.getConstructor().newInstance(), properties, false);
    return (Map<?, ?>) config.getMethod("originals").invoke(instance);
  }
}
