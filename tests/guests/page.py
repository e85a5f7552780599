"""Extracts the commands from a tutorial's man page, and runs them in guests.

A line with a prompt in a literal display is a command, and a here-document belongs to its command. Any other line is sample
output, in which "..." matches any text. A command without sample output must succeed. A command with sample output is
repeated until each sample line matches a line of its real output, but hb_setup has only one attempt. A backslash continues
a line.

The tutorial's apt commands run in a chroot before the guests boot, because they would take many minutes under emulation.
"""

import re
import subprocess
from dataclasses import dataclass, field
from pathlib import Path

from guests import ADDRESS_PREFIX, HERE, Failure, Guests, wait_for

GUESTS = {"node1": [1], "node2": [2], "both": [1, 2], "witness": [3], "client": [3]}
PROMPT = re.compile(rf"({'|'.join(GUESTS)})# (.*)")


@dataclass
class Command:
    step: str
    host: str
    text: str
    samples: list[str] = field(default_factory=list)


def parse(page: str) -> list[Command]:
    commands: list[Command] = []
    step, in_display, in_document = "", False, False
    for line in page.replace("\\e", "\\").replace("\\&", "").splitlines():
        if line.startswith(".Ss "):
            step = line[4:]
        elif line.startswith(".Bd -literal") or line == ".Ed":
            in_display = line != ".Ed"
        elif in_document:
            commands[-1].text += "\n" + line
            in_document = line != "EOF"
        elif in_display and commands and commands[-1].text.endswith("\\"):
            commands[-1].text += "\n" + line
        elif in_display and (prompt := PROMPT.fullmatch(line)):
            commands.append(Command(step, prompt[1], prompt[2]))
            in_document = line.endswith("<<'EOF'")
        elif in_display and commands[-1].samples and commands[-1].samples[-1].endswith("\\"):
            commands[-1].samples[-1] = commands[-1].samples[-1][:-1] + line.strip()
        elif in_display:
            commands[-1].samples.append(line)
    return commands


def matches(sample: str, output: str) -> bool:
    pattern = ".*".join(re.escape(part.strip()) for part in sample.split("..."))
    return any(re.fullmatch(pattern, line.strip()) for line in output.splitlines())


def make_image(tree: Path, kernel: str, commands: list[Command]) -> None:
    """Runs the installation commands in a tree, and creates the image next to it."""
    for command in commands:
        print(f"{command.host}# {command.text.splitlines()[0]}")
        chroot = ["chroot", str(tree), "sh", "-c", f"cd /root && {command.text}"]
        result = subprocess.run(chroot, text=True, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
        if result.returncode != 0:
            raise Failure(result.stdout)
    (tree / "usr/sbin/policy-rc.d").unlink()
    subprocess.run([HERE / "image", tree, tree.parent, ADDRESS_PREFIX, kernel], check=True)


def execute(guests: Guests, number: int, command: Command) -> None:
    if not command.samples:
        guests.check(number, command.text)
        return
    outputs: list[str] = []

    def prints_samples() -> bool:
        outputs.append(guests.run(number, command.text).stdout)
        is_as_shown = all(matches(sample, outputs[-1]) for sample in command.samples)
        if not is_as_shown and command.text.startswith("hb_setup"):
            raise Failure(f"hb_setup has not printed {command.samples}")
        return is_as_shown

    try:
        wait_for(f"the output {command.samples}", prints_samples)
    finally:
        print("".join(f"   {line}\n" for output in outputs[-1:] for line in output.splitlines()), end="")
