# mtps in a container, with ssh between containers for Kubernetes' MPI operator (launch/mpijob.yaml),
# and with rclone for object stores (launch/serve.yaml):
#
#   docker build -t mtps -f launch/Dockerfile .
#   docker run -v "$PWD:/work" mtps train -c job.yaml
FROM debian:12 AS build
COPY . /src
WORKDIR /src
RUN launch/install.sh
RUN launch/build.sh build/image -DCMAKE_BUILD_TYPE=Release -DMTPS_TESTS=OFF -DMTPS_SERVER=ON
RUN cpack -G DEB --config build/image/CPackConfig.cmake -B /packages

FROM debian:12-slim
COPY --from=build /packages/mtps_*.deb /packages/
RUN apt-get update && \
    apt-get install -y --no-install-recommends /packages/mtps_*.deb openmpi-bin openssh-client openssh-server && \
    rm -rf /packages /var/lib/apt/lists/*
# mtps reads Parquet with pyarrow. It is installed for the plain python3, because ranks that ssh
# starts do not get the variables of the image.
RUN apt-get update && \
    apt-get install -y --no-install-recommends python3 python3-pip ca-certificates && \
    python3 -m pip install --no-cache-dir --break-system-packages pyarrow==26.0.1 && \
    rm -rf /var/lib/apt/lists/*
# rclone reaches object stores. Debian's is too old, and its makers' image has it as one static program.
COPY --from=rclone/rclone:1.73.3 /usr/local/bin/rclone /usr/local/bin/rclone
# Host key checks are off because every container has new host keys. StrictModes is off because
# the operator mounts its keys in a folder that others can write to.
RUN mkdir -p /run/sshd && \
    printf 'Host *\n    StrictHostKeyChecking no\n    UserKnownHostsFile /dev/null\n    LogLevel ERROR\n' >/etc/ssh/ssh_config.d/mtps.conf && \
    printf 'StrictModes no\n' >/etc/ssh/sshd_config.d/mtps.conf
WORKDIR /work
ENTRYPOINT ["mtps"]
