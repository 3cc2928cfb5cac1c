# Required: the image that you built from the Dockerfile and pushed, with its tag.
image: ""
imagePullSecrets: []

# Required: the member's name. It cannot be changed after the first start.
member: ""

# Set one of these two. `found` starts a new network. `invitationSecret` joins one: it names a
# Secret whose key `link` holds the URL#INVITATION from `cairn network invite`.
found: false
invitationSecret: ""

etcd:
  # Client URLs. Required with `found`; otherwise they override those on the ledger.
  endpoints: []
  # Required: a Secret with the keys ca.crt, tls.crt and tls.key.
  tlsSecret: ""
  # If etcd has authentication enabled: the user, and a Secret with the key `password`.
  user: ""
  passwordSecret: ""

# Required: the https URL at which other members reach the peer Service, passed through as TCP.
peerURL: ""
# The https URL that clients use. Without it, only commands inside the pod can sign requests.
publicURL: ""
# A Secret with tls.crt and tls.key, with which the node serves HTTPS itself. Needs publicURL.
tlsSecret: ""
# The addresses or CIDR ranges of your ingress, so that audit events show its clients' addresses.
trustedProxies: []

# More settings of docs/reference/configuration.md, such as `quorum: two-thirds`.
settings: {}

# Appended to the container's args, env and volumeMounts, and to the pod's volumes.
extraArgs: []
extraEnv: []
extraVolumeMounts: []
extraVolumes: []

persistence:
  size: 100Gi
  storageClass: ""

peerService:
  type: LoadBalancer
  port: 9443
  annotations: {}

resources:
  requests: {cpu: "1", memory: 2Gi}
nodeSelector: {}
tolerations: []
