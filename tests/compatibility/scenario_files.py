"""The clusters that scenario files start. ``data/scenarios`` has those that 8f7c9ce included, and a custom one."""

from pathlib import Path

from mockcontroller.options.scenario import read_scenario
from tests.compatibility.recordings import RANDOM_RECORD_FIELDS, mask
from tests.support.mocks.control_port import control_port_with_token

SCENARIOS = Path(__file__).with_name("data") / "scenarios"


def record_scenarios():
    """Start each scenario, and return its options, state and faults by file name."""
    results = {}
    with control_port_with_token() as port:
        for path in sorted(SCENARIOS.iterdir()):
            cluster = port.start_cluster(scenario=str(path), seed=1)
            state = port.request("GET", f"/clusters/{cluster['id']}/state").body
            faults = port.request("GET", f"/clusters/{cluster['id']}/faults").body
            results[path.name] = {
                "options": read_scenario(str(path)),
                "state": mask(state, RANDOM_RECORD_FIELDS),
                "faults": [fault["words"] for fault in faults],
            }
            # A bundled scenario can also be selected by its name.
            if path.stem != "custom":
                results[path.name]["options_by_name"] = read_scenario(path.stem)
    return results
