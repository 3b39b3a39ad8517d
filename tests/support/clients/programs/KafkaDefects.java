import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.net.SocketTimeoutException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.*;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import java.util.stream.Collectors;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.common.KafkaFuture;
import org.apache.kafka.common.Uuid;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.message.*;
import org.apache.kafka.common.protocol.ApiKeys;
import org.apache.kafka.common.protocol.ApiMessage;
import org.apache.kafka.common.protocol.Errors;
import org.apache.kafka.common.requests.AbstractResponse;
import org.apache.kafka.common.requests.RequestHeader;
import org.apache.kafka.common.requests.RequestUtils;

/**
 * Reproduces a defect of Kafka's nodes or admin client, and prints what it has observed. Argument: CASE.
 *
 * <p>It needs only Kafka's jars, so that it can go into a bug report. Most cases damage a node, so it takes no address:
 * it starts its own nodes on 127.0.0.1 from its class path. It leaves their data and logs in a temporary directory.
 */
public class KafkaDefects {
    private static final String HOST = "127.0.0.1";
    private static final String CLUSTER_ID = Uuid.randomUuid().toString();
    private static final String METADATA_TOPIC = "__cluster_metadata";
    private static final String TOPIC = "orders";
    private static final String SNAPSHOT_INTERVAL = "metadata.log.max.snapshot.interval.ms";
    private static final ConfigResource ALL_BROKERS = new ConfigResource(ConfigResource.Type.BROKER, "");
    private static final ConfigResource OWN_BROKER = new ConfigResource(ConfigResource.Type.BROKER, "1");
    private static final int RESPONSE_TIMEOUT_MS = 15_000;
    /** The time that a node gets to apply a change or to resign. */
    private static final int SETTLE_MS = 3_000;

    public static void main(String[] arguments) throws Exception {
        Map<String, Callable<String>> cases = new TreeMap<>();
        cases.put("thread-count", KafkaDefects::doubleThreadsTwice);
        cases.put("stale-snapshot", KafkaDefects::halveThreadsAfterSnapshot);
        cases.put("follower-pool", KafkaDefects::sizeFollowerPoolByOldName);
        cases.put("listener-config", KafkaDefects::combineListenerConfigs);
        cases.put("provider-allowlist", KafkaDefects::excludeConfigProvider);
        cases.put("offline-directory", KafkaDefects::loseDirectoryOfDeletedTopic);
        cases.put("cleared-elr", KafkaDefects::deleteTopicWithClearedElr);
        cases.put("cancelled-reassignment", KafkaDefects::removeLastKnownLeader);
        cases.put("duplicate-resource", KafkaDefects::alterResourceTwice);
        cases.put("duplicate-unknown-resource", KafkaDefects::alterUnknownResourceTwice);
        cases.put("early-fetch", KafkaDefects::fetchBeforeAuthorizerIsReady);
        cases.put("json-nan", KafkaDefects::readNanFromJson);
        cases.put("json-byte", KafkaDefects::readUnsignedByteFromJson);
        cases.put("scram-replacement", KafkaDefects::replaceLastCredential);
        cases.put("padded-group-config", KafkaDefects::padGroupConfig);
        cases.put("partial-feature-update", KafkaDefects::updateFeaturesPartly);
        cases.put("empty-topic-name", KafkaDefects::describeEmptyName);
        cases.put("missing-snapshot", KafkaDefects::fetchMissingSnapshot);
        cases.put("leader-change", KafkaDefects::unregisterAfterLeaderChange);
        cases.put("no-leader", KafkaDefects::describeQuorumAfterElection);
        if (arguments.length != 1 || !cases.containsKey(arguments[0])) {
            System.err.println("expected one of: " + String.join(", ", cases.keySet()));
            System.exit(2);
        }
        Runnable killNodes = () -> ProcessHandle.current().children().forEach(ProcessHandle::destroyForcibly);
        Runtime.getRuntime().addShutdownHook(new Thread(killNodes));
        System.out.println(cases.get(arguments[0]).call());
    }

