# shellcheck shell=bash
# ./dev up: runs one member or three on this machine. Sourced by ./dev.

readonly HEALTH_WAIT_SECONDS=30
readonly STOP_WAIT_SECONDS=10
port_suffix=
server_pids=()

stop_servers() {
  [[ ${#server_pids[@]} -gt 0 ]] || return 0
  say "Stopping"
  kill -TERM "${server_pids[@]}" 2>/dev/null || true
  # Killed for good when they do not end in time.
  (sleep "$STOP_WAIT_SECONDS" && kill -KILL "${server_pids[@]}") >/dev/null 2>&1 &
  local killer=$!
  wait "${server_pids[@]}" 2>/dev/null || true
  kill "$killer" 2>/dev/null || true
  server_pids=()
}

log_of() { echo "build/$preset/up-$1$port_suffix.log"; }

show_logs() {
  local name
  for name in "$@"; do
    echo "--- $(log_of "$name")" >&2
    tail -n 20 "$(log_of "$name")" >&2
  done
}

# start_member NAME CLIENT_PORT PEER_PORT DATA_DIR INITIAL_CLUSTER
start_member() {
  local name=$1 client=http://127.0.0.1:$2 peer=http://127.0.0.1:$3 directory=$4 cluster=$5
  "build/$preset/bin/steled" --name "$name" --data-dir "$directory" \
    --listen-client-urls "$client" --advertise-client-urls "$client" \
    --listen-peer-urls "$peer" --initial-advertise-peer-urls "$peer" \
    --initial-cluster "$cluster" --initial-cluster-state new >"$(log_of "$name")" 2>&1 &
  server_pids+=($!)
}

wait_until_healthy() {
  local endpoints=$1 start=$SECONDS pid
  shift  # the names of the members are left
  until "build/$preset/bin/stele" --endpoints "$endpoints" --command-timeout 2s endpoint health \
    >/dev/null 2>&1; do
    for pid in "${server_pids[@]}"; do
      if ! kill -0 "$pid" 2>/dev/null; then
        show_logs "$@"
        fail "a steled stopped by itself; the ends of the logs are above"
      fi
    done
    if ((SECONDS - start >= HEALTH_WAIT_SECONDS)); then
      show_logs "$@"
      fail "not healthy after $HEALTH_WAIT_SECONDS s; the ends of the logs are above"
    fi
    sleep 0.2
  done
}

print_next_steps() {
  local stele=build/$preset/bin/stele${port_suffix:+ --endpoints $1}
  cat <<END

Stele is up at $1 (data in $2). Try, in another terminal:

  $stele put greeting hello
  $stele get greeting
  $stele watch --prefix ''

END
}

# A short round trip through the cluster that was started, for scripts and for the sceptical.
demonstrate() {
  local stele=(build/"$preset"/bin/stele --endpoints "$1") key=dev-demo
  "${stele[@]}" put "$key" "hello from ./dev" || fail "put failed"
  "${stele[@]}" get "$key" || fail "get failed"
  "${stele[@]}" del "$key" || fail "del failed"
}

# up_fleet PORT ONCE
up_fleet() {
  local as_root=()
  if ((EUID != 0)); then
    command -v sudo >/dev/null || fail "up --fleet creates namespaces and containers; run it as root"
    as_root=(sudo)
  fi
  bootstrap_engine
  programs_only=ON build steled stele stele-agent
  check_ports "$1"
  say "Starting a store and three hosts"
  exec "${as_root[@]}" /usr/bin/python3 -B tools/lab/fleet_up.py "build/$preset/bin" "$1" ${2:+--once}
}

up() {
  local members=1 port=$DEFAULT_PORT once='' fleet=''
  while [[ $# -gt 0 ]]; do
    case $1 in
      --members) members=${2:-}; shift 2 || fail "--members needs a number" ;;
      --members=*) members=${1#*=}; shift ;;
      --port) port=${2:-}; shift 2 || fail "--port needs a number" ;;
      --port=*) port=${1#*=}; shift ;;
      --once) once=yes; shift ;;
      --fleet) fleet=yes; shift ;;
      *) fail "up: unknown option '$1'; see ./dev help" ;;
    esac
  done
  [[ $members == 1 || $members == 3 ]] || fail "up: --members is 1 or 3, not '$members'"
  [[ -z $fleet || $members == 1 ]] || fail "up: --fleet runs a store of one member"
  validate_port "$port" "$members"
  local clients peers=() names=(m1 m2 m3) directories=() cluster='' endpoints='' i
  mapfile -t clients < <(client_ports "$port" "$members")
  check_ports "${clients[@]}"
  install_listed packages.txt
  if [[ -n $fleet ]]; then up_fleet "$port" "$once"; fi
  programs_only=ON build steled stele
  # Again, because a build can take many minutes.
  check_ports "${clients[@]}"
  if [[ $members == 1 ]]; then names=(default); fi
  # A data directory records the peer URLs of its cluster, so each --port has its own.
  if ((port != DEFAULT_PORT)); then port_suffix=-$port; fi
  for ((i = 0; i < members; i++)); do
    peers+=($((clients[i] + 1)))
    directories+=("${names[i]}$port_suffix.stele")
    cluster+=${cluster:+,}${names[i]}=http://127.0.0.1:${peers[i]}
    endpoints+=${endpoints:+,}http://127.0.0.1:${clients[i]}
  done
  trap stop_servers EXIT
  trap 'exit 0' INT TERM
  for ((i = 0; i < members; i++)); do
    start_member "${names[i]}" "${clients[i]}" "${peers[i]}" "./${directories[i]}" "$cluster"
  done
  say "Waiting for $endpoints"
  wait_until_healthy "$endpoints" "${names[@]:0:members}"
  if [[ -n $once ]]; then
    demonstrate "$endpoints"
    return
  fi
  print_next_steps "$endpoints" "${directories[*]:0:members}"
  echo "Ctrl-C stops it."
  if [[ $members == 3 ]]; then
    echo "Process ids, to kill one and see the others go on: ${server_pids[*]}"
    wait "${server_pids[@]}" || true
  else
    wait "${server_pids[0]}" || fail "steled stopped; its log is $(log_of default)"
  fi
}
