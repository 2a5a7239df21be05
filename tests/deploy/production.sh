# shellcheck shell=bash
# Stand-ins for the commands of docs/production.md that need root, for a browser, for the webhook of Postmark, and
# for waiting.

apt-get() { :; }

# runuser -u USER -- COMMAND...: the command connects to PostgreSQL as that user.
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

open_console() {
  curl --fail --silent http://127.0.0.1:9464/console/sign-in | grep --only-matching '<title>.*</title>'
}

# Reports the only message as delivered, and waits until the event is in the stream.
report_delivery() {
  local id
  id=$(psql --username=postrider --tuples-only --no-align --command='select id from postrider.message')
  curl --fail --silent --user "postmark:$(cat /etc/postrider/events-password)" http://127.0.0.1:8080/events/primary \
    --data "{\"RecordType\": \"Delivery\", \"MessageID\": \"$id\", \"Metadata\": {\"postrider_id\": \"$id\"},
             \"Recipient\": \"you@example.org\", \"DeliveredAt\": \"$(date --utc +%FT%TZ)\"}" >/dev/null
  for _ in {1..300}; do
    [ -z "$(postrider events --api-key-file ~/shop.key)" ] || return 0
    sleep 0.1
  done
  return 1
}

# Waits until the test has seen the alert arrive, and has created the file of that name.
wait_for_alert() {
  for _ in {1..1200}; do
    [ ! -e "$HOME/$1" ] || return 0
    sleep 0.1
  done
  return 1
}
