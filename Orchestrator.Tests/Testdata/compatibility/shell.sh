#!/usr/bin/env bash
# The functions and variables of the compatibility scripts. ScenarioLab sets these variables first:
#   CLIENT, DAEMON   the programs
#   CLUSTER          the daemons' folder  FOLDER   this shell's folder
#   LAB, NET, lab    the lab's folder, the first three bytes of its addresses, and its command
# shellcheck disable=SC2034,SC2153,SC2154 # the scripts use these variables, and ScenarioLab sets those
# shellcheck disable=SC2030,SC2031 # subshells limit a variable to one command
set -o pipefail
exec >"$FOLDER/log" 2>&1 </dev/null
unset "${!SWARMNET_@}" "${!DOCKER_@}" "${!COMPOSE_@}" {http,https,all}_proxy {HTTP,HTTPS,ALL}_PROXY
export HOME=$FOLDER/home XDG_CONFIG_HOME=$FOLDER/home/.config TZ=UTC LC_ALL=C
export DOTNET_gcServer=0 # shortens the start of managed builds
mkdir -p "$HOME" "$FOLDER/app"
cd "$FOLDER/app" || exit

# For the scripts.

# Options of `service create` that shorten the waits for convergence and for tasks to stop.
quick='--init --stop-grace-period 1s --update-monitor 100ms --rollback-monitor 100ms'
running='--filter desired-state=running'

docker() { timeout 120 docker "${docker_options[@]}" "$@"; }                      # against swarmnet's API
engine() { timeout 120 docker -H "unix://$LAB/$1/docker.sock" "${@:2}"; }         # engine HOST ARGUMENT...
has() { grep -e "$1" >/dev/null; }                                                # reads to the end, unlike grep -q
is() { [[ $(paste -sd ' ') == "$1" ]]; }                                          # the input's lines, joined by spaces
write_file() { mkdir -p "$(dirname "$1")" && cat >"$1"; }

# A busy machine can exceed the client's time limits for connecting. Nothing has changed then, so the call is repeated.
swarmnet() {
  local call=$FOLDER/call-$BASHPID status errors attempt
  [[ $1 == join || ${SWARMNET_HOST:-} != unix:* ]] || { timeout 120 "$CLIENT" "$@"; return; }
  if [[ -p /dev/stdin ]]; then cat; fi >"$call.in"
  for attempt in 1 2 3 4 5; do
    timeout 120 "$CLIENT" "$@" <"$call.in" 2>"$call.err"
    status=$? errors=$(<"$call.err")
    [[ $errors == *'no manager of the cluster is available'* || $errors == *' in 5 s'* ]] || break
  done
  [[ -z $errors ]] || echo "$errors" >&2
  return $status
}

on() ( # on HOST COMMAND...: as root, through that host's socket
  unset "${!SWARMNET_@}"
  export SWARMNET_HOST=unix://$CLUSTER/$1.sock
  docker_options=(-H "$SWARMNET_HOST")
  "${@:2}"
)

with_token() ( # with_token TOKEN COMMAND...: over TLS
  export SWARMNET_HOST=tcp://$NET.1:2376 SWARMNET_CA_CERT=$CLUSTER/ca.pem SWARMNET_TOKEN=$1
  "${@:2}"
)

with_context() ( # with_context COMMAND...: through the current context
  unset "${!SWARMNET_@}"
  "$@"
)

inside() { # inside SERVICE COMMAND...: through host1's engine, whatever the client
  # After a failed update, the newest container is an unhealthy one that is about to stop.
  local filters=(--filter "label=com.docker.swarm.service.name=$1" --filter health=healthy --filter health=none)
  engine 1 exec "$(engine 1 ps -q "${filters[@]}" | sed -n 1p)" "${@:2}"
}

forget_images() { # removes the tags that a scenario has pushed or built
  local name host
  for name in $(on 1 swarmnet image ls -q | grep -v -e ^busybox: -e ^nginx:); do on 1 swarmnet image untag "$name"; done
  for host in 1 2; do
    for name in $(engine $host images --format '{{.Repository}}:{{.Tag}}' | grep -v -e ^busybox: -e ^nginx: -e '<none>'); do
      engine $host rmi --force "$name"
    done
  done
  true
}

start_daemon() { # start_daemon HOST: it ends with the lab
  local options=(--runtime process)
  [[ ! -S $LAB/$1/docker.sock ]] || options=(--runtime docker --docker-host "unix://$LAB/$1/docker.sock")
  options+=(--host tcp://0.0.0.0:2376 --hook-addr 0.0.0.0:9324 --plugin-dir "$CLUSTER/plugins"
    --min-free-disk 0 --min-free-memory 0 --image-gc-free-disk 0)
  # With the default election timeout, a busy machine makes the leader step down.
  "${lab[@]}" run "$1" "$DAEMON" daemon --data-dir "$CLUSTER/$1" --socket "$CLUSTER/$1.sock" "${options[@]}" \
    --raft-election 5s --raft-heartbeat 500ms >>"$CLUSTER/$1.log" 2>&1 &
  echo $! >"$CLUSTER/$1.pid"
  disown
  retry "request $CLUSTER/$1.sock /_ping 2>/dev/null"
}

