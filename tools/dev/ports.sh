# shellcheck shell=bash
# The ports of the members that `./dev up` starts. Needs tools/dev/common.sh.

readonly DEFAULT_PORT=2379

# validate_port PORT MEMBERS: fails unless the ports of all members can begin at PORT.
validate_port() {
  local highest=$((65536 - 2 * $2))
  if [[ ! $1 =~ ^[1-9][0-9]{0,4}$ ]] || (($1 > highest)); then
    fail "up: --port is a number from 1 to $highest, not '$1'"
  fi
}

# client_ports PORT MEMBERS: one a line. A member's peer port is its client port plus one.
client_ports() {
  local defaults=("$DEFAULT_PORT" 22379 32379) i
  for ((i = 0; i < $2; i++)); do
    echo $(($1 == DEFAULT_PORT ? defaults[i] : $1 + 2 * i))
  done
}

# check_ports CLIENT_PORT...: fails if one of them, or its peer port, is in use.
check_ports() {
  local client port
  for client in "$@"; do
    for port in "$client" $((client + 1)); do
      if (exec 3<>"/dev/tcp/127.0.0.1/$port") 2>/dev/null; then
        fail "something already listens on 127.0.0.1:$port; stop it first, or choose other ports" \
          "with ./dev up --port PORT"
      fi
    done
  done
}
