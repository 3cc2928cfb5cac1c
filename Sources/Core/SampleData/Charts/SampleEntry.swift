import FHIR

/// One version of one resource, as one entry of a transaction.
package struct SampleEntry: Sendable {
    /// The resource's type.
    package let type: String
    /// The resource's id, the same in every run.
    package let id: String
    /// From 1. Later versions are sent with `ifMatch`.
    package let version: Int
    /// When it was recorded.
    let moment: Snapshot
    let resource: JSONValue

    /// `Type/id`.
    package var reference: String { "\(type)/\(id)" }

    /// The resource as JSON.
    package var bytes: [UInt8] { resource.bytes }

    /// The entry of a transaction Bundle.
    var json: JSONObject {
        .entry(
            "PUT", reference, resource: resource, fullURL: "urn:uuid:\(id)",
            ifMatch: version > 1 ? "W/\"\(version - 1)\"" : nil)
    }

    /// What the resource refers to, as `Type/id`, in its order.
    package var references: [String] {
        var found: [String] = []
        SampleEntry.collect(resource, into: &found)
        return found
    }

    private static func collect(_ json: JSONValue, into found: inout [String]) {
        switch json {
        case .array(let values): values.forEach { collect($0, into: &found) }
        case .object(let object):
            for member in object.members {
                if case .string(let text) = member.value {
                    let isBinary = member.name == "url" && text.hasPrefix("Binary/")
                    if member.name == "reference" || isBinary { found.append(text) }
                } else {
                    collect(member.value, into: &found)
                }
            }
        default: return
        }
    }
}

/// Entries that are sent together: one file.
package struct SampleUpload: Sendable {
    /// The member whose node receives it.
    package let member: SampleMember
    /// The file's name. Loading in name order stores every reference's target first.
    package let name: String
    /// In the order in which they were written down.
    package let entries: [SampleEntry]

    /// Entries of one transaction at most.
    static let entriesMax = 150
    /// Size limit of a transaction, with room for one attached file.
    static let bytesMax = 1_000_000

    /// The transaction Bundle as JSON.
    package var bundle: [UInt8] { JSONObject.transaction(entries.map(\.json)).bytes + [0x0a] }

    /// Cuts entries into uploads that each are small enough.
    static func cut(
        _ entries: [SampleEntry], _ member: SampleMember, name: (Int) -> String
    ) -> [SampleUpload] {
        var uploads: [SampleUpload] = []
        var open: [SampleEntry] = []
        var size = 0
        func close() {
            guard !open.isEmpty else { return }
            uploads.append(
                SampleUpload(member: member, name: name(uploads.count + 1), entries: open))
            open = []
            size = 0
        }
        for entry in entries {
            // Only a Binary is large; estimate other resources at 2 kB.
            let bytes = entry.type == "Binary" ? entry.resource.textBytes : 2_000
            if open.count == entriesMax || size + bytes > bytesMax { close() }
            open.append(entry)
            size += bytes
        }
        close()
        return uploads
    }
}

extension JSONValue {
    /// The sum of the lengths of its strings.
    fileprivate var textBytes: Int {
        switch self {
        case .string(let text): text.utf8.count
        case .array(let values): values.reduce(0) { $0 + $1.textBytes }
        case .object(let object): object.members.reduce(0) { $0 + $1.value.textBytes }
        default: 0
        }
    }
}