stop_daemon() { # stop_daemon HOST
  local pid
  pid=$(<"$CLUSTER/$1.pid")
  kill "$pid" && retry "! grep -qs . /proc/$pid/cmdline"
}

# For ScenarioLab.

retry() { # retry LINE: until it succeeds, for up to a minute
  local deadline=$((SECONDS + 60)) pause=1
  until eval "$1"; do
    ((SECONDS < deadline)) || return 1
    sleep "0.$pause"
    ((pause == 9)) || ((pause++))
  done
}

step() { # step NUMBER LINE
  local began=${EPOCHREALTIME/./}
  eval "$2" >"$FOLDER/$1.out" 2>"$FOLDER/$1.err"
  echo "$? $(((${EPOCHREALTIME/./} - began) / 1000))" >"$FOLDER/$1.end"
}

enter() { # enter VARIANT
  # Builds use the engine of the paused worker, so only an image that swarmnet distributes reaches a task.
  export SWARMNET_HOST=unix://$CLUSTER/1.sock DOCKER_HOST=unix://$LAB/2/docker.sock
  docker_options=(-H "$SWARMNET_HOST") namespace=default
  [[ $1 != *-ns ]] || export SWARMNET_NAMESPACE=team namespace=team
  [[ $1 == remote* ]] || return 0
  export SWARMNET_HOST=tcp://$NET.1:2376 SWARMNET_CA_CERT=$CLUSTER/ca.pem SWARMNET_TOKEN
  SWARMNET_TOKEN=$(<"$CLUSTER/token")
  docker_options=(--config "$CLUSTER/docker" --context "in-$namespace")
}

request() { curl -fsS -m 60 --unix-socket "$1" "http://host$2" "${@:3}"; } # request SOCKET PATH [OPTION...]
api() { request "$CLUSTER/1.sock" "$@"; }
admin() { CLIENT=$DAEMON on 1 swarmnet "$@"; }

start_cluster() { # start_cluster HOSTS
  local host token name starts=()
  for host in $(seq "$1"); do
    start_daemon "$host" &
    starts+=($!)
  done
  wait "${starts[@]}"
  # No node counts as down because the machine is busy.
  api /swarm/init -H Content-Type:application/json -d '{"ListenAddr": "0.0.0.0:2377", "AdvertiseAddr": "'"$NET"'.1",
    "Spec": {"Dispatcher": {"HeartbeatPeriod": 10000000000}}}'
  token=$(api /swarm | jq -r .JoinTokens.Worker)
  for host in $(seq 2 "$1"); do retry "on $host swarmnet join --token $token $NET.1:2377"; done
  retry "api /nodes | jq -e 'map(select(.Status.State == \"ready\"
    and .Description.Engine.Labels[\"swarmnet.runtime-error\"] == null)) | length == $1'"
  remove_all "$CLUSTER/1.sock" /nodes '.[] | select(.Status.State != "ready").ID + "?force=1"' # of joins that timed out
  admin namespace create team
  admin user create boss --role 'admin:*' --token >"$CLUSTER/token"
  admin access ca >"$CLUSTER/ca.pem"
  for name in default team; do
    admin user issue boss --default-namespace "$name" -o "$name.context"
    docker --config "$CLUSTER/docker" context import "in-$name" "$name.context"
  done
}

start_shared_cluster() {
  start_cluster 2
  admin node update --availability pause host2 # makes the placement of tasks predictable
}

remove_all() { # remove_all SOCKET PATH FILTER: the objects whose ids the jq filter selects from the list
  local list id
  list=$(request "$1" "$2") || return
  [[ $list != '[]' ]] || return 0
  for id in $(jq -r "$3" <<<"$list"); do request "$1" "$2/$id" -X DELETE || return; done
}

has_no_containers() { # has_no_containers HOST: also removes those that belong to no task
  local list id
  list=$(request "$LAB/$1/docker.sock" '/containers/json?all=1')
  [[ $list != '[]' ]] || return 0
  [[ $list != *com.docker.swarm.task.id* ]] || return 1
  for id in $(jq -r '.[].Id' <<<"$list"); do request "$LAB/$1/docker.sock" "/containers/$id?force=1" -X DELETE; done
  return 1
}

clean_up() { # removes the workloads that a scenario has left in the shared cluster
  local prefix prefixes=('') kind host name volumes
  [[ $namespace == default ]] || prefixes+=(/ns/team)
  for prefix in "${prefixes[@]}"; do retry "remove_all $CLUSTER/1.sock $prefix/services '.[].ID'" || return; done
  retry 'has_no_containers 1 && has_no_containers 2' || return
  for prefix in "${prefixes[@]}"; do
    for kind in secrets configs; do retry "remove_all $CLUSTER/1.sock $prefix/$kind '.[].ID'" || return; done
    retry "remove_all $CLUSTER/1.sock $prefix/networks '.[] | select(.Scope == \"swarm\" and (.Ingress | not)).Id'" || return
  done
  volumes=$(for host in 1 2; do request "$LAB/$host/docker.sock" /volumes; done | jq -r '.Volumes[].Name')
  [[ -n $volumes ]] || return 0
  for name in $(admin -n "$namespace" volume ls -q | sort -u); do
    retry "admin -n $namespace volume rm --force $name" || return
  done
  for host in 1 2; do retry "remove_all $LAB/$host/docker.sock /volumes '.Volumes[].Name'" || return; done
}
