import CairnKit

/// What the node does with a peer whenever one of its member's records of some type changes.
protocol PeerRule: Sendable {
    /// Part of a stored key and of metrics, so it never changes.
    var name: String { get }
    var resourceType: String { get }
    var link: PeerLink { get }

    /// It may be called again for the same change.
    ///
    /// - Parameter version: the last that was handled, or 0.
    /// - Returns: `false` if the access rules withhold the record from the peer.
    func apply(to found: FoundRecord, since version: UInt32) async throws -> Bool
}

/// A peer that the node calls of its own accord.
struct PeerLink: Sendable {
    let title: String
    let peer: DICOMSettings.Peer
    let settings: DICOMSettings
    let node: CairnNode

    /// What may go to it.
    ///
    /// - Throws: `forbidden` while a privacy officer has stopped it.
    func reader() throws -> RecordReader {
        try node.reader(for: peer, at: "DICOM \(settings.title)").sending(
            to: Receiver(.dicom, title))
    }
}
