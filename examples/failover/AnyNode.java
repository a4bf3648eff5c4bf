// Adds each line of its input to the set `lines`, at whichever node answers. Prints the lines that a node has acknowledged.
// usage: java AnyNode.java PORT HOST...
import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.BufferedReader;
import java.io.EOFException;
import java.io.IOException;
import java.io.InputStreamReader;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;

/** Makes sockets to one of several hosts, and after a failure to the next one. */
public class AnyNode {
  private final List<String> hosts;
  private final int port;
  private final AtomicInteger failures = new AtomicInteger();

  public AnyNode(List<String> hosts, int port) {
    this.hosts = List.copyOf(hosts);
    this.port = port;
  }

  public Socket createSocket() throws IOException {
    int attempt = failures.get();
    // new Socket(host, port) would try only the first address of a name.
    InetAddress[] addresses = InetAddress.getAllByName(hosts.get(attempt % hosts.size()));
    InetAddress address = addresses[attempt / hosts.size() % addresses.length];
    Socket socket = new Socket();
    socket.connect(new InetSocketAddress(address, port), 1000);
    socket.setSoTimeout(1000); // for an answer
    return socket;
  }

  /** Call it when a socket could not be made, has broken or has timed out. */
  public void failed() {
    failures.incrementAndGet();
  }

  public static void main(String[] arguments) throws IOException, InterruptedException {
    if (arguments.length < 2) {
      System.err.println("usage: java AnyNode.java PORT HOST...");
      System.exit(2);
    }
    List<String> hosts = List.of(arguments).subList(1, arguments.length);
    Client client = new Client(new AnyNode(hosts, Integer.parseInt(arguments[0])));
    BufferedReader lines = new BufferedReader(new InputStreamReader(System.in, UTF_8));
    for (String line; (line = lines.readLine()) != null; ) {
      client.run("SADD", "lines", line);
      System.out.println(line);
    }
  }
}

/** A client for commands whose reply is one line. An application uses its Redis library instead. */
class Client {
  private final AnyNode nodes;
  private Socket socket;
  private BufferedReader replies;

  Client(AnyNode nodes) {
    this.nodes = nodes;
  }

  /** Sends a command again until a node answers, for ten seconds at most. */
  String run(String... words) throws IOException, InterruptedException {
    for (long end = System.nanoTime() + 10_000_000_000L; ; Thread.sleep(10)) {
      try {
        return runOnce(words);
      } catch (IOException failure) {
        nodes.failed();
        if (socket != null) {
          socket.close();
          socket = null;
        }
        if (System.nanoTime() - end > 0) {
          throw failure;
        }
      }
    }
  }

  private String runOnce(String... words) throws IOException {
    if (socket == null) {
      socket = nodes.createSocket();
      replies = new BufferedReader(new InputStreamReader(socket.getInputStream(), UTF_8));
    }
    StringBuilder request = new StringBuilder("*" + words.length + "\r\n");
    for (String word : words) {
      request.append("$" + word.getBytes(UTF_8).length + "\r\n" + word + "\r\n");
    }
    socket.getOutputStream().write(request.toString().getBytes(UTF_8));
    String reply = replies.readLine();
    if (reply == null) {
      throw new EOFException("the node has closed the connection");
    }
    if (reply.startsWith("-")) {
      throw new IllegalStateException("the node refuses the command: " + reply.substring(1));
    }
    return reply;
  }
}