    private static String doubleThreadsTwice() throws Exception {
        Node node = Node.startCombined("num.io.threads=2");
        node.setConfigs(ALL_BROKERS, "log.retention.ms=-1", "num.io.threads=4", "num.io.threads=8");
        return compareRetentionAcrossRestart(node);
    }

    private static String halveThreadsAfterSnapshot() throws Exception {
        Node node = Node.startCombined("num.replica.fetchers=2", SNAPSHOT_INTERVAL + "=1000");
        node.setConfigs(ALL_BROKERS, "num.replica.fetchers=4");
        node.settings.add(SNAPSHOT_INTERVAL + "=3600000");
        node.restart();
        node.setConfigs(ALL_BROKERS, "num.replica.fetchers=2", "num.replica.fetchers=1", "log.retention.ms=-1");
        return compareRetentionAcrossRestart(node);
    }

    private static String sizeFollowerPoolByOldName() throws Exception {
        Node node = Node.startCombined();
        node.setConfigs(ALL_BROKERS, "log.retention.ms=-1", "remote.fetch.max.wait.ms=600");
        node.settings.add("remote.log.manager.thread.pool.size=10");
        return compareRetentionAcrossRestart(node);
    }

    private static String combineListenerConfigs() throws Exception {
        Node node = Node.startCombined();
        node.setConfigs(OWN_BROKER,
            "log.retention.ms=-1", "max.connections=1000", "listener.name.plaintext.ssl.client.auth=requested");
        return compareRetentionAcrossRestart(node);
    }

    private static String excludeConfigProvider() throws Exception {
        Node node = Node.startCombined("config.providers=file",
            "config.providers.file.class=org.apache.kafka.common.config.provider.FileConfigProvider");
        node.setConfigs(ALL_BROKERS, "log.retention.ms=-1");
        node.jvmOptions.add("-Dorg.apache.kafka.automatic.config.providers=none");
        return compareRetentionAcrossRestart(node);
    }

    private static String compareRetentionAcrossRestart(Node node) throws Exception {
        node.require(node.controllerPort, 7, buildTopicCreation());
        var topic = new ConfigResource(ConfigResource.Type.TOPIC, TOPIC);
        String before = node.readConfig(topic, "retention.ms");
        node.restart();
        String after = node.readConfig(topic, "retention.ms");
        return before.equals(after) ? "retention stays " + before : "retention " + before + " becomes " + after;
    }

    private static String loseDirectoryOfDeletedTopic() throws Exception {
        Node node = Node.startController();
        var broker = new SimulatedBroker(node, 5);
        broker.createTopic();
        broker.setFenced(true);
        node.deleteTopic();
        broker.setFenced(false);
        return node.observe(1, broker.buildHeartbeat().setOfflineLogDirs(broker.registration.logDirs()));
    }

    private static String deleteTopicWithClearedElr() throws Exception {
        Node node = Node.startController();
        var broker = new SimulatedBroker(node, 5);
        broker.createTopic();
        broker.setFenced(true);
        node.require(node.controllerPort, 1, buildTopicChange("min.insync.replicas", "2"));
        node.deleteTopic();
        broker.crash();
        return node.observe(3, broker.registration);
    }

    private static String removeLastKnownLeader() throws Exception {
        Node node = Node.startController();
        var original = new SimulatedBroker(node, 5);
        var added = new SimulatedBroker(node, 6);
        original.createTopic();
        added.register();
        added.setFenced(false);
        // It stays fenced, so that the reassignment cannot complete.
        new SimulatedBroker(node, 7).register();
        node.require(node.controllerPort, 1, buildTopicChange("unclean.leader.election.enable", "true"));
        node.require(node.controllerPort, 0, buildReassignment(List.of(6, 7)));
        original.setFenced(true);
        added.setFenced(true);
        node.require(node.controllerPort, 0, buildReassignment(null));
        original.crash();
        original.register();
        return node.observe(1, added.buildHeartbeat());
    }

