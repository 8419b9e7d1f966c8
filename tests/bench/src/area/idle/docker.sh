# Runs Docker in the folder $0, with the image `idle`. It is the first process of a PID namespace
# and a mount namespace, so its end is the end of the engine and of all containers.
set -eu

for hidden in /run /etc/docker /opt; do
    [ ! -d "$hidden" ] || mount -t tmpfs tmpfs "$hidden"
done
mkdir "$0/docker"
mount -t tmpfs tmpfs "$0/docker"

# containerd 1.6 checks for garbage the more often, the faster its database is. In memory, that
# alone would take more than 1 % of a CPU.
mkdir "$0/containerd" "$0/docker/containerd"
mount --bind "$0/containerd" "$0/docker/containerd"

export DOCKER_HOST="unix://$0/docker.sock"
dockerd --data-root "$0/docker" --host "$DOCKER_HOST" \
    --exec-opt native.cgroupdriver=cgroupfs --cgroup-parent /covey-bench &
timeout 30 sh -c 'until docker ps; do sleep 0.2; done'

tar -c -C "$(dirname "$(command -v busybox)")" busybox |
    docker import --change 'CMD ["/busybox", "httpd", "-f"]' - idle
touch "$0/docker.ready"
wait
