package kvorum.client;

import static kvorum.client.Fixtures.PATIENCE;

import com.google.protobuf.Any;
import com.google.protobuf.Message;
import google.rpc.ErrorDetails.ErrorInfo;
import google.rpc.StatusOuterClass;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.Server;
import io.grpc.ServerMethodDefinition;
import io.grpc.ServerServiceDefinition;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import io.grpc.netty.shaded.io.grpc.netty.NettyServerBuilder;
import io.grpc.stub.ServerCalls;
import io.grpc.util.MutableHandlerRegistry;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.CopyOnWriteArrayList;
import kvorum.v1.EntryServiceGrpc;
import kvorum.v1.MetadataServiceGrpc;
import kvorum.v1.MetadataStreamServiceGrpc;
import kvorum.v1.QuorumServiceGrpc;
import org.junit.jupiter.api.extension.AfterEachCallback;
import org.junit.jupiter.api.extension.BeforeEachCallback;
import org.junit.jupiter.api.extension.ExtensionContext;

/** A real gRPC server that gives each call one answer, as a test says, and keeps the requests. */
final class ScriptedController implements BeforeEachCallback, AfterEachCallback {
  /** The response to each call in turn, as a message or an exception. The last one is repeated. */
  final Queue<Object> answers = new ConcurrentLinkedQueue<>();
  final List<Message> requests = new CopyOnWriteArrayList<>();
  ControllerClient client;
  String endpoint;
  private final MutableHandlerRegistry services = new MutableHandlerRegistry();
  private Server server;

  static StatusRuntimeException error(
      Status status, String reason, String outcome, String retry, String... details) {
    var info = ErrorInfo.newBuilder().setDomain("kvorum").setReason(reason);
    info.putMetadata("outcome", outcome).putMetadata("retry", retry);
    for (int i = 0; i < details.length; i += 2) {
      info.putMetadata(details[i], details[i + 1]);
    }
    return withDetails(status, info.build());
  }

  static StatusRuntimeException withDetails(Status status, Message... details) {
    var trailers = new Metadata();
    var sent = StatusOuterClass.Status.newBuilder();
    for (Message detail : details) {
      sent.addDetails(Any.pack(detail));
    }
    trailers.put(KvorumException.DETAILS, sent.build().toByteArray());
    return status.asRuntimeException(trailers);
  }

  void answer(Object... inTurn) {
    answers.addAll(List.of(inTurn));
  }

  @Override
  public void beforeEach(ExtensionContext context) throws IOException {
    for (var service : List.of(EntryServiceGrpc.getServiceDescriptor(),
        QuorumServiceGrpc.getServiceDescriptor(), MetadataServiceGrpc.getServiceDescriptor(),
        MetadataStreamServiceGrpc.getServiceDescriptor())) {
      var definition = ServerServiceDefinition.builder(service);
      service.getMethods().forEach(method -> definition.addMethod(scripted(method)));
      services.addService(definition.build());
    }
    server = NettyServerBuilder.forAddress(new InetSocketAddress("127.0.0.1", 0))
        .fallbackHandlerRegistry(services).build().start();
    endpoint = "127.0.0.1:" + server.getPort();
    // Discovery would consume scripted answers.
    Endpoints endpoints = Endpoints.plaintext(endpoint).withoutMemberDiscovery();
    client = new ControllerClient(endpoints).withTimeout(PATIENCE);
  }

  @SuppressWarnings("unchecked") // tests script the right type
  private <Q, R> ServerMethodDefinition<Q, R> scripted(MethodDescriptor<Q, R> method) {
    return ServerMethodDefinition.create(method, ServerCalls.asyncUnaryCall((request, reply) -> {
      requests.add((Message) request);
      Object answer = answers.size() > 1 ? answers.remove() : answers.element();
      if (answer instanceof Throwable error) {
        reply.onError(error);
      } else {
        reply.onNext((R) answer);
        reply.onCompleted();
      }
    }));
  }

  @Override
  public void afterEach(ExtensionContext context) {
    client.endpoints.close();
    server.shutdownNow();
  }
}