    private static String alterResourceTwice() throws Exception {
        var resource = new AlterConfigsRequestData.AlterConfigsResource()
            .setResourceType(ConfigResource.Type.TOPIC.id()).setResourceName(TOPIC);
        var request = new AlterConfigsRequestData();
        request.resources().addAll(List.of(resource, resource.duplicate()));
        Node node = Node.startCombined();
        return node.describeResponse(node.brokerPort, 2, request);
    }

    private static String alterUnknownResourceTwice() throws Exception {
        var resource = new AlterConfigsRequestData.AlterConfigsResource().setResourceType((byte) 99).setResourceName(TOPIC);
        var request = new AlterConfigsRequestData();
        request.resources().addAll(List.of(resource, resource.duplicate()));
        Node node = Node.startController();
        return node.describeResponse(node.controllerPort, 2, request);
    }

    private static String fetchBeforeAuthorizerIsReady() throws Exception {
        Node node = new Node(1);
        node.settings.add("authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer");
        node.settings.add("allow.everyone.if.no.acl.found=true");
        // Without the second voter, the node never loads its metadata.
        node.formatWithVoters(List.of(node, new Node(2)));
        node.launch();
        var topic = new FetchRequestData.FetchTopic()
            .setTopicId(Uuid.METADATA_TOPIC_ID).setPartitions(List.of(new FetchRequestData.FetchPartition()));
        var request = new FetchRequestData().setTopics(List.of(topic));
        return Node.findError(retry(() -> node.send(node.controllerPort, 13, request))).name();
    }

    private static String readNanFromJson() throws IOException {
        var operation = new AlterClientQuotasRequestData.OpData().setValue(Double.NaN);
        String text = AlterClientQuotasRequestDataJsonConverter.OpDataJsonConverter.write(operation, (short) 1).toString();
        var json = new ObjectMapper().readTree(text);
        try {
            return "reads " + AlterClientQuotasRequestDataJsonConverter.OpDataJsonConverter.read(json, (short) 1).value();
        } catch (NumberFormatException error) {
            return "rejects " + json.get("value");
        }
    }

    private static String readUnsignedByteFromJson() throws IOException {
        var json = new ObjectMapper().readTree("{\"electionType\": 130, \"topicPartitions\": null, \"timeoutMs\": 1}");
        return "130 becomes " + ElectLeadersRequestDataJsonConverter.read(json, (short) 2).electionType();
    }

    private static String replaceLastCredential() throws Exception {
        var info = new ScramCredentialInfo(ScramMechanism.SCRAM_SHA_512, 4096);
        try (Admin admin = Node.startCombined().connectToBroker()) {
            admin.alterUserScramCredentials(List.of(new UserScramCredentialUpsertion("bob", info, "b"))).all().get();
            Thread.sleep(SETTLE_MS);
            admin.alterUserScramCredentials(List.of(
                new UserScramCredentialDeletion("bob", info.mechanism()),
                new UserScramCredentialUpsertion("alice", info, "a"))).all().get();
            Thread.sleep(SETTLE_MS);
            return "users " + admin.describeUserScramCredentials().users().get();
        }
    }

    private static String padGroupConfig() throws Exception {
        // The type and ListConfigResources are looked up, so that this file also compiles with releases that lack them.
        var group = new ConfigResource(ConfigResource.Type.valueOf("GROUP"), "billing");
        Node node = Node.startCombined();
        node.setConfigs(group, "consumer.heartbeat.interval.ms= 6000 ");
        var request = ApiKeys.forId(74).messageType.newRequest();
        request.getClass().getMethod("setResourceTypes", List.class).invoke(request, List.of(group.type().id()));
        boolean isListed = node.require(node.brokerPort, 1, request).toString().contains(group.name());
        return isListed ? "the group is listed" : "the group is not listed";
    }

