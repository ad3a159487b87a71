# SPDX-License-Identifier: GPL-2.0-or-later
"""Inside a guest, as test-agent.service: sets the node up, then runs the host's commands as umlcluster/guest.py does."""

import json
import os
import shutil

import guest

PROGRAMS = f"{guest.SHARE}/programs"


def programs_link():
    """The shared code finds all programs in guest.BUILD. Those of a build directory replace the installed ones."""
    os.mkdir(guest.BUILD)
    shutil.copy(f"{PROGRAMS}/writer.py", guest.BUILD)
    shutil.copy(f"{PROGRAMS}/status_watch.py", guest.BUILD)
    for name in ("mirrorlogd", "mirrorlogctl"):
        installed = f"/usr/sbin/{name}"
        if os.path.exists(f"{PROGRAMS}/{name}"):
            os.unlink(installed)
            shutil.copy(f"{PROGRAMS}/{name}", installed)
        os.symlink(installed, f"{guest.BUILD}/{name}")


def main():
    with open(f"{guest.SHARE}/config.json", encoding="utf-8") as file:
        config = json.load(file)
    programs_link()
    guest.network_start(config)
    guest.write_whole(f"{guest.SHARE}/boot-{config['boot']}", "")
    # A poll over 9p costs an emulated processor several milliseconds.
    guest.POLL_SECONDS, guest.IDLE_POLL_SECONDS = 0.05, 0.2
    guest.commands_serve({})


if __name__ == "__main__":
    main()
