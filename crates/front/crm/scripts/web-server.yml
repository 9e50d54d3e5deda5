version: 2.2
category: Server
shortdesc: A web server with a virtual IP address
parameters:
  - name: id
    required: true
    shortdesc: The id of the group that holds the server and its address
include:
  - script: virtual-ip
    parameters:
      - name: id
        value: "{{id}}-ip"
  - agent: ocf:heartbeat:apache
    name: apache
    parameters:
      - name: id
        value: "{{id}}-apache"
      - name: configfile
        shortdesc: The Apache configuration file, if not in the default location
    ops: |
      op start timeout=40s
      op stop timeout=60s
      op monitor interval=10s timeout=20s
actions:
  - include: virtual-ip
  - include: apache
  - cib: |
      group {{id}} {{virtual-ip:id}} {{apache:id}}
