version: 2.2
category: Basic
shortdesc: A virtual IP address that fails over with its services
include:
  - agent: ocf:heartbeat:IPaddr2
    name: address
    parameters:
      - name: id
        required: true
      - name: ip
        required: true
        shortdesc: The address, for example 10.0.0.5
      - name: cidr_netmask
        shortdesc: The network prefix length, for example 24
    ops: |
      op monitor interval=10s timeout=20s
actions:
  - include: address
