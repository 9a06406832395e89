# The tutorial's sharded service. Build it from the repository's root:
#   docker build -t visits -f deploy/example-service/Dockerfile .
FROM docker.io/library/python:3.15-slim
COPY CMakeLists.txt LICENSE /src/
COPY protos /src/protos
COPY client/python /src/client/python
RUN pip install --quiet --no-cache-dir /src/client/python
COPY client/examples/sharded_service.py /opt/
USER 7400
ENTRYPOINT ["python3", "/opt/sharded_service.py"]
