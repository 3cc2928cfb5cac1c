# Example values for the member that founds a network.
image: registry.example.org/cairn:latest
member: Hospital
found: true
keysSecret: node-keys
etcd:
  endpoints:
    - https://etcd1.example.org:2379
    - https://etcd2.example.org:2379
    - https://etcd3.example.org:2379
  tlsSecret: etcd-client
peerURL: https://hospital.example.org:9443
publicURL: https://records.hospital.example.org
trustedProxies: [10.42.7.0/24]
backup:
  claim: cairn-backup
  keySecret: backup-key
  keepDays: 30
settings:
  quorum: majority
  reserveMiB: 256
