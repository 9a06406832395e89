package kvorum;

import java.security.KeyPair;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import net.bytebuddy.ByteBuddy;
import net.bytebuddy.asm.Advice;
import net.bytebuddy.dynamic.loading.ClassReloadingStrategy;
import net.bytebuddy.matcher.ElementMatchers;
import org.apache.kafka.common.test.TestKitNodes;
import org.apache.kafka.test.TestSslUtils;
import org.junit.jupiter.api.AssertionFailureBuilder;
import org.mockito.internal.PremainAttach;

/** The changes to the test harness that a class on the class path cannot make. */
public final class Weaving {
  public static final List<String> DEFERRED = new CopyOnWriteArrayList<>();
  public static KeyPair keys;

  private Weaving() {}

  /** Gives the controllers their own nodes where a class has only combined runs. */
  static final class Separate {
    @Advice.OnMethodEnter
    static void enter(@Advice.Argument(value = 0, readOnly = false) boolean isCombined) {
      isCombined = isCombined && !Boolean.getBoolean("kvorum.separate");
    }
  }

  /** The test kit generates an RSA key for every cluster, even without TLS. One is enough. */
  static final class ReuseKeys {
    @Advice.OnMethodEnter(skipOn = Advice.OnNonDefaultValue.class)
    static KeyPair enter() {
      return isCalledByTestKit() ? keys : null;
    }

    @Advice.OnMethodExit
    static void exit(
        @Advice.Enter KeyPair reused, @Advice.Return(readOnly = false) KeyPair result) {
      if (reused != null) {
        result = reused;
      } else if (isCalledByTestKit()) {
        keys = result;
      }
    }
  }

  /** For --keep-going: notes a failed assertion instead of throwing it. The test still fails. */
  static final class KeepGoing {
    @Advice.OnMethodEnter(skipOn = Advice.OnNonDefaultValue.class)
    static boolean enter(@Advice.This AssertionFailureBuilder failure) {
      failure.build().printStackTrace(System.out);
      return DEFERRED.add(String.valueOf(failure.build().getMessage()));
    }
  }

  public static boolean isCalledByTestKit() {
    return StackWalker.getInstance().walk(
        frames -> frames.anyMatch(f -> f.getClassName().endsWith(".SslManager")));
  }

  static void install() {
    weave(TestKitNodes.Builder.class, "setCombined", Separate.class);
    weave(TestSslUtils.class, "generateKeyPair", ReuseKeys.class);
    if (Boolean.getBoolean("kvorum.keepGoing")) {
      weave(AssertionFailureBuilder.class, "buildAndThrow", KeepGoing.class);
    }
  }

  private static void weave(Class<?> type, String method, Class<?> advice) {
    new ByteBuddy()
        .redefine(type)
        .visit(Advice.to(advice).on(ElementMatchers.named(method)))
        .make()
        .load(type.getClassLoader(), ClassReloadingStrategy.of(PremainAttach.getInstrumentation()));
  }
}
