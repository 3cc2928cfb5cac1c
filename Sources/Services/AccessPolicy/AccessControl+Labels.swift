package import Contracts
package import Identity
package import LedgerCore
import LedgerRuntime
import NodeSupport
package import RecordStore
import SearchIndex

/// A record whose label changed.
package struct Relabelled: Hashable, Sendable {
    /// `Type/id`.
    package let reference: String
    /// Its `Sidecar.patient`; `nil` if it has none.
    package let subject: Identifier?
    package let from: Choice<Sensitivity>
    package let to: Choice<Sensitivity>
}

extension Relabelled {
    /// Of a private record, under the name by which its feature shows it.
    package init(_ reference: String, of found: FoundRecord, to classes: Choice<Sensitivity>) {
        self.init(
            reference: reference, subject: found.data.subject, from: found.data.sensitivity,
            to: classes)
    }
}

/// A service whose private records an officer can label.
package protocol LabelledValueSource: Sendable {
    /// `nil` if it has none of that name.
    func relabel(_ reference: String, as classes: Choice<Sensitivity>) async throws -> Relabelled?
}

/// A version that set or changed its record's label.
package struct LabelChange: Hashable, Sendable {
    package let version: UInt32
    package let atMs: Int64
    /// Who wrote it, as the ledger has it.
    package let person: Identifier
    package let transaction: Digest
    /// `nil` for the first version.
    package let from: Choice<Sensitivity>?
    package let to: Choice<Sensitivity>
}

/// Relabelling of existing records.
extension AccessControl {
    /// Sets a record's sensitivity, overriding the rules, and relabels records derived from it.
    /// Returns the changes.
    ///
    /// - Throws: `NodeError`: `notFound`, or `unprocessable` for a file or deleted record.
    package func relabel(
        type: String, id: String, as classes: Choice<Sensitivity>, by caller: Caller
    ) async throws -> [Relabelled] {
        for source in services.all((any LabelledValueSource).self) {
            if let changed = try await source.relabel("\(type)/\(id)", as: classes) {
                return [changed]
            }
        }
        return try await relabel(type: type, id: id, from: nil, to: classes, by: caller)
    }

    /// The same, or a `conflict` if the record's label is no longer `former`.
    package func relabel(
        type: String, id: String, from former: Choice<Sensitivity>?,
        to classes: Choice<Sensitivity>, by caller: Caller
    ) async throws -> [Relabelled] {
        let found = try labelled(type, id)
        guard !found.row.deleted, type != "Binary" else {
            throw NodeError(
                .unprocessable, "files and deleted records cannot be labelled",
                hint: "a file inherits its sensitivity from the records that refer to it")
        }
        return try await Relabelling(
            access: self, patient: found.data.subject, caller: caller,
            said: (found.row.record, classes), former: former
        ).run()
    }

    /// Relabels the next patients' records by the current rules and the member's current policy for
    /// unclassifiable data. The first call also files records whose patient is known by now.
    ///
    /// - Parameter last: the last patient of the previous call.
    /// - Returns: the changes, and the last patient; `nil` if there are no more.
    package func relabel(
        after last: Identifier?, by caller: Caller
    ) async throws -> (changed: [Relabelled], last: Identifier?) {
        for found in last == nil ? try records.index.unfiled() : [] {
            try await fileLate(found.row.record, by: caller)
        }
        let end = ContinuousClock.now + AccessControl.partLasts
        var changed: [Relabelled] = []
        var last = last
        while true {
            let patients = try records.index.ask {
                try $0.subjects(after: last, limit: AccessControl.patientsAtOnce)
            }
            guard !patients.isEmpty else { return (changed, nil) }
            changed += try await patients.concurrentMap {
                try await Relabelling(access: self, patient: $0, caller: caller).run()
            }.joined()
            last = patients.last
            if ContinuousClock.now > end { return (changed, last) }
        }
    }

    /// Relabelled concurrently, so that ledger order does not link a patient's records.
    private static let patientsAtOnce = 16

    /// Time budget of one call.
    private static let partLasts = Duration.seconds(2)

    /// A record's patient and label history, newest first.
    package func labels(
        type: String, id: String
    ) async throws -> (subject: Identifier?, changes: [LabelChange]) {
        let found = try labelled(type, id)
        var changes: [LabelChange] = []
        var former: Choice<Sensitivity>?
        for (row, place) in try records.index.places(of: found.row.record).reversed() {
            let sidecar = try await records.open(row, for: .oversight, isDecided: true).sidecar
            guard sidecar.sensitivity != former else { continue }
            guard let written = try records.reader.written(place.transaction) else {
                throw NodeError(.damaged, "an accepted transaction is missing from the chain")
            }
            changes.append(
                LabelChange(
                    version: row.version, atMs: row.lastUpdatedMs,
                    person: written.intent.author, transaction: place.transaction,
                    from: former, to: sidecar.sensitivity))
            former = sidecar.sensitivity
        }
        return (found.data.subject, changes.reversed())
    }

    /// A record of this member.
    package func labelled(_ type: String, _ id: String) throws -> FoundRecord {
        guard let found = try records.index.found(type: type, fhirID: id), found.data.share == nil
        else { throw try records.state.missing(type, id) }
        return found
    }
}
