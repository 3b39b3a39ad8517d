"""Copies a topic with confluent-kafka. It is correct unless --defect switches on a known mistake.

It writes one record at a time, so that a run without faults has exactly one Produce request for each.
"""

import argparse
import enum
import signal
import threading
import time
from collections.abc import Callable
from pathlib import Path

from confluent_input import list_next_offsets
from confluent_kafka import KafkaError, KafkaException, Message, Producer
from relay_input import Input
from situation_relays import SITUATION_RELAYS, SituationRelay

SHORT_FLUSH_TIMEOUT_S = 4
WORK_S = {"fast": 0.0, "slow": 0.55}
"""The time for each record. At the slow speed, 20 records span two auto-commits of the default interval, 5 s."""


class Defect(enum.StrEnum):
    COMMIT_FIRST = "commit-first"
    """Commits a record before it writes it."""
    AUTO_COMMIT = "auto-commit"
    """Leaves the commits to the client, which commits whatever was polled."""
    HIDDEN_AUTO_COMMIT = "hidden-auto-commit"
    """Commits after each write, but leaves auto-commit on."""
    UNCHECKED_FLUSH = "unchecked-flush"
    """Flushes with a timeout, and ignores that a record remains."""
    IGNORED_ERRORS = "ignored-errors"
    """Never looks at the result of a write."""
    UNCHECKED_LAST_WRITE = "unchecked-last-write"
    """Checks each write before the next one, and so never the last."""
    RETRY_AT_END = "retry-at-end"
    """Turns off the client's retries, and repeats a failed write after all later records."""
    NO_ACKS = "no-acks"
    """Writes with acks=0."""
    NO_IDEMPOTENCE = "no-idempotence"
    """Lets the client retry without sequence numbers."""
    ABORT_WITHOUT_REWIND = "abort-without-rewind"
    """Goes on with the next record after it aborts a transaction."""
    OFFSETS_OUTSIDE_TRANSACTION = "offsets-outside-transaction"
    """Commits with the consumer, after the transaction."""


TRANSACTION_DEFECTS = (Defect.ABORT_WITHOUT_REWIND, Defect.OFFSETS_OUTSIDE_TRANSACTION)
UNSAFE_PRODUCER_SETTINGS = {
    Defect.RETRY_AT_END: {"retries": 0},
    Defect.NO_ACKS: {"acks": 0},
    Defect.NO_IDEMPOTENCE: {"enable.idempotence": False},
}


class PlainRelay:
    """Writes a record, checks the result, and then commits. It exits on any error, and so delivers at least once."""

    def __init__(self, source: Input, options: argparse.Namespace) -> None:
        self._source = source
        self._topic = options.output_topic
        self._defect = options.defect
        settings = UNSAFE_PRODUCER_SETTINGS.get(self._defect, {"enable.idempotence": True})
        self._producer = create_producer(options.bootstrap_server, settings)
        self._uncommitted: list[Message] = []
        self._failed_writes: list[Message] = []

    def copy(self, message: Message) -> None:
        match self._defect:
            case Defect.COMMIT_FIRST:
                self._source.commit(list_next_offsets([message]))
                self.write_with_check(message)
            case Defect.AUTO_COMMIT:
                self.write_with_check(message)
            case Defect.IGNORED_ERRORS:
                self._write(message)
                self._source.commit(list_next_offsets([message]))
            case Defect.UNCHECKED_LAST_WRITE:
                self._check_writes()
                self._commit_backlog()
                self._write(message)
                self._uncommitted.append(message)
            case Defect.RETRY_AT_END:
                self._write(message)
                self._uncommitted.append(message)
                if not self._failed_writes:
                    self._commit_backlog()
            case _:
                self.write_with_check(message)
                self._source.commit(list_next_offsets([message]))

    def finish_backlog(self) -> None:
        """Do what a defect has put off until no input is left."""
        if self._defect is Defect.RETRY_AT_END:
            retries, self._failed_writes = self._failed_writes, []
            for message in retries:
                self._write(message)
            self._check_writes()
        self._commit_backlog()

    def write_with_check(self, message: Message) -> None:
        self._write(message)
        self._check_writes()

    def _write(self, message: Message) -> None:
        self._producer.produce(self._topic, key=message.key(), value=message.value(), on_delivery=self._record_result)
        if self._defect is Defect.UNCHECKED_FLUSH:
            self._producer.flush(SHORT_FLUSH_TIMEOUT_S)
        else:
            self._producer.flush()

    def _record_result(self, error: KafkaError | None, message: Message) -> None:
        if error is not None:
            self._failed_writes.append(message)

    def _check_writes(self) -> None:
        if self._failed_writes:
            raise KafkaException(self._failed_writes[0].error())

    def _commit_backlog(self) -> None:
        if self._uncommitted:
            self._source.commit(list_next_offsets(self._uncommitted))
            self._uncommitted.clear()


