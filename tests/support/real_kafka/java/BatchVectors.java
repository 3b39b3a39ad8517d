import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.fasterxml.jackson.databind.node.ObjectNode;
import org.apache.kafka.common.header.Header;
import org.apache.kafka.common.record.internal.ControlRecordType;
import org.apache.kafka.common.record.internal.DefaultRecordBatch;
import org.apache.kafka.common.record.internal.EndTransactionMarker;
import org.apache.kafka.common.record.internal.MemoryRecords;
import org.apache.kafka.common.record.internal.Record;
import org.apache.kafka.common.record.internal.RecordBatch;
import org.apache.kafka.common.utils.Utils;
import org.apache.kafka.common.utils.internals.BufferSupplier;

import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.HexFormat;
import java.util.List;

/**
 * Gives record batches to Kafka's classes, with one command and one result a line. An exception gives "error ...".
 *
 * <ul>
 *   <li>{@code read HEX}: the members "batches" and "partialBytes" of a vector, read as the consumer does</li>
 *   <li>{@code compact HEX OFFSET...}: the batches in hex, after the log cleaner's filter has kept only these offsets</li>
 * </ul>
 */
public final class BatchVectors {

    private static final HexFormat HEX = HexFormat.of();

    public static void main(String[] args) throws Exception {
        BufferedReader in = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        PrintStream out = new PrintStream(System.out, true, StandardCharsets.UTF_8);
        for (String line = in.readLine(); line != null; line = in.readLine()) {
            List<String> words = List.of(line.split(" ", -1));
            MemoryRecords records = MemoryRecords.readableRecords(ByteBuffer.wrap(HEX.parseHex(words.get(1))));
            try {
                out.println(words.get(0).equals("read") ? read(records) : compact(records, words.subList(2, words.size())));
            } catch (RuntimeException e) {
                out.println("error " + e.toString().replace('\n', ' '));
            }
        }
    }

    private static String read(MemoryRecords records) {
        ObjectNode result = JsonNodeFactory.instance.objectNode();
        ArrayNode batches = result.putArray("batches");
        for (RecordBatch batch : records.batches()) {
            batch.ensureValid();
            describe((DefaultRecordBatch) batch, batches.addObject());
        }
        return result.put("partialBytes", records.sizeInBytes() - records.validBytes()).toString();
    }

    private static void describe(DefaultRecordBatch batch, ObjectNode form) {
        form.put("baseOffset", Long.toString(batch.baseOffset()))
            .put("lastOffset", Long.toString(batch.lastOffset()))
            .put("partitionLeaderEpoch", batch.partitionLeaderEpoch())
            .put("compression", batch.compressionType().name)
            .put("timestampType", batch.timestampType().name)
            .put("isTransactional", batch.isTransactional())
            .put("isControl", batch.isControlBatch())
            .put("hasDeleteHorizon", batch.deleteHorizonMs().isPresent())
            .put("baseTimestamp", Long.toString(batch.baseTimestamp()))
            .put("maxTimestamp", Long.toString(batch.maxTimestamp()))
            .put("producerId", Long.toString(batch.producerId()))
            .put("producerEpoch", batch.producerEpoch())
            .put("baseSequence", batch.baseSequence());
        ArrayNode records = form.putArray("records");
        try (var iterator = batch.streamingIterator(BufferSupplier.NO_CACHING)) {
            iterator.forEachRemaining(record -> describe(record, batch.isControlBatch(), records.addObject()));
        }
    }

    private static void describe(Record record, boolean isControl, ObjectNode form) {
        form.put("offset", Long.toString(record.offset()))
            .put("timestamp", Long.toString(record.timestamp()))
            .put("key", Utils.toNullableArray(record.key()))
            .put("value", Utils.toNullableArray(record.value()));
        ArrayNode headers = form.putArray("headers");
        for (Header header : record.headers()) {
            headers.addObject().put("key", header.key()).put("value", header.value());
        }
        if (isControl) {
            ControlRecordType type = ControlRecordType.parse(record.key());
            form.put("controlType", type.type());
            if (type == ControlRecordType.COMMIT || type == ControlRecordType.ABORT) {
                form.put("coordinatorEpoch", EndTransactionMarker.deserialize(record).coordinatorEpoch());
            }
        }
    }

    private static String compact(MemoryRecords records, List<String> keptOffsets) {
        long dayMs = 86_400_000L;
        MemoryRecords.RecordFilter filter = new MemoryRecords.RecordFilter(records.firstBatch().maxTimestamp(), dayMs) {
            @Override
            protected BatchRetentionResult checkBatchRetention(RecordBatch batch) {
                return new BatchRetentionResult(BatchRetention.RETAIN_EMPTY, false);
            }

            @Override
            protected boolean shouldRetainRecord(RecordBatch batch, Record record) {
                return keptOffsets.contains(Long.toString(record.offset()));
            }
        };
        var result = records.filterTo(filter, ByteBuffer.allocate(1024), BufferSupplier.NO_CACHING, Integer.MAX_VALUE);
        return HEX.formatHex(Utils.toArray(result.outputBuffer().flip()));
    }
}
