package org.apache.pulsar.metadata.impl;

import io.opentelemetry.api.OpenTelemetry;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import org.apache.pulsar.metadata.api.MetadataEventSynchronizer;
import org.apache.pulsar.metadata.api.MetadataNodeSizeStats;
import org.apache.pulsar.metadata.api.Notification;
import org.apache.pulsar.metadata.api.extended.SessionEvent;

/**
 * Declares the members of Pulsar's base class that the provider calls, with the constructors of all
 * supported releases. It is used only for compiling, and is not in the jar. The JVM links a call
 * when it first runs, so one class can extend the real base class of each release.
 */
public abstract class AbstractMetadataStore {
  protected AtomicBoolean isClosed;

  protected AbstractMetadataStore(String name, OpenTelemetry telemetry) {}

  protected AbstractMetadataStore(String name, OpenTelemetry telemetry, MetadataNodeSizeStats s) {}

  protected AbstractMetadataStore(
      String name, OpenTelemetry telemetry, MetadataNodeSizeStats stats, int threadCount) {}

  public native void accept(Notification notification);

  public native void invalidateCaches(String... paths);

  public native void close() throws Exception;

  protected native void registerSyncListener(Optional<MetadataEventSynchronizer> synchronizer);

  protected native CompletableFuture<Void> receivedNotification(Notification notification);

  protected native void receivedSessionEvent(SessionEvent event);

  protected native void notifyParentChildrenChanged(String path);
}
