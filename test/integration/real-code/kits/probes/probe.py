"""The probe of the Python kit. ../README.md says what it must do."""

import asyncio
import logging
import os
import random
import threading
import time

from kit import File, Hello, Host, Message, Op, State, serve

TICK_SECONDS = int(os.environ["TICK_MS"]) / 1000


class Probe:
    def __init__(self, host: Host[str]) -> None:
        self.host = host
        self.files: list[File[int]] = [host.open_file("first"), host.open_file("second")]
        self.start_ns = time.monotonic_ns()
        self.beats = self.result = 0
        host.spawn(self.beat())

    async def beat(self) -> None:
        try:
            while True:
                await asyncio.sleep(TICK_SECONDS)
                self.beats += 1
        finally:
            self.files[0].append(999)
            await self.files[0].sync()

    async def receive(self, sender: int, body: str) -> Message[str]:
        return Message("Pong", body)

    async def perform(self, op: Op, arg: int) -> None:
        if op == "propose":
            await self.write(arg)
        elif op == "transfer":
            await self.act(arg)

    async def write(self, value: int) -> None:
        file = self.files[value >= 100]
        file.append(value)
        try:
            await file.sync(can_fail=True)
            self.host.ack(value)
        except OSError:
            self.host.give_up(value)

    async def act(self, action: int) -> None:
        match action:
            case 1:
                os.write(1, b"printed\n")
            case 2:
                raise ValueError("one\ntwo")
            case 3:
                # asyncio logs an exception that nobody has read.
                asyncio.get_running_loop().create_future().set_exception(OSError("disk is slow"))
                logging.getLogger("library").warning("a warning is no error")
            case 4:
                threading.Timer(1, print).start()
            case 5:
                lock = threading.Lock()
                with lock, lock:
                    pass
            case 6:
                self.host.tag("bug-7")
            case 7:
                try:
                    await self.host.call(2, Message("Ping", ""), 2 * TICK_SECONDS)
                    self.result = 1
                except TimeoutError:
                    self.result = 2
            case 8:
                self.result = await asyncio.to_thread(random.randrange, 2**30)

    def describe(self) -> State:
        return State(
            applied=self.files[0].read() + self.files[1].read(),
            leader=False,
            term=(time.monotonic_ns() - self.start_ns) // 1000,
            commit=self.beats,
            vote=self.result,
            note=self.host.role,
        )


ops: list[Op] = ["read", "transfer", "stall", "finish", "fail", "crash", "tornRestart", "join"]
hello = Hello(electionTicks=8, network="once", ops=ops, forwards=["propose"])
serve(hello, TICK_SECONDS, lambda _: Probe, options=["tiny"], request_ticks=3)
