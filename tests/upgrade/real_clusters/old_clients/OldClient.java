import java.util.Collections;
import java.util.Properties;
import java.util.concurrent.TimeUnit;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;

/** Produces a record, consumes in a group, and commits. Arguments: the bootstrap address and a name for everything. */
public class OldClient {
    public static void main(String[] arguments) throws Exception {
        String name = arguments[1];
        Properties settings = new Properties();
        settings.put("bootstrap.servers", arguments[0]);
        settings.put("client.id", name);
        settings.put("group.id", name);
        settings.put("auto.offset.reset", "earliest");
        settings.put("enable.auto.commit", "false");
        String serialization = "org.apache.kafka.common.serialization.String";
        for (String part : new String[] {"key", "value"}) {
            settings.put(part + ".serializer", serialization + "Serializer");
            settings.put(part + ".deserializer", serialization + "Deserializer");
        }

        new KafkaProducer<String, String>(settings).send(new ProducerRecord<>(name, "value")).get(30, TimeUnit.SECONDS);
        KafkaConsumer<String, String> consumer = new KafkaConsumer<>(settings);
        consumer.subscribe(Collections.singletonList(name));
        while (consumer.poll(500).isEmpty()) {}
        consumer.commitSync();
        consumer.close();
    }
}
