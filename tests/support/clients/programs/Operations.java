import java.util.List;
import java.util.Map;
import java.util.Properties;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.AlterConfigOp;
import org.apache.kafka.clients.admin.ConfigEntry;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.common.KafkaFuture;
import org.apache.kafka.common.config.ConfigResource;

/** Java's Admin. {@code operations.py} says how such a program is called; TO=bootstrap.controllers asks controllers. */
class Operations {
    private static final String TO = System.getenv().getOrDefault("TO", "bootstrap.servers");
    private static final String TOPIC = "orders";

    /** What has configs. Controllers have some of their own. */
    private static final ConfigResource RESOURCE = TO.equals("bootstrap.servers")
        ? new ConfigResource(ConfigResource.Type.TOPIC, TOPIC) : new ConfigResource(ConfigResource.Type.BROKER, "3000");
    private static final ConfigEntry CHANGE = TO.equals("bootstrap.servers")
        ? new ConfigEntry("retention.ms", "60000") : new ConfigEntry("log.cleaner.threads", "2");

    public static void main(String[] arguments) {
        boolean allDone = true;
        try (Admin admin = Admin.create(settings(arguments[0]))) {
            for (String name : List.of(arguments).subList(1, arguments.length)) {
                String outcome = "done";
                try {
                    operation(admin, name).get();
                } catch (Exception error) {
                    Throwable reason = error.getCause() == null ? error : error.getCause();
                    outcome = ("failed " + reason).replace('\n', ' ');
                }
                System.out.println(outcome);
                allDone &= outcome.equals("done");
            }
        }
        System.exit(allDone ? 0 : 1);
    }

    private static KafkaFuture<?> operation(Admin admin, String name) {
        return switch (name) {
            case "topics" -> admin.listTopics().names();
            case "create" -> admin.createTopics(List.of(new NewTopic(TOPIC, 1, (short) 1))).all();
            case "cluster" -> admin.describeCluster().nodes();
            case "configs" -> admin.describeConfigs(List.of(RESOURCE)).all();
            case "alter" -> admin.incrementalAlterConfigs(
                Map.of(RESOURCE, List.of(new AlterConfigOp(CHANGE, AlterConfigOp.OpType.SET)))).all();
            case "features" -> admin.describeFeatures().featureMetadata();
            case "quorum" -> admin.describeMetadataQuorum().quorumInfo();
            case "unregister" -> admin.unregisterController(9990).all();
            default -> throw new IllegalArgumentException(name);
        };
    }

    private static Properties settings(String bootstrap) {
        Map<String, String> given = System.getenv();
        Properties found = new Properties();
        found.put(TO, bootstrap);
        if (given.containsKey("CA_FILE")) {
            found.put("security.protocol", "SSL");
            found.put("ssl.truststore.type", "PEM");
            found.put("ssl.truststore.location", given.get("CA_FILE"));
        }
        if (given.containsKey("SASL_USER")) {
            found.put("security.protocol", "SASL_SSL");
            found.put("sasl.mechanism", "SCRAM-SHA-512");
            found.put("sasl.jaas.config", String.format(
                "org.apache.kafka.common.security.scram.ScramLoginModule required username=\"%s\" password=\"%s\";",
                given.get("SASL_USER"), given.get("SASL_PASSWORD")));
        }
        return found;
    }
}
