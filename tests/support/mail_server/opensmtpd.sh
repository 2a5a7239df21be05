#!/bin/sh
# OpenSMTPD. SETTINGS are lines of smtpd.conf, and come before the rules that are here.
set -eu

install -m 755 "$PACKAGES/usr/sbin/smtpd" /run/smtpd
cat >/run/smtpd.conf <<END
listen on 127.0.0.1 port $PORT hostname relay.example
# It keeps one connection to the sink open. Several may all close at once, and it then opens the next up to 10 s later.
mta limit max-conn-per-relay 1 session-keepalive 3600 session-mail-max 1000
action "local" maildir
action "relay" relay host smtp+notls://127.0.0.1:$SINK helo relay.example
$SETTINGS
match from any for domain relay.example action "local"
match from local for any action "relay"
END

printf 'root:x:0:0::/:\nopensmtpd:x:901:901::/var/lib/opensmtpd/empty:\nopensmtpq:x:902:902::/:\n' >/run/passwd
printf 'root:x:0:\nopensmtpd:x:901:\nopensmtpq:x:902:\n' >/run/group
mount --bind /run/passwd /etc/passwd
mount --bind /run/group /etc/group
# Its own resolver would ask DNS for the name of each client.
echo 'lookup file' >/run/lookup
resolver=$(readlink -m /etc/resolv.conf)
case $resolver in
  /run/*) install -D -m 644 /run/lookup "$resolver" ;;
  *) mount --bind /run/lookup "$resolver" ;;
esac
mount -t tmpfs tmpfs /var/lib
mount -t tmpfs tmpfs /var/spool
mkdir -p /var/lib/opensmtpd/empty
/run/smtpd -d -f /run/smtpd.conf
