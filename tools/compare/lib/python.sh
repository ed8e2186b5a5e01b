#!/usr/bin/env bash
# For tools/bench-compare: installs the packages that the benchmarks of the Python client need.
# shellcheck disable=SC2034,SC2154 # The files of tools/bench-compare share their variables.

# Install the benchmarks' packages into the virtual environment of tools/dev.
install_python_packages() {
    python=$top/build-python/bin/python
    [ -x "$top/build-python/bin/pip" ] || python3 -m venv "$top/build-python" ||
        die 'could not create a virtual environment (apt-get install python3-venv)'
    "$python" -m pip install -q --disable-pip-version-check -r "$top/clients/python/bench/requirements.txt" >&2
}
