import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.DescribeMetadataQuorumOptions;
import org.apache.kafka.clients.admin.QuorumInfo;

import java.util.Properties;
import java.util.concurrent.ExecutionException;

/**
 * Removes the leader from the voters with Kafka's admin client, whose properties are on standard input. It then prints
 * the next leader's id, or the name of the error: first for that client, and then for a new one.
 */
public final class LeaderRemoval {
    private static final int TIMEOUT_MS = 8_000;

    public static void main(String[] args) throws Exception {
        Properties settings = new Properties();
        settings.load(System.in);
        try (Admin admin = Admin.create(settings)) {
            QuorumInfo quorum = admin.describeMetadataQuorum().quorumInfo().get();
            for (QuorumInfo.ReplicaState voter : quorum.voters()) {
                if (voter.replicaId() == quorum.leaderId()) {
                    admin.removeRaftVoter(voter.replicaId(), voter.replicaDirectoryId()).all().get();
                }
            }
            printLeader(admin);
        }
        try (Admin admin = Admin.create(settings)) {
            printLeader(admin);
        }
    }

    private static void printLeader(Admin admin) throws InterruptedException {
        var options = new DescribeMetadataQuorumOptions().timeoutMs(TIMEOUT_MS);
        try {
            System.out.println(admin.describeMetadataQuorum(options).quorumInfo().get().leaderId());
        } catch (ExecutionException error) {
            System.out.println(error.getCause().getClass().getSimpleName());
        }
    }
}
