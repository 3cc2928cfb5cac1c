import FoundationEssentials

/// The JSON of etcd's gRPC gateway: bytes are base64, 64-bit integers are strings, and fields with
/// their default value are left out.
enum Gateway {
    struct Range: Encodable {
        let key: Data
        let rangeEnd: Data?
        var limit: Int?
        var revision: String?
        var startRevision: String?

        init(_ range: EtcdRange) {
            key = Data(range.start.utf8)
            rangeEnd = range.end.map { Data($0.utf8) }
        }
    }

    struct Comparison: Encodable {
        let key: Data
        let target: String
        var value: Data?
        var modRevision: String?

        init(_ comparison: EtcdComparison) {
            switch comparison {
            case .value(let key, let value):
                self.key = Data(key.utf8)
                target = "VALUE"
                self.value = Data(value)
            case .revision(let key, let revision):
                self.key = Data(key.utf8)
                target = "MOD"
                modRevision = "\(revision)"
            }
        }
    }

    struct Put: Encodable {
        let key: Data
        let value: Data
        let lease: String?
    }

    struct Operation: Encodable {
        var requestPut: Put?
        var requestDeleteRange: Range?

        init(_ operation: EtcdOperation) {
            switch operation {
            case .put(let key, let value, let lease):
                requestPut = Put(
                    key: Data(key.utf8), value: Data(value), lease: lease.map { "\($0)" })
            case .delete(let range): requestDeleteRange = Range(range)
            }
        }
    }

    struct Transaction: Encodable {
        let compare: [Comparison]
        let success: [Operation]
        let failure: [Operation]
    }

    struct Watch: Encodable { let createRequest: Range }

    struct Entry: Decodable {
        let key: Data
        let value: Data?
        let modRevision: String?

        var entry: EtcdEntry {
            EtcdEntry(
                key: String(decoding: key, as: UTF8.self), value: value.map { [UInt8]($0) } ?? [],
                revision: modRevision.flatMap { Int64($0) } ?? 0)
        }
    }

    struct Event: Decodable {
        let type: String?
        let kv: Entry
    }

    /// The fields of all answers that are read.
    struct Answer: Decodable {
        struct Header: Decodable { let revision: String? }

        let header: Header?
        let kvs: [Entry]?
        let more: Bool?
        let succeeded: Bool?
        let events: [Event]?
        let canceled: Bool?
        let cancelReason: String?
        let compactRevision: String?
        let lease: String?
        let seconds: String?

        var revision: Int64 { header?.revision.flatMap { Int64($0) } ?? 0 }

        private enum CodingKeys: String, CodingKey {
            case header, kvs, more, succeeded, events, canceled, cancelReason, compactRevision
            case lease = "ID"
            case seconds = "TTL"
        }
    }

    struct Login: Decodable { let token: String }

    struct Failure: Decodable { let message: String? }

    /// One line of a stream.
    struct Line: Decodable {
        let result: Answer?
        let error: Failure?
    }

    static func encode(_ request: some Encodable) throws -> Data {
        let encoder = JSONEncoder()
        encoder.keyEncodingStrategy = .convertToSnakeCase
        encoder.outputFormatting = .withoutEscapingSlashes
        return try encoder.encode(request)
    }

    static func decode<Message: Decodable>(_: Message.Type, _ bytes: Data) throws -> Message {
        let decoder = JSONDecoder()
        decoder.keyDecodingStrategy = .convertFromSnakeCase
        return try decoder.decode(Message.self, from: bytes)
    }
}
