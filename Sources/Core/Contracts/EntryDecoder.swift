package import SwiftProtobuf

/// Decodes state entries, so that a node can keep the results from block to block. It MUST give
/// what `Wire.entry` gives for the same bytes.
package protocol EntryDecoder: Sendable {
    /// The message in the bytes of the entry with that key.
    func decode<Message: SwiftProtobuf.Message>(_ bytes: [UInt8], of key: StateKey) throws
        -> Message
}

extension StateOverlay {
    /// This overlay, with a decoder for the entries of the applied state.
    package func decoding(with decoder: (any EntryDecoder)?) -> StateOverlay {
        memo.decoder = decoder
        return self
    }
}
