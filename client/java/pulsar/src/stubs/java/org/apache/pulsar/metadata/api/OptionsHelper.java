package org.apache.pulsar.metadata.api;

import java.util.Set;

/** Declares a class of Pulsar 5. It is used only for compiling, and is not in the jar. */
public final class OptionsHelper {
  private OptionsHelper() {}

  public static native boolean isEphemeral(Set<?> options);

  public static native boolean isSequential(Set<?> options);
}
