import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).parent))

import pytest

from cluster import Cluster
from shell import Shell


@pytest.fixture(scope="session")
def node(tmp_path_factory):
    archive = f"file://{tmp_path_factory.mktemp('archive')}"
    with Cluster(1, flags=[f"--archive={archive}"]) as cluster:
        yield cluster, archive


@pytest.fixture
def sh(node, tmp_path):
    """A shell for a new namespace on a shared node, whose archive is $ARCHIVE."""
    with Shell(node[0], tmp_path, ARCHIVE=node[1]) as shell:
        yield shell


@pytest.fixture
def three(tmp_path):
    with Cluster(3) as cluster, Shell(cluster, tmp_path) as shell:
        shell.run("holdfast status --wait; holdfast transfer --to n1")
        yield shell


@pytest.fixture
def secure(tmp_path):
    with Cluster(1, secure=True) as cluster, Shell(cluster, tmp_path) as shell:
        yield shell
