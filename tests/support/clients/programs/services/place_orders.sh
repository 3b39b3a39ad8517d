#!/bin/sh
# Posts 20 orders to the URL in its argument, and prints the id of each that is accepted.
set -u
url=$1
connection_refused=7

# After any other failure the call may have arrived, and repeating it would hide a loss.
post_order() {
    for _ in $(seq 600); do
        curl --silent --fail --noproxy '*' --max-time 30 --output /dev/null \
            --header 'Content-Type: application/json' --data "{\"id\": \"$1\"}" "$url"
        status=$?
        [ "$status" -eq "$connection_refused" ] || return "$status"
        sleep 0.2
    done
    echo "cannot connect to $url" >&2
    exit 1
}

for number in $(seq 7001 7020); do
    if post_order "A$number"; then
        echo "A$number"
    else
        # This leaves orders for the time after an outage.
        sleep 1
    fi
done
