import java.io.IOException;
import java.io.InputStream;
import java.io.StringReader;
import java.util.Locale;
import java.util.Properties;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.kstream.Produced;

/** Counts the orders of each customer. Arguments of the form NAME=VALUE add to streams.properties. */
public class OrderCounter {
    public static void main(String[] arguments) throws IOException {
        Properties config = new Properties();
        try (InputStream file = OrderCounter.class.getResourceAsStream("streams.properties")) {
            config.load(file);
        }
        config.load(new StringReader(String.join("\n", arguments)));

        StreamsBuilder builder = new StreamsBuilder();
        builder.<String, String>stream("orders")
            // A new key sends the records through a repartition topic.
            .groupBy((customer, order) -> customer.toLowerCase(Locale.ROOT))
            .count()
            .toStream()
            .to("invoices", Produced.with(Serdes.String(), Serdes.Long()));

        KafkaStreams streams = new KafkaStreams(builder.build(), config);
        Runtime.getRuntime().addShutdownHook(new Thread(streams::close));
        streams.start();
    }
}