class TransactionalRelay:
    """Writes a record and its offset in one transaction, and so delivers exactly once."""

    def __init__(self, source: Input, options: argparse.Namespace) -> None:
        self._source = source
        self._topic = options.output_topic
        self._defect = options.defect
        # Instances with the same id would fence each other.
        transactional_id = f"{options.group}-{options.instance}" if options.instance else options.group
        self._producer = create_producer(options.bootstrap_server, {"transactional.id": transactional_id})
        call_with_retries(self._producer.init_transactions)

    def copy(self, message: Message) -> None:
        try:
            self._copy_in_transaction(message)
        except KafkaException as exception:
            if not exception.args[0].txn_requires_abort():
                raise
            call_with_retries(self._producer.abort_transaction)
            if self._defect is not Defect.ABORT_WITHOUT_REWIND:
                self._source.rewind()

    def finish_backlog(self) -> None:
        """Do nothing, since each transaction ends before the next poll."""

    def _copy_in_transaction(self, message: Message) -> None:
        offsets = list_next_offsets([message])
        self._producer.begin_transaction()
        self._producer.produce(self._topic, key=message.key(), value=message.value())
        # Otherwise the write would race with the offsets, and an abort could discard it unsent.
        self._producer.flush()
        if self._defect is Defect.OFFSETS_OUTSIDE_TRANSACTION:
            call_with_retries(self._producer.commit_transaction)
            self._source.commit(offsets)
        else:
            group_metadata = self._source.consumer.consumer_group_metadata()
            call_with_retries(self._producer.send_offsets_to_transaction, offsets, group_metadata)
            call_with_retries(self._producer.commit_transaction)


def create_producer(bootstrap_server: str, settings: dict[str, object]) -> Producer:
    # With the default strategy, librdkafka 2.16 can hang after a lost connection; see docs/dev/upstream-defects.md.
    return Producer({"bootstrap.servers": bootstrap_server, "metadata.recovery.strategy": "none", **settings})


def call_with_retries(call: Callable[..., None], *arguments: object) -> None:
    while True:
        try:
            return call(*arguments)
        except KafkaException as exception:
            if not exception.args[0].retriable():
                raise


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__)
    for name in ("bootstrap_server", "input_topic", "output_topic", "group"):
        parser.add_argument(name)
    parser.add_argument("--defect", choices=[*Defect, *SITUATION_RELAYS])
    parser.add_argument("--instance", default="", help="tells this process from others of its group")
    parser.add_argument("--work-dir", type=Path, help="a directory that all instances share")
    parser.add_argument("--speed", choices=WORK_S, default="fast")
    parser.add_argument("--transactional", action="store_true")
    parser.add_argument("--service", action="store_true", help="run until SIGTERM")
    options = parser.parse_args()
    if options.defect in list(Defect):
        options.defect = Defect(options.defect)
    if options.defect is not None and options.transactional != (options.defect in TRANSACTION_DEFECTS):
        relation = "conflicts with" if options.transactional else "requires"
        parser.error(f"--defect {options.defect}: {relation} --transactional")
    return options


def create_input(options: argparse.Namespace) -> Input:
    if options.defect in SITUATION_RELAYS:
        return Input(options, SITUATION_RELAYS[options.defect].consumer_settings)
    return Input(options, {"enable.auto.commit": options.defect in (Defect.AUTO_COMMIT, Defect.HIDDEN_AUTO_COMMIT)})


def create_relay(source: Input, options: argparse.Namespace) -> PlainRelay | TransactionalRelay | SituationRelay:
    if options.transactional:
        return TransactionalRelay(source, options)
    relay = PlainRelay(source, options)
    if options.defect in SITUATION_RELAYS:
        return SITUATION_RELAYS[options.defect](source, relay.write_with_check, options)
    return relay


def main() -> None:
    options = parse_options()
    is_stopping = threading.Event()
    signal.signal(signal.SIGTERM, lambda *_: is_stopping.set())
    source = create_input(options)
    try:
        # This comes first, because it ends the open transaction of an earlier run, which blocks reading the offsets.
        relay = create_relay(source, options)
        source.subscribe(options.input_topic)
        while not is_stopping.is_set():
            message = source.poll()
            if message is not None:
                relay.copy(message)
                time.sleep(WORK_S[options.speed])
            elif source.is_caught_up:
                relay.finish_backlog()
                if not options.service:
                    return
    finally:
        source.close()


if __name__ == "__main__":
    main()
