FROM python:3.13-alpine
RUN pip install --no-cache-dir psycopg2-binary
COPY --chown=nobody app.py /
USER nobody
EXPOSE 8000
CMD ["python", "/app.py"]
