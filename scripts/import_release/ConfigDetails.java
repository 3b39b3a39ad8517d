import com.fasterxml.jackson.databind.ObjectMapper;
import org.apache.kafka.common.config.ConfigDef;
import org.apache.kafka.coordinator.group.GroupConfig;
import org.apache.kafka.server.config.DynamicBrokerConfig;
import org.apache.kafka.server.config.ServerTopicConfigSynonyms;
import org.apache.kafka.server.metrics.ClientMetricsConfigs;
import org.apache.kafka.storage.internals.log.LogConfig;

import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import java.util.TreeMap;

/**
 * Prints the config facts that are kept only for the newest release, as JSON: part, config name, facts.
 * Unlike ConfigFacts, it need not compile against older releases.
 */
public final class ConfigDetails {

    public static void main(String[] arguments) throws Exception {
        var broker = details(kafka.server.KafkaConfig.configDef().configKeys());
        broker.forEach(ConfigDetails::addBrokerDetails);
        var topic = details(LogConfig.configKeys());
        topic.forEach(ConfigDetails::addFallbacks);
        var group = details(GroupConfig.CONFIG_DEF.configKeys());
        group.forEach((name, facts) -> facts.put("broker_config", GroupConfig.brokerSynonym(name).orElse(null)));
        System.out.println(new ObjectMapper().writeValueAsString(Map.of(
            "broker", broker, "topic", topic, "group", group,
            "client_metrics", details(ClientMetricsConfigs.configDef().configKeys()))));
    }

    private static Map<String, Map<String, Object>> details(Map<String, ConfigDef.ConfigKey> keys) {
        var details = new TreeMap<String, Map<String, Object>>();
        keys.forEach((name, key) -> details.put(name, new TreeMap<>(Map.of(
            "importance", key.importance.name(), "sensitive", key.type.isSensitive()))));
        return details;
    }

    private static void addBrokerDetails(String name, Map<String, Object> facts) {
        var synonyms = DynamicBrokerConfig.brokerConfigSynonyms(name, false);
        if (synonyms.size() > 1) {
            facts.put("synonyms", synonyms);
        }
        var listenerOverride = new Properties();
        listenerOverride.put("listener.name.any." + name, "");
        if (DynamicBrokerConfig.DYNAMIC_SECURITY_CONFIGS.contains(name)) {
            facts.put("listeners", "only");
        } else if (DynamicBrokerConfig.perBrokerConfigs(listenerOverride).isEmpty()) {
            facts.put("listeners", "cluster-wide");
        }
    }

    /** The first synonym is the broker config. The others are its fallbacks, each with its own unit of time. */
    private static void addFallbacks(String name, Map<String, Object> facts) {
        var synonyms = ServerTopicConfigSynonyms.ALL_TOPIC_CONFIG_SYNONYMS.getOrDefault(name, List.of());
        facts.put("broker_fallbacks", synonyms.stream().skip(1).map(synonym -> {
            var fallback = new LinkedHashMap<String, Object>();
            fallback.put("name", synonym.name());
            fallback.put("ms", Long.parseLong(synonym.converter().apply("1")));
            return fallback;
        }).toList());
    }
}
