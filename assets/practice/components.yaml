# The settings that operators change most often. A simulated component also knows those that it runs with.
#
# Each flag has its type and its help. Each field of a configuration file has its default, which also tells its type. An empty
# map accepts any key.
kube-apiserver:
  flags:
    admission-control-config-file: string File with admission control configuration.
    anonymous-auth: bool Enables anonymous requests to the secure port of the API server.
    api-audiences: strings Identifiers of the API.
    audit-log-compress: bool If set, the rotated log files will be compressed using gzip.
    audit-log-maxage: int The maximum number of days to retain old audit log files.
    audit-log-maxbackup: int The maximum number of old audit log files to retain.
    audit-log-maxsize: int The maximum size in megabytes of the audit log file before it gets rotated.
    audit-log-path: string If set, all requests coming to the apiserver will be logged to this file.
    audit-policy-file: string Path to the file that defines the audit policy configuration.
    authentication-config: string File with the configuration of JWT and anonymous authentication.
    default-not-ready-toleration-seconds: int The tolerationSeconds for notReady:NoExecute that every pod gets by default.
    default-unreachable-toleration-seconds: int The tolerationSeconds for unreachable:NoExecute that every pod gets by default.
    disable-admission-plugins: strings Admission plugins that should be disabled.
    enable-admission-plugins: strings Admission plugins that should be enabled in addition to default enabled ones.
    enable-aggregator-routing: bool Turns on aggregator routing requests to endpoints IP rather than cluster IP.
    encryption-provider-config: string The file containing configuration for encryption providers.
    etcd-compaction-interval: duration The interval of compaction requests.
    event-ttl: duration Amount of time to retain events.
    feature-gates: strings A set of key=value pairs that describe feature gates.
    goaway-chance: float The fraction of requests that will be sent a GOAWAY.
    max-mutating-requests-inflight: int The maximum number of mutating requests in flight at a given time.
    max-requests-inflight: int The maximum number of non-mutating requests in flight at a given time.
    oidc-ca-file: string If set, the OpenID server's certificate will be verified by one of these authorities.
    oidc-client-id: string The client ID for the OpenID Connect client.
    oidc-groups-claim: string The name of a custom OpenID Connect claim for specifying user groups.
    oidc-groups-prefix: string If provided, all groups will be prefixed with this value.
    oidc-issuer-url: string The URL of the OpenID issuer, only HTTPS scheme will be accepted.
    oidc-username-claim: string The OpenID claim to use as the user name.
    oidc-username-prefix: string If provided, all usernames will be prefixed with this value.
    profiling: bool Enable profiling via web interface host:port/debug/pprof/
    request-timeout: duration The duration a handler must keep a request open before timing it out.
    runtime-config: strings A set of key=value pairs that enable or disable built-in APIs.
    service-node-port-range: portRange A port range to reserve for services with NodePort visibility.
    shutdown-delay-duration: duration Time to delay the termination. During that time the server keeps serving requests.
    shutdown-send-retry-after: bool If true, requests that arrive during the shutdown are rejected with a 429.
    shutdown-watch-termination-grace-period: duration The maximum time to wait for active watch requests to drain.
    tls-cipher-suites: strings Comma-separated list of cipher suites for the server.
    tls-min-version: string Minimum TLS version supported.
    v: int Number for the log level verbosity.
kube-controller-manager:
  flags:
    bind-address: ip The IP address on which to listen for the --secure-port port.
    cluster-signing-duration: duration The max length of duration signed certificates will be given.
    concurrent-deployment-syncs: int32 The number of deployment objects that are allowed to sync concurrently.
    controllers: strings A list of controllers to enable.
    feature-gates: strings A set of key=value pairs that describe feature gates.
    horizontal-pod-autoscaler-sync-period: duration The period for syncing the number of pods in horizontal pod autoscaler.
    kube-api-burst: int32 Burst to use while talking with kubernetes apiserver.
    kube-api-qps: float32 QPS to use while talking with kubernetes apiserver.
    leader-elect-lease-duration: duration The duration that non-leader candidates will wait to acquire leadership.
    node-monitor-grace-period: duration Amount of time which we allow running Node to be unresponsive.
    profiling: bool Enable profiling via web interface host:port/debug/pprof/
    secure-port: int The port on which to serve HTTPS with authentication and authorization.
    terminated-pod-gc-threshold: int32 Number of terminated pods that can exist before the garbage collector starts.
    v: int Number for the log level verbosity.
kube-scheduler:
  flags:
    bind-address: ip The IP address on which to listen for the --secure-port port.
    config: string The path to the configuration file.
    feature-gates: strings A set of key=value pairs that describe feature gates.
    kube-api-burst: int32 Burst to use while talking with kubernetes apiserver.
    kube-api-qps: float32 QPS to use while talking with kubernetes apiserver.
    leader-elect-lease-duration: duration The duration that non-leader candidates will wait to acquire leadership.
    profiling: bool Enable profiling via web interface host:port/debug/pprof/
    secure-port: int The port on which to serve HTTPS with authentication and authorization.
    v: int Number for the log level verbosity.
etcd:
  flags:
    auto-compaction-mode: string Interpret 'auto-compaction-retention' one of periodic|revision.
    auto-compaction-retention: string Auto compaction retention length. 0 means disable auto compaction.
    election-timeout: int Time (in milliseconds) for an election to timeout.
    heartbeat-interval: int Time (in milliseconds) of a heartbeat interval.
    listen-metrics-urls: string List of URLs to listen on for the metrics and health endpoints.
    log-level: string Configures log level.
    max-request-bytes: int Maximum client request size in bytes the server will accept.
    max-snapshots: int Maximum number of snapshot files to retain.
    max-wals: int Maximum number of wal files to retain.
    metrics: string Set level of detail for exported metrics.
    quota-backend-bytes: int Raise alarms when backend size exceeds the given quota.
    snapshot-count: int Number of committed transactions to trigger a snapshot to disk.
kubelet:
  flags:
    max-pods: int32 Number of Pods that can run on this Kubelet.
    v: int Number for the log level verbosity.
  fields:
    containerLogMaxFiles: 5
    containerLogMaxSize: 10Mi
    eventRecordQPS: 50
    evictionHard: { imagefs.available: 15%, memory.available: 100Mi, nodefs.available: 10%, nodefs.inodesFree: 5% }
    evictionSoft: {}
    featureGates: {}
    imageGCHighThresholdPercent: 85
    imageGCLowThresholdPercent: 80
    kubeAPIBurst: 100
    kubeAPIQPS: 50
    kubeReserved: {}
    maxPods: 110
    nodeStatusUpdateFrequency: 10s
    podPidsLimit: -1
    serializeImagePulls: true
    shutdownGracePeriod: 0s
    systemReserved: {}
kube-proxy:
  flags:
    metrics-bind-address: string The IP address and port for the metrics server to serve on.
    v: int Number for the log level verbosity.
  fields:
    configSyncPeriod: 15m0s
    conntrack: { maxPerCore: 32768, min: 131072, tcpEstablishedTimeout: 24h0m0s }
    featureGates: {}
    iptables: { minSyncPeriod: 1s, syncPeriod: 30s }
    ipvs: { scheduler: "", strictARP: false }
    metricsBindAddress: 127.0.0.1:10249
