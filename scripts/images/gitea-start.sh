#!/bin/sh
# Like the public image, this turns variables named GITEA__section__KEY into settings. Gitea adds its generated secrets
# to the file, and the last value of a key applies.
set -eu
env | sed -n 's/^GITEA__\([a-z]*\)__\(.*\)/[\1]\n\2/p' >>/etc/gitea/app.ini
exec gitea --config /etc/gitea/app.ini web
