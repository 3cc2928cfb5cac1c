import Contracts
import FHIR
import LedgerCore

/// A write never lowers a record's label; only a privacy officer's relabelling does.
extension Records {
    /// Restores the classes that a new version would lose. They are served in its `meta.security`,
    /// so they also hold when the rules are applied again.
    ///
    /// - Parameter before: the previous version's sidecar.
    func keepLabel(of before: Sidecar, in write: inout PlannedWrite) async throws {
        var lost = before.sensitivity.bits & ~write.sidecar.sensitivity.bits
        guard lost != 0, write.sidecar.form == .fhirJSON else { return }
        if let former = before.patient, let patient = write.sidecar.patient, former != patient {
            // Inherited classes would reveal the former patient's other records.
            lost &= try await ownClasses(of: write.record).bits
            guard lost != 0 else { return }
        }
        write.sidecar.sensitivity.bits |= lost
        let codings = Choice<Sensitivity>(bits: lost).codes.map { name in
            let system = name == "r" ? "v3-Confidentiality" : "v3-ActCode"
            return #"{"system":"http://terminology.hl7.org/CodeSystem/\#(system)","#
                + #""code":"\#(SensitivityMark.code(of: name))"}"#
        }.joined(separator: ",")
        // The server's edits give every resource a `meta` with members.
        let served = try JSONDocument(parsing: try write.sidecar.served(write.content)).root
        guard let meta = served["meta"] else { return }
        let (parent, text) =
            meta["security"].map {
                ($0, $0.elements.contains { _ in true } ? codings + "," : codings)
            }
            ?? (meta, #""security":[\#(codings)],"#)
        write.sidecar.edits.splice(Array(text.utf8), atServed: parent.range.lowerBound + 1)
    }

    /// The classes of a record's last content by its codes and marks alone.
    private func ownClasses(of record: Identifier) async throws -> Choice<Sensitivity> {
        guard let row = try index.history(record: record).first(where: { !$0.deleted }) else {
            return .none
        }
        let served = try await open(row, isDecided: true).served()
        let resource = try JSONDocument(parsing: served).root
        return Choice(names: SensitivityLabel(of: resource, by: sensitivity).codes)
    }
}

extension [Edit] {
    /// Makes these edits also insert bytes at an offset of their result.
    fileprivate mutating func splice(_ bytes: [UInt8], atServed offset: Int) {
        var (place, growth) = (0, 0)
        while place < count, self[place].offset + growth <= offset {
            let edit = self[place]
            let inside = offset - edit.offset - growth
            if inside <= edit.inserted.count {
                var inserted = edit.inserted
                inserted.insert(contentsOf: bytes, at: inside)
                self[place] = Edit(offset: edit.offset, deleted: edit.deleted, inserted: inserted)
                return
            }
            growth += edit.inserted.count - edit.deleted
            place += 1
        }
        insert(Edit(offset: offset - growth, deleted: 0, inserted: bytes), at: place)
    }
}
