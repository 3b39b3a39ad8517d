"""Tests the selection of quota entities. The differential tests compare their order with Kafka's."""

from kafkaproto.kraft.metadata import quota_order


def test_selection_keeps_the_order_and_hashes_no_name_again(monkeypatch):
    entities = [frozenset({("user", f"selected-{number}")}) for number in range(100)]
    order = quota_order.QuotaOrder()
    order.apply({entity: {"producer_byte_rate": True} for entity in entities})
    selected = entities[::7]
    expected = [entity for entity in order.list_entities() if entity in selected]

    monkeypatch.delattr(quota_order, "hash_string")
    assert order.clone().list_entities(lambda entity: entity in selected) == expected
