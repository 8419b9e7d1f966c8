# A stack with most keys of the Compose specification that reach the engine.
services:
  web:
    image: REGISTRY/web:1
    container_name: front
    hostname: front
    domainname: home.arpa
    ports: ["80:80", "127.0.0.1:8081:80", "ADDRESS:8086:80", "53:53/udp", "9000-9002:7000-7002"]
    expose: [81, 82-83/udp]
    networks:
      proxy: { priority: 10 }
      back: { aliases: [site], ipv4_address: 172.29.5.9 }
      default:
    mac_address: "02:42:ac:11:00:77"
    dns: [192.0.2.53]
    dns_search: [home.arpa]
    dns_opt: [use-vc]
    extra_hosts: ["nas:192.0.2.9"]
    labels: { traefik.enable: "true" }
    healthcheck: { test: "true", interval: 5s, timeout: 20s, retries: 4, start_period: 3s }
    logging: { driver: local, options: { max-size: 1m } }
    volumes: ["/sys:/host/sys:ro,rprivate"]
  db:
    image: REGISTRY/web:1
    networks: [back]
    environment: { MODE: strict }
    user: "999:999"
    group_add: ["44"]
    working_dir: /tmp
    read_only: true
    tmpfs: ["/run:size=1m,noexec"]
    cap_drop: [ALL]
    cap_add: [CAP_NET_BIND_SERVICE]
    security_opt: ["no-new-privileges:true"]
    sysctls: { net.core.somaxconn: 512 }
    ulimits: { nofile: { soft: 512, hard: 1024 } }
    pids_limit: 50
    mem_limit: 64m
    mem_reservation: 16m
    memswap_limit: 96m
    shm_size: 8m
    cpu_shares: 512
    cpu_period: 50000
    cpu_quota: 40000
    cpuset: "0"
    oom_score_adj: 100
    ipc: shareable
    cgroup: private
    userns_mode: host
    runtime: runc
    device_cgroup_rules: ["c 188:* rmw"]
    stop_signal: SIGTERM
    stop_grace_period: 7s
  sidecar:
    image: REGISTRY/web:1
    entrypoint: [sh, -c]
    command: ["trap exit TERM; echo on a terminal; sleep 1000 & wait"]
    network_mode: service:db
    ipc: service:db
    pid: service:db
    tty: true
    stdin_open: true
  plain:
    build: .
    network_mode: bridge
    uts: host
    init: true
    logging: { driver: none }
networks:
  proxy: { external: true }
  back:
    internal: true
    attachable: true
    labels: { zone: back }
    driver_opts: { com.docker.network.driver.mtu: 1400 }
    ipam: { config: [{ subnet: 172.29.5.0/24, ip_range: 172.29.5.128/25, gateway: 172.29.5.1 }] }
