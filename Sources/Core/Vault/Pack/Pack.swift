import FoundationEssentials
import LedgerCore
import SwiftProtobuf

/// A sealed pack in memory: many small versions, or one segment of a large one.
///
/// Layout: magic `CAIRNPK`, format (8 bytes together), pack id (16), the runs of the entries
/// without gaps, the sealed table of contents (`WirePackContents`, in a `PackTable`), `CAIRNEND`
/// (8). With the storage root key a pack describes itself; without it it shows only its padded
/// length.
struct Pack: Sendable {
    static let headBytes = 24
    static let formatPlace = 7
    private static let magic = Array("CAIRNPK".utf8)
    private static let end = Array("CAIRNEND".utf8)

    let id: Identifier
    let bytes: [UInt8]
    let entries: [PackEntry]

    /// The pack's first bytes.
    static func head(_ id: Identifier) -> [UInt8] { magic + [PackTable.format] + id.bytes }

    /// Closes a pack whose `bytes` hold head and runs.
    init(id: Identifier, sealing bytes: consuming [UInt8], entries: [PackEntry], keys: StorageKeys)
        throws
    {
        var contents = WirePackContents()
        contents.entries = entries.map(\.wire)
        try PackTable.seal(
            contents.serializedBytes(), behind: &bytes, endBytes: Self.end.count,
            key: keys.packKeys(id)[0])
        bytes += Self.end
        self.id = id
        self.bytes = bytes
        self.entries = entries
    }

    /// Reads a pack's head and table of contents, and checks that the entries cover the rest
    /// without gaps. The runs themselves are checked when they are opened.
    ///
    /// Throws `damaged`, naming the pack, where anything is not as this format says, or where the
    /// table was sealed under another storage root key.
    init(opening bytes: [UInt8], id: Identifier, keys: StorageKeys) throws(VaultError) {
        func damaged(_ reason: String) -> VaultError {
            .damaged(place: "pack \(id)", reason: reason)
        }
        guard bytes.count >= Self.headBytes + Self.end.count, bytes.count <= Limits.packBytes,
            bytes.starts(with: Self.magic),
            (1...PackTable.format).contains(bytes[Self.formatPlace]),
            bytes[(Self.formatPlace + 1)..<Self.headBytes] == id.bytes[...],
            bytes.suffix(Self.end.count) == Self.end[...]
        else { throw damaged("its header or trailer is invalid") }
        let end = bytes.count - Self.end.count
        guard let table = PackTable(bytes, end: end, keys: keys.packKeys(id)) else {
            throw damaged("the table of contents cannot be decrypted")
        }
        guard let contents = try? WirePackContents(serializedBytes: table.contents),
            contents.unknownFields.data.isEmpty
        else { throw damaged("the table of contents cannot be decoded") }
        let entries = contents.entries.compactMap(PackEntry.init)
        var position = Self.headBytes
        for entry in entries where entry.offset == position { position += entry.size }
        guard entries.count == contents.entries.count, position == table.offset else {
            throw damaged("the table of contents does not cover the pack")
        }
        self.id = id
        self.bytes = bytes
        self.entries = entries
    }
}
