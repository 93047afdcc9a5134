# shellcheck shell=bash
# Runs on a master. Packs its binaries into the signed repository /srv/rpm, and lists them in /srv/rpm/installed.
mkdir -p /srv/rpm
cd "$(mktemp -d)" || exit

# pack NAME VERSION FILE [HEADER]
pack() {
  cat >package.spec <<TEXT
Name: $1
Version: $2
Release: 150500.1.1
Summary: $1 for the lab
License: Apache-2.0
AutoReqProv: no
${4:-}
%description
%install
install -D $3 %{buildroot}/usr/bin/${3##*/}
%files
/usr/bin/${3##*/}
TEXT
  rpmbuild --quiet -bb --define '_rpmdir /srv/rpm' --define '_binary_payload w.ufdio' --define '__os_install_post %{nil}' \
    --define '_build_id_links none' package.spec
}

version_of() { "$@" | grep -oE '[0-9]+\.[0-9]+\.[0-9]+' | head -n 1; }

printf '#!/bin/sh\necho Kubernetes v9.0.0\n' | tee kubelet >cni-helper
pack kubernetes-cni 1.0.0 "$PWD/cni-helper"
pack kubelet "$(version_of kubelet --version)" /usr/bin/kubelet 'Requires: kubernetes-cni'
# Some packages, such as docker-ce, have an epoch.
pack kubectl "$(version_of kubectl version --client)" /usr/bin/kubectl 'Epoch: 3'
if [[ -e /usr/bin/kubeadm ]]; then
  pack kubeadm "$(version_of kubeadm version -o short)" /usr/bin/kubeadm
  pack cri-tools 1.0.0 /usr/bin/crictl
fi
printf '%s\n' /srv/rpm/*/*.rpm >/srv/rpm/installed
# The newest version that `lab release` has offered as Debian packages.
for package in $(find /srv/kubernetes -name '*.deb' 2>/dev/null | sort -V | tail -n 3); do
  IFS=_- read -r name version _ <<<"${package##*/}"
  dpkg-deb -x "$package" offered
  pack "$name" "$version" "$PWD/offered/usr/bin/$name" "$([[ $name != kubectl ]] || echo 'Epoch: 3')"
done
# An installation that does not pin the version gets this one.
pack kubelet 9.0.0 "$PWD/kubelet"

gpg --quiet --batch --passphrase '' --quick-generate-key lab rsa2048 sign never
rpmsign --define '_gpg_name lab' --define '__gpg /usr/bin/gpg' --addsign /srv/rpm/*/*.rpm
createrepo_c --quiet /srv/rpm
gpg --armor --export lab >/srv/rpm/repodata/repomd.xml.key
