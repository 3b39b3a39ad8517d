import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Future;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.clients.producer.RecordMetadata;
import org.apache.kafka.common.serialization.StringSerializer;

/** Writes the records 1 to 20. Arguments: BOOTSTRAP_SERVER TOPIC default|safe. Only "safe" checks the results. */
class NumberProducer {
    public static void main(String[] arguments) throws Exception {
        String topic = arguments[1];
        boolean isSafe = arguments[2].equals("safe");
        Map<String, Object> settings = new HashMap<>(Map.of("bootstrap.servers", arguments[0]));
        if (isSafe) {
            settings.put("acks", "all");
            settings.put("enable.idempotence", true);
        }

        List<Future<RecordMetadata>> results = new ArrayList<>();
        try (var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer())) {
            for (int number = 1; number <= 20; number++) {
                String text = Integer.toString(number);
                results.add(producer.send(new ProducerRecord<>(topic, text, text)));
                if (number % 5 == 0) {
                    producer.flush();
                }
            }
        }
        if (isSafe) {
            for (Future<RecordMetadata> result : results) {
                result.get();
            }
        }
    }
}
