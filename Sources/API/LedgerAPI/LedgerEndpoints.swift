package import HTTPKit
import HTTPTypes
import Hummingbird
import LedgerCore
import NodeSupport

/// Endpoints for the ledger, its log and proofs, people, and node operations.
package enum LedgerEndpoints: EndpointProvider {
    package static let extensionPoints: [Any.Type] = [(any EndpointProvider.Type).self]

    package static let endpoints = ledger + [RemovalHandler.endpoint] + AdmissionHandler.endpoints

    private static let ledger: [Endpoint] = [
        Endpoint(
            .get, "/livez", name: "livez", permission: .open, traits: [.health],
            documentation: .text("Liveness check.")
        ) { try LedgerHandler($0).livez() },
        Endpoint(
            .get, "/readyz", name: "readyz", permission: .open, traits: [.health],
            documentation: .readyz
        ) { try LedgerHandler($0).readyz() },
        Endpoint(
            .get, "/metrics", name: "metrics", permission: .roles([.administrator, .auditor]),
            documentation: .text("Prometheus metrics.")
        ) { try LedgerHandler($0).scrape() },
        .json(
            Route<NoBody, Discovery>(.get, "/.well-known/cairn"), name: "discovery",
            permission: .open, summary: "Network, node and keys.", ignoring: .unknownParameters
        ) { try LedgerHandler($0).discovery() },
        Endpoint(
            .get, "/.well-known/did.json", name: "memberDocument", permission: .open,
            documentation: .one(
                "The member's did:web document.", APIOperation.json,
                APISchema.standard("DID 1.0", "https://www.w3.org/TR/did-1.0/"), problems: [404])
        ) { try LedgerHandler($0).memberDocument() },
        Endpoint(
            .post, "/api/v1/tokens", name: "issueToken", permission: .everyoneByOwnKey,
            documentation: .issueToken
        ) { try await LedgerHandler($0).issueToken() },
        .json(
            Route<NoBody, PeopleList>(.get, "/api/v1/people"), name: "people",
            permission: .roles([.administrator]), summary: "All people registered on the ledger."
        ) { try LedgerHandler($0).people() },
        .json(
            Route<NoBody, PersonReport>(.get, "/api/v1/people/me"), name: "oneself",
            permission: .everyone, summary: "The authenticated person.", problems: [404]
        ) { try LedgerHandler($0).oneself() },
        .json(
            Route<NoBody, PersonReport>(.get, "/api/v1/people/{id}"), name: "person",
            permission: .rolesOrOneself([.administrator]), summary: "One person.", problems: [404]
        ) { try LedgerHandler($0).person() },
        .json(
            Route<NoBody, StorageStatus>(.get, "/api/v1/storage"), name: "storage",
            permission: Permissions.operations,
            summary: "This node's storage backends and scrub status."
        ) { try LedgerHandler($0).storage() },
        .json(
            Route<NoBody, ScrubStart>(.post, "/api/v1/storage/scrub"), name: "scrub",
            permission: .roles([.administrator]),
            summary: "Starts a scrub of all fragments; GET /api/v1/storage reports progress.",
            status: .accepted
        ) { try LedgerHandler($0).scrub() },
        .json(
            Route<NoBody, PlacesReport>(.get, "/api/v1/storage/places"), name: "storagePlaces",
            permission: .roles(Permissions.authors.union([.administrator, .privacyOfficer])),
            traits: [.onRecords],
            summary: "Where the encrypted fragments of a record or patient are stored.",
            query: [
                .init(
                    name: "record", summary: "Type/id, or a record's id.",
                    schema: APISchema.string),
                .init(
                    name: "subject", summary: "A patient's id.", schema: APISchema.string),
            ],
            problems: [404, 409, 410, 503]
        ) { try await LedgerHandler($0).storagePlaces() },
        Endpoint(
            .get, "/api/v1/genesis", name: "genesis", permission: .everyone,
            documentation: .bytes("The network's genesis file.")
        ) { try LedgerHandler($0).genesis() },
        .json(
            Route<NoBody, HeadReport>(.get, "/api/v1/ledger/{channel}/head"), name: "head",
            permission: .everyone, summary: "The current head of the channel.", problems: [404]
        ) { try LedgerHandler($0).head() },
        .json(
            Route<NoBody, ContractsReport>(.get, "/api/v1/ledger/{channel}/contracts"),
            name: "contracts", permission: .everyone, summary: "The contracts and their versions.",
            problems: [404]
        ) { try LedgerHandler($0).contracts() },
        .json(
            Route<NoBody, ProposalList>(.get, "/api/v1/ledger/{channel}/proposals"),
            name: "proposals", permission: .ownPeople, summary: "Proposals awaiting signatures.",
            problems: [404]
        ) { try LedgerHandler($0).proposals() },
        .json(
            Route<NoBody, ProposalReport>(.get, "/api/v1/ledger/{channel}/proposals/{id}"),
            name: "proposal",
            permission: .ownPeople, summary: "One proposal.", problems: [404]
        ) { try LedgerHandler($0).proposal() },
        Endpoint(
            .get, "/api/v1/ledger/{channel}/events", name: "events", permission: .everyone,
            traits: [.stream], documentation: .events
        ) { try LedgerHandler($0).events() },
        // Permission is checked per intent. A trustee in a key recovery may hold no role.
        Endpoint(
            .post, "/api/v1/ledger/{channel}/transactions", name: "submit", permission: .ownPeople,
            traits: [.onOneRecord, .waitsForFinal], documentation: .submit
        ) { try await LedgerHandler($0).submit() },
        // Transactions and snapshots contain no patient data.
        Endpoint(
            .get, "/api/v1/ledger/{channel}/transactions/{id}", name: "transaction",
            permission: explorers,
            documentation: .transaction
        ) { try LedgerHandler($0).transaction() },
        Endpoint(
            .get, "/api/v1/ledger/{channel}/snapshot", name: "snapshot",
            permission: .roles([.administrator]),
            documentation: .bytes(
                "A verifiable snapshot of the ledger state (docs/reference/file-formats.md).",
                problems: [404, 409, 410, 429, 503])
        ) { try await LedgerHandler($0).snapshot() },
        Endpoint(
            .get, "/api/v1/ledger/{channel}/audit", name: "audit",
            permission: .roles([.administrator, .auditor]), documentation: .audit
        ) { try LedgerHandler($0).audit() },
        .json(
            Route<NoBody, TransactionProofReport>(
                .get, "/api/v1/ledger/{channel}/transactions/{id}/proof"), name: "transactionProof",
            permission: explorers,
            summary: "A transaction's inclusion proof against a final checkpoint.",
            problems: [404, 409, 503]
        ) { try await LedgerHandler($0).transactionProof() },
        .json(
            Route<NoBody, BlockList>(.get, "/api/v1/ledger/{channel}/blocks"), name: "blocks",
            permission: .everyone, summary: "Blocks, newest first.",
            query: page(
                GatewayLimits.pageItemsMax,
                .count("before", "Only return blocks below this height.")), problems: [404]
        ) { try LedgerHandler($0).blocks() },
        .json(
            Route<NoBody, BlockReport>(.get, "/api/v1/ledger/{channel}/blocks/{block}"),
            name: "block", permission: .everyone, summary: "One block's header, by height or hash.",
            problems: [404]
        ) { try LedgerHandler($0).block() },
        .json(
            Route<NoBody, BlockTransactions>(
                .get, "/api/v1/ledger/{channel}/blocks/{block}/transactions"),
            name: "blockTransactions",
            permission: explorers, summary: "A block's transactions, refused ones included.",
            query: page(
                GatewayLimits.pageTransactionsMax,
                .count("from", "The first index.")),
            problems: [404, 410]
        ) { try LedgerHandler($0).blockTransactions() },
        // Hashes and signatures over hashes, open so that outsiders can audit the log.
        Endpoint(
            .get, "/api/v1/ledger/{channel}/log/checkpoint", name: "logCheckpoint",
            permission: .open,
            documentation: .text(
                "The newest published checkpoint (C2SP tlog-checkpoint).", problems: [404])
        ) { try LedgerHandler($0).logCheckpoint() },
        Endpoint(
            .get, "/api/v1/ledger/{channel}/log/checkpoint/{size}", name: "stampedCheckpoint",
            permission: .open,
            documentation: .text("The signed note of a timestamped checkpoint.", problems: [404])
        ) { try LedgerHandler($0).stampedCheckpoint() },
        Endpoint(
            .get, "/api/v1/ledger/{channel}/log/checkpoint/{size}/timestamp", name: "timestamp",
            permission: .open,
            documentation: .one(
                "The RFC 3161 response for the SHA-256 of the checkpoint's note.",
                "application/timestamp-reply", APISchema.binary, problems: [404])
        ) { try LedgerHandler($0).timestamp() },
        .json(
            Route<NoBody, TimestampList>(.get, "/api/v1/ledger/{channel}/log/timestamps"),
            name: "logTimestamps",
            permission: .open, summary: "Sizes of timestamped checkpoints, newest first.",
            query: page(
                GatewayLimits.pageItemsMax,
                .count("before", "Only return sizes below this one.")), problems: [404]
        ) { try LedgerHandler($0).logTimestamps() },
        Endpoint(
            .get, "/api/v1/ledger/{channel}/log/tile/entries/{tile...}", name: "logEntries",
            permission: .everyone,
            documentation: .bytes(
                "A bundle of entries (C2SP tlog-tiles): digests of transactions and of headers.",
                problems: [404, 410])
        ) { try LedgerHandler($0).logEntries() },
        Endpoint(
            .get, "/api/v1/ledger/{channel}/log/tile/{level}/{tile...}", name: "logTile",
            permission: .open,
            documentation: .bytes("A tile of hashes (C2SP tlog-tiles).", problems: [404])
        ) { try LedgerHandler($0).logTile() },
        .json(
            Route<NoBody, ConsistencyReport>(.get, "/api/v1/ledger/{channel}/log/consistency"),
            name: "logConsistency",
            permission: .open,
            summary: "A consistency proof between the log sizes `from` and `to`.",
            query: [
                .count("from", "The smaller size.", isRequired: true),
                .count("to", "The larger size; the published checkpoint's by default."),
            ], problems: [404]
        ) { try LedgerHandler($0).logConsistency() },
        .json(
            Route<NoBody, InclusionReport>(.get, "/api/v1/ledger/{channel}/log/inclusion"),
            name: "logInclusion", permission: .open,
            summary: "An inclusion proof for a leaf in the log of `size` leaves.",
            query: [
                .count("leaf", "Zero-based leaf index.", isRequired: true),
                .count("size", "Log size; the published checkpoint's by default."),
            ], problems: [404]
        ) { try LedgerHandler($0).logInclusion() },
        Endpoint(
            .post, "/api/v1/witness/add-checkpoint", name: "addCheckpoint", permission: .open,
            documentation: .addCheckpoint
        ) { try await LedgerHandler($0).addCheckpoint() },
        Endpoint(
            .get, "/api/v1/openapi.json", name: "openAPI", permission: .open,
            documentation: .one(
                "This document.", APIOperation.json,
                APISchema.standard("OpenAPI 3.1", "https://spec.openapis.org/oas/v3.1.0"))
        ) { try $0.openAPI() },
        Endpoint(
            .get, "/api/v1/ledger/{channel}/state-proof/{kind}/{id}", name: "stateProof",
            permission: explorers,
            documentation: .stateProof
        ) { try await LedgerHandler($0).stateProof() },
        Endpoint(
            .get, "/api/v1/proofs/{record}", name: "proofOfRecord",
            permission: .roles(Permissions.authors.union([.auditor])),
            traits: [.onRecords, .onOneRecord],
            documentation: .proof("A proof of a record (docs/reference/proof-format.md).")
        ) { try await LedgerHandler($0).proofOfRecord() },
        Endpoint(
            .get, "/api/v1/proofs/{type}/{id}", name: "proofOfResource",
            permission: .roles(Permissions.authors.union([.auditor])),
            traits: [.onRecords, .onOneRecord],
            documentation: .proof("A proof of a resource (docs/reference/proof-format.md).")
        ) { try await LedgerHandler($0).proofOfResource() },
    ]

    package static let schemas = components.map { APISchema.component($0) }

    private static let components: [any (APIDescribed & Sendable).Type] = [
        HeadReport.self, BlockSummary.self, BlockList.self, BlockReport.self,
        BlockTransactions.self, TransactionReport.self, TransactionProofReport.self,
        ConsistencyReport.self, InclusionReport.self, TimestampList.self, PersonReport.self,
        PeopleList.self, Discovery.self, TokenReport.self, AdmissionHandler.Invitation.self,
        AdmissionHandler.JoinRequests.self, ContractsReport.self, ProposalList.self,
        ProposalReport.self, StorageStatus.self, ScrubStatus.self, PlacesReport.self,
    ]

    /// Who may read transactions and proofs of the state.
    private static let explorers = Permissions.Rule.roles(
        Permissions.authors.union([.administrator, .auditor]))

    /// The parameters of a list that comes in pages.
    private static func page(_ limit: Int, _ start: APIOperation.Parameter) -> [APIOperation
        .Parameter]
    {
        [
            start,
            .init(
                name: "count", summary: "Maximum number of results.",
                schema: APISchema.number(1, limit)),
        ]
    }
}
