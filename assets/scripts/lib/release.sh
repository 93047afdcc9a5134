# shellcheck shell=sh disable=SC2034
# Prints the version of a binary of Kubernetes or etcd, such as 1.36.3.
version_of() {
  case ${1##*/} in
    kubeadm) "$1" version -o short ;;
    kubectl) "$1" version --client ;;
    etcdctl | etcdutl) ETCDCTL_API=3 "$1" version ;;
    *) "$1" --version ;;
  esac 2>/dev/null | grep -oE '[0-9]+\.[0-9]+\.[0-9]+' | head -n 1
}

# Each minor version of Kubernetes has its own repository. That of CRI-O has a different path.
minor_in_url='(core:?/stable:?/v1\.)[0-9]+'