    private static String updateFeaturesPartly() throws Exception {
        Node node = Node.startController();
        var request = new UpdateFeaturesRequestData();
        // Level 1 is a valid upgrade only of the first.
        for (String feature : List.of("kraft.version", "metadata.version")) {
            request.featureUpdates().add(
                new UpdateFeaturesRequestData.FeatureUpdateKey().setFeature(feature).setMaxVersionLevel((short) 1));
        }
        String response = node.describeResponse(node.controllerPort, 1, request);
        Thread.sleep(SETTLE_MS);
        boolean isStatic = node.describeQuorum().currentVoters().get(0).replicaDirectoryId().equals(Uuid.ZERO_UUID);
        return response + (isStatic ? "; static quorum" : "; dynamic quorum");
    }

    private static String describeEmptyName() throws Exception {
        Node node = Node.startCombined();
        node.require(node.controllerPort, 7, buildTopicCreation());
        Thread.sleep(SETTLE_MS);
        var request = new DescribeTopicPartitionsRequestData();
        for (String name : List.of("", TOPIC)) {
            request.topics().add(new DescribeTopicPartitionsRequestData.TopicRequest().setName(name));
        }
        var response = (DescribeTopicPartitionsResponseData) node.send(node.brokerPort, 0, request).data();
        return TOPIC + ": " + Errors.forCode(response.topics().find(TOPIC).errorCode());
    }

    private static String fetchMissingSnapshot() throws Exception {
        Node node = Node.startController();
        var partition = new FetchSnapshotRequestData.PartitionSnapshot()
            .setCurrentLeaderEpoch(node.describeQuorum().leaderEpoch())
            .setSnapshotId(new FetchSnapshotRequestData.SnapshotId().setEndOffset(1_000_000).setEpoch(1));
        var topic = new FetchSnapshotRequestData.TopicSnapshot().setName(METADATA_TOPIC).setPartitions(List.of(partition));
        return node.describeResponse(node.controllerPort, 1, new FetchSnapshotRequestData().setTopics(List.of(topic)));
    }

    private static String unregisterAfterLeaderChange() throws Exception {
        List<Node> nodes = List.of(new Node(1), new Node(2), new Node(3));
        for (Node node : nodes) {
            node.formatWithVoters(nodes);
            node.launch();
        }
        Node leader = findLeader(nodes);
        for (Node node : nodes) {
            retry(() -> node.requireRegistrations(nodes.size()));
        }
        new SimulatedBroker(leader, 5).register();
        try (Admin admin = Admin.create(Map.of("bootstrap.controllers", HOST + ":" + leader.controllerPort))) {
            // The client now knows the leader.
            admin.describeMetadataQuorum().quorumInfo().get();
            leader.signal("STOP");
            findLeader(nodes.stream().filter(node -> node != leader).toList());
            leader.signal("CONT");
            Thread.sleep(SETTLE_MS);
            String first = describeResult(admin.unregisterBroker(5).all());
            // For comparison, this call looks for the new leader.
            admin.describeMetadataQuorum().quorumInfo().get();
            return first + "; after another call: " + describeResult(admin.unregisterBroker(5).all());
        }
    }

    private static String describeQuorumAfterElection() throws Exception {
        List<Node> nodes = List.of(new Node(1), new Node(2));
        for (Node node : nodes) {
            node.formatWithVoters(nodes);
            node.launch();
        }
        Node leader = findLeader(nodes);
        retry(() -> leader.requireRegistrations(nodes.size()));
        Node follower = nodes.get(leader == nodes.get(0) ? 1 : 0);
        // The election lasts for as long as the follower is paused, so the client cannot miss it.
        follower.signal("STOP");
        retry(leader::requireNoLeader);
        Map<String, Object> settings = Map.of("bootstrap.controllers", HOST + ":" + leader.controllerPort);
        var options = new DescribeMetadataQuorumOptions().timeoutMs(RESPONSE_TIMEOUT_MS);
        try (Admin admin = Admin.create(settings)) {
            Thread.sleep(SETTLE_MS);
            follower.signal("CONT");
            findLeader(nodes);
            String first = describeResult(admin.describeMetadataQuorum(options).quorumInfo());
            try (Admin newAdmin = Admin.create(settings)) {
                return first + "; a new client: " + describeResult(newAdmin.describeMetadataQuorum(options).quorumInfo());
            }
        }
    }

