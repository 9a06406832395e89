# The tutorial's sharded service. Build it from the repository's root:
#   docker build -t visits -f deploy/example-service/Dockerfile .
FROM docker.io/library/debian:trixie-slim
RUN apt-get update -qq && apt-get install -y -qq --no-install-recommends ca-certificates python3-venv >/dev/null \
    && rm -rf /var/lib/apt/lists/* && python3 -m venv /opt/venv
ENV PATH=/opt/venv/bin:$PATH
COPY CMakeLists.txt LICENSE /src/
COPY protos /src/protos
COPY client/python /src/client/python
RUN pip install --quiet --no-cache-dir /src/client/python
COPY client/examples/sharded_service.py /opt/
USER 7400
ENTRYPOINT ["python3", "/opt/sharded_service.py"]
