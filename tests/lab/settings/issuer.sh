# shellcheck shell=bash disable=SC2154
# Starts an OIDC issuer at $issuer, which is port 9443 of $address. Prints a token for the user alice.
set -e
mkdir -p /root/issuer/.well-known
cd /root/issuer
encode() { base64 -w0 | tr '+/' '-_' | tr -d =; }
openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=issuer -addext "subjectAltName=IP:$address" -keyout key.pem -out ca.pem 2>/dev/null
modulus=$(openssl rsa -in key.pem -noout -modulus | cut -d= -f2 | basenc --base16 -d | encode)
printf '{"keys":[{"kty":"RSA","alg":"RS256","use":"sig","e":"AQAB","n":"%s"}]}' "$modulus" >keys
printf '{"issuer":"%s","jwks_uri":"%s/keys"}' "$issuer" "$issuer" >.well-known/openid-configuration
systemd-run --quiet --working-directory /root/issuer openssl s_server -quiet -WWW -accept 9443 -cert ca.pem -key key.pem
claims=$(printf '{"iss":"%s","aud":"kubernetes","sub":"alice","groups":["ops"],"exp":%s}' "$issuer" $(($(date +%s) + 7200)) | encode)
signed=$(printf '{"alg":"RS256"}' | encode).$claims
echo "$signed.$(printf %s "$signed" | openssl dgst -sha256 -sign key.pem | encode)"
