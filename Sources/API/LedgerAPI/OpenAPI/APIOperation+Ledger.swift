import HTTPKit

extension APIOperation {
    private static let protobuf = "application/x-protobuf"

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
                .count(
                    "missed",
                    "Start with at most this many recent blocks, limited to those "
                        + "after Last-Event-ID if it is given."),
            ],
            headers: [
                .count("Last-Event-ID", "The height of the last block seen.")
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
            problems: [404, 409, 410])
    }

    /// One answer of plain text.
    static func text(_ summary: String, problems: [Int] = []) -> APIOperation {
        one(summary, "text/plain", APISchema.string, problems: problems)
    }

    /// One answer of bytes.
    static func bytes(_ summary: String, query: [Parameter] = [], problems: [Int] = [])
        -> APIOperation
    {
        one(summary, "application/octet-stream", APISchema.binary, query: query, problems: problems)
    }

    static var audit: APIOperation {
        bytes(
            "The log entries between two states, with their proofs.",
            query: [
                .count("from", "Height of the first state."),
                .count("fromSize", "Alternatively, the log size at that state."),
                .count("to", "Height of the second state; the newest by default."),
                .count("toSize", "Alternatively, the log size at that state."),
            ],
            problems: [404, 409, 410, 503])
    }

    static var stateProof: APIOperation {
        bytes(
            "A proof of a state entry (docs/reference/proof-format.md).",
            query: [.count("height", "A height; the newest state by default."), since],
            problems: [404, 410, 503])
    }
}

extension APIOperation.Parameter {
    /// A height, a size or an index.
    static func count(_ name: String, _ summary: String, isRequired: Bool = false) -> Self {
        Self(name: name, summary: summary, schema: APISchema.count, isRequired: isRequired)
    }
}
