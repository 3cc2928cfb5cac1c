import HTTPKit

extension APIOperation {
    private static let protobuf = "application/x-protobuf"
    private static let octets = "application/octet-stream"

    private static func named(_ schema: String) -> JSONTree { APISchema.named(schema) }

    private static func page(_ limit: Int, _ start: Parameter) -> [Parameter] {
        [
            start,
            Parameter(
                name: "count", summary: "Maximum number of results.",
                schema: APISchema.number(1, limit)),
        ]
    }

    private static let beforeHeight = Parameter(
        name: "before", summary: "Only return blocks below this height.",
        schema: APISchema.count)

    static var addCheckpoint: APIOperation {
        APIOperation(
            summary: "Cosigns another log's checkpoint (C2SP tlog-witness).",
            body: [("text/plain", APISchema.string)],
            answers: [
                (200, [("text/plain", APISchema.string)]),
                (409, [("text/x.tlog.size", APISchema.string)]),
            ],
            problems: [403, 404, 413, 422, 429, 503])
    }

    static var head: APIOperation {
        one("The current head of the channel.", json, named("Head"), problems: [404])
    }

    static var events: APIOperation {
        APIOperation(
            summary: "Streams new blocks and checkpoints as server-sent events. Last-Event-ID "
                + "resumes after a height and replays every block since.",
            query: [
                Parameter(
                    name: "blocks", summary: "End the stream after this many blocks.",
                    schema: APISchema.number(1, Int(Int32.max))),
                Parameter(
                    name: "missed",
                    summary: "Start with at most this many recent blocks, limited to those "
                        + "after Last-Event-ID if it is given.",
                    schema: APISchema.count),
            ],
            headers: [
                Parameter(
                    name: "Last-Event-ID", summary: "The height of the last block seen.",
                    schema: APISchema.count)
            ],
            answers: [(200, [("text/event-stream", APISchema.string)])],
            problems: [404, 429])
    }

    static var submit: APIOperation {
        APIOperation(
            summary: "Submits intents built and signed by their authors "
                + "(proto/cairn/v1/api.proto).",
            query: [wait], body: [(protobuf, APISchema.binary)],
            answers: [
                (200, [(protobuf, APISchema.binary)]), (202, [(protobuf, APISchema.binary)]),
            ],
            problems: [404, 413, 415, 429, 503])
    }

    static var transaction: APIOperation {
        APIOperation(
            summary: "One accepted transaction.",
            answers: [(200, [(json, named("Transaction")), (protobuf, APISchema.binary)])],
            problems: [404, 410])
    }

    static var transactionProof: APIOperation {
        one(
            "A transaction's inclusion proof against a final checkpoint.", json,
            named("TransactionProof"), problems: [404, 503])
    }

    static var blocks: APIOperation {
        one(
            "Blocks, newest first.", json, named("Blocks"),
            query: page(GatewayLimits.pageItemsMax, beforeHeight), problems: [404])
    }

    static var block: APIOperation {
        one(
            "One block's header, by height or hash.", json, named("Block"), problems: [404])
    }

    static var blockTransactions: APIOperation {
        one(
            "A block's transactions, refused ones included.", json,
            named("BlockTransactions"),
            query: page(
                GatewayLimits.pageTransactionsMax,
                Parameter(
                    name: "from", summary: "The first index.", schema: APISchema.count)),
            problems: [404, 410])
    }

    static var logCheckpoint: APIOperation {
        one(
            "The newest published checkpoint (C2SP tlog-checkpoint).", "text/plain",
            APISchema.string, problems: [404])
    }

    static var stampedCheckpoint: APIOperation {
        one(
            "The signed note of a timestamped checkpoint.", "text/plain",
            APISchema.string, problems: [404])
    }

    static var timestamp: APIOperation {
        one(
            "The RFC 3161 response for the SHA-256 of the checkpoint's note.",
            "application/timestamp-reply", APISchema.binary, problems: [404])
    }

    static var logTimestamps: APIOperation {
        one(
            "Sizes of timestamped checkpoints, newest first.", json,
            named("Timestamps"),
            query: page(
                GatewayLimits.pageItemsMax,
                Parameter(
                    name: "before", summary: "Only return sizes below this one.",
                    schema: APISchema.count)), problems: [404])
    }

    static var logEntries: APIOperation {
        one(
            "A bundle of entries (C2SP tlog-tiles): digests of transactions and of headers.",
            octets, APISchema.binary, problems: [404, 410])
    }

    static var logTile: APIOperation {
        one(
            "A tile of hashes (C2SP tlog-tiles).", octets, APISchema.binary, problems: [404])
    }

    static var logConsistency: APIOperation {
        one(
            "A consistency proof between the log sizes `from` and `to`.", json,
            named("Consistency"),
            query: [
                Parameter(
                    name: "from", summary: "The smaller size.", schema: APISchema.count,
                    isRequired: true),
                Parameter(
                    name: "to", summary: "The larger size; the published checkpoint's by default.",
                    schema: APISchema.count),
            ], problems: [404])
    }

    static var logInclusion: APIOperation {
        one(
            "An inclusion proof for a leaf in the log of `size` leaves.", json, named("Inclusion"),
            query: [
                Parameter(
                    name: "leaf", summary: "Zero-based leaf index.", schema: APISchema.count,
                    isRequired: true),
                Parameter(
                    name: "size", summary: "Log size; the published checkpoint's by default.",
                    schema: APISchema.count),
            ], problems: [404])
    }
}
