"""The Python code in the documents and examples, and the library as a package."""

import os
import re
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

LIBRARY = Path(__file__).parents[1]
ROOT = LIBRARY.parents[1]
TUTORIAL = ROOT / "docs/tutorials/cooperating-agents.md"
REFERENCE = ROOT / "docs/reference/python.md"


def files(page):
    """Returns the name and text of each file that a page tells its reader to save."""
    return re.findall(r"`(\w+\.py)`[^`]*:\n\n```python\n(.*?)```", page.read_text(), re.DOTALL)


class InFolder(unittest.TestCase):
    def setUp(self):
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.folder = Path(folder.name)

    def run_program(self, *command, **variables):
        environment = {**os.environ, **variables}
        run = subprocess.run(command, cwd=self.folder, env=environment, capture_output=True)
        self.assertEqual(run.returncode, 0, (run.stdout + run.stderr).decode())


class Documents(InFolder):
    def test_unit_test_in_the_reference_passes_for_the_shop_of_the_tutorial(self):
        for name, text in files(TUTORIAL) + files(REFERENCE):
            (self.folder / name).write_text(text)

        script = "import test_shop; test_shop.test_seats_are_sold_in_order()"
        self.run_program(sys.executable, "-c", script, PYTHONPATH=LIBRARY)


class Types(InFolder):
    def test_documents_examples_and_library_pass_mypy_strict(self):
        pages = [files(page) for page in (ROOT / "README.md", TUTORIAL, REFERENCE)]
        self.assertTrue(all(pages))

        texts = [text for page in pages for _, text in page]
        texts += [path.read_text() for path in ROOT.glob("examples/agents/*/agent.py")]
        for number, text in enumerate(texts):
            (self.folder / f"code{number}.py").write_text(text)

        self.run_program(
            "mypy", "--strict", "--pretty", "--cache-dir", os.devnull, ".", LIBRARY / "covey"
        )


class Package(InFolder):
    def test_pip_installs_the_library_with_its_types(self):
        self.run_program(sys.executable, "-m", "venv", "venv")
        self.run_program("venv/bin/pip", "install", LIBRARY)

        self.run_program("venv/bin/python", "-I", "-c", "import covey.testing")
        self.assertTrue(list(self.folder.glob("venv/lib/*/site-packages/covey/py.typed")))
