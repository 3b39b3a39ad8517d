"""Tests that a failure to build a mock's plan leaves its data directory usable."""

from unittest.mock import patch

import pytest

from kafkaproto.common.command_options import OptionError
from mockcontroller import running
from mockcontroller.node.plan import Plan


@pytest.mark.parametrize(
    "invalid_options",
    [
        pytest.param({"fault": ["Metadata node=7 drop=before"]}, id="fault at an unknown node"),
        pytest.param({"killed": "x"}, id="malformed node id"),
    ],
)
def test_rejected_options_release_the_lock_of_the_data_directory(tmp_path, invalid_options):
    with running(data_dir=tmp_path) as first:
        cluster_id = first.cluster_id

    with pytest.raises(OptionError):
        Plan.of({"data_dir": tmp_path, **invalid_options})

    with running(data_dir=tmp_path) as second:
        assert second.cluster_id == cluster_id


def test_interrupted_validation_releases_the_lock_of_the_data_directory(tmp_path):
    with running(data_dir=tmp_path) as first:
        cluster_id = first.cluster_id

    with patch.object(Plan, "check_fault", side_effect=KeyboardInterrupt), pytest.raises(KeyboardInterrupt):
        Plan.of({"data_dir": tmp_path, "fault": ["Metadata drop=before"]})

    with running(data_dir=tmp_path) as second:
        assert second.cluster_id == cluster_id
