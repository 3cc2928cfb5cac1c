package import HTTPKit
import HTTPTypes
import Hummingbird
import LedgerCore

/// Endpoints for the ledger, its log and proofs, people, and node operations.
package enum LedgerEndpoints: EndpointProvider {
    package static let endpoints = ledger + AdmissionHandler.endpoints

    private static let ledger: [Endpoint] = [
        Endpoint(
            .get, "/livez", name: "livez", permission: .open, traits: [.health],
            documentation: .livez
        ) { handlers, _ in handlers.livez() },
        Endpoint(
            .get, "/readyz", name: "readyz", permission: .open, traits: [.health],
            documentation: .readyz
        ) { handlers, _ in handlers.readyz() },
        Endpoint(
            .get, "/metrics", name: "metrics", permission: .roles([.administrator, .auditor]),
            documentation: .metrics
        ) { try $0.scrape($1) },
        Endpoint(
            .get, "/.well-known/cairn", name: "discovery", permission: .open,
            documentation: .discovery
        ) { handlers, _ in handlers.discovery() },
        Endpoint(
            .get, "/.well-known/did.json", name: "memberDocument", permission: .open,
            documentation: .memberDocument
        ) { try $0.memberDocument($1) },
        Endpoint(
            .post, "/api/v1/tokens", name: "issueToken", permission: .everyoneByOwnKey,
            documentation: .issueToken
        ) { try await $0.issueToken($1) },
        Endpoint(
            .get, "/api/v1/people", name: "people", permission: .roles([.administrator]),
            documentation: .people
        ) { try $0.people($1) },
        Endpoint(
            .get, "/api/v1/people/me", name: "oneself", permission: .everyone,
            documentation: .oneself
        ) { try $0.oneself($1) },
        Endpoint(
            .get, "/api/v1/people/{id}", name: "person",
            permission: .rolesOrOneself([.administrator]), documentation: .person
        ) { try $0.person($1) },
        Endpoint(
            .get, "/api/v1/storage", name: "storage", permission: Permissions.operations,
            documentation: .storage
        ) { try $0.storage($1) },
        Endpoint(
            .post, "/api/v1/storage/scrub", name: "scrub", permission: .roles([.administrator]),
            documentation: .scrub
        ) { try $0.scrub($1) },
        Endpoint(
            .get, "/api/v1/storage/places", name: "storagePlaces",
            permission: .roles(Permissions.authors.union([.administrator, .privacyOfficer])),
            traits: [.onRecords], documentation: .storagePlaces
        ) { try await $0.storagePlaces($1) },
        Endpoint(
            .get, "/api/v1/genesis", name: "genesis", permission: .everyone, documentation: .genesis
        ) { handlers, _ in handlers.genesis() },
        Endpoint(
            .get, "/api/v1/ledger/{channel}/head", name: "head", permission: .everyone,
            documentation: .head
        ) { try $0.head($1) },
        Endpoint(
            .get, "/api/v1/ledger/{channel}/contracts", name: "contracts", permission: .everyone,
            documentation: .contracts
        ) { try $0.contracts($1) },
        Endpoint(
            .get, "/api/v1/ledger/{channel}/proposals", name: "proposals", permission: .ownPeople,
            documentation: .proposals
        ) { try $0.proposals($1) },
        Endpoint(
            .get, "/api/v1/ledger/{channel}/proposals/{id}", name: "proposal",
            permission: .ownPeople, documentation: .proposal
        ) { try $0.proposal($1) },
        Endpoint(
            .get, "/api/v1/ledger/{channel}/events", name: "events", permission: .everyone,
            traits: [.stream], documentation: .events
        ) { try $0.events($1) },
        // Permission is checked per intent. A trustee in a key recovery may hold no role.
        Endpoint(
            .post, "/api/v1/ledger/{channel}/transactions", name: "submit", permission: .ownPeople,
            traits: [.onOneRecord, .waitsForFinal], documentation: .submit
        ) { try await $0.submit($1) },
        // Transactions and snapshots contain no patient data.
        Endpoint(
            .get, "/api/v1/ledger/{channel}/transactions/{id}", name: "transaction",
            permission: .roles(Permissions.authors.union([.administrator, .auditor])),
            documentation: .transaction
        ) { try $0.transaction($1) },
        Endpoint(
            .get, "/api/v1/ledger/{channel}/snapshot", name: "snapshot",
            permission: .roles([.administrator]), documentation: .snapshot
        ) { try await $0.snapshot($1) },
        Endpoint(
            .get, "/api/v1/ledger/{channel}/audit", name: "audit",
            permission: .roles([.administrator, .auditor]), documentation: .audit
        ) { try $0.audit($1) },
        Endpoint(
            .get, "/api/v1/ledger/{channel}/transactions/{id}/proof", name: "transactionProof",
            permission: .roles(Permissions.authors.union([.administrator, .auditor])),
            documentation: .transactionProof
        ) { try await $0.transactionProof($1) },
        Endpoint(
            .get, "/api/v1/ledger/{channel}/blocks", name: "blocks", permission: .everyone,
            documentation: .blocks
        ) { try $0.blocks($1) },
        Endpoint(
            .get, "/api/v1/ledger/{channel}/blocks/{block}", name: "block", permission: .everyone,
            documentation: .block
        ) { try $0.block($1) },
        Endpoint(
            .get, "/api/v1/ledger/{channel}/blocks/{block}/transactions", name: "blockTransactions",
            permission: .roles(Permissions.authors.union([.administrator, .auditor])),
            documentation: .blockTransactions
        ) { try $0.blockTransactions($1) },
        // Hashes and signatures over hashes, open so that outsiders can audit the log.
        Endpoint(
            .get, "/api/v1/ledger/{channel}/log/checkpoint", name: "logCheckpoint",
            permission: .open, documentation: .logCheckpoint
        ) { try $0.logCheckpoint($1) },
        Endpoint(
            .get, "/api/v1/ledger/{channel}/log/checkpoint/{size}", name: "stampedCheckpoint",
            permission: .open, documentation: .stampedCheckpoint
        ) { try $0.stampedCheckpoint($1) },
        Endpoint(
            .get, "/api/v1/ledger/{channel}/log/checkpoint/{size}/timestamp", name: "timestamp",
            permission: .open, documentation: .timestamp
        ) { try $0.timestamp($1) },
        Endpoint(
            .get, "/api/v1/ledger/{channel}/log/timestamps", name: "logTimestamps",
            permission: .open, documentation: .logTimestamps
        ) { try $0.logTimestamps($1) },
        Endpoint(
            .get, "/api/v1/ledger/{channel}/log/tile/entries/{tile...}", name: "logEntries",
            permission: .everyone, documentation: .logEntries
        ) { try $0.logEntries($1) },
        Endpoint(
            .get, "/api/v1/ledger/{channel}/log/tile/{level}/{tile...}", name: "logTile",
            permission: .open, documentation: .logTile
        ) { try $0.logTile($1) },
        Endpoint(
            .get, "/api/v1/ledger/{channel}/log/consistency", name: "logConsistency",
            permission: .open, documentation: .logConsistency
        ) { try $0.logConsistency($1) },
        Endpoint(
            .get, "/api/v1/ledger/{channel}/log/inclusion", name: "logInclusion", permission: .open,
            documentation: .logInclusion
        ) { try $0.logInclusion($1) },
        Endpoint(
            .post, "/api/v1/witness/add-checkpoint", name: "addCheckpoint", permission: .open,
            documentation: .addCheckpoint
        ) { try await $0.addCheckpoint($1) },
        Endpoint(
            .get, "/api/v1/openapi.json", name: "openAPI", permission: .open,
            documentation: .openAPI
        ) { try $0.openAPI($1) },
        Endpoint(
            .get, "/api/v1/ledger/{channel}/state-proof/{kind}/{id}", name: "stateProof",
            permission: .roles(Permissions.authors.union([.administrator, .auditor])),
            documentation: .stateProof
        ) { try await $0.stateProof($1) },
        Endpoint(
            .get, "/api/v1/proofs/{record}", name: "proofOfRecord",
            permission: .roles(Permissions.authors.union([.auditor])),
            traits: [.onRecords, .onOneRecord], documentation: .proofOfRecord
        ) { try await $0.proofOfRecord($1) },
        Endpoint(
            .get, "/api/v1/proofs/{type}/{id}", name: "proofOfResource",
            permission: .roles(Permissions.authors.union([.auditor])),
            traits: [.onRecords, .onOneRecord], documentation: .proofOfResource
        ) { try await $0.proofOfResource($1) },
    ]

    package static let schemas =
        APISchema.sharing + APISchema.storing + [
            APISchema.component(AdmissionHandler.Invitation.self),
            APISchema.component(AdmissionHandler.JoinRequests.self),
        ]
}
