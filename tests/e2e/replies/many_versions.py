"""many_versions.py N: publishes exported/1 again and again under load, and watches the server's resident memory."""

import contextlib
import pathlib
import re
import shutil
import sys
from concurrent.futures import ThreadPoolExecutor

from served import Client, serving

N_CLIENTS, N_PERIODS = 3, 5
MOST_GROWTH = 20  # MiB; the heaps of the threads fill at first, and each cache that is used takes a large page


def resident_mib(pid):
    return int(re.search(r"VmRSS:\s*(\d+)", pathlib.Path(f"/proc/{pid}/status").read_text())[1]) / 1024


def is_flat(held):
    # At some moments the version before is still open, so the lowest value of a period counts.
    period = len(held) // N_PERIODS
    lowest = [min(held[i * period:(i + 1) * period]) for i in range(N_PERIODS)]
    print(f"MiB in each {period} versions:", *(f"{mib:.1f}" for mib in lowest), f"(at most {max(held):.1f})")
    return lowest[-1] <= lowest[1] + MOST_GROWTH  # the first period has the cold start


def send_requests(port, n):
    user = {"user": f"u{n % 50}"}
    with contextlib.closing(Client(port)) as client:
        for verb, body in [("recommend", {}), ("rank", {"candidates": list(range(n % 200, 300))})] * 2:
            status, text = client.ask(verb, {"user": user, "by": "click", "top_k": 5} | body)
            assert status == 200, text


def main(n_versions):
    folder, held = shutil.copytree("exported", pathlib.Path("served")), []
    with serving([f"--bundle=m={folder}", "--threads=4"]) as client, ThreadPoolExecutor(N_CLIENTS) as pool:
        for version in range(2, n_versions + 2):
            load = [pool.submit(send_requests, client.port, N_CLIENTS * version + i) for i in range(N_CLIENTS)]
            client.publish("exported/1", folder, version)
            for requests in load:
                requests.result()
            shutil.rmtree(folder / str(version - 1))
            send_requests(client.port, version)
            held.append(resident_mib(client.pid))
    return is_flat(held)


if __name__ == "__main__":
    sys.exit(not main(int(sys.argv[1])))
