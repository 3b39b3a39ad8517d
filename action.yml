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
        "$directory/bin/python" -I "$GITHUB_ACTION_PATH/scripts/github_action.py" "$directory/bin/mock-controller" "$directory/log"
