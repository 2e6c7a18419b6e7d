# An RQ job and its producer.
import os

from producer import serve
from redis import Redis
from rq import Queue


def report(job_id):
    os.write(1, f"ran {job_id}\n".encode())
    return job_id.upper()


if __name__ == "__main__":
    queue = Queue(connection=Redis.from_url(os.environ["REDIS_URL"]))
    serve(
        enqueue=lambda job_id: queue.enqueue("rq_jobs.report", job_id, job_id=job_id).id,
        result=lambda job_id: queue.fetch_job(job_id).return_value(),
    )
