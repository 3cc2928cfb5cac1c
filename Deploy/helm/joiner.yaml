# Example values for a member that joins. It learns etcd's endpoints from the network.
image: registry.example.org/cairn:latest
member: Pharmacy
invitationSecret: invitation
etcd:
  tlsSecret: etcd-client
peerURL: https://pharmacy.example.org:9443
publicURL: https://records.pharmacy.example.org
