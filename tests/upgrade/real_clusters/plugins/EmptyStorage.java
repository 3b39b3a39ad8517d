import java.io.InputStream;
import java.util.Map;
import java.util.Optional;
import org.apache.kafka.server.log.remote.storage.LogSegmentData;
import org.apache.kafka.server.log.remote.storage.RemoteLogSegmentMetadata;
import org.apache.kafka.server.log.remote.storage.RemoteLogSegmentMetadata.CustomMetadata;
import org.apache.kafka.server.log.remote.storage.RemoteStorageManager;

/** Lets a broker enable tiered storage, for topics that never roll a segment. */
public class EmptyStorage implements RemoteStorageManager {
    public void configure(Map<String, ?> configs) {}

    public void close() {}

    public void deleteLogSegmentData(RemoteLogSegmentMetadata segment) {}

    public Optional<CustomMetadata> copyLogSegmentData(RemoteLogSegmentMetadata segment, LogSegmentData data) {
        throw new UnsupportedOperationException();
    }

    public InputStream fetchLogSegment(RemoteLogSegmentMetadata segment, int start) {
        throw new UnsupportedOperationException();
    }

    public InputStream fetchLogSegment(RemoteLogSegmentMetadata segment, int start, int end) {
        throw new UnsupportedOperationException();
    }

    public InputStream fetchIndex(RemoteLogSegmentMetadata segment, IndexType type) {
        throw new UnsupportedOperationException();
    }
}
