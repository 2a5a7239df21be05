#!/bin/sh
# Sendmail with Debian's configuration, and its limits for other hosts: the greeting comes after 1 s, and a client gets
# 10 connections in 10 minutes. SETTINGS are lines of the access map, and replace Debian's.
set -eu

cp -r "$PACKAGES"/usr/lib/*-linux-* /run/lib
export LD_LIBRARY_PATH=/run/lib
install -D -t /run/bin "$PACKAGES"/usr/libexec/sendmail/sendmail "$PACKAGES"/usr/libexec/sendmail/makemap
install -t /run/bin "$PACKAGES/usr/bin/m4"
mount --bind "$PACKAGES/usr/share" /usr/share
mount -t tmpfs -o mode=755 tmpfs /etc
mount -t tmpfs -o mode=755 tmpfs /var/lib
mount -t tmpfs -o mode=755 tmpfs /var/spool
mkdir -p /etc/mail/m4 /var/lib/sendmail /var/spool/mqueue /run/sendmail/mta
printf 'root:x:0:0::/:\nsmmta:x:901:901::/:\nmail:x:8:8::/:\n' >/etc/passwd
printf 'root:x:0:\nsmmsp:x:901:\nmail:x:8:\n' >/etc/group
echo "127.0.0.1 relay.example localhost $(uname -n)" >/etc/hosts
echo 'hosts: files' >/etc/nsswitch.conf

cd /etc/mail
echo 'hosts files' >service.switch
touch local-host-names m4/dialup.m4
# With a host status directory, concurrent deliveries share a file, and Sendmail sometimes defers one of them until the
# next queue run.
cat >m4/provider.m4 <<END
define(\`SMART_HOST', \`relay:[127.0.0.1]')
define(\`RELAY_MAILER_ARGS', \`TCP \$h $SINK')
define(\`confTO_IDENT', \`0')
define(\`confQUEUE_LA', \`1000')
define(\`confREFUSE_LA', \`1000')
define(\`confDONT_PROBE_INTERFACES', \`True')
undefine(\`ALIAS_FILE')
undefine(\`confHOST_STATUS_DIRECTORY')
MODIFY_MAILER_FLAGS(\`RELAY', \`+k')
FEATURE(\`nocanonify')
FEATURE(\`accept_unresolvable_domains')
END
sed -e "s/Port=smtp/Port=$PORT/" -e '/Port=submission/d' /usr/share/sendmail/cf/debian/sendmail.mc |
  /run/bin/m4 >sendmail.cf
{
  grep -Ev '^(GreetPause|ClientRate|ClientConn):127' /usr/share/sendmail/examples/db/access
  echo "$SETTINGS"
} | /run/bin/makemap -r hash access
/run/bin/sendmail -bD
