//! A client on a worker that reads the API through its proxy or the cluster's endpoint, a new connection each time, as curl makes it.
//! A request that fails is tried once more a second later, as any client of the API does; nothing else is forgiven.

use std::time::Duration;

use super::hosts::{Lab, say, wait_for};

const DIR: &str = "/run/reader";

/// It reads data from etcd, because an apiserver without etcd members cannot answer that. The time limit is the apiserver's own:
/// one that starts accepts connections before it serves them, so a request waits as long as the start takes.
const SCRIPT: &str = r#"
cd /run/reader
pki=/etc/kubernetes/pki
server=https://127.0.0.1:6443 ca=$pki/ca.pem cert=$pki/admin.pem key=$pki/admin-key.pem
object=namespaces/kube-system/configmaps/calico-config
pause=0.5 # five control planes need the processors
if [ -e $pki/ca.crt ]; then # kubeadm
  server=$(sed -n 's/^ *server: //p' /etc/kubernetes/kubelet.conf)
  ca=$pki/ca.crt cert=/var/lib/kubelet/pki/kubelet-client-current.pem
  key=$cert object=nodes/$(hostname) pause=0.15
fi
request() {
  : >answer
  curl --silent --show-error --fail-with-body --max-time 60 --cacert $ca --cert $cert --key $key --output answer "$@"
}
api() {
  if [ -e written ]; then
    # Also a kubelet may create an Event.
    request --header 'Content-Type: application/json' --data '{"metadata":{"generateName":"written-"},"involvedObject":{"kind":"Node"}}' \
      $server/api/v1/namespaces/default/events && grep -Eo 'written-[a-z0-9]+' answer >>written
    return
  fi
  request $server/api/v1/$object
}
failure() { echo "$(date +%T.%3N) $(cat error) $(grep -m 1 '"message"' answer)"; }
while [ ! -e stop ]; do
  if ! api 2>error; then
    failure >>retried
    sleep 1
    api 2>error || failure >>failed
  fi
  echo answered >>requests
  sleep $pause
done
touch ended
"#;

/// Reads until it is stopped.
pub struct Reader<'a> {
    lab: &'a Lab,
    host: String,
}

impl<'a> Reader<'a> {
    /// Starts reading on that worker; returns once the first requests are answered.
    pub fn start(lab: &'a Lab, host: &str) -> Self {
        lab.on(host, &format!("rm -rf {DIR} && mkdir {DIR} && cat >{DIR}/script <<'END'\n{SCRIPT}END\nsetsid bash {DIR}/script </dev/null >/dev/null 2>&1 &"));
        let reader = Self { lab, host: host.to_owned() };
        reader.goes_on(5);
        reader
    }

    /// Each request creates an object instead.
    pub fn writing(lab: &'a Lab, host: &str) -> Self {
        let client = Self::start(lab, host);
        lab.on(host, &format!("touch {DIR}/written"));
        client.goes_on(5);
        client
    }

    /// The apiserver on this master has each object that was acknowledged so far.
    pub fn assert_written(&self, master: &str) {
        let written = self.lines("written");
        let found = self.lab.on(master, &format!("{} get events -o name", super::renew::KUBECTL));
        let lost: Vec<_> = written.iter().filter(|name| !found.contains(*name)).collect();
        say(format!("{} API writes acknowledged", written.len()));
        assert!(!written.is_empty() && lost.is_empty(), "lost: {lost:?}");
    }

    fn lines(&self, file: &str) -> Vec<String> {
        self.lab.on(&self.host, &format!("cat {DIR}/{file} 2>/dev/null; true")).lines().map(ToOwned::to_owned).collect()
    }

    /// Waits until that many more requests are over.
    pub fn goes_on(&self, more: usize) {
        let goal = self.lines("requests").len() + more;
        wait_for("the reader", Duration::from_mins(2), || match self.lines("requests").len() {
            count if count >= goal => Ok(()),
            count => Err(format!("{count} of {goal} requests over; {:?}", self.lines("retried").last())),
        });
    }

    /// Some more requests, then the end.
    pub fn stop(&self) {
        self.goes_on(5);
        self.lab.on(&self.host, &format!("touch {DIR}/stop"));
        wait_for("the reader's end", Duration::from_mins(2), || {
            let ended = self.lab.try_on(&self.host, &format!("test -e {DIR}/ended")).status.success();
            if ended { Ok(()) } else { Err("it still reads".to_owned()) }
        });
    }

    /// Stops. No request may have failed twice. Returns those that failed once.
    pub fn end(self) -> Vec<String> {
        self.stop();
        let all = self.lines("requests").len();
        let retried = self.lines("retried");
        let failed = self.lines("failed");
        say(format!("the API through {}'s proxy: {all} requests, {} repeated: {retried:?}", self.host, retried.len()));
        assert!(failed.is_empty(), "{}: requests that failed twice: {failed:?}\nonce: {retried:?}", self.host);
        retried
    }
}
