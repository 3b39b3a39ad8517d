import org.apache.kafka.common.protocol.ApiKeys;
import org.apache.kafka.common.protocol.ByteBufferAccessor;
import org.apache.kafka.common.protocol.Errors;
import org.apache.kafka.common.protocol.MessageUtil;
import org.apache.kafka.common.requests.AbstractRequest;
import org.apache.kafka.common.requests.AbstractResponse;
import org.apache.kafka.common.requests.RequestHeader;

import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.HexFormat;
import java.util.stream.Collectors;

/**
 * Kafka's own handling of error responses: one command a line on standard input, one result a line.
 *
 * <ul>
 *   <li>{@code supports KEY VERSION}: whether Kafka's classes support that version, as true or false</li>
 *   <li>{@code count REQUEST RESPONSE}: the names of the errors that a client finds in the response, separated by ","</li>
 *   <li>{@code reject REQUEST ERROR}: the body of Kafka's own error response to the request</li>
 * </ul>
 * Requests and responses are frames without their length, in hex. An exception is reported as {@code failed ...}.
 */
public final class ErrorResponses {

    private static final HexFormat HEX = HexFormat.of();

    public static void main(String[] args) throws Exception {
        BufferedReader in = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        for (String line = in.readLine(); line != null; line = in.readLine()) {
            try {
                System.out.println(run(line.split(" ")));
            } catch (Exception e) {
                System.out.println("failed " + e.toString().replace('\n', ' '));
            }
        }
    }

    private static String run(String[] words) {
        return switch (words[0]) {
            case "supports" -> String.valueOf(supports(Integer.parseInt(words[1]), Short.parseShort(words[2])));
            case "count" -> listErrors(parseHex(words[1]), parseHex(words[2]));
            case "reject" -> reject(parseHex(words[1]), Errors.valueOf(words[2]));
            default -> throw new IllegalArgumentException(words[0]);
        };
    }

    private static boolean supports(int key, short version) {
        return ApiKeys.hasId(key) && ApiKeys.forId(key).isVersionSupported(version);
    }

    private static String listErrors(ByteBuffer request, ByteBuffer response) {
        AbstractResponse parsed = AbstractResponse.parseResponse(response, RequestHeader.parse(request));
        if (response.hasRemaining()) {
            throw new IllegalStateException(response.remaining() + " trailing bytes");
        }
        return parsed.errorCounts().keySet().stream()
            .filter(error -> error != Errors.NONE)
            .map(Errors::name)
            .sorted()
            .collect(Collectors.joining(","));
    }

    private static String reject(ByteBuffer frame, Errors error) {
        RequestHeader header = RequestHeader.parse(frame);
        short version = header.apiVersion();
        AbstractRequest request = AbstractRequest.parseRequest(header.apiKey(), version, new ByteBufferAccessor(frame)).request;
        AbstractResponse response = request.getErrorResponse(0, error.exception());
        ByteBuffer body = MessageUtil.toByteBufferAccessor(response.data(), version).buffer();
        return HEX.formatHex(MessageUtil.byteBufferToArray(body));
    }

    private static ByteBuffer parseHex(String hex) {
        return ByteBuffer.wrap(HEX.parseHex(hex));
    }
}
