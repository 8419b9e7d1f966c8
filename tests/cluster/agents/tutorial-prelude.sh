# Runs in Bash before the command lines of a tutorial, in the folder of its compose file.
set -eu -o pipefail
exec 2>&1

# The test has no internet, so the image of shop-image.sh stands in for both images.
cat > compose.override.yaml <<'END'
services:
  adminer:
    image: localhost/shop:latest
    command: [/busybox, httpd, -f, -p, "8080", -h, /www]
    stop_grace_period: 1s
  db:
    image: localhost/shop:latest
    command: [/database]
    user: "999:999"
    stop_signal: SIGINT
    healthcheck:
      test: [CMD, /bin/psql, -h, 127.0.0.1, -U, postgres, -c, ""]
    volumes: !override [data:/var/lib/db]
    depends_on:
      owner: { condition: service_completed_successfully }
  # Only an empty volume is given to the database, so that a restore has to bring the owners back.
  owner:
    image: localhost/shop:latest
    command: [/busybox, sh, -c, "/busybox ls /var/lib/db | /busybox grep -q . || /busybox chown 999:999 /var/lib/db"]
    volumes: [data:/var/lib/db]
END
install -d -o nobody backup

row() { command covey ls | grep '^library '; }
fail() { cat refusal || :; command covey logs library -n 20; exit 1; }
standby() { if row | grep -qw a; then echo b; else echo a; fi; }

# Answers and waits where the tutorial tells its reader to.
covey() {
    local deadline=$((SECONDS + 300))
    echo "\$ covey $*" >&2
    case $* in
        apply* | 'backup start') set -- "$@" --yes ;;
        'backup restore'*)
            until command covey "$@" --yes &> refusal; do
                grep -q 'has not stopped yet' refusal && [ $SECONDS -lt $deadline ] || fail
            done
            return ;;
        exec*) until row | grep -qw running; do [ $SECONDS -lt $deadline ] || fail; done ;;
    esac
    command covey "$@"
}
