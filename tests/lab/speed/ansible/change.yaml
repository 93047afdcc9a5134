- hosts: all
  gather_facts: false
  vars: { word: by-ansible, ansible_python_interpreter: /usr/bin/python3, ansible_port: 2222, ansible_user: root }
  tasks:
    - name: Test and write the file
      template: { src: nginx.conf, dest: /srv/nginx.conf, backup: true, validate: nginx -e stderr -t -c %s }
    - name: Replace nginx's worker
      command: systemctl reload nginx.service
    - name: Check the answer
      uri: { url: "http://{{ ansible_host }}:8089/", return_content: true, use_proxy: false }
      register: answer
      until: answer.content == word
      delay: 1
