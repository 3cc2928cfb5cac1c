import AccessPolicy
import Contracts
import FHIR
import RecordStore
import Synchronization

extension ImportContext {
    /// Puts what staff must do about a stored input in the queue, once for a patient and a topic.
    package func followUp(_ topic: String, _ reason: String) {
        warn(reason)
        warnings.followUps.withLock { $0[topic] = (reason, nil) }
    }

    /// Takes a follow-up out of the queue, since this input answers it.
    func closeFollowUp(_ topic: String) { warnings.followUps.withLock { $0[topic] = ("", nil) } }

    /// A follow-up about a record that is hidden from the sender. Only its readers see it.
    func followUp(_ topic: String, _ reason: String, about hidden: FoundRecord) {
        let labels = Set(hidden.data.sensitivity.codes)
        warnings.followUps.withLock { $0["\(topic) \(hidden.row.record)"] = (reason, labels) }
    }
}

extension QueueItem {
    fileprivate static let followUpFormat = "follow-up"

    /// Whether its input is stored, so that there is nothing to replay.
    package var isFollowUp: Bool { format == Self.followUpFormat }
}

extension ImportContext {
    /// Adds an item for each new follow-up. Its file holds only the reason, since all staff read
    /// the queue and the input may be restricted.
    ///
    /// - Returns: the bytes of those files, by their `fullUrl`.
    func addFollowUps(
        of input: ImportInput, title: String, to transaction: inout ImportTransaction,
        _ outcome: inout ImportOutcome
    ) async throws -> [String: [UInt8]] {
        let records = reader.records
        var files: [String: [UInt8]] = [:]
        for (topic, (reason, hiddenBy)) in warnings.followUps.withLock({ $0 }) {
            var id = Filing.name(Array("\(patient) \(topic)".utf8))
            if hiddenBy != nil, let record = topic.split(separator: " ").last {
                id = "\(id.prefix(16))-on-\(record)"
            }
            if reason.isEmpty {
                guard var task = try await QueueItem.find(id, reader), task.state == .waiting,
                    try !task.isHidden(from: reader)
                else { continue }
                task.discard(because: "A later input settled it.", patient: task.patient)
                transaction.add(task.entry)
                continue
            }
            guard try QueueItem.version(of: id, records) == nil else { continue }
            let file = Original(name: id, mediaType: "text/plain", sizeBytes: reason.utf8.count)
            var task = QueueItem(
                id: id, input, format: QueueItem.followUpFormat, original: file,
                receivedMs: Int64(clamping: records.clock()))
            task.title = "Follow-up: \(title)"
            task.wait(
                because: "\(reason). The rest is stored; discard this item when done.",
                patient: patientID)
            task.classes = hiddenBy ?? []
            transaction.add(task.entry)
            let url = ImportTransaction.fullURL(transaction.entries.count)
            transaction.add(file.entry(at: url))
            files[url] = Array(reason.utf8)
            if hiddenBy == nil { outcome.queued = (id, task.reason) }
        }
        return files
    }
}
