import CairnKit
import Imaging

/// Sends a peer the new instances that its rule chooses, and their corrections and rejections.
final class Forwarder: PeerRule {
    let name = "forward"
    let resourceType = "ImagingStudy"
    let link: PeerLink
    private let rule: DICOMSettings.Forwarding
    private let memory: InstanceMemory
    /// For each study whose last attempt failed, the files that were delivered.
    private let delivered = Mutex<[Identifier: Set<String>]>([:])

    init(_ link: PeerLink, _ rule: DICOMSettings.Forwarding, _ memory: InstanceMemory) {
        self.link = link
        self.rule = rule
        self.memory = memory
    }

    func apply(to found: FoundRecord, since version: UInt32) async throws -> Bool {
        let reader = try link.reader()
        let record = found.row.record
        let change = try await StudyChange(found, since: version, reader.records, rule: chooses)
        guard !change.isEmpty else { return true }
        guard try reader.mayRead(found) else { return false }
        var failure: (any Error)?
        // Connected first, so that attempts during an outage leave no audit events.
        try await Association.calling(
            link.title, PresentationContext.proposals(change.kinds), link.settings
        ) { association in
            let sent = delivered.withLock { $0[record] ?? [] }
            let due = try await reader.settling { try await change.instances($0, without: sent) }
            for (place, (digest, instance)) in due.enumerated() {
                do {
                    _ = try await association.store(instance, id: place + 1, memory)
                    delivered.withLock { _ = $0[record, default: []].insert(digest) }
                } catch  where !(error is AssociationError || Task.isCancelled) {
                    failure = error
                }
            }
        }
        if let failure { throw failure }
        delivered.withLock { $0[record] = nil }
        return true
    }

    /// An instance is never forwarded back to its sender, and fetched priors do not count as new.
    private func chooses(_ modality: String, _ source: String) -> Bool {
        let sender = source.wholeMatch(of: /DICOM (.+) \S+/).map { String($0.1) } ?? ""
        return sender != link.title && rule.modalities?.contains(modality.uppercased()) ?? true
            && rule.senders?.contains(sender) ?? (link.settings.peers[sender]?.priorsMax == nil)
    }
}
