"""A service behind a shell gets exactly one SIGTERM, and the time to shut down."""

import sys

import pytest
import trio

from everyfault.process.client_process import ClientProcess

SERVICE = """
import signal, socket, sys
signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGTERM])
socket.create_connection(("127.0.0.1", int(sys.argv[1])))
signal.sigwait([signal.SIGTERM])
print("twice" if signal.sigtimedwait([signal.SIGTERM], 0.3) else "once")
"""


@pytest.mark.skipif(sys.platform != "linux", reason="needs sigtimedwait")
@pytest.mark.parametrize(
    ("script", "is_late"),
    [
        ('exec "$@"', False),
        ('"$@"; true', False),
        ("""trap 'kill $!' TERM; "$@" & wait""", False),
        ("""trap exit TERM; "$@" & wait""", True),
    ],
)
@pytest.mark.trio
async def test_service_gets_one_signal(script, is_late, nursery):
    (listener,) = await trio.open_tcp_listeners(0, host="127.0.0.1")
    service = [sys.executable, "-c", SERVICE, str(listener.socket.getsockname()[1])]
    process = ClientProcess(timeout=30)

    async def stop_when_ready():
        async with listener, await listener.accept():
            process.terminate(grace_s=3 if is_late else 30)

    nursery.start_soon(stop_when_ready)
    result = await process.run(["sh", "-c", script, "sh", *service], keeps_stdout=True)

    assert (result.value, process.has_late_descendants) == ("once\n", is_late)
