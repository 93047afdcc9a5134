# Creates the operator's keys and the host key in the current directory. $SECRET is every password and passphrase.
set -eu
for name in key signed ca host; do ssh-keygen -q -t ed25519 -N '' -f $name; done
ssh-keygen -q -t ed25519 -N "$SECRET" -f locked
ssh-keygen -q -t ecdsa -m PEM -N "$SECRET" -f old-pem
ssh-keygen -q -t rsa -b 2048 -N '' -f rsa
cp key key-of-tokens
cat key.pub locked.pub old-pem.pub >authorized

ssh-keygen -q -s ca -I user -n ops,talker signed.pub rsa.pub
mv rsa-cert.pub of-rsa
ssh-keygen -q -s ca -I user -n ops -V -2d:-1d key.pub
mv key-cert.pub expired
ssh-keygen -q -s ca -I host -h -n "$ADDRESSES" host.pub

ssh-keygen -q -k -f other.krl key.pub
ssh-keygen -q -k -f host.krl host.pub
ssh-keygen -q -k -f ca.krl ca.pub
echo "* $(cat host.pub)" >known
echo "@cert-authority * $(cat ca.pub)" >authority

mkdir bin
printf '#!/bin/sh\ncase $1 in *fingerprint*) echo yes ;; *) echo %s ;; esac\n' "$SECRET" >bin/answer
printf '#!/bin/sh\nexec %s -F %s/config "$@"\n' "$(command -v ssh)" "$PWD" >bin/ssh
chmod +x bin/*
