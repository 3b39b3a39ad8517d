import org.apache.kafka.common.compress.Compression;
import org.apache.kafka.common.record.TimestampType;
import org.apache.kafka.common.record.internal.MemoryRecords;
import org.apache.kafka.common.record.internal.MemoryRecordsBuilder;
import org.apache.kafka.common.utils.Utils;

import java.nio.ByteBuffer;
import java.util.HexFormat;
import java.util.List;

/** Prints, in hex, a segment with every message format, codec and timestamp type, written by Kafka's own classes. */
public final class LegacyMessages {
    public static void main(String[] args) {
        long offset = 0;
        for (byte magic = 0; magic <= 2; magic++) {
            for (String codec : List.of("none", "gzip", "snappy", "lz4")) {
                for (TimestampType type : List.of(TimestampType.CREATE_TIME, TimestampType.LOG_APPEND_TIME)) {
                    MemoryRecordsBuilder builder = MemoryRecords.builder(
                        ByteBuffer.allocate(1024), magic, Compression.of(codec).build(), type, offset, 77L);
                    builder.appendWithOffset(offset, 1000L, "key".getBytes(), codec.getBytes());
                    builder.appendWithOffset(offset + 1, 3000L, null, "no key".getBytes());
                    builder.appendWithOffset(offset + 3, 2000L, "tombstone".getBytes(), null);
                    System.out.println(HexFormat.of().formatHex(Utils.toArray(builder.build().buffer())));
                    offset += 4;
                }
            }
        }
    }
}
