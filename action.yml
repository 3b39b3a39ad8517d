name: mock-controller
description: Starts a mock KRaft controller for the rest of the job, and outputs its addresses. Requires Python 3.11 or later.

inputs:
  options:
    description: Options of mock-controller, quoted as in a shell.
    default: ""

outputs:
  bootstrap-controller:
    description: The value for --bootstrap-controller.
    value: ${{ steps.start.outputs.bootstrap_controller }}
  bootstrap-server:
    description: The value for --bootstrap-server, with the option --broker-listen 127.0.0.1:0.
    value: ${{ steps.start.outputs.bootstrap_server }}
  control:
    description: The address of the control port, with the option --control 127.0.0.1:0.
    value: ${{ steps.start.outputs.control }}
  log:
    description: The file with the log of the mock.
    value: ${{ steps.start.outputs.log }}

runs:
  using: composite
  steps:
    - id: start
      shell: bash
      env:
        OPTIONS: ${{ inputs.options }}
      run: |
        python3 -c 'import sys; sys.exit(sys.version_info < (3, 11))' || {
          echo "::error::mock-controller requires Python 3.11 or later as python3; run actions/setup-python before this step"
          exit 1
        }
        directory=$(mktemp -d "$RUNNER_TEMP/mock-controller.XXXXXX")
        python3 -m venv "$directory"
        "$directory/bin/pip" install --quiet "${GITHUB_ACTION_PATH}[control]"
        mkfifo "$directory/ready"
        # Quotes, backslashes and comments work as in a shell, but nothing is expanded or run.
        "$directory/bin/python" - "$directory/bin/mock-controller" >"$directory/ready" 2>"$directory/log" <<'END' &
        import os, re, sys
        part = r"""'([^']*)'|"((?:\\.|[^"\\])*)"|\\\n|\\(.)|([^\s'"\\])"""
        def unquote(match):
            return match[1] or match[3] or match[4] or re.sub(r'\\\n|\\([$`"\\])', r"\1", match[2] or "")
        arguments = [sys.argv[1], "--listen", "127.0.0.1:0"]
        text = os.environ["OPTIONS"].replace("\r\n", "\n") + "\n"
        for token in re.finditer(rf"(?s)\s|\\\n|#[^\n]*|(?P<word>(?:{part})+)|(?P<unclosed>.)", text):
            if token["unclosed"]:
                sys.exit(f"options: unclosed quote at character {token.start() + 1}")
            if token["word"]:
                arguments.append(re.sub(f"(?s){part}", unquote, token["word"]))
        os.execv(arguments[0], arguments)
        END
        read -r ready <"$directory/ready" || { wait; cat "$directory/log"; exit 1; }
        "$directory/bin/python" - "$ready" >>"$GITHUB_OUTPUT" <<'END'
        import json, sys
        for name, value in json.loads(sys.argv[1]).items():
            # A line break would start another output, so such a value stays JSON.
            print(f"{name}={value if str(value).isprintable() else json.dumps(value)}")
        END
        echo "log=$directory/log" >>"$GITHUB_OUTPUT"
