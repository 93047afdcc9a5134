# Like static-pods.yaml, with an audit log and an admission file that kubeadm knows, Secret encryption that only the manifests
# have, and nodes with long names. The scenario has the files.
like: static-pods
replace:
  "apiServer: { certSANs: [127.0.0.1, 100.64.0.1] }": |-
    apiServer:
              certSANs: [127.0.0.1, 100.64.0.1]
              extraArgs:
              - { name: admission-control-config-file, value: /etc/kubernetes/admission/admission.yaml }
              - { name: audit-log-path, value: /var/log/kubernetes/audit.log }
              - { name: audit-policy-file, value: /etc/kubernetes/audit/policy.yaml }
              extraVolumes:
              - { name: admission, hostPath: /etc/kubernetes/admission, mountPath: /etc/kubernetes/admission }
              - { name: audit, hostPath: /etc/kubernetes/audit, mountPath: /etc/kubernetes/audit }
              - { name: audit-log, hostPath: /var/log/kubernetes, mountPath: /var/log/kubernetes }
  "- --allow-privileged=true": |-
    - --admission-control-config-file=/etc/kubernetes/admission/admission.yaml
                  - --allow-privileged=true
                  - --audit-log-path=/var/log/kubernetes/audit.log
                  - --audit-policy-file=/etc/kubernetes/audit/policy.yaml
                  - --encryption-provider-config=/etc/kubernetes/enc/enc.yaml
  "pki, readOnly: true }\n            hostNetwork: true\n            volumes:": |-
    pki, readOnly: true }
                  - { name: admission, mountPath: /etc/kubernetes/admission, readOnly: true }
                  - { name: audit, mountPath: /etc/kubernetes/audit, readOnly: true }
                  - { name: audit-log, mountPath: /var/log/kubernetes }
                  - { name: encryption, mountPath: /etc/kubernetes/enc/enc.yaml, readOnly: true }
                hostNetwork: true
                volumes:
                - { name: admission, hostPath: { path: /etc/kubernetes/admission } }
                - { name: audit, hostPath: { path: /etc/kubernetes/audit } }
                - { name: audit-log, hostPath: { path: /var/log/kubernetes, type: DirectoryOrCreate } }
                - { name: encryption, hostPath: { path: /etc/kubernetes/enc/enc.yaml, type: File } }
  "--node-ip={address}": "--hostname-override={fqdn} --node-ip={address}"
