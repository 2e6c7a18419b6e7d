# The request loop of the Python producers. ../job-queue.ts describes the input and output.
import sys


def serve(**actions):
    for line in sys.stdin:
        action, job_id = line.split()
        try:
            print(f"reply {actions[action](job_id)}", flush=True)
        except Exception as error:
            print(f"error {error!r}", flush=True)