    private static Node findLeader(List<Node> nodes) throws Exception {
        var candidates = new ArrayList<>(nodes);
        return retry(() -> {
            Collections.rotate(candidates, 1);
            candidates.get(0).describeQuorum();
            return candidates.get(0);
        });
    }

    private static String describeResult(KafkaFuture<?> result) throws InterruptedException {
        try {
            result.get();
            return Errors.NONE.name();
        } catch (ExecutionException error) {
            return Errors.forException(error.getCause()).name();
        }
    }

    private static ApiMessage buildTopicCreation() {
        var request = new CreateTopicsRequestData();
        request.topics().add(
            new CreateTopicsRequestData.CreatableTopic().setName(TOPIC).setNumPartitions(1).setReplicationFactor((short) 1));
        return request;
    }

    private static ApiMessage buildTopicChange(String name, String value) {
        var resource = new IncrementalAlterConfigsRequestData.AlterConfigsResource()
            .setResourceType(ConfigResource.Type.TOPIC.id()).setResourceName(TOPIC);
        resource.configs().add(new IncrementalAlterConfigsRequestData.AlterableConfig()
            .setConfigOperation(AlterConfigOp.OpType.SET.id()).setName(name).setValue(value));
        var request = new IncrementalAlterConfigsRequestData();
        request.resources().add(resource);
        return request;
    }

    /** Null cancels the reassignment. */
    private static ApiMessage buildReassignment(List<Integer> replicas) {
        var partition = new AlterPartitionReassignmentsRequestData.ReassignablePartition().setReplicas(replicas);
        var topic = new AlterPartitionReassignmentsRequestData.ReassignableTopic()
            .setName(TOPIC).setPartitions(List.of(partition));
        return new AlterPartitionReassignmentsRequestData().setTopics(List.of(topic));
    }

    private static <T> T retry(Callable<T> attempt) throws Exception {
        long deadline = System.currentTimeMillis() + 90_000;
        while (true) {
            try {
                return attempt.call();
            } catch (IOException error) {
                if (System.currentTimeMillis() > deadline) {
                    throw error;
                }
                Thread.sleep(200);
            }
        }
    }

    /** Sends the requests of a broker with one log directory. */
    private static class SimulatedBroker {
        /** Longer than the default of broker.session.timeout.ms. */
        private static final int DOWNTIME_MS = 12_000;

        final BrokerRegistrationRequestData registration;
        private final Node controller;
        private long epoch;

        SimulatedBroker(Node controller, int id) throws IOException {
            this.controller = controller;
            registration = new BrokerRegistrationRequestData().setBrokerId(id).setClusterId(CLUSTER_ID)
                .setIncarnationId(Uuid.randomUuid()).setLogDirs(List.of(Uuid.randomUuid()));
            registration.listeners().add(new BrokerRegistrationRequestData.Listener()
                .setName("PLAINTEXT").setHost(HOST).setPort(controller.brokerPort));
            var request = new ApiVersionsRequestData().setClientSoftwareName("defects").setClientSoftwareVersion("1");
            var versions = (ApiVersionsResponseData) controller.require(controller.controllerPort, 4, request);
            for (var feature : versions.supportedFeatures()) {
                registration.features().add(new BrokerRegistrationRequestData.Feature().setName(feature.name())
                    .setMinSupportedVersion(feature.minVersion()).setMaxSupportedVersion(feature.maxVersion()));
            }
        }

        void register() throws IOException {
            var response = (BrokerRegistrationResponseData) controller.require(controller.controllerPort, 3, registration);
            epoch = response.brokerEpoch();
        }

        BrokerHeartbeatRequestData buildHeartbeat() {
            return new BrokerHeartbeatRequestData()
                .setBrokerId(registration.brokerId()).setBrokerEpoch(epoch).setCurrentMetadataOffset(Integer.MAX_VALUE);
        }

        void setFenced(boolean isFenced) throws IOException {
            controller.require(controller.controllerPort, 1, buildHeartbeat().setWantFence(isFenced));
        }

