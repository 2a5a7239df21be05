#!/bin/sh
# Dovecot with IMAP over TLS. SETTINGS is a folder. Any user with the password "secret" gets the emails in its subfolder
# new. The certificate is written to certificate.pem there.
set -eu
FOLDER=$SETTINGS

mkdir -p /run/mail/new /run/mail/cur /run/mail/tmp
cp "$FOLDER"/new/* /run/mail/new
chown -R daemon:daemon /run/mail
openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=localhost \
  -addext subjectAltName=DNS:localhost -keyout /run/key.pem -out "$FOLDER/certificate.pem"
cat >/run/dovecot.conf <<END
protocols = imap
listen = 127.0.0.1
log_path = /dev/stderr
state_dir = /run/state
default_internal_user = daemon
default_internal_group = daemon
default_login_user = nobody
first_valid_uid = 1
mail_location = maildir:/run/mail
ssl_cert = <$FOLDER/certificate.pem
ssl_key = </run/key.pem
passdb {
  driver = static
  args = password=secret
}
userdb {
  driver = static
  args = uid=daemon gid=daemon
}
service imap-login {
  inet_listener imap {
    port = 0
  }
  inet_listener imaps {
    port = $PORT
  }
}
END

# It runs doveconf and loads modules from fixed paths.
mount -t overlay -o "lowerdir=$PACKAGES/usr:/usr" overlay /usr
/usr/sbin/dovecot -F -c /run/dovecot.conf
