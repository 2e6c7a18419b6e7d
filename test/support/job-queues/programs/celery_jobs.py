# A Celery task and its producer.
import os

from celery import Celery
from producer import serve

url = os.environ["REDIS_URL"]
app = Celery("celery_jobs", broker=url, backend=url)


@app.task
def report(job_id):
    os.write(1, f"ran {job_id}\n".encode())  # Celery redirects sys.stdout to its log
    return job_id.upper()


if __name__ == "__main__":
    serve(
        enqueue=lambda job_id: report.apply_async([job_id], task_id=job_id),
        result=lambda job_id: report.AsyncResult(job_id).get(timeout=1),
    )
