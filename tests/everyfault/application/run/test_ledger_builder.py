"""A ledger has what the application fetched, wrote and committed, and what the broker stores."""

from collections import Counter

import pytest

from everyfault.application.model.fault_log import FaultLog
from everyfault.application.model.transfers import WriteState
from everyfault.application.run.ledger_builder import LedgerBuilder
from everyfault.application.run.run_state import OutputMark
from kafkaproto.messages.metadata_request import MetadataRequestTopic
from mockcontroller.node.errors import ClusterStateError
from tests.everyfault.application.runs import RELAY, build_attempt, build_request
from tests.everyfault.application.simulated_run import GROUP, INPUT, OUTPUT, SimulatedRun, build_records


@pytest.fixture
def run(tmp_path):
    run = SimulatedRun(tmp_path)
    run.traffic.begin_attempt()
    run.state.record_attempt(RELAY)
    return run


async def build_ledger(run):
    return await LedgerBuilder(run.context).build(FaultLog())


def list_values(entries):
    return "".join(entry.value.decode() for entry in entries)


@pytest.mark.parametrize("offset", [0, 1, 2, 3])
async def test_record_at_the_committed_offset_is_still_unread(run, offset):
    run.commit(offset)

    ledger = await build_ledger(run)

    assert ledger.committed[INPUT] == {(0, earlier) for earlier in range(offset)}
    assert (ledger.has_unread_records, ledger.groups) == (offset < 3, {GROUP})


async def test_record_is_committed_only_once_each_group_has_passed_it(run):
    run.commit(3)
    run.commit(1, group="audit")

    assert (await build_ledger(run)).committed[INPUT] == {(0, 0)}


async def test_only_delivered_input_counts_as_fetched(run):
    run.fetch(offset=1)

    ledger = await build_ledger(run)

    assert (list_values(ledger.fetched_inputs), len(ledger.inputs), ledger.has_refetched) == ("bc", 3, False)


async def test_second_delivery_of_a_record_is_noted(run):
    run.fetch()
    run.fetch(offset=2)

    assert (await build_ledger(run)).has_refetched


async def test_write_has_the_offsets_of_its_acknowledgement(run):
    run.write("a")
    run.begin_write("x")
    run.write("bc")

    ledger = await build_ledger(run)

    assert [(write.state, [entry.offset for entry in write.entries]) for write in ledger.writes] == [
        (WriteState.ACKNOWLEDGED, [0]),
        (WriteState.UNACKNOWLEDGED, [-1]),
        (WriteState.ACKNOWLEDGED, [1, 2]),
    ]
    assert list_values(ledger.logs[OUTPUT].entries) == "abc"


async def test_marker_of_a_transaction_is_no_record(run):
    run.write("ab", is_transactional=True)
    run.commit_transaction()

    log = (await build_ledger(run)).logs[OUTPUT]

    assert (list_values(log.entries), log.gaps) == ("ab", set())


async def test_record_of_an_earlier_run_hides_no_loss(run):
    run.broker.create_topic("audit")
    run.broker.append("audit", build_records("a"))
    builder = LedgerBuilder(run.context)
    await builder.exclude_existing_records(["audit"])
    run.write("b", topic="audit")

    assert list_values((await builder.build(FaultLog())).logs["audit"].entries) == "b"


def damage_last_batch(run, topic):
    batches = run.broker.batches[topic]
    batches[-1] = batches[-1][:-1] + b"\xff"


async def test_other_topic_that_cannot_be_decoded_is_listed(run):
    run.broker.create_topic("audit")
    run.write("a", topic="audit")
    damage_last_batch(run, "audit")

    ledger = await build_ledger(run)

    assert (list(ledger.unreadable), "audit" in ledger.logs) == (["audit"], False)


async def test_output_that_cannot_be_decoded_gets_no_verdict(run):
    run.write("a")
    damage_last_batch(run, OUTPUT)

    with pytest.raises(ClusterStateError, match=f"the records of {OUTPUT} cannot be decoded"):
        await build_ledger(run)


async def test_missing_topic_is_awaited_only_if_a_consumer_asks_for_it(run):
    queries = [
        [MetadataRequestTopic(name=name) for name in names] for names in ([INPUT, "retries"], [OUTPUT, "errors"])
    ]
    run.state.record_attempt(build_attempt(*(build_request("Metadata", topics=topics) for topics in queries)))
    run.fetch()

    ledger = await build_ledger(run)

    assert (ledger.missing_topics, ledger.awaited_topics) == ({"retries", "errors"}, {"retries"})


async def test_writes_after_the_further_input_are_told_from_the_earlier_ones(run):
    run.write("ab")
    run.state.record_further_input(OutputMark(len(run.traffic.sent), 0, Counter()))
    run.write("a")

    assert list_values((await build_ledger(run)).late_output[OUTPUT]) == "a"
