import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringSerializer;

import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Map;

/**
 * Sends records as one batch with each compression, to the topic of that compression's name.
 *
 * <p>The first line of standard input is a bootstrap server. Each further line has a timestamp, a key and a value.
 */
public final class CompressingProducer {

    public static void main(String[] args) throws Exception {
        BufferedReader in = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        String server = in.readLine();
        List<String[]> records = in.lines().map(line -> line.split(" ")).toList();
        for (String compression : List.of("gzip", "snappy", "lz4", "zstd")) {
            Map<String, Object> config = Map.of(
                "bootstrap.servers", server, "compression.type", compression, "enable.idempotence", false,
                "batch.size", 1_000_000, "linger.ms", 60_000);
            try (var producer = new KafkaProducer<>(config, new StringSerializer(), new StringSerializer())) {
                var results = records.stream()
                    .map(fields -> new ProducerRecord<>(compression, 0, Long.valueOf(fields[0]), fields[1], fields[2]))
                    .map(producer::send)
                    .toList();
                producer.flush();
                results.get(0).get();
            }
        }
    }
}
