import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.AlterConfigOp;
import org.apache.kafka.clients.admin.ConfigEntry;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Supplier;

/**
 * Kafka's own clients at the brokers that the argument names. Each line of standard input is one thing to do; when it is
 * done, it is answered with {@code done}, and with what was read where something was. An error ends the program.
 */
public final class Clients {
    private static final Duration MOST_TIME = Duration.ofSeconds(60);
    private static final Duration POLL = Duration.ofMillis(100);

    private final Map<String, Object> common;
    private final Admin admin;
    private final KafkaProducer<String, String> producer;

    private Clients(String bootstrap) {
        common = Map.of("bootstrap.servers", bootstrap, "retry.backoff.ms", 20, "reconnect.backoff.ms", 20);
        admin = Admin.create(common);
        producer = producer(Map.of("acks", "all"));
    }

    public static void main(String[] args) throws Exception {
        Clients clients = new Clients(args[0]);
        BufferedReader in = new BufferedReader(new InputStreamReader(System.in));
        for (String line = in.readLine(); line != null; line = in.readLine()) {
            System.out.println(("done " + clients.act(line.split(" "))).strip());
        }
        System.exit(0);
    }

    private String act(String[] words) throws Exception {
        String topic = words[1];
        switch (words[0]) {
            case "create":
                admin.createTopics(List.of(topic(topic, words[2]))).all().get();
                return "";
            case "create-many":
                createMany(topic, Integer.parseInt(words[2]), Integer.parseInt(words[3]));
                return "";
            case "produce":
                producer.send(new ProducerRecord<>(topic, 0, null, words[2])).get();
                return "";
            case "transact":
                transact(topic, words[2]);
                return "";
            case "consume":
                return consume(topic, Integer.parseInt(words[2]));
            case "share":
                return share(topic, Integer.parseInt(words[2]));
            default:
                throw new IllegalArgumentException(words[0]);
        }
    }

    /** One partition, whose replicas are listed with commas between; the first one leads. */
    private static NewTopic topic(String name, String replicas) {
        List<Integer> brokers = new ArrayList<>();
        for (String one : replicas.split(",")) {
            brokers.add(Integer.parseInt(one));
        }
        return new NewTopic(name, Map.of(0, brokers));
    }

    private void createMany(String prefix, int topics, int partitions) throws Exception {
        int atOnce = 50;
        for (int first = 0; first < topics; first += atOnce) {
            List<NewTopic> some = new ArrayList<>();
            for (int number = first; number < Math.min(topics, first + atOnce); number++) {
                some.add(new NewTopic(prefix + number, partitions, (short) 1));
            }
            admin.createTopics(some).all().get();
        }
    }

    /** The first transaction is aborted, so nobody may read what is in it; the second one is committed. */
    private void transact(String topic, String value) {
        try (KafkaProducer<String, String> one = producer(Map.of("transactional.id", "of-" + topic))) {
            one.initTransactions();
            one.beginTransaction();
            one.send(new ProducerRecord<>(topic, "aborted"));
            one.flush();
            one.abortTransaction();
            one.beginTransaction();
            one.send(new ProducerRecord<>(topic, value));
            one.commitTransaction();
        }
    }

    private String consume(String topic, int count) {
        Map<String, Object> own = Map.of(
            "group.id", "group-of-" + topic, "auto.offset.reset", "earliest", "isolation.level", "read_committed");
        try (KafkaConsumer<String, String> one =
                 new KafkaConsumer<>(with(own), new StringDeserializer(), new StringDeserializer())) {
            one.subscribe(List.of(topic));
            String found = read(count, () -> one.poll(POLL));
            one.commitSync();
            return found;
        }
    }

    private String share(String topic, int count) throws Exception {
        String group = "share-of-" + topic;
        ConfigResource resource = new ConfigResource(ConfigResource.Type.GROUP, group);
        AlterConfigOp earliest =
            new AlterConfigOp(new ConfigEntry("share.auto.offset.reset", "earliest"), AlterConfigOp.OpType.SET);
        admin.incrementalAlterConfigs(Map.of(resource, List.of(earliest))).all().get();
        try (KafkaShareConsumer<String, String> one = new KafkaShareConsumer<>(
                 with(Map.of("group.id", group)), new StringDeserializer(), new StringDeserializer())) {
            one.subscribe(List.of(topic));
            String found = read(count, () -> one.poll(POLL));
            one.commitSync();
            return found;
        }
    }

    private static String read(int count, Supplier<Iterable<ConsumerRecord<String, String>>> poll) {
        List<String> found = new ArrayList<>();
        long end = System.nanoTime() + MOST_TIME.toNanos();
        while (found.size() < count) {
            if (System.nanoTime() > end) {
                throw new IllegalStateException("only " + found + " came in " + MOST_TIME);
            }
            poll.get().forEach(record -> found.add(record.value()));
        }
        return String.join(" ", found);
    }

    private KafkaProducer<String, String> producer(Map<String, Object> own) {
        return new KafkaProducer<>(with(own), new StringSerializer(), new StringSerializer());
    }

    private Map<String, Object> with(Map<String, Object> own) {
        Map<String, Object> all = new HashMap<>(common);
        all.putAll(own);
        return all;
    }
}
