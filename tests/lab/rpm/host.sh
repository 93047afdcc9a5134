# shellcheck shell=bash
# Runs on a host, and makes dnf its only package manager. Debian's packages are in /root/debs.
export DEBIAN_FRONTEND=noninteractive
# dpkg does not sort packages by their Pre-Depends.
dpkg --force-unsafe-io --force-depends --install /root/debs/{lib,}python3*-minimal_*.deb 2>/dev/null || true
dpkg --force-unsafe-io --force-depends --install /root/debs/*.deb
rm -r /root/debs /usr/bin/apt-get
# On RHEL 8 and later, yum is also a link to dnf.
ln -s "$(readlink -f /usr/bin/dnf)" /usr/bin/yum

mkdir -p /etc/rpm /etc/dnf/vars /etc/yum.repos.d
# Debian's default is a database in the home directory.
echo '%_dbpath /var/lib/rpm' >/etc/rpm/macros
echo 9 >/etc/dnf/vars/releasever
rpm --initdb
cat >/etc/yum.repos.d/kubernetes.repo <<'TEXT'
[kubernetes]
name=Kubernetes
baseurl=file:///srv/rpm/
gpgcheck=1
gpgkey=file:///srv/rpm/repodata/repomd.xml.key
exclude=kubelet kubeadm kubectl cri-tools
TEXT
