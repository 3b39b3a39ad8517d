#!/bin/sh
# Regenerates the test stores in this directory with openssl and keytool. Their keys protect nothing.
set -eu
target=$(cd "$(dirname "$0")" && pwd)
scratch=$(mktemp -d)
trap 'rm -r "$scratch"' EXIT
cd "$scratch"
days=36500
curve="ec -pkeyopt ec_paramgen_curve:P-256"
legacy=-J-Dkeystore.pkcs12.legacy

issue() { # NAME CA DAYS KEY_TYPE
    openssl req -newkey $4 -nodes -keyout "$1.key" -subj "/CN=$1" -addext subjectAltName=IP:127.0.0.1 |
        openssl x509 -req -CA "$2.pem" -CAkey "$2.key" -days "$3" -copy_extensions copy -out "$1.pem"
    openssl pkcs12 -export -in "$1.pem" -inkey "$1.key" -certfile "$2.pem" -name "$1" -caname "$2" \
        -out "$1.p12" -passout pass:changeit
}

merge() { # STORE TYPE NAMES [OPTION]
    for name in $3; do
        keytool ${4:-} -importkeystore -srckeystore "$name.p12" -srcstorepass changeit \
            -destkeystore "$1" -deststoretype "$2" -deststorepass changeit
    done
}

trust() { # STORE TYPE [OPTION]
    keytool ${3:-} -importcert -noprompt -alias ca -file ca.pem -keystore "$1" -storetype "$2" -storepass changeit
}

# Several public CAs have serial number 0.
for ca in ca other-ca; do
    openssl req -x509 -newkey $curve -nodes -keyout $ca.key -out $ca.pem -subj /CN=$ca -days $days -set_serial 0
done
issue server ca $days "$curve"
issue alice ca $days "$curve"
issue expired ca -1 "$curve"
issue bob other-ca $days "$curve"
issue carol other-ca $days "$curve"
issue weak other-ca $days rsa:1024

merge three-keys.p12 PKCS12 "bob carol alice"
merge three-keys-legacy.p12 PKCS12 "bob carol alice" $legacy
merge three-keys.jks JKS "bob carol alice"
# JKS orders entries by the hash of their alias, and the trusted key must not come first.
keytool -changealias -alias alice -destalias c -keystore three-keys.jks -storepass changeit
merge weak-first.p12 PKCS12 "weak alice"
merge two-passwords.jks JKS "bob alice"
keytool -keypasswd -alias bob -new another -keystore two-passwords.jks -storepass changeit
trust trust.jks JKS
trust trust.p12 PKCS12
merge key-and-trust.p12 PKCS12 alice
trust key-and-trust.p12 PKCS12
merge key-and-trust-legacy.p12 PKCS12 alice $legacy
trust key-and-trust-legacy.p12 PKCS12 $legacy
openssl pkcs12 -export -nokeys -in ca.pem -caname ca -out openssl-trust.p12 -passout pass:changeit

rm carol.p12 weak.p12
cp ca.pem other-ca.pem ./*.p12 ./*.jks "$target"
