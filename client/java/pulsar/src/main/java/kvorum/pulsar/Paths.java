package kvorum.pulsar;

import java.util.ArrayList;
import java.util.List;
import java.util.regex.Pattern;

/** Operations on the absolute paths of Pulsar's tree. */
final class Paths {
  static final String ROOT = "/";
  private static final Pattern INVALID_NAME = Pattern.compile("//|/\\.\\.?(/|$)");

  private Paths() {}

  /** Returns false if a name in the path is empty, "." or "..", which ZooKeeper refuses. */
  static boolean isValid(String path) {
    return !INVALID_NAME.matcher(path).find();
  }

  static String childPrefix(String path) {
    return path.equals(ROOT) ? path : path + "/";
  }

  static String parent(String path) {
    return path.substring(0, Math.max(path.lastIndexOf('/'), 1));
  }

  /** Returns the paths above this one, from its parent to the root. */
  static List<String> ancestors(String path) {
    List<String> found = new ArrayList<>();
    for (String at = path; at.length() > 1; at = parent(at)) {
      found.add(parent(at));
    }
    return found;
  }
}
