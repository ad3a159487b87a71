# SPDX-License-Identifier: GPL-2.0-or-later
"""The few calls of libdevmapper that the disks need. Starting dmsetup for each would take most of the test's time."""

import ctypes
from collections.abc import Sequence

Target = tuple[int, int, str, str]  # first sector, sectors, type, parameters
CREATE, RELOAD, RESUME, TARGET_MSG = 0, 1, 5, 17


class Mapper:
    def __init__(self) -> None:
        self._library = ctypes.CDLL("libdevmapper.so.1.02.1")
        self._library.dm_task_create.restype = ctypes.c_void_p

    def _run(self, operation: int, name: str, table: Sequence[Target] = (), message: str = "") -> None:
        library = self._library
        task = ctypes.c_void_p(library.dm_task_create(operation))
        library.dm_task_set_name(task, name.encode())
        for first, count, kind, parameters in table:
            library.dm_task_add_target(task, ctypes.c_uint64(first), ctypes.c_uint64(count), kind.encode(), parameters.encode())
        if message:
            library.dm_task_set_message(task, message.encode())
        library.dm_task_skip_lockfs(task)
        has_worked = library.dm_task_run(task)
        library.dm_task_destroy(task)
        library.dm_task_update_nodes()
        if not has_worked:
            raise OSError(f"device-mapper operation {operation} on {name} has failed")

    def create(self, name: str, table: Sequence[Target]) -> None:
        self._run(CREATE, name, table)

    def replace(self, name: str, table: Sequence[Target]) -> None:
        self._run(RELOAD, name, table)
        self._run(RESUME, name)

    def message(self, name: str, text: str) -> None:
        self._run(TARGET_MSG, name, message=text)
