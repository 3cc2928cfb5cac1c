import HTTPKit

extension APIOperation {
    private static let protobuf = "application/x-protobuf"
    private static let octets = "application/octet-stream"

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
            answers: [
                (200, [(json, APISchema.of(TransactionReport.self)), (protobuf, APISchema.binary)])
            ],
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

    static var logEntries: APIOperation {
        one(
            "A bundle of entries (C2SP tlog-tiles): digests of transactions and of headers.",
            octets, APISchema.binary, problems: [404, 410])
    }

    static var logTile: APIOperation {
        one(
            "A tile of hashes (C2SP tlog-tiles).", octets, APISchema.binary, problems: [404])
    }

    private static func place(_ name: String, _ summary: String) -> Parameter {
        Parameter(name: name, summary: summary, schema: APISchema.count)
    }

    static var snapshot: APIOperation {
        one(
            "A verifiable snapshot of the ledger state (docs/reference/file-formats.md).",
            octets,
            APISchema.binary, problems: [404, 409, 410, 429, 503])
    }

    static var audit: APIOperation {
        one(
            "The log entries between two states, with their proofs.", octets,
            APISchema.binary,
            query: [
                place("from", "Height of the first state."),
                place("fromSize", "Alternatively, the log size at that state."),
                place("to", "Height of the second state; the newest by default."),
                place("toSize", "Alternatively, the log size at that state."),
            ],
            problems: [404, 409, 410, 503])
    }

    static var stateProof: APIOperation {
        one(
            "A proof of a state entry (docs/reference/proof-format.md).", octets,
            APISchema.binary,
            query: [place("height", "A height; the newest state by default."), since],
            problems: [404, 410, 503])
    }
}
