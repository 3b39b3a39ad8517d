package billing;

import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.springframework.beans.factory.annotation.Value;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.kafka.annotation.KafkaListener;
import org.springframework.kafka.core.KafkaTemplate;

/** Writes an invoice for each order. The container commits once the listener has returned for all records of a poll. */
@SpringBootApplication
public class BillingApplication {
    private final KafkaTemplate<String, String> template;
    private final boolean awaitsSend;

    BillingApplication(KafkaTemplate<String, String> template, @Value("${billing.await-send}") boolean awaitsSend) {
        this.template = template;
        this.awaitsSend = awaitsSend;
    }

    @KafkaListener(topics = "orders")
    public void bill(ConsumerRecord<String, String> order) {
        var result = template.send("invoices", order.key(), order.value());
        if (awaitsSend) {
            result.join();
        }
    }

    public static void main(String[] arguments) {
        SpringApplication.run(BillingApplication.class, arguments);
    }
}
