import com.fasterxml.jackson.databind.ObjectMapper;
import org.apache.kafka.common.config.ConfigDef;
import org.apache.kafka.server.config.ServerTopicConfigSynonyms;

import java.util.Map;
import java.util.TreeMap;

/** Prints the config definitions of one Kafka release as JSON: part, config name, facts. */
public final class ConfigFacts {

    public static void main(String[] arguments) throws Exception {
        var broker = facts(kafka.server.KafkaConfig.configDef());
        var modes = updateModes();
        broker.forEach((name, fact) -> fact.put("update_mode", modes.getOrDefault(name, "read-only")));
        var topic = facts(definitions("org.apache.kafka.storage.internals.log.LogConfig"));
        var synonyms = ServerTopicConfigSynonyms.TOPIC_CONFIG_SYNONYMS;
        topic.forEach((name, fact) -> fact.put("broker_config", synonyms.get(name)));
        System.out.println(new ObjectMapper().writeValueAsString(Map.of(
            "broker", broker, "topic", topic,
            "group", facts(definitions("org.apache.kafka.coordinator.group.GroupConfig")),
            "client_metrics", facts(definitions("org.apache.kafka.server.metrics.ClientMetricsConfigs")))));
    }

    private static Map<String, Map<String, Object>> facts(ConfigDef definitions) {
        var facts = new TreeMap<String, Map<String, Object>>();
        for (var key : definitions.configKeys().values()) {
            var fact = new TreeMap<String, Object>();
            fact.put("type", key.type.name());
            fact.put("required", !key.hasDefault());
            fact.put("default", key.hasDefault() ? ConfigDef.convertToString(key.defaultValue, key.type) : null);
            fact.put("valid", key.validator == null ? null : key.validator.toString());
            fact.put("internal", key.internalConfig);
            facts.put(key.name, fact);
        }
        return facts;
    }

    private static ConfigDef definitions(String owner) throws Exception {
        try {
            for (var field : Class.forName(owner).getDeclaredFields()) {
                if (field.getName().matches("CONFIG(_DEF)?")) {
                    field.setAccessible(true);
                    return (ConfigDef) field.get(null);
                }
            }
        } catch (ClassNotFoundException e) {
            return new ConfigDef(); // Kafka 3.9 has no group configs.
        }
        throw new IllegalStateException(owner + " has no definitions");
    }

    @SuppressWarnings("unchecked")
    private static Map<String, String> updateModes() throws Exception {
        Class<?> owner;
        Object instance = null;
        try {
            owner = Class.forName("org.apache.kafka.server.config.DynamicBrokerConfig");
        } catch (ClassNotFoundException e) {
            owner = Class.forName("kafka.server.DynamicBrokerConfig$");
            instance = owner.getField("MODULE$").get(null);
        }
        return (Map<String, String>) owner.getMethod("dynamicConfigUpdateModes").invoke(instance);
    }
}
