#!/bin/sh
# The programs of the generated operations test. Usage: app web|db|worker|migrate|export
# BEHAVIOUR selects a defect, and START is the time in seconds that a start or a migration takes.
trap 'exit 0' TERM INT
version=${VERSION:-$(cat /version)}

pause() { sleep "$1" & wait $!; }
# The client outside the cluster logs these requests.
report() { timeout 3 wget -qO /dev/null "http://192.0.2.10:8000/$1-$version" 2>/dev/null || true; }
serve() { httpd -f -p "${PORT:-80}" -h /www & wait $!; }
cgi() { printf '#!/bin/sh\n%s\n' "$2" >"/www/cgi-bin/$1"; chmod +x "/www/cgi-bin/$1"; }

case ${BEHAVIOUR:-} in
  crash) echo 'cannot start' >&2; exit 1 ;;
  hang) pause 9999 ;;
  crash-later) report start; pause 7; echo 'cannot load jobs' >&2; exit 1 ;;
esac

case $1 in
  web)
    pause "${START:-0}"
    for path in . api admin; do
      mkdir -p "/www/$path"
      echo "$version $(cat /run/secrets/salt /motd 2>/dev/null | xargs)" >"/www/$path/index.html"
    done
    [ -z "${LOGIN:-}" ] || echo /admin:ann:one >/etc/httpd.conf
    serve ;;
  db)
    touch /data/rows
    # shellcheck disable=SC2016
    cgi write 'if echo "$QUERY_STRING" >>/data/rows; then printf "\r\nok"; else printf "Status: 507 Full\r\n\r\n"; fi'
    cgi rows 'printf "\r\n"; cat /data/rows'
    serve ;;
  migrate) report begin; pause "${START:-0}"; report end ;;
  worker | export) pause 9999 ;;
esac
