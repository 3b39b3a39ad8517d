import org.apache.kafka.clients.consumer.internals.ConsumerProtocol;
import org.apache.kafka.common.protocol.ApiKeys;
import org.apache.kafka.common.protocol.ByteBufferAccessor;
import org.apache.kafka.common.requests.AbstractRequest;
import org.apache.kafka.common.requests.AbstractResponse;

import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.ByteBuffer;
import java.util.HexFormat;

/**
 * The parsers of Kafka's brokers and clients, which also validate some values, unlike the generated serializers.
 *
 * <p>Each line of standard input is {@code request HEX KEY VERSION} or {@code response HEX KEY VERSION} with a body, or
 * {@code NAME HEX} with a consumer protocol message after its version. Each result is {@code ok} or {@code error ...}.
 */
public final class Parsers {

    public static void main(String[] args) throws Exception {
        BufferedReader in = new BufferedReader(new InputStreamReader(System.in));
        for (String line = in.readLine(); line != null; line = in.readLine()) {
            try {
                parse(line.split(" "));
                System.out.println("ok");
            } catch (RuntimeException e) {
                System.out.println("error " + e.toString().replaceAll("[\r\n]", " "));
            }
        }
    }

    private static void parse(String[] arguments) {
        ByteBuffer data = ByteBuffer.wrap(HexFormat.of().parseHex(arguments[1]));
        switch (arguments[0]) {
            case "ConsumerProtocolSubscription" -> ConsumerProtocol.deserializeSubscription(data);
            case "ConsumerProtocolAssignment" -> ConsumerProtocol.deserializeAssignment(data);
            case "request", "response" -> {
                ApiKeys key = ApiKeys.forId(Integer.parseInt(arguments[2]));
                short version = Short.parseShort(arguments[3]);
                if (arguments[0].equals("request")) {
                    AbstractRequest.parseRequest(key, version, new ByteBufferAccessor(data));
                } else {
                    AbstractResponse.parseResponse(key, new ByteBufferAccessor(data), version);
                }
            }
            default -> throw new AssertionError(arguments[0]);
        }
    }
}