        /** Join as the first broker, which therefore gets the topic's only replica. */
        void createTopic() throws IOException {
            register();
            setFenced(false);
            controller.require(controller.controllerPort, 7, buildTopicCreation());
        }

        void crash() throws InterruptedException {
            Thread.sleep(DOWNTIME_MS);
            registration.setIncarnationId(Uuid.randomUuid());
        }
    }

    /** A Kafka process. Of two settings with one name, the later applies. */
    private static class Node {
        final int id;
        final int controllerPort = findFreePort();
        final int brokerPort = findFreePort();
        final List<String> settings = new ArrayList<>();
        final List<String> jvmOptions = new ArrayList<>(List.of("-Xmx512m", "-XX:TieredStopAtLevel=1"));
        private final Path directory = Files.createTempDirectory("kafka-defect-");
        private final Path configFile = directory.resolve("server.properties");
        private boolean isCombined;
        Process process;

        Node(int id) throws IOException {
            this.id = id;
            Collections.addAll(settings, "node.id=" + id, "process.roles=controller", "log.dirs=" + directory.resolve("data"),
                "controller.listener.names=CONTROLLER", "listeners=CONTROLLER://" + HOST + ":" + controllerPort);
            System.err.println("node " + id + " is in " + directory);
        }

        static Node startController() throws Exception {
            Node node = new Node(1);
            node.formatWithVoters(List.of(node));
            node.start();
            return node;
        }

        static Node startCombined(String... settings) throws Exception {
            Node node = new Node(1);
            node.isCombined = true;
            node.settings.add("process.roles=broker,controller");
            node.settings.add(
                "listeners=CONTROLLER://%s:%d,PLAINTEXT://%s:%d".formatted(HOST, node.controllerPort, HOST, node.brokerPort));
            Collections.addAll(node.settings, settings);
            node.formatWithVoters(List.of(node));
            node.start();
            return node;
        }

        private static int findFreePort() throws IOException {
            try (var listener = new ServerSocket(0, 1, InetAddress.getByName(HOST))) {
                return listener.getLocalPort();
            }
        }

        void formatWithVoters(List<Node> voters) throws Exception {
            var entries = voters.stream().map(voter -> voter.id + "@" + HOST + ":" + voter.controllerPort);
            settings.add("controller.quorum.voters=" + entries.collect(Collectors.joining(",")));
            var arguments =
                List.of("kafka.tools.StorageTool", "format", "--cluster-id=" + CLUSTER_ID, "--config=" + configFile);
            if (startJava(arguments).waitFor() != 0) {
                throw new IOException("cannot format " + directory);
            }
        }

        private Process startJava(List<String> arguments) throws IOException {
            Files.write(configFile, settings);
            var command = new ArrayList<>(
                List.of(System.getProperty("java.home") + "/bin/java", "-cp", System.getProperty("java.class.path")));
            command.addAll(jvmOptions);
            command.addAll(arguments);
            var log = ProcessBuilder.Redirect.appendTo(directory.resolve("server.log").toFile());
            return new ProcessBuilder(command).redirectErrorStream(true).redirectOutput(log).start();
        }

        void launch() throws IOException {
            process = startJava(List.of("kafka.Kafka", configFile.toString()));
        }

        void start() throws Exception {
            launch();
            retry(() -> requireRegistrations(1));
            if (isCombined) {
                retry(() -> require(brokerPort, 0, new ApiVersionsRequestData()));
            }
        }

        void restart() throws Exception {
            process.destroy();
            process.waitFor();
            start();
        }

        void signal(String name) throws Exception {
            new ProcessBuilder("sh", "-c", "kill -" + name + " " + process.pid()).start().waitFor();
        }

        Admin connectToBroker() {
            return Admin.create(Map.of("bootstrap.servers", HOST + ":" + brokerPort));
        }

