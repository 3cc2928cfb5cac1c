import CairnKit
package import ImagingParser

/// What this member itself holds. A shared copy does not count, since it ends with its share.
extension ImageArchive {
    /// Why an instance is not committed (PS3.3 section C.14.1.1).
    package enum CommitmentFailure: Int, Sendable {
        case unreadable = 0x0110
        case absent = 0x0112
        case otherClass = 0x0119
        case notOnLedger = 0x0213
    }

    /// For each reference `nil`, if its instance is served, is on the ledger and reads back whole.
    package func verify(_ references: [TextDataSet]) async throws -> [CommitmentFailure?] {
        let catalog = reader.records.studies
        var held = [String: Study.Instance]()
        var failures = [CommitmentFailure?]()
        for reference in references {
            let uid = reference[.referencedInstance] ?? ""
            let studies =
                held[uid] != nil
                ? [] : try catalog.find(withInstances: [uid], [CopyMark.absent], in: reader.scope)
            for found in studies where try reader.authorize(.listing, found) {
                let study = try await catalog.study(found)
                guard study.isServed else { continue }
                for instance in study.instances { held[instance.uid] = instance }
            }
            failures.append(try await verify(held[uid], as: reference[.referencedClass]))
        }
        return failures
    }

    private func verify(_ instance: Study.Instance?, as sopClass: String?) async throws
        -> CommitmentFailure?
    {
        guard let instance else { return .absent }
        guard instance.sopClass == sopClass else { return .otherClass }
        do {
            let file = try await reader.studies.stored(instance.file)
            guard
                try reader.records.state.store.value(for: StateKey.record(file.row.record).bytes)
                    != nil
            else { return .notOnLedger }
            for try await _ in try reader.stream(file, range: 0..<file.sizeBytes) {}
            try Task.checkCancellation()
            return nil
        } catch  where !Task.isCancelled {
            FailureLog.note("reading an instance for storage commitment", error)
            return .unreadable
        }
    }

    /// Whether fetching a study could add to it. One that was erased, withdrawn or moved must not
    /// return.
    ///
    /// - Parameter count: of its instances elsewhere, if that is known.
    package func lacks(study uid: String, count: Int?) async throws -> Bool {
        let records = reader.records
        guard try !reader.access.services[ErasedStudies.self].contains(uid) else { return false }
        guard let found = try records.studies.find(uid: uid, in: .whole).first,
            found.data.share == nil
        else { return true }
        let study = try await records.studies.study(found)
        return try study.isServed && study.instances.count < count ?? .max
            && !records.moves.wasMoved(found)
    }
}

extension TextDataSet {
    /// As a Part 10 file.
    var file: [UInt8] {
        DICOMWriter.header(
            sopClass: self[.sopClass] ?? "", instance: self[.sopInstance] ?? "",
            .explicitLittleEndian)
            + encoded(.explicitLittleEndian)
    }

    /// Two attributes as a FHIR dateTime, which is the date alone unless a zone is stated.
    package func dateTime(_ date: DICOMTag, _ time: DICOMTag) -> String? {
        IncomingInstance.dateTime(self[date], self[time], zone: self[.timezoneOffset])
    }
}
