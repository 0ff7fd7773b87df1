"""Forwards IP packets between network namespaces, with a delay for each link.

The drill needs real TCP on slow links, but not every kernel has netem. So each namespace gets a TUN
device with the address 10.1.0.N, and this process holds the other end of all of them.

    router.py ROUND_TRIPS PID...

ROUND_TRIPS is a JSON matrix in milliseconds, and each PID is a process in one of the namespaces. Each
line on standard input is a JSON list of the pairs [from, to] whose packets are dropped from then on.
The router exits when its standard input closes.
"""

import fcntl
import heapq
import itertools
import json
import os
import select
import struct
import subprocess
import sys
import time

TUNSETIFF = 0x400454CA
IFF_TUN = 0x0001
IFF_NO_PI = 0x1000


def open_device(pid: str, number: int) -> int:
    with open(f"/proc/{pid}/ns/net") as namespace:
        os.setns(namespace, os.CLONE_NEWNET)
    device = os.open("/dev/net/tun", os.O_RDWR)
    fcntl.ioctl(device, TUNSETIFF, struct.pack("16sH22x", b"wan", IFF_TUN | IFF_NO_PI))
    subprocess.run(["ip", "addr", "add", f"10.1.0.{number}/24", "dev", "wan"], check=True)
    subprocess.run(["ip", "link", "set", "wan", "up"], check=True)
    return device


def main() -> None:
    round_trips_ms = json.loads(sys.argv[1])
    devices = [open_device(pid, number) for number, pid in enumerate(sys.argv[2:], start=1)]
    print("ready", flush=True)

    commands = open(0, "rb", buffering=0)
    blocked: list[list[int]] = []
    in_flight: list[tuple[float, int, int, bytes]] = []
    sequence = itertools.count()
    while True:
        timeout = max(0.0, in_flight[0][0] - time.monotonic()) if in_flight else None
        for source in select.select([0, *devices], [], [], timeout)[0]:
            if source == 0:
                line = commands.readline()
                if not line:
                    return
                blocked = json.loads(line)
                continue

            packet = os.read(source, 65536)
            is_ipv4 = packet[0] >> 4 == 4
            # This is the last byte of the destination address.
            sender, receiver = devices.index(source) + 1, packet[19]
            if is_ipv4 and 1 <= receiver <= len(devices) and [sender, receiver] not in blocked:
                arrival = time.monotonic() + round_trips_ms[sender - 1][receiver - 1] / 2000
                heapq.heappush(in_flight, (arrival, next(sequence), receiver, packet))

        while in_flight and in_flight[0][0] <= time.monotonic():
            _, _, receiver, packet = heapq.heappop(in_flight)
            os.write(devices[receiver - 1], packet)


main()
