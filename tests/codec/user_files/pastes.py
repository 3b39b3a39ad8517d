"""One request in the forms in which users paste it."""

from tests.support.codec.command_runs import FRAME

REQUEST = bytes.fromhex(FRAME)
DECIMAL = ",".join(map(str, REQUEST))
NETTY_LOG = """[id: 0x1a2b3c4d] WRITE: 22B
         +-------------------------------------------------+
         |  0  1  2  3  4  5  6  7  8  9  a  b  c  d  e  f |
+--------+-------------------------------------------------+----------------+
|00000000| 00 00 00 12 00 5e 00 00 00 00 00 07 00 02 6d 65 |.....^........me|
|00000010| 00 00 00 27 06 00                               |...'..          |
+--------+-------------------------------------------------+----------------+"""
PASTES = [
    # Node.js: a Buffer alone, in a log line and as JSON, and a typed array.
    f"<Buffer {REQUEST.hex(' ')}>",
    f"12:00 DEBUG sent {{ payload: <Buffer {REQUEST.hex(' ')}> }}",
    f'{{"type":"Buffer","data":[{DECIMAL}]}}',
    f"Uint8Array(22) [\n  {DECIMAL}\n]",
    # An Erlang message, wrapped over two lines.
    f"{{tcp,#Port<0.5>,<<{DECIMAL}>>}}".replace(",94,", ", 94,\n  "),
    # Hex with comments in several syntaxes, some of which contain hex themselves.
    f"# a\n{FRAME[:8]}  # it's 0x12 or 0x0\n{FRAME[8:12]} // key\n/* a\nb */ {FRAME[12:16]} -- v\n{FRAME[16:]} ; c",
    "".join(f"0x{byte:02x}, // not 0xff\n" for byte in REQUEST),
    # Netty's LoggingHandler.
    NETTY_LOG,
]
