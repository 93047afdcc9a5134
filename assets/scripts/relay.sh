# shellcheck shell=sh disable=SC2154,SC2317
# Connects standard input and output to $address and $port with the first installed binary in the arguments, and prints the
# line $mark when it is connected. Each binary gives up after 4 s. Exits with $code_if_missing if none is installed.
relay_with_bash() {
  # shellcheck disable=SC2016
  exec bash --norc -c '{ sleep 4; kill $$; } </dev/null >/dev/null 2>&1 & timer=$!
exec 3<>"/dev/tcp/$1/$2" 4<&0; status=$?; kill $timer; [ $status = 0 ] || exit 1
echo "$3"; { cat <&4 >&3; kill $$; } >/dev/null 2>&1 & exec cat <&3' bash "$address" "$port" "$mark"
}

relay_with_python3() {
  exec python3 -ISc 'import os, socket, sys, threading
try: peer = socket.create_connection((sys.argv[1], sys.argv[2]), 4)
except OSError as error: sys.exit(error.strerror or "connection timed out")
peer.settimeout(None); print(sys.argv[3], flush=True)
def send():
    try:
        for data in iter(lambda: os.read(0, 65536), b""): peer.sendall(data)
    finally: os._exit(0)
threading.Thread(target=send, daemon=True).start()
for data in iter(lambda: peer.recv(65536), b""): sys.stdout.buffer.write(data); sys.stdout.flush()' "$address" "$port" "$mark"
}

# socat and nc cannot report that they are connected, so they test the port first.
relay_with_socat() {
  case $address in *:*) peer="TCP6:[$address]" ;; *) peer=TCP4:$address ;; esac
  peer=$peer:$port,connect-timeout=4
  socat -u /dev/null "$peer" || exit 1
  echo "$mark"
  exec socat - "$peer"
}

relay_with_nc() {
  nc -z -w 4 "$address" "$port" </dev/null >&2 || exit 1
  echo "$mark"
  case $(nc -h 2>&1 </dev/null) in *OpenBSD*) exec nc -N "$address" "$port" ;; *) exec nc "$address" "$port" ;; esac
}

for program; do
  if command -v "$program" >/dev/null; then "relay_with_$program"; fi
done
exit "$code_if_missing"
