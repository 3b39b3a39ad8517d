name: mock-controller
description: Starts a mock KRaft controller for the rest of the job, and tells its addresses.

inputs:
  options:
    description: Options of mock-controller, quoted as in a shell.
    default: ""

outputs:
  bootstrap-controller:
    description: What --bootstrap-controller takes.
    value: ${{ steps.start.outputs.bootstrap_controller }}
  bootstrap-server:
    description: What --bootstrap-server takes, with the option --broker-listen 127.0.0.1:0.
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
        folder=$(mktemp -d "$RUNNER_TEMP/mock-controller.XXXXXX")
        python3 -m venv "$folder"
        "$folder/bin/pip" install --quiet "${GITHUB_ACTION_PATH}[control]"
        mkfifo "$folder/ready"
        # Quotes, backslashes and comments work as in a shell, but nothing is expanded or run.
        "$folder/bin/python" - "$folder/bin/mock-controller" >"$folder/ready" 2>"$folder/log" <<'END' &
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
        read -r ready <"$folder/ready" || { wait; cat "$folder/log"; exit 1; }
        "$folder/bin/python" - "$ready" >>"$GITHUB_OUTPUT" <<'END'
        import json, sys
        for name, value in json.loads(sys.argv[1]).items():
            # A line break would start another output, so such a value stays JSON.
            print(f"{name}={value if str(value).isprintable() else json.dumps(value)}")
        END
        echo "log=$folder/log" >>"$GITHUB_OUTPUT"
