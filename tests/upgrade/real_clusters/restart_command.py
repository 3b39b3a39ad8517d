"""``python restart_command.py PORT``: the COMMAND of these tests, which leaves the restart to the nodes' owner.

It sends its stdin to the test process, and exits with the code that it gets back.
"""

import socket
import sys

if __name__ == "__main__":
    with socket.create_connection(("127.0.0.1", int(sys.argv[1]))) as connection:
        connection.sendall(sys.stdin.buffer.read())
        sys.exit(int(connection.recv(1)))