        /** Set each NAME=VALUE once the previous one is in effect. */
        void setConfigs(ConfigResource resource, String... configs) throws Exception {
            try (Admin admin = connectToBroker()) {
                for (String config : configs) {
                    String[] parts = config.split("=");
                    var change = new AlterConfigOp(new ConfigEntry(parts[0], parts[1]), AlterConfigOp.OpType.SET);
                    admin.incrementalAlterConfigs(Map.of(resource, List.of(change))).all().get();
                    Thread.sleep(SETTLE_MS);
                }
            }
        }

        String readConfig(ConfigResource resource, String name) throws Exception {
            Thread.sleep(SETTLE_MS);
            try (Admin admin = connectToBroker()) {
                return admin.describeConfigs(List.of(resource)).all().get().get(resource).get(name).value();
            }
        }

        void deleteTopic() throws IOException {
            var request = new DeleteTopicsRequestData().setTopicNames(List.of(TOPIC)).setTimeoutMs(RESPONSE_TIMEOUT_MS);
            require(controllerPort, 5, request);
        }

        Void requireRegistrations(int count) throws IOException {
            var request = new DescribeClusterRequestData().setEndpointType(EndpointType.CONTROLLER.id());
            if (((DescribeClusterResponseData) require(controllerPort, 1, request)).brokers().size() < count) {
                throw new IOException("expected " + count + " registered controllers");
            }
            return null;
        }

        Void requireNoLeader() throws IOException {
            var request = new DescribeClusterRequestData().setEndpointType(EndpointType.CONTROLLER.id());
            if (((DescribeClusterResponseData) require(controllerPort, 1, request)).controllerId() != -1) {
                throw new IOException("expected no leader");
            }
            return null;
        }

        /** Fails unless this node leads. */
        DescribeQuorumResponseData.PartitionData describeQuorum() throws IOException {
            var topic = new DescribeQuorumRequestData.TopicData()
                .setTopicName(METADATA_TOPIC).setPartitions(List.of(new DescribeQuorumRequestData.PartitionData()));
            var request = new DescribeQuorumRequestData().setTopics(List.of(topic));
            return ((DescribeQuorumResponseData) require(controllerPort, 2, request)).topics().get(0).partitions().get(0);
        }

        /** Send a request to the controller, and describe the response and what becomes of the node. */
        String observe(int version, ApiMessage request) throws Exception {
            int epoch = describeQuorum().leaderEpoch();
            String response = describeResponse(controllerPort, version, request);
            Thread.sleep(SETTLE_MS);
            return response + (retry(this::describeQuorum).leaderEpoch() > epoch ? "; resigns" : "; still leads");
        }

        String describeResponse(int port, int version, ApiMessage request) {
            try {
                return findError(send(port, version, request)).name();
            } catch (SocketTimeoutException error) {
                return "no response";
            } catch (IOException error) {
                return "disconnected";
            }
        }

        /** Send a request that must succeed. */
        ApiMessage require(int port, int version, ApiMessage request) throws IOException {
            AbstractResponse response = send(port, version, request);
            if (findError(response) != Errors.NONE) {
                throw new IOException("expected no error: " + response.data());
            }
            return response.data();
        }

        private static Errors findError(AbstractResponse response) {
            return response.errorCounts().keySet().stream().filter(error -> error != Errors.NONE).findAny().orElse(Errors.NONE);
        }

        AbstractResponse send(int port, int version, ApiMessage request) throws IOException {
            var header = new RequestHeader(ApiKeys.forId(request.apiKey()), (short) version, "defects", 1);
            ByteBuffer frame = RequestUtils.serialize(header.data(), header.headerVersion(), request, (short) version);
            try (var socket = new Socket(HOST, port)) {
                socket.setSoTimeout(RESPONSE_TIMEOUT_MS);
                var output = new DataOutputStream(socket.getOutputStream());
                output.writeInt(frame.remaining());
                output.write(frame.array(), 0, frame.remaining());
                var input = new DataInputStream(socket.getInputStream());
                return AbstractResponse.parseResponse(ByteBuffer.wrap(input.readNBytes(input.readInt())), header);
            }
        }
    }
}
