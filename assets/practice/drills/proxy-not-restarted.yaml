level: 2
scenario: etcd-3.4
title:
  en: "A worker is not ready"
  zh: "一台 worker 未就绪"
story:
  en: >-
    Last month, the masters moved to new machines with new addresses. A script changed nginx.conf on every worker and
    reloaded the proxies. Yesterday evening, the old machines were switched off. Now one worker is not ready, although
    its nginx.conf is the same as on the other worker.
  zh: "上个月，master 迁移到了新机器，地址也随之改变。一个脚本修改了每台 worker 上的 nginx.conf，并重新加载了代理。昨晚，旧机器关机。现在有一台 worker 未就绪，但它的 nginx.conf 与另一台相同。"
teaches:
  en: "A container keeps the old version of a mounted file until it restarts."
  zh: "容器重启之前，挂载的文件仍是旧版本。"
setup: |
  node01$ sed -i s/10.10.33/10.10.32/ /opt/nginx/nginx.conf
  node01$ docker restart nginx-proxy
  node01$ sed -i s/10.10.32/10.10.33/ /opt/nginx/nginx.conf
sign: { shows: node, host: node01 }
also: [{ shows: log, host: node01, of: kubelet, says: '127.0.0.1:6443' }]
cured: [{ is: proxy-in-force, host: node01 }]
causes:
  - text:
      en: "The proxy on node01 was never restarted and still uses the old nginx.conf"
      zh: "node01 上的代理从未重启，仍在使用旧的 nginx.conf"
    script: |
      node01$ docker exec nginx-proxy cat /etc/nginx/nginx.conf | diff - /opt/nginx/nginx.conf
  - text:
      en: "kubelet is not running on node01"
      zh: "node01 上的 kubelet 没有运行"
    script: |
      node01$ systemctl status kubelet
  - text:
      en: "A firewall blocks connections from node01 to the masters"
      zh: "防火墙阻止了 node01 到 master 的连接"
    script: |
      node01$ nc -vz 10.10.33.38 6443
  - text:
      en: "nginx.conf on node01 lacks a master"
      zh: "node01 的 nginx.conf 中缺少一台 master"
    script: |
      node01$ grep server /opt/nginx/nginx.conf
repairs:
  - text:
      en: "Restart kubelet on node01"
      zh: "重启 node01 上的 kubelet"
    mistake:
      en: "kubelet is not the cause, and its restart does not restart the containers that are running."
      zh: "原因不在 kubelet，而且重启 kubelet 不会重启正在运行的容器。"
    script: |
      node01$ systemctl restart kubelet
  - text:
      en: "Run `nginx -s reload` in the proxy's container on node01"
      zh: "在 node01 的代理容器中运行 `nginx -s reload`"
    mistake:
      en: "The file was replaced, so the container still has the old one mounted, and reloads that."
      zh: "文件是被替换的，容器挂载的仍是旧文件，重新加载的也是旧文件。"
    script: |
      node01$ docker exec nginx-proxy nginx -s reload
  - text:
      en: "Restart the container nginx-proxy on node01"
      zh: "重启 node01 上的 nginx-proxy 容器"
    script: |
      node01$ docker restart nginx-proxy
  - text:
      en: "Write the three masters into nginx.conf on node01 again"
      zh: "把三台 master 重新写入 node01 的 nginx.conf"
    mistake:
      en: "The file on the host is already correct. The container does not see it."
      zh: "主机上的文件已经是正确的，只是容器看不到它。"
    script: |
      node01$ sed -i 's|10.10.33.37|10.10.33.37|' /opt/nginx/nginx.conf
hints:
  - en: "The Nodes page shows which worker is not ready. What does its kubelet write to the journal (page Logs)?"
    zh: "“节点”页显示哪台 worker 未就绪。它的 kubelet 在 journal（“日志”页）中写了什么？"
  - en: >-
      kubelet connects to 127.0.0.1:6443, and the connection is closed. Which process listens there, and where does it
      forward to?
    zh: "kubelet 连接 127.0.0.1:6443，但连接被关闭。哪个进程在那里监听？它转发到哪里？"
  - en: "The file on the host is correct. Which version does the container see?"
    zh: "主机上的文件是正确的。容器看到的是哪个版本？"
debrief:
  happened:
    en: >-
      nginx.conf is mounted into the container as a single file. The script wrote a new file and renamed it, but the
      mount kept the old one, and `nginx -s reload` read that. This did no harm until the last old master was switched
      off.
    zh: "nginx.conf 作为单个文件挂载到容器中。脚本写入新文件后改名替换，但挂载的仍是旧文件，`nginx -s reload` 读取的也是它。在最后一台旧 master 关机之前，这没有影响。"
  prevents:
    en: "After such a change, restart the containers, on a few workers at a time. Then test each proxy with a request."
    zh: "这类修改之后，分批重启 worker 上的容器。然后通过每个代理发送请求来测试。"
