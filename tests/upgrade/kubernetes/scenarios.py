"""What the guide's reader does, and what goes wrong. Each scenario gets a new cluster."""

from __future__ import annotations

from concurrent.futures import ThreadPoolExecutor

from .chart_scenarios import fixed_strategy, split_roles
from .deployment import running_deployment
from .guide import list_all_steps
from .images import BROKEN_TAG, NEW, OLD

# A pod that never starts would otherwise hold the run for ten minutes.
_IMPATIENT_UPGRADE = "sh upgrade.sh --yes --wait 120"
_HEALTH = "kafka-upgrade health --bootstrap-controller 127.0.0.1:19001 $(cat forwards.txt) --wait 600"
# The refused upgrade still has the default state file.
_RESTART_ALL = (
    "sed 's/--release-version 4.4/--restart-all/' upgrade.sh | sh -s -- --yes --stable-for 0 --state-file restart.json"
)


def upgrade(log_directory):
    """Every command of the page: 3.9 goes to 4.4, back to 3.9, and to a finalized 4.4."""
    with running_deployment(log_directory) as deployment:
        release, guide = deployment.release, deployment.guide
        guide.follow("Save the scripts")
        _restart_on_new_release(deployment)

        guide.follow("Roll back")
        assert release.read_versions() == {OLD}
        deployment.wait_for_writes()

        _restart_on_new_release(deployment)
        uids = release.read_uids()
        guide.follow("Finalize")
        assert release.read_metadata_version().startswith("4.4-")
        assert release.list_replaced(uids) == []
        assert set(guide.followed_steps) == set(list_all_steps())


def _restart_on_new_release(deployment):
    release, guide = deployment.release, deployment.guide
    guide.follow("Restart the pods")
    assert release.read_versions() == {NEW}
    assert release.read_metadata_version().startswith("3.9-")
    deployment.wait_for_writes()


def bad_image(log_directory):
    """An image that crashes stops the run at the first pod, which the rollback repairs."""
    with running_deployment(log_directory) as deployment:
        release, guide = deployment.release, deployment.guide
        uids = release.read_uids()
        _set_image(guide, BROKEN_TAG)
        pod = _fail_at_first_pod(deployment, uids)
        release.wait_for_event(pod, "BackOff")

        rollback = f"DOWN={pod.node_id} sh kafka-upgrade-state.json.rollback.sh {OLD}"
        _set_image(guide, OLD)
        assert guide.run(rollback).returncode == 0
        assert release.read_versions() == {OLD}
        assert release.list_replaced(uids) == [pod]


def missing_image(log_directory):
    """Under OrderedReady, an absent image stops the run at the first pod. With the right one, the run resumes."""
    with running_deployment(log_directory, pod_management_policy="OrderedReady") as deployment:
        release, guide = deployment.release, deployment.guide
        uids = release.read_uids()
        _set_image(guide, f"{NEW}-absent")
        pod = _fail_at_first_pod(deployment, uids)
        release.wait_for_event(pod, "ErrImageNeverPull")

        _restart_on_new_release(deployment)


def lost_volume(log_directory):
    """Each pod would return with an empty volume, and the run stops after the first."""
    with running_deployment(log_directory) as deployment:
        release, guide = deployment.release, deployment.guide
        uids = release.read_uids()
        # Kubernetes keeps a deleted claim until its pod is gone, and then gives the new pod another volume.
        deployment.kubernetes.kubectl("delete", "persistentvolumeclaims", "--all", "--wait=false")
        _set_image(guide, NEW)

        result = guide.run("sh upgrade.sh --yes")

        assert result.returncode == 1
        (pod,) = release.list_replaced(uids)
        assert f"--accept new-directory={pod.node_id}" in result.stdout


def restart_script(log_directory):
    """The Role and the workstation permit nothing else. The script refuses, repeats, and runs for all pods at once."""
    with running_deployment(log_directory) as deployment:
        release, guide = deployment.release, deployment.guide
        _require_confinement(deployment)

        uids = release.read_uids()
        release.use_rolling_updates()
        _require_failure(guide, f"sh set-image.sh {NEW}", "renders no OnDelete for kafka.")
        _require_failure(guide, "sh upgrade.sh --yes", "needs the update strategy OnDelete")
        guide.follow("Stop automatic restarts")
        _require_failure(guide, "sh upgrade.sh --yes", f"not Kafka {NEW}")
        assert release.list_replaced(uids) == []

        commands = [f"echo '{{}}' | sh restart-pod.sh {pod.host} keep" for pod in release.pods]
        with ThreadPoolExecutor(len(commands)) as executor:
            assert {result.returncode for result in executor.map(guide.run, commands)} == {0}
            assert release.list_replaced(uids) == release.pods
            # The second round meets pods that are missing or still starting.
            assert {result.returncode for result in executor.map(guide.run, commands)} == {0}
        assert guide.run(_HEALTH).returncode == 0

        uids = release.read_uids()
        assert guide.run(_RESTART_ALL).returncode == 0
        assert release.list_replaced(uids) == release.pods
        assert release.read_versions() == {OLD}


def _require_confinement(deployment):
    """Show that the other scenarios cannot have passed through another permission, or another route."""
    guide = deployment.guide
    pod = deployment.release.pods[0]
    for arguments in ("get secrets", f"exec {pod.name} -- cat", "rollout restart statefulset/kafka"):
        _require_failure(guide, f"kubectl {arguments}", "is forbidden")
    address = deployment.kubernetes.kubectl("get", "pod", pod.name, "--output=jsonpath={.status.podIP}")
    _require_failure(guide, f"ip route get {address}", "Network is unreachable")


def _set_image(guide, tag):
    assert guide.run(f"sh set-image.sh {tag}").returncode == 0


def _require_failure(guide, command, message):
    result = guide.run(command)
    assert result.returncode != 0
    assert message in " ".join(result.stdout.split())


def _fail_at_first_pod(deployment, uids):
    """Run the upgrade, which must stop with one pod replaced while the others serve. Return that pod."""
    result = deployment.guide.run(_IMPATIENT_UPGRADE)
    assert result.returncode == 1
    (pod,) = deployment.release.list_replaced(uids)
    assert f"Begun, but not verified: node {pod.node_id}." in result.stdout
    deployment.wait_for_writes()
    return pod


SCENARIOS = {
    scenario.__name__.replace("_", "-"): scenario
    for scenario in (upgrade, bad_image, missing_image, lost_volume, restart_script, split_roles, fixed_strategy)
}
