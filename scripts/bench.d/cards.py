"""Makes the recording card of chaos/tests/browser/card.c a program's default ALSA device."""

import os
from pathlib import Path


def environment(plugin: str, recording: str, ppm: float) -> dict[str, str]:
    """The card writes RECORDING.s16 and RECORDING.idx, and its clock is fast by `ppm`."""
    Path(f"{recording}.conf").write_text(
        "</usr/share/alsa/alsa.conf>\n"
        f'pcm_type.rig {{ lib "{plugin}" }}\n'
        f'pcm.!default {{ type rig file "{recording}" ppm {ppm} }}\n'
    )
    return os.environ | {"ALSA_CONFIG_PATH": f"{recording}.conf"}
