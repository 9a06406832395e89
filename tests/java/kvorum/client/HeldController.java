package kvorum.client;

import static kvorum.client.Fixtures.PATIENCE;

import com.google.protobuf.Message;
import io.grpc.MethodDescriptor;
import io.grpc.Server;
import io.grpc.ServerServiceDefinition;
import io.grpc.netty.shaded.io.grpc.netty.NettyServerBuilder;
import io.grpc.stub.ServerCalls;
import io.grpc.stub.StreamObserver;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.LinkedBlockingQueue;
import kvorum.v1.EntryOuterClass.GetEntriesRequest;
import kvorum.v1.EntryOuterClass.GetEntriesResponse;
import kvorum.v1.EntryOuterClass.GetEntryRequest;
import kvorum.v1.EntryOuterClass.GetEntryResponse;
import kvorum.v1.EntryOuterClass.PutEntryRequest;
import kvorum.v1.EntryOuterClass.PutEntryResponse;
import kvorum.v1.EntryServiceGrpc;
import kvorum.v1.Pipeline.PipelinedResult;
import kvorum.v1.Pipeline.PipelinedWrite;
import kvorum.v1.Pipeline.WriteRequest;
import kvorum.v1.Pipeline.WriteResponse;
import kvorum.v1.PipelineServiceGrpc;
import org.junit.jupiter.api.extension.AfterEachCallback;
import org.junit.jupiter.api.extension.BeforeEachCallback;
import org.junit.jupiter.api.extension.ExtensionContext;

/** A real gRPC server that holds each request until the test answers it. */
final class HeldController implements BeforeEachCallback, AfterEachCallback {
  /** A unary call. */
  record Held<Q, R>(Q request, StreamObserver<R> replies) {
    void answer(R response) {
      replies.onNext(response);
      replies.onCompleted();
    }
  }

  /** A write on a pipeline. {@code closed} completes when the client ends that pipeline. */
  record Piped(PipelinedWrite write, StreamObserver<WriteResponse> replies,
      CompletableFuture<Void> closed) {
    void answer(PipelinedResult.Builder result) {
      replies.onNext(WriteResponse.newBuilder().addResults(result.setTag(write.getTag())).build());
    }
  }

  final BlockingQueue<Held<PutEntryRequest, PutEntryResponse>> puts = new LinkedBlockingQueue<>();
  final BlockingQueue<Held<GetEntryRequest, GetEntryResponse>> gets = new LinkedBlockingQueue<>();
  final BlockingQueue<Held<GetEntriesRequest, GetEntriesResponse>> getBatches =
      new LinkedBlockingQueue<>();
  final BlockingQueue<Piped> piped = new LinkedBlockingQueue<>();
  ControllerClient client;
  private Server server;

  @Override
  public void beforeEach(ExtensionContext context) throws IOException {
    var entries = ServerServiceDefinition.builder(EntryServiceGrpc.SERVICE_NAME);
    hold(entries, EntryServiceGrpc.getPutMethod(), puts);
    hold(entries, EntryServiceGrpc.getGetMethod(), gets);
    hold(entries, EntryServiceGrpc.getGetManyMethod(), getBatches);
    var pipeline = ServerServiceDefinition.builder(PipelineServiceGrpc.SERVICE_NAME).addMethod(
        PipelineServiceGrpc.getWriteMethod(), ServerCalls.asyncBidiStreamingCall(this::open));
    server = NettyServerBuilder.forAddress(new InetSocketAddress("127.0.0.1", 0))
        .addService(entries.build()).addService(pipeline.build()).build().start();
    var endpoints = Endpoints.plaintext("127.0.0.1:" + server.getPort()).withoutMemberDiscovery();
    client = new ControllerClient(endpoints).withTimeout(PATIENCE);
  }

  private static <Q extends Message, R> void hold(ServerServiceDefinition.Builder service,
      MethodDescriptor<Q, R> method, BlockingQueue<Held<Q, R>> queue) {
    service.addMethod(method,
        ServerCalls.asyncUnaryCall((request, replies) -> queue.add(new Held<>(request, replies))));
  }

  private StreamObserver<WriteRequest> open(StreamObserver<WriteResponse> replies) {
    var closed = new CompletableFuture<Void>();
    return new StreamObserver<>() {
      @Override
      public void onNext(WriteRequest message) {
        message.getWritesList().forEach(write -> piped.add(new Piped(write, replies, closed)));
      }

      @Override
      public void onError(Throwable cause) {
        closed.complete(null);
      }

      @Override
      public void onCompleted() {
        closed.complete(null);
      }
    };
  }

  @Override
  public void afterEach(ExtensionContext context) {
    client.endpoints.close();
    server.shutdownNow();
  }
}
