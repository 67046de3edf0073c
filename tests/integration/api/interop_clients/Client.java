import io.grpc.CallOptions;
import io.grpc.Channel;
import io.grpc.ClientCall;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import io.grpc.netty.NettyChannelBuilder;
import java.io.BufferedReader;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.InputStreamReader;
import java.io.UncheckedIOException;
import java.util.Base64;
import java.util.concurrent.TimeUnit;

/** Makes calls with grpc-java on one connection. ProgramClient in ../interop.py describes the input and output. */
public class Client {
  static class Unchanged implements MethodDescriptor.Marshaller<byte[]> {
    @Override
    public InputStream stream(byte[] bytes) {
      return new ByteArrayInputStream(bytes);
    }

    @Override
    public byte[] parse(InputStream stream) {
      try {
        return stream.readAllBytes();
      } catch (IOException error) {
        throw new UncheckedIOException(error);
      }
    }
  }

  static void start(Channel channel, String id, String path, byte[] request) {
    var method = MethodDescriptor.newBuilder(new Unchanged(), new Unchanged())
        .setType(MethodDescriptor.MethodType.SERVER_STREAMING).setFullMethodName(path.substring(1)).build();
    var call = channel.newCall(method, CallOptions.DEFAULT.withWaitForReady().withDeadlineAfter(60, TimeUnit.SECONDS));
    call.start(new ClientCall.Listener<byte[]>() {
      @Override
      public void onMessage(byte[] message) {
        System.out.println(id + " message " + Base64.getEncoder().encodeToString(message));
      }

      @Override
      public void onClose(Status status, Metadata trailers) {
        System.out.println(id + " " + status.getCode().value() + " " + status.getDescription());
      }
    }, new Metadata());
    call.request(Integer.MAX_VALUE);
    call.sendMessage(request);
    call.halfClose();
  }

  public static void main(String[] arguments) throws IOException {
    var channel = NettyChannelBuilder.forTarget(arguments[0]).usePlaintext().maxInboundMessageSize(Integer.MAX_VALUE).build();
    var input = new BufferedReader(new InputStreamReader(System.in));
    for (String line; (line = input.readLine()) != null;) {
      String[] words = line.split(" ");
      byte[] request = Base64.getDecoder().decode(words[3]);
      for (int i = 0; i < Integer.parseInt(words[2]); i++) start(channel, words[0], words[1], request);
    }
  }
}
