"""A virtual machine whose disk shows whether it has ever run twice or lost a write. recorder.s has the format.

recorder.py create DIR DISK SERIAL   write DIR/vm1.img and DIR/vm1.xml, for a machine that uses the paths DISK and SERIAL
recorder.py judge DISK SERIAL...     print the number of boots, or fail
"""

import os
import re
import struct
import subprocess
import sys
from pathlib import Path

SECTOR = 512
DISK_BYTES = 16 << 20
DEFINITION = """<domain type='qemu'>
  <name>vm1</name>
  <uuid>6c000000-0000-4000-8000-000000000001</uuid>
  <memory unit='MiB'>16</memory>
  <os><type arch='x86_64' machine='pc'>hvm</type></os>
  <devices>
    <emulator>/usr/bin/qemu-system-x86_64</emulator>
    <disk type='file'>
      <driver name='qemu' type='raw' cache='{cache}'/><source file='{disk}'/><target dev='vda' bus='virtio'/>{shareable}
    </disk>
    <serial type='file'><source path='{serial}' append='on'/></serial>
    <controller type='usb' model='none'/>
    <memballoon model='none'/>
  </devices>
</domain>
"""


class Violation(Exception):
    pass


def create(directory: Path, disk: str, serial: str, is_local: bool = False) -> None:
    """On a local file system, the image is not locked, because the lock would hide a second start."""
    image = directory / "vm1.img"
    subprocess.run(["as", "--32", "-o", image, Path(__file__).with_suffix(".s")], check=True)
    subprocess.run(["objcopy", "-O", "binary", "-j", ".text", image], check=True)
    os.truncate(image, DISK_BYTES)
    cache, shareable = ("writethrough", "<shareable/>") if is_local else ("none", "")
    text = DEFINITION.format(disk=disk, serial=serial, cache=cache, shareable=shareable)
    (directory / "vm1.xml").write_text(text if is_local else text.replace("<serial type='file'>", "<serial type='dev'>"))


def acknowledged(serials: list[Path]) -> list[tuple[int, int]]:
    """The sector and the boot of each write. A migration or a power failure can leave an incomplete line."""
    lines = [line for path in serials for line in re.findall(rb"(?m)^([0-9a-f]{4}) ([0-9a-f]{4})\r?\n", path.read_bytes())]
    return [(int(sector, 16), int(boot, 16)) for sector, boot in lines]


def judge(writes: list[tuple[int, int]], disk: bytes) -> int:
    """Returns the number of boots. The disk must have been read after the acknowledgements."""
    records = {at // SECTOR: struct.unpack_from("<HH", disk, at) for at in range(SECTOR, len(disk), SECTOR)}
    boots: list[int] = [boot for boot, _ in records.values() if boot]
    if any(others for _, others in records.values()) or boots != sorted(boots) or len(set(writes)) != len(writes):
        raise Violation("the virtual machine has run twice")
    if lost := [sector for sector, boot in writes if records[sector][0] != boot]:
        raise Violation(f"acknowledged writes were lost in the sectors {lost}")
    return max(boots, default=0)


def main() -> None:
    match sys.argv[1:]:
        case ["create", directory, disk, serial]:
            create(Path(directory), disk, serial, is_local=True)
        case ["judge", disk, *serials]:
            writes = acknowledged([Path(path) for path in serials])
            print(judge(writes, Path(disk).read_bytes()))
        case _:
            sys.exit(__doc__)


if __name__ == "__main__":
    main()
