# shellcheck shell=bash
# Stand-ins for the commands of docs/production.md that need root.

apt-get() { :; }

# runuser -u USER -- COMMAND...: PostgreSQL takes the command for that user's.
runuser() {
  local user=$2
  [ "$user" != postgres ] || user=$ADMINISTRATOR
  PGUSER=$user "${@:4}"
}

systemctl() {
  local log=$HOME/service.log reloads
  case "$*" in
    "enable --now postrider")
      POSTRIDER_CONFIG=/etc/postrider/postrider.toml postrider serve --migrate >"$log" 2>&1 &
      service=$!
      trap 'kill "$service"; wait "$service"; cat "$HOME/service.log" >&2' EXIT
      ;;
    "reload postrider")
      # On a busy machine a reload can take longer than the page waits.
      reloads=$(grep --count 'settings reloaded' "$log" || true)
      kill -HUP "$service"
      for _ in {1..600}; do
        [ "$(grep --count 'settings reloaded' "$log")" -eq "$reloads" ] || return 0
        sleep 0.1
      done
      return 1
      ;;
    *) return 1 ;;
  esac
}
