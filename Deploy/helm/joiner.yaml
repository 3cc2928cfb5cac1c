# Example values for a member that joins. It learns etcd's endpoints from the network.
image: registry.example.org/cairn:latest
member: Pharmacy
invitationSecret: invitation
keysSecret: node-keys
etcd:
  tlsSecret: etcd-client
  user: pharmacy
  passwordSecret: etcd-password
peerURL: https://pharmacy.example.org:9443
publicURL: https://records.pharmacy.example.org
# It serves HTTPS itself, with a certificate from a private authority.
tlsSecret: records-tls
extraEnv:
  - {name: CAIRN_CA_FILE, value: /etc/cairn/tls/ca.crt}
# A second disk for the break-glass journal.
extraArgs: [--emergency-journal=/var/lib/journal/node]
extraVolumeMounts:
  - {name: journal, mountPath: /var/lib/journal}
extraVolumes:
  - name: journal
    persistentVolumeClaim: {claimName: cairn-journal}
